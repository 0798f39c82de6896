lockd_acquire_with(3)

# NAME

lockd_acquire_with, lockd_acquire_with_async, lockd_cancel, lockd_hold_release, lockd_hold_release_async, lockd_hold_release_async_with, lockd_hold_share, lockd_hold_revision, lockd_hold_name, lockd_hold_age_ms, lockd_hold_recall, lockd_hold_is_revoked, lockd_session_next_hold, lockd_session_entrust, lockd_session_detach, lockd_session_inherit - acquire and release holds; session handover

# SYNOPSIS

*#include <lockd/lockd.h>*

```
typedef void lockd_recall_fn(void *user, struct lockd_hold *hold, enum lockd_recall recall);
typedef void lockd_hold_fn(void *user, enum lockd_status status, struct lockd_hold *hold);

struct lockd_with {
	size_t size;
	const char *const *names;
	size_t n_names;
	const char *value;
	int wait_ms;
	unsigned flags;
	uint32_t permits, of;
	uint32_t delay_ms, hold_ms;
	lockd_recall_fn *on_recall;
	void *user;
};

enum lockd_status lockd_acquire_with(struct lockd_session *session, const struct lockd_with *with,
                                     int timeout_ms, struct lockd_hold **ret);
enum lockd_status lockd_acquire_with_async(struct lockd_session *session, const struct lockd_with *with,
                                           lockd_hold_fn *done, void *user, uint64_t *ret_sequence);
enum lockd_status lockd_cancel(struct lockd_session *session, uint64_t sequence);
enum lockd_status lockd_hold_release(struct lockd_hold *hold, uint32_t cooldown_ms, int timeout_ms);
enum lockd_status lockd_hold_release_async(struct lockd_hold *hold, uint32_t cooldown_ms);
enum lockd_status lockd_hold_release_async_with(struct lockd_hold *hold, uint32_t cooldown_ms,
                                                lockd_grant_fn *done, void *user);
enum lockd_status lockd_hold_share(struct lockd_hold *hold, int timeout_ms);

uint64_t lockd_hold_revision(struct lockd_hold *hold);
const char *lockd_hold_name(struct lockd_hold *hold, size_t i);
uint64_t lockd_hold_age_ms(struct lockd_hold *hold);
int lockd_hold_recall(struct lockd_hold *hold);
int lockd_hold_is_revoked(struct lockd_hold *hold);
struct lockd_hold *lockd_session_next_hold(struct lockd_session *session, struct lockd_hold *hold);

enum lockd_status lockd_session_entrust(struct lockd_session *session, const char *secret,
                                        uint32_t linger_ms, int timeout_ms);
enum lockd_status lockd_session_detach(struct lockd_session *session, int timeout_ms);
enum lockd_status lockd_session_inherit(struct lockd_client *client,
                                        const struct lockd_session_options *options, const char *id,
                                        const char *secret, int timeout_ms, struct lockd_session **ret);
```

# DESCRIPTION

*lockd_acquire_with*() acquires one or more locks for a session and returns a *hold*, a handle for all of them. Use the
hold as described in *lockd_hold_wait*(3), and release it when its signal fires.

Locks are not reentrant. _timeout_ms_ limits the wait for a response, so make it longer than _wait_ms_.

_names_, _n_names_
	1 to 64 distinct names, totalling at most 4096 bytes. They are acquired one by one in sorted order, so two such
	requests cannot deadlock each other. If the call fails, the locks acquired so far are released. It fails with
	*CANCELLED* if an operator revokes one of them while it waits for another. With several Raft groups, each name
	needs its own round trip unless the names share a hash tag, as _{order-7}/a_ and _{order-7}/b_ do.

_value_
	Text that other clients can read while the lock is held.

_wait_ms_
	The maximum time in the queue. *LOCKD_TRY* (0) succeeds only if the lock is free and has no waiters. The cluster
	starts the timer when the request joins the queue, which it may delay by up to 10 ms while the lock is held. The
	timer continues across leader changes and slot moves.

