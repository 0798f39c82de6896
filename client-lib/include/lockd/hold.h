/* SPDX-License-Identifier: Apache-2.0 */
/* Holds: exclusive and shared locks, semaphores, multi-lock requests, cooldowns, cached locks and recalls. This file is
 * included by <lockd/lockd.h>, which describes the conventions for all calls.
 *
 * lockd_acquire_with() returns a *hold*, a handle for all locks that one request acquired. lockd_hold_release()
 * releases the locks and frees the handle. These requests return TOO_OLD until every cluster member supports them. */

/* Outside the guard, because it includes this file and then <lockd/run.h>, which needs enum lockd_signal. */
#include <lockd/lockd.h>

#ifndef LOCKD_HOLD_H
#define LOCKD_HOLD_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct lockd_hold;

/* ---- Acquiring -------------------------------------------------------------------------------------------------- */

/* Flags of struct lockd_with. */
enum lockd_with_flag {
	/* Acquire in shared mode, like a read lock. With `permits` and `of`, the result is MISUSE, unless of / permits is
	 * at least 4194304, which limits nothing. */
	LOCKD_SHARED = 1 << 0,
	/* Cache the lock in the session until another session requests it, so that acquiring it again needs no round
	 * trip. Valid only for a single exclusive lock. */
	LOCKD_CACHE = 1 << 1,
	LOCKD_UNLESS_COOLDOWN = 1 << 2, /* Return COOLDOWN instead of waiting for a cooldown to end. */
	/* Return DEADLOCK if waiting would create a wait-for cycle. Detection is per Raft group. It works on sessions,
	 * so threads that share a session can cause false positives. */
	LOCKD_UNLESS_DEADLOCK = 1 << 3,
	/* Keep waiting through an outage that outlasts the lease, if the session holds no lock. */
	LOCKD_KEEP_PLACE = 1 << 4,
};

enum lockd_recall {
	LOCKD_WANTED = 1, /* Release soon: another session or an operator wants the lock, or hold_ms has passed. */
	LOCKD_TAKEN = 2,  /* An operator revoked the lock. Another session may already hold it. */
};

/* Like every callback, this one must not block. It may call lockd_hold_release_async(). */
typedef void lockd_recall_fn(void *user, struct lockd_hold *hold, enum lockd_recall recall);

/* An acquire request. Set `size` to sizeof(struct lockd_with) and give at least one name. Other members may be 0. */
struct lockd_with {
	size_t size;
	/* Up to 64 distinct names. They are acquired in sorted order, whatever their order in the array. The call
	 * succeeds when all are held. */
	const char *const *names;
	size_t n_names;
	const char *value; /* stored with the grant; NULL: empty */
	int wait_ms;       /* maximum time in the queue, or LOCKD_TRY or LOCKD_FOREVER */
	unsigned flags;    /* bitwise OR of enum lockd_with_flag */
	/* Use each lock as a semaphore of size `of` and acquire `permits` permits. A request with a different `of` than
	 * the current holders waits until the lock is free. Leave both 0 for an ordinary lock. */
	uint32_t permits, of;
	uint32_t delay_ms;          /* lock-delay: how long the locks stay unavailable if the session expires */
	uint32_t hold_ms;           /* the locks are recalled after this time; 0: never */
	lockd_recall_fn *on_recall; /* may be NULL; the caller can poll lockd_hold_recall() instead */
	void *user;                 /* passed to on_recall */
};

/* On OK, stores the hold in *ret. On any other status, no lock is held and *ret is unchanged. */
LOCKD_PUBLIC enum lockd_status lockd_acquire_with(struct lockd_session *session, const struct lockd_with *with,
						  int timeout_ms, struct lockd_hold **ret);

/* `hold` is NULL unless the status is OK. */
typedef void lockd_hold_fn(void *user, enum lockd_status status, struct lockd_hold *hold);

/* Unless ret_sequence is NULL, it receives the sequence number to pass to lockd_cancel(). */
LOCKD_PUBLIC enum lockd_status lockd_acquire_with_async(struct lockd_session *session, const struct lockd_with *with,
							lockd_hold_fn *done, void *user, uint64_t *ret_sequence);

/* ---- Holding ---------------------------------------------------------------------------------------------------- */

/* Returns the fencing token of lock `name`, or 0 if the hold does not include that lock. NULL selects the name that was
 * passed to lockd_run() or lockd_lead(), and otherwise the first name in sorted order.
 * Overlapping shared holds have the same token. Semaphore permits are not fenced. */
