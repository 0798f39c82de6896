lockd_session_open(3)

# NAME

lockd_session_open, lockd_session_open_async, lockd_session_close, lockd_session_get_state, lockd_session_remaining_ms, lockd_session_id - a lease

# SYNOPSIS

*#include <lockd/lockd.h>*

```
typedef void lockd_session_fn(void *user, struct lockd_session *session,
                              enum lockd_session_state state);

struct lockd_session_options {
	uint32_t ttl_ms;
	const char *label;
	lockd_session_fn *on_state;
	void *user;
};

enum lockd_status lockd_session_open(struct lockd_client *client,
                                     const struct lockd_session_options *options,
                                     int timeout_ms, struct lockd_session **ret);

typedef void lockd_session_done_fn(void *user, enum lockd_status status,
                                   struct lockd_session *session);

enum lockd_status lockd_session_open_async(struct lockd_client *client,
                                           const struct lockd_session_options *options,
                                           lockd_session_done_fn *done, void *user);
enum lockd_status lockd_session_close(struct lockd_session *session, int timeout_ms);
enum lockd_session_state lockd_session_get_state(struct lockd_session *session);
int64_t lockd_session_remaining_ms(struct lockd_session *session);
const char *lockd_session_id(struct lockd_session *session);
```

# DESCRIPTION

*lockd_session_open*() opens a session and keeps it alive until it is closed. _ttl_ms_
is how long the cluster waits for a sign of life, 3000 to 86400000; 0 takes
10000. _label_ is shown with the session. _on_state_ is called at every change of
state:

*LOCKD_SAFE*
	The lease is running; nobody else is granted what the session holds.

*LOCKD_JEOPARDY*
	Keep-alives go unanswered for a third of the TTL. The lease still runs:
	prepare to stop.

*LOCKD_EXPIRED*
	The lease has run out here, or the cluster has ended the session: stop using
	what it held. Final. What the session waited for, the library takes back at
	the cluster; what it held stays locked until the program releases it or closes the session,
	or the cluster's clock says that it is over.

*lockd_session_open_async*() returns at once. If it returned *OK*, _done_ is called exactly
once, with the session or with the status that says why there is none; until then the library goes on
asking, also while the cluster is out of reach. _done_ may already ask for locks. _on_state_ is not called before
_done_ has returned.

*lockd_session_close*() releases all that the session holds and gives up all that
it waits for, in one request; outstanding calls get *CLOSED*. Whatever it returns,
the handle is freed, the keep-alives stop and no callback of the session will
run. It never waits for longer than the lease runs. Where the cluster could not be told in that time, the
library goes on trying until *lockd_close*(3); a process that ends before leaves the
session to expire.

*lockd_session_remaining_ms*() is the time that the holder may still rely on; it counts from
the sending of the last keep-alive that was answered, shortened by the
cluster's drift. 0: stop. The answer ages: ask again after every wait.

*lockd_session_id*() is "epoch.group.opened", as *lockctl session ls* shows it.

# SEVERAL GROUPS

A cluster with several Raft groups divides the locks among them by their names. A session has a
part in the first group, and in each other one as soon as it asks for a lock there. *lockctl session ls* lists the parts one by
one; *lockd_session_id*() is the first.

Each part has a lease of its own, and a lock is held for as long as the lease of its part. The program sees them as one:

- *lockd_session_remaining_ms*() is the shortest time among the first part and those in which a lock was granted.
- When one of these is in jeopardy, the session is.
- When one of these ends, or one in which the program waits for a lock, the session is *LOCKD_EXPIRED*: stop using all that it held.
  At the cluster the locks of the other parts stay locked until they are released, the session is closed, or their leases end.
- Any other part that ends is opened anew when it is needed, and nobody hears of it.
- When a part cannot be opened for a TTL, since its group has no leader, the requests for it end as *UNREACHABLE*. The session goes on.

A lock may move to another group while it is held or waited for. It keeps holder, token and queue, and goes on in a further part of
the session, which the library closes when it is empty; rules count it as a session. Waits and longest holds begin anew, as with a
new leader. Revisions from before and after a move cannot be compared; tokens can. A session ends if it finds nothing of what it
held there: so a program learns late of a lock from *lockd_acquire*(3) that an operator has broken.

A program whose library knows nothing of groups works as well. The locks that it asks for or observes move to the first group, which
delays its first request for each, and stay there while it holds or waits.

# RETURN VALUE

*lockd_session_open*() returns *OK* and the session in _ret_, or a status and leaves
_ret_ alone. *lockd_session_close*() returns *OK* when the cluster has confirmed
the end. The queries do not fail.

# ERRORS

*INVALID*
	_ttl_ms_ is out of range.

*MISUSE*
	_label_ is longer than 256 bytes or not UTF-8 without control characters, or an
	argument is missing.

*LIMIT*
	The cluster has as many sessions as it may, or the handle 65536 requests under way.

*DEADLINE*
	From *lockd_session_open*(): nothing is left behind; a session that was opened after all
	expires after its TTL. From *lockd_session_close*(): the end is not confirmed.

*UNREACHABLE*, *DISK_FULL*
	The time was over before the request could be sent. Nothing was opened; an end is still
	asked for in the background. See *lockd_acquire*(3).

*SESSION_EXPIRED*
	From *lockd_session_close*(): the lease was over, or ran out during the call.

*CLOSED*, *NO_MEMORY*, *FORKED*
	See *lockd*(3).

# OWNERSHIP

_options_ is not kept. The session is the library's until it is closed, by
*lockd_session_close*(), which ignores NULL, or by *lockd_close*(3). The id lives as
long as the session.

# THREADS

Any. _on_state_ and _done_ run on the library's threads and must not block; the two calls with a
time-out must not be made from it.

# SEE ALSO

*lockd*(3), *lockd_acquire*(3)
