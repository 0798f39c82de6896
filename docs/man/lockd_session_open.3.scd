lockd_session_open(3)

# NAME

lockd_session_open, lockd_session_open_for, lockd_session_open_async, lockd_session_close, lockd_session_abandon, lockd_session_get_state, lockd_session_remaining_ms, lockd_session_set_margin, lockd_session_last_error, lockd_session_id, lockd_session_ttl_ms - manage a session and its lease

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
enum lockd_status lockd_session_open_for(struct lockd_client *client,
                                         const struct lockd_session_options *options,
                                         const char *host, int timeout_ms,
                                         struct lockd_session **ret);

typedef void lockd_session_done_fn(void *user, enum lockd_status status,
                                   struct lockd_session *session);

enum lockd_status lockd_session_open_async(struct lockd_client *client,
                                           const struct lockd_session_options *options,
                                           lockd_session_done_fn *done, void *user);
enum lockd_status lockd_session_close(struct lockd_session *session, int timeout_ms);
enum lockd_session_state lockd_session_get_state(struct lockd_session *session);
int64_t lockd_session_remaining_ms(struct lockd_session *session);
void lockd_session_abandon(struct lockd_session *session);
enum lockd_status lockd_session_set_margin(struct lockd_session *session,
                                           uint32_t margin_ms);
void lockd_session_last_error(struct lockd_session *session, char *text, size_t n);
const char *lockd_session_id(struct lockd_session *session);
uint32_t lockd_session_ttl_ms(struct lockd_session *session);
```

# DESCRIPTION

*lockd_session_open*() opens a session, whose lease the library renews with keep-alives until it is closed. _options_
may be NULL.

_ttl_ms_
	The session expires if the cluster receives no keep-alive for this time. The range is 3000 to 86400000, but
	the cluster's timing settings can raise the minimum. 0 selects 10000, or the minimum if that is higher.

_label_
	An optional description, shown in session and lock listings.

_on_state_
	An optional callback for state changes.

*lockd_session_open_for*() is for gateways. Unless _host_ is NULL, listings show the session with that host and without
a process ID.

By default, *lockd_session_open_async*() keeps retrying while the cluster is unreachable; see
*lockd_set_async_timeout*(3). _on_state_ is not called until _done_ has returned.

*lockd_session_close*() releases the session's locks and cancels its waiting acquires in one request. Pending calls
return *CLOSED*. Even if the request fails, the handle is freed and keep-alives and callbacks stop. The call never
blocks past the end of the lease. If the cluster has not confirmed the close, the library retries in the background
until *lockd_close*(3); failing that, the session expires.

*lockd_session_abandon*() reports a revocation that the program does not watch: the session becomes *LOCKD_EXPIRED* and
is not renewed. Its other locks stay held until they are released or the lease ends, even after *lockd_session_close*().

*lockd_session_remaining_ms*() returns how long the lease is still guaranteed. The lease starts when the last
acknowledged keep-alive was sent. Stop using the locks when the result is 0.

*lockd_session_set_margin*() declares the safety margin: the program stops its work when _margin_ms_ of the lease
remain. *LOCKD_SIGNAL_LOST* fires then (see *lockd_hold_wait*(3)), and the library does not delay a reconnection
beyond it. The maximum is half of the TTL, and 0 restores the default of a tenth. A greater margin lets a shorter
disturbance stop the holder. If a program reads the remaining time without declaring a margin, the library reconnects as
early as for the maximum. With thousands of such programs, that can overload the leader after a network outage.

*lockd_session_last_error*() describes why the session has expired, or else why its renewal is or last was overdue, such
as "no quorum". It fills _text_ like *lockd_last_error*(3). _TROUBLESHOOTING.md_ explains the causes.

*lockd_session_id*() returns the ID shown by *lockctl session ls*, in the form "epoch.group.opened".
*lockd_session_ttl_ms*() returns the TTL with which the session was opened.

# STATES

*lockd_session_get_state*() and _on_state_ report one of these states:

*LOCKD_SAFE*
	The lease is valid.

*LOCKD_JEOPARDY*
	Keep-alives have gone unanswered for a third of the TTL. The lease is still valid, but the application should
	prepare to stop. Only a session that waits with *LOCKD_KEEP_PLACE* and holds no lock stays in this state without
	a lease; see *lockd_acquire_with*(3).

*LOCKD_EXPIRED*
	The lease has run out by the client's clock, or the session was ended or abandoned. This state is final, and the
	library cancels waiting acquires. Stop using the locks, then release them or close the session, so that they
	become free sooner.

# SEVERAL GROUPS

With several Raft groups, a session consists of sub-sessions: one in group 1, and one in each other group where it has
requested a lock. They share its ID, and count as one session in listings and limits.

Each sub-session has its own lease, which covers the locks in its group. The library combines them as follows, where
_active_ means the first sub-session and any that has been granted a lock:

- *lockd_session_remaining_ms*() returns the shortest lease of the active sub-sessions.
- The session is in jeopardy if any active sub-session is.
- The session expires if an active or waiting sub-session ends. Stop using all of the session's locks. Locks in other
  groups stay held until they are released, the session is closed or their leases end.
- Any other sub-session that ends is reopened when needed.
- If a sub-session cannot be opened for one TTL because its group has no leader, requests for that group fail with
  *UNREACHABLE*. The session remains valid.

A lock can move to another group while it is in use. It keeps its holder, fencing token, queue and timers, but revisions
from before and after the move are not comparable. The session expires if none of its locks in the slot arrives, for
example after a revocation that the library has not learned of.

# ERRORS

CONVENTIONS in *lockd*(3) has the common errors. A timed-out open needs no clean-up: if the session was created, it
expires after its TTL.

*INVALID*
	_ttl_ms_ is out of range.

*SESSION_EXPIRED*
	The session expired before or during *lockd_session_close*().

# SEE ALSO

*lockd*(3), *lockd_run*(3), *lockd_acquire_with*(3)
