lockd_observe(3)

# NAME

lockd_observe, lockd_observe_with, lockd_observe_stop - follow the leader of an election

# SYNOPSIS

*#include <lockd/lockd.h>*

```
struct lockd_event {
	enum lockd_event_kind kind;
	uint64_t revision;
	uint64_t token;
	const char *value, *owner, *host;
	uint32_t pid;
};

typedef void lockd_event_fn(void *user, const struct lockd_event *event);

enum lockd_status lockd_observe(struct lockd_client *client, const char *election,
                                uint64_t after_revision, lockd_event_fn *on_event,
                                void *user, struct lockd_observation **ret);

struct lockd_observer {
	size_t size;
	const char *election;
	uint64_t after_revision;
	lockd_event_fn *on_event;
	void (*on_refused)(void *user, enum lockd_status status);
	void *user;
};

enum lockd_status lockd_observe_with(struct lockd_client *client,
                                     const struct lockd_observer *observer,
                                     struct lockd_observation **ret);
void lockd_observe_stop(struct lockd_observation *observation);
```

# DESCRIPTION

*lockd_observe*() calls _on_event_ for every change of the election's leader, in order,
each once, across leader changes and reconnects of the cluster. _after_revision_ is the
revision of the last event that was seen, to go on from there; 0 begins with the
present leader.

*LOCKD_EVENT_LEADER*
	There is a leader, with this token, value, owner, host and pid.

*LOCKD_EVENT_VACANT*
	There is none.

*LOCKD_EVENT_GAP*
	Changes up to _revision_ were lost, because the cluster keeps a bounded
	history. The present leader follows as the next event. Where the election has moved to
	another Raft group, revisions begin anew, and a gap comes unless the leader is still the same.

*lockd_observe_with*() does the same, and calls _on_refused_ when the rules of the cluster
hide the election, from the beginning or by now. The status is *DENIED* whether there is
such an election or not, *lockd_last_error*(3) says whom the nodes take the program for,
and no callback follows. _size_ is _sizeof(struct lockd_observer)_.

*lockd_observe_stop*() ends it. When it returns, no callback runs or will run.

# RETURN VALUE

*OK* and the observation in _ret_, or a status and _ret_ is left alone. An
unreachable cluster is not an error here: the observation begins when it is reached.
Without _on_refused_, an observation of what rules hide begins when they no longer do.

# ERRORS

*MISUSE*
	The name, the callback or _size_ is missing.

*NO_MEMORY*, *FORKED*
	See *lockd*(3).

# OWNERSHIP

The observation is the library's until it is stopped, by *lockd_observe_stop*(), which
ignores NULL, or by *lockd_close*(3). The event and its strings are valid during
the callback; strings are empty when there is no leader.

# THREADS

Any. _on_event_ and _on_refused_ run on the library's thread and must not block.
*lockd_observe_stop*() must not be called from its own callback.

# SEE ALSO

*lockd*(3), *lockd_acquire*(3)