_permits_, _of_
	Uses each lock as a semaphore of size _of_ and acquires _permits_ permits. A request with a different _of_ than
	the current holders waits until the lock is free. Permits are not fenced.

_delay_ms_
	The lock-delay: if the session expires, the locks stay unavailable for this time, so that the former holder's
	operations can finish.

_hold_ms_
	The locks are recalled after all of them have been held for this time. From then on they are not reserved for a
	successor. A successor that takes over earlier gets the full time again, unless an access rule limits it.

_flags_ is a bitwise OR of the following:

*LOCKD_SHARED*
	Acquires in shared mode, like a read lock. Overlapping shared holders have the same fencing token. A shared
	request does not overtake a waiting exclusive request. With _permits_, the result is *MISUSE* unless _of_ /
	_permits_ is at least 4194304, which limits nothing.

*LOCKD_CACHE*
	Caches a single exclusive lock that one client acquires repeatedly. After a release, the session keeps it for up
	to a minute, or until another session requests it, and it counts towards quotas. Acquiring it again needs no
	round trip and still returns a greater token. These tokens count by one, so a *double* can make them equal, but
	never equal to another holder's. Other sessions need longer to acquire a cached lock than a free one, because
	its holder must release it first.

	If the lock has no waiter, another session's *LOCKD_TRY* waits up to 300 ms for the release. It returns *HELD*
	as soon as the holder reports that the lock is in use, or if the holder does not answer in time. A request for
	several names waits the whole 300 ms for a lock in use, and holds its earlier names meanwhile.

*LOCKD_UNLESS_COOLDOWN*
	Returns *COOLDOWN* instead of waiting for a cooldown to end.

*LOCKD_UNLESS_DEADLOCK*
	Returns *DEADLOCK* if the holder is waiting, directly or indirectly, for this session. Detection is per Raft
	group: it misses a cycle that spans groups or includes a lock that moved while held. Deadlocks are detected
	between sessions, so threads that share a session can cause false positives.

*LOCKD_KEEP_PLACE*
	Keeps the request in the queue through an outage, like *lockd_run*(3). While it waits and the session holds no
	lock, the end of the lease leaves the session in *JEOPARDY*. The session expires if the cluster has ended it,
	was replaced, or rejects the credentials. A grant is reported after the lease has been renewed.

## Asynchronous calls

*lockd_acquire_with_async*() stores in _ret_sequence_ the number that identifies the request within its session. A
limited _wait_ms_ also ends the call in an outage; see *lockd_set_async_timeout*(3).

*lockd_cancel*() cancels the acquire with that sequence number, and _done_ is due within 1 s. If the grant came first,
_done_ receives *OK* and the lock is held. After *DEADLINE*, the library goes on withdrawing the request and releases
any late grant. After any other result, the request neither holds the lock nor waits for it.

# USING A HOLD

*lockd_hold_release*() releases the locks and frees the hold, even if the release fails. A nonzero _cooldown_ms_ starts
a *cooldown*, during which the locks are not granted. If it is too long, the result is *MISUSE* and the hold is
unchanged. *lockd_hold_set_release_mode*(3) makes the call return without waiting.

*lockd_session_close*(3) and *lockd_session_detach*() complete an unconfirmed release with a cooldown before they end
the session, if necessary in the background. *OK* from them therefore confirms the cooldown, unless the lock was
revoked. The cooldown is lost if the session expires on the cluster, or *lockd_close*(3) is called, before the release
arrives. To keep the lock unavailable in these cases too, set _delay_ms_.

*lockd_hold_release_async*() releases without reporting the result, and *lockd_hold_release_async_with*() reports it to
_done_. If the latter returns an error itself, the hold is unchanged.

*lockd_hold_share*() downgrades a single exclusive lock to shared mode. The hold gets a new, greater fencing token.
After *DEADLINE*, treat the lock as shared: the downgrade continues in the background, and the token changes when the
cluster confirms it. To wait for the result, repeat the call.