LOCKD_PUBLIC uint64_t lockd_hold_token(struct lockd_hold *hold, const char *name);

/* Returns the revision of the grant, as in struct lockd_grant. */
LOCKD_PUBLIC uint64_t lockd_hold_revision(struct lockd_hold *hold);

/* Returns name number `i` in sorted order, or NULL if `i` is out of range. The string is valid as long as the hold. */
LOCKD_PUBLIC const char *lockd_hold_name(struct lockd_hold *hold, size_t i);

/* Returns the time since the client received the grant, which is a lower bound on the time held. */
LOCKD_PUBLIC uint64_t lockd_hold_age_ms(struct lockd_hold *hold);

/* Why the user of a hold should stop, in order of severity. The signal of a hold never becomes less severe. */
enum lockd_signal {
	LOCKD_SIGNAL_NONE = 0,
	LOCKD_SIGNAL_RECALLED = 1,  /* Release soon, as after LOCKD_WANTED. The lock is still held. */
	LOCKD_SIGNAL_CANCELLED = 2, /* lockd_run_cancel() was called. The lock is still held. */
	/* Stop at once: less than the safety margin of the lease is left (a tenth of the TTL by default), or the
	 * session has ended. This signal comes from a local timer. */
	LOCKD_SIGNAL_LOST = 3,
	LOCKD_SIGNAL_REVOKED = 4, /* Stop at once: another session may already hold the lock. */
};

/* Returns the signal. It reads the clock and does not block, so call it before each use of the protected resource. */
LOCKD_PUBLIC enum lockd_signal lockd_hold_signal(struct lockd_hold *hold);

/* Waits for a signal. Returns LOCKD_SIGNAL_NONE after the timeout. In a callback, it does not wait. */
LOCKD_PUBLIC enum lockd_signal lockd_hold_wait(struct lockd_hold *hold, int timeout_ms);

/* Like lockd_hold_wait(), but only for LOCKD_SIGNAL_LOST and LOCKD_SIGNAL_REVOKED. Use it while finishing work after a
 * recall. */
LOCKD_PUBLIC enum lockd_signal lockd_hold_wait_lost(struct lockd_hold *hold, int timeout_ms);

/* Stores a nonblocking eventfd that becomes readable whenever the signal changes. To wait for a further change, read
 * 8 bytes and then call lockd_hold_signal(). The descriptor is closed when the hold is released. Returns NO_MEMORY if
 * it cannot be created. */
LOCKD_PUBLIC enum lockd_status lockd_hold_fd(struct lockd_hold *hold, int *ret_fd);

/* Returns how long the locks are still guaranteed without a renewal, or 0 if they are no longer valid. */
LOCKD_PUBLIC int64_t lockd_hold_remaining_ms(struct lockd_hold *hold);

/* Changes the value of the exclusive lock `name` (NULL: as for lockd_hold_token()), like lockd_set_value(). */
LOCKD_PUBLIC enum lockd_status lockd_hold_set_value(struct lockd_hold *hold, const char *name, const char *value,
						    int timeout_ms);

/* Returns LOCKD_WANTED or LOCKD_TAKEN, or 0 if the hold has been neither recalled nor revoked. It also returns
 * LOCKD_TAKEN once the session has expired. */
LOCKD_PUBLIC int lockd_hold_recall(struct lockd_hold *hold);

/* Returns 1 if the hold was revoked, even if it stays valid until its lease ends and therefore counts as recalled. */
LOCKD_PUBLIC int lockd_hold_is_revoked(struct lockd_hold *hold);

/* Downgrades an exclusive lock to shared mode. The hold gets a new, greater fencing token. To upgrade again, release
 * the lock and acquire it. Returns NOT_HOLDER unless the hold consists of a single exclusive lock. After DEADLINE,
 * the downgrade continues, and repeating the call waits for its result. */
LOCKD_PUBLIC enum lockd_status lockd_hold_share(struct lockd_hold *hold, int timeout_ms);

enum lockd_release_mode {
	LOCKD_RELEASE_WAIT = 0, /* The release returns when the cluster has committed it. This is the default. */
	/* A release without a cooldown returns OK at once, and never NOT_HOLDER. Other sessions can see the locks as
	 * held for a little longer, but the session's later acquires are ordered after the release. Closing the
	 * session or the client, or exiting, waits for it. */
	LOCKD_RELEASE_NOWAIT = 1,
	/* Like LOCKD_RELEASE_WAIT, but lockd_run() omits the cooldown of once_per_ms, so that the job can be retried. */
	LOCKD_RELEASE_NO_COOLDOWN = 2,
};

