lockd_acquire(3)

# NAME

lockd_acquire, lockd_acquire_async, lockd_release, lockd_release_async, lockd_set_value, lockd_set_value_async, lockd_cancel, lockd_resolve, lockd_campaign, lockd_resign, lockd_session_on_recall, lockd_grant_recall - acquire and release an exclusive lock

# SYNOPSIS

*#include <lockd/lockd.h>*

```
struct lockd_grant {
	uint64_t token;
	uint64_t revision;
	uint64_t sequence;
};

typedef void lockd_grant_fn(void *user, enum lockd_status status,
                            const struct lockd_grant *grant);

enum lockd_status lockd_acquire(struct lockd_session *session, const char *name,
                                const char *value, int wait_ms, int timeout_ms,
                                struct lockd_grant *ret_grant);
enum lockd_status lockd_acquire_async(struct lockd_session *session, const char *name,
                                      const char *value, int wait_ms,
                                      lockd_grant_fn *done, void *user,
                                      uint64_t *ret_sequence);
enum lockd_status lockd_release(struct lockd_session *session, const char *name,
                                uint64_t token, int timeout_ms);
enum lockd_status lockd_release_async(struct lockd_session *session, const char *name,
                                      uint64_t token, lockd_grant_fn *done,
                                      void *user, uint64_t *ret_sequence);
enum lockd_status lockd_set_value(struct lockd_session *session, const char *name,
                                  uint64_t token, const char *value, int timeout_ms);
enum lockd_status lockd_set_value_async(struct lockd_session *session, const char *name,
                                        uint64_t token, const char *value,
                                        lockd_grant_fn *done, void *user);
enum lockd_status lockd_cancel(struct lockd_session *session, uint64_t sequence);
enum lockd_status lockd_resolve(struct lockd_session *session, uint64_t sequence,
                                int timeout_ms, struct lockd_grant *ret_grant);
enum lockd_status lockd_campaign(struct lockd_session *session, const char *election,
                                 const char *value, int wait_ms, int timeout_ms,
                                 struct lockd_grant *ret_grant);
enum lockd_status lockd_resign(struct lockd_session *session, const char *election,
                               uint64_t token, int timeout_ms);

typedef void lockd_grant_recall_fn(void *user, const char *name, uint64_t token,
                                   enum lockd_recall recall);

enum lockd_status lockd_session_on_recall(struct lockd_session *session,
                                          lockd_grant_recall_fn *on_recall, void *user);
int lockd_grant_recall(struct lockd_session *session, const char *name, uint64_t token);
```

# DESCRIPTION

*lockd_acquire*() acquires the exclusive lock _name_ for a session. Waiters are served in FIFO order. Locks are not
reentrant: a second request from the holder's session queues like any other.

_value_
	Text that other clients can read while the lock is held. NULL means empty.

_wait_ms_
	The maximum time in the queue. *LOCKD_TRY* succeeds only if the lock is free and has no waiters. *LOCKD_FOREVER*
	waits indefinitely. The cluster starts the timer when the request joins the queue, which it may delay by up to
	10 ms while the lock is held. The timer continues across leader changes and slot moves.

_timeout_ms_
	How long the call waits for a response. Use *LOCKD_FOREVER* or a value greater than _wait_ms_.

*lockd_release*() releases the grant identified by _name_ and _token_. The next waiter is granted the lock in the same
atomic step.

*lockd_campaign*() and *lockd_resign*() are aliases of these two calls for leader election. An election is a lock whose
holder is the leader and publishes a value, such as its address.

## Changing the value

*lockd_set_value*() replaces the value of a lock that the session holds exclusively. The fencing token stays the same,
and observers receive the new value (*lockd_observe*(3)). Setting the current value again causes no event.

The call also accepts a lock of a hold, including an inherited one: pass *lockd_hold_name*(3) and *lockd_hold_token*(3).
Each lock of a hold has its own value. A cached lock whose value was changed is released after that use.

Changes of one lock take effect in the order of the calls. After *DEADLINE*, the change continues in the background, and
later changes wait for it. After *UNREACHABLE*, it has no effect. The call returns *TOO_OLD* until all nodes support
state machine version 11.

## Asynchronous calls

The *\_async* functions return immediately. If they return *OK*, _done_ is called exactly once; otherwise it is not
called. _ret_sequence_ receives the sequence number that identifies the request within its session.

*lockd_cancel*() cancels the acquire with that sequence number. If the grant came first, _done_ receives *OK* and the
lock is held. After any other result, the request neither holds the lock nor waits for it.