*lockd_hold_name*() returns name number _i_ in sorted order, or NULL. *lockd_hold_revision*() returns the revision of
the grant, and *lockd_hold_age_ms*() the time since the client received it. *lockd_session_next_hold*() iterates over a
session's holds, starting and ending with NULL. A hold is valid until it is released or its session is closed.

# RECALLS

A recall asks the holder to release a lock. It arrives, even across reconnects, when another session requests a cached
lock, when _hold_ms_ has passed, or on an operator's request (*lockd_give_order*(3)). The library calls _on_recall_ with
one of the values below. *lockd_hold_recall*() returns the same value, or 0 if there has been no recall. After the
session has expired, it returns *LOCKD_TAKEN*. Unlike the signal of *lockd_hold_wait*(3), neither warns before the lease
ends.

*LOCKD_WANTED*
	Release the lock soon. After *lockctl revoke* without *--now*, or the max-hold of an access rule, the session is
	not renewed until the lock is released, so ignoring the recall costs the session all its locks.
	*lockd_hold_is_revoked*() returns 1 in these cases, as after *LOCKD_TAKEN*.

*LOCKD_TAKEN*
	An operator revoked the lock immediately (*lockctl revoke --now*), and another session may already hold it. Stop
	using all locks of the hold, and release it. If the program has no _on_recall_ and checks only its session, the
	library calls *lockd_session_abandon*(3).

# SESSION HANDOVER

Handover passes a session's locks to a successor process, for example during an upgrade or after a crash.

. The holder calls *lockd_session_entrust*() with _secret_, an unguessable string of at least 16 bytes. The cluster
  stores only its digest. NULL disables handover again. After *DEADLINE*, the change continues, and a detach waits for
  it.
. The session expires, or the holder ends it with *lockd_session_detach*(). Its locks stay reserved for _linger_ms_.
. The successor calls *lockd_session_inherit*() with the old session's ID and the secret, and gets a new session that
  holds the locks. The call waits while the old lease is valid, so the two processes never hold the locks at the same
  time.
. The successor lists the locks with *lockd_session_next_hold*(). Before the next handover, it must call
  *lockd_session_entrust*() itself.

The locks keep their tokens, except that a *LOCKD_CACHE* lock gets a greater one. With several Raft groups, a hold of
several names can arrive as several holds.

A detach passes on exactly the locks that the program holds. It first releases cached locks and completes unconfirmed
releases. Acquires that have not reported a result end with *CLOSED*, and hold nothing. The call waits for the
session's callbacks, even beyond its timeout. After *DEADLINE*, the handle is
invalid and the detach continues in the background; *lockd_close*(3) and *exit*(3) wait up to 3 s for it. If the session
expires first, the cluster cannot tell those locks apart, and reserves them too.

If *lockd_session_inherit*() times out or its process crashes, the locks stay reserved. The call can be repeated with
the same ID, and may have to wait for one TTL.

# ERRORS

After an error, no lock is held. CONVENTIONS in *lockd*(3) has the common errors.

*HELD*
	_wait_ms_ is *LOCKD_TRY*, and the lock has a holder or waiter, possibly this session.

*WAIT_EXPIRED*
	The lock was not granted within _wait_ms_.

*CANCELLED*
	The acquire was cancelled by *lockd_cancel*(), or an operator ended the session or revoked the grant first.

*LIMIT*
	The acquire would have to wait, and the session has 4096 waiting acquires in that Raft group. These never delay
	its other requests, and a release never returns this error.

*SESSION_EXPIRED*
	The lease has ended. For *lockd_session_inherit*(), the old session has ended and its locks are no longer
	reserved.

*NOT_HOLDER*
	For *lockd_hold_release*(), an operator had revoked the lock. For *lockd_hold_share*(), the hold is not a single
	exclusive lock. For *lockd_session_inherit*(), the secret is wrong.

*MISUSE*
	A name is repeated, _permits_ is not between 1 and _of_, the session has not used the sequence number, or the
	released hold belongs to *lockd_run*(3).

# SEE ALSO

*lockd*(3), *lockd_run*(3), *lockd_hold_wait*(3), *lockd_session_open*(3), *lockd_watch*(3), *lockd_give_order*(3)