/* Chooses how the hold will be released, also by lockd_run() and lockd_lead(). See lockd_hold_set_release_mode(3). */
LOCKD_PUBLIC enum lockd_status lockd_hold_set_release_mode(struct lockd_hold *hold, enum lockd_release_mode mode);

/* Releases all locks of the hold and frees the handle, whatever the result. After DEADLINE, the library keeps retrying
 * in the background. A nonzero cooldown_ms starts a cooldown, during which the locks are not granted. Returns NOT_HOLDER if
 * an operator revoked the lock. A NULL hold is ignored. Closing a session also frees its holds. It completes an
 * unconfirmed release with a cooldown first. A cooldown of 31 days or more is MISUSE, and leaves the hold unchanged. */
LOCKD_PUBLIC enum lockd_status lockd_hold_release(struct lockd_hold *hold, uint32_t cooldown_ms, int timeout_ms);
LOCKD_PUBLIC enum lockd_status lockd_hold_release_async(struct lockd_hold *hold, uint32_t cooldown_ms);
/* Reports the result to `done`, whose `grant` argument is empty. `done` is called once if this function returns OK. With
 * any other status, the hold is unchanged. */
LOCKD_PUBLIC enum lockd_status lockd_hold_release_async_with(struct lockd_hold *hold, uint32_t cooldown_ms,
							     lockd_grant_fn *done, void *user);

/* ---- Recalls of locks without a hold ---------------------------------------------------------------------------- */

typedef void lockd_grant_recall_fn(void *user, const char *name, uint64_t token, enum lockd_recall recall);

/* Reports recalls and revocations of the locks from lockd_acquire() and lockd_campaign() to `on_recall`. Call it before
 * acquiring them. `on_recall` may be NULL if the program polls lockd_grant_recall(). Returns MISUSE if the session already
 * has such a callback. */
LOCKD_PUBLIC enum lockd_status lockd_session_on_recall(struct lockd_session *session, lockd_grant_recall_fn *on_recall,
						       void *user);

/* Like lockd_hold_recall(), for the lock `name` with this fencing token. Returns LOCKD_TAKEN for a lock that the session
 * does not hold. Until the program has called either function, an immediate revocation abandons the session. */
LOCKD_PUBLIC int lockd_grant_recall(struct lockd_session *session, const char *name, uint64_t token);

/* Reports a revocation through the session: it becomes LOCKD_EXPIRED and is not renewed. Its other locks stay held until
 * they are released or the lease ends, even if the session is closed. For language bindings. */
LOCKD_PUBLIC void lockd_session_abandon(struct lockd_session *session);

/* ---- Session handover -------------------------------------------------------------------------------------------- */

/* Allows a successor that presents `secret` to take over the session's locks, for example after an upgrade or a crash.
 * When the session ends, its locks stay reserved for the successor for linger_ms. The secret must be an unguessable
 * string of at least 16 bytes. NULL disables handover. */
LOCKD_PUBLIC enum lockd_status lockd_session_entrust(struct lockd_session *session, const char *secret,
						     uint32_t linger_ms, int timeout_ms);

/* Ends the session like lockd_session_close(), but leaves the program's locks for the successor, which can take over at
 * once. Cached locks, unconfirmed releases and unfinished acquires are ended first, if necessary in the background. */
LOCKD_PUBLIC enum lockd_status lockd_session_detach(struct lockd_session *session, int timeout_ms);

/* Opens a session that takes over the locks of session `id` (see lockd_session_id()). Waits while that session's lease
 * is valid. Returns NOT_HOLDER if handover is not enabled with this secret, and SESSION_EXPIRED if the session has
 * ended and its locks are no longer reserved. After a timeout, the locks stay reserved and the call can be repeated. */
LOCKD_PUBLIC enum lockd_status lockd_session_inherit(struct lockd_client *client,
						     const struct lockd_session_options *options, const char *id,
						     const char *secret, int timeout_ms, struct lockd_session **ret);

/* Iterates over the session's holds, in request order within each Raft group. Pass NULL to get the first.
 * Returns NULL after the last. */
LOCKD_PUBLIC struct lockd_hold *lockd_session_next_hold(struct lockd_session *session, struct lockd_hold *hold);

#ifdef __cplusplus
}
#endif

#endif