## Timeouts

After an acquire returns *DEADLINE*, the library cancels it in the background and releases any late grant.

After a release returns *DEADLINE*, the library retries it until the cluster confirms it or the session ends. Stop using
the lock in either case. To wait for the confirmation, repeat the call. Both *OK* and *NOT_HOLDER* mean that the grant
has ended.

*lockd_resolve*() waits for the final result of the request with the given sequence number. For a timed-out acquire,
*CANCELLED* confirms that the request neither holds the lock nor waits for it.

## Concurrent requests

A session can have 4096 waiting acquires in each Raft group. They do not delay its other requests, and a release or
cancellation is never refused because of them. A further acquire in that group returns *LIMIT* only if it would have to
wait, so a free lock is still granted and *LOCKD_TRY* works as usual.

Until all nodes support state machine version 10, a session has at most 24 acquires in flight, and one that waits blocks
further acquires after about 20 others have been granted and released. Use a separate session for a long wait on such a
cluster.

## Recalls

An operator can recall or revoke a lock (*lockd_give_order*(3)), and an access rule can limit how long it is held. To
learn of this, call *lockd_session_on_recall*() once after opening the session. The library then calls _on_recall_ with
one of these values:

*LOCKD_WANTED*
	Release the lock soon. *lockctl break* without *--now* also arrives as this value and cannot be distinguished
	from an ordinary recall. It blocks renewal, so the whole session expires unless the lock is released in time.

*LOCKD_TAKEN*
	The lock was revoked at once, as by *lockctl break --now*, and another session may already hold it. Stop using
	it.

*lockd_grant_recall*() returns the same value, or 0 if there has been no recall. It also returns *LOCKD_TAKEN* if the
session has expired or does not hold the lock with this token. It never blocks. A program that only polls passes NULL as
_on_recall_; otherwise tracking starts with the first poll, which cannot report a recall yet.

A notification that is lost in a leader change or with a connection is delivered after the library has reconnected.

# RETURN VALUE

On *OK*, _ret_grant_ contains the fencing token, the revision of the grant and the sequence number of the request.

On any error except *MISUSE*, it contains the sequence number for *lockd_resolve*(). If the session already holds the
lock through one of its last 1024 requests, it also contains that grant's token and revision. A failed second acquire
into the same variable therefore preserves the token needed for the release.

# ERRORS

*HELD*
	_wait_ms_ is *LOCKD_TRY*, and the lock has a holder or waiter, possibly this session.

*WAIT_EXPIRED*
	The lock was not granted within _wait_ms_.

*CANCELLED*
	The acquire was cancelled by *lockd_cancel*(), or by the library after *DEADLINE*.

*NOT_HOLDER*
	The session does not hold the lock with this token, or tried to change the value of a shared lock or a semaphore.
	The call had no effect.

*SESSION_EXPIRED*
	The lease has ended, so the session's locks must not be used. The library still sends cancellations and releases
	when it next reaches the cluster.

*DEADLINE*
	No response arrived in time, and the outcome is unknown. See *Timeouts*.

*UNREACHABLE*
	The acquire could not be sent before the timeout and had no effect. *lockd_last_error*(3) gives the cause.

*DISK_FULL*
	Full disks prevent the cluster from electing a leader. The acquire had no effect.

*STALE*
	The request passed to *lockd_resolve*() is so old that its result has been discarded.

*DENIED*
	The access rules do not allow the request. See *lockd_set_rule*(3).

*LIMIT*
	The acquire would have to wait and the session already has 4096 waiters in the lock's Raft group, the client has
	65536 pending requests, or a cluster limit has been reached. Limits on locks and waiters apply per Raft group. A
	release never returns this error. Neither does an overloaded node cause it: the library retries with fewer
	requests in flight.

*MISUSE*
	_name_ is empty or exceeds 512 bytes, _value_ exceeds 4096 bytes, or either contains invalid UTF-8 or a control
	character. Also returned for a sequence number that the session has not used, for a blocking call from a
	callback, and for a second recall callback in one session.

*CLOSED*, *NO_MEMORY*, *FORKED*
	See *lockd*(3).

# OWNERSHIP

Strings are copied. The caller provides _ret_grant_. The grant passed to _done_ is valid only during the callback.

# THREADS

These functions are thread-safe. Do not call the blocking ones from a callback. Several threads may use one session
concurrently.

# SEE ALSO

*lockd*(3), *lockd_session_open*(3), *lockd_observe*(3)
