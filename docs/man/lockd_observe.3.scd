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

*lockd_observe*() calls _on_event_ whenever the leader of _election_ or its value changes. Each change is delivered once
and in order, even across reconnects and Raft leader changes.

If _after_revision_ is 0, the first event reports the current state. To resume an earlier observation, pass the revision
of its last event.

*LOCKD_EVENT_LEADER*
	The election has a leader. The event contains its fencing token, value, owner, host and process ID.
	If the leader has only changed its value (*lockd_hold_set_value*(3)), the token is that of the previous event.

*LOCKD_EVENT_VACANT*
	The election has no leader. The event's strings are empty.

*LOCKD_EVENT_GAP*
	Changes up to _revision_ were missed, because the cluster keeps only a limited history and replays at most
	4 MiB of it. The next event reports the current state.

If the election moves to another Raft group, later events use that group's revisions. A gap is reported unless the
election's leader and its value are unchanged.

*lockd_observe_with*() also reports access errors. If the access rules hide the election, at the start or later, the
library calls _on_refused_ with *DENIED* and delivers no more events. This does not reveal whether the election exists.
*lockd_last_error*(3) names the client's principal. Without _on_refused_, the library silently retries until access is
allowed.

A Raft group serves 65,536 observers, and up to 8,192 more for principals that have few. If there is no room for a new
observation, _on_refused_ receives *LIMIT*. An observation that has started retries every 1 to 2 seconds instead.

*lockd_observe_stop*() ends an observation. No callback runs after it returns. Do not call it from the observation's own
callback.

An unreachable cluster is not an error: the observation starts when the client connects. CONVENTIONS in *lockd*(3) has
the common errors.

# SEE ALSO

*lockd*(3), *lockd_lead*(3)
