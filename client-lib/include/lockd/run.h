/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a function under a lock, once or whenever the caller is elected. These calls open, replace and close their own
 * sessions. This file is included by <lockd/lockd.h>. See lockd_run(3). */
#ifndef LOCKD_RUN_H
#define LOCKD_RUN_H

#include <lockd/lockd.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

struct lockd_call;
struct lockd_hold;

/* Cancels any number of the calls in this file, on any clients. Initialise it to zero. It needs no destruction, and
 * must outlive those calls. */
struct lockd_canceller {
	int cancelled; /* private */
};

/* Set `size` to sizeof(struct lockd_run_options). Other members may be 0. */
struct lockd_run_options {
	size_t size;
	const char *value; /* published while the lock is held; NULL: empty */
	const char *label; /* shown with the session; NULL: none */
	uint32_t ttl_ms;   /* 0: 10000, or the cluster's minimum if higher */
	/* LOCKD_SIGNAL_LOST fires when this much of the lease is left. At most half of the TTL; 0: a tenth of it. */
	uint32_t margin_ms;
	struct lockd_canceller *canceller; /* may be NULL */
	/* Further locks. The function runs when all are held, and its signal fires if any is lost. */
	const char *const *more_names;
	size_t n_more_names;
	unsigned flags;       /* LOCKD_SHARED and LOCKD_UNLESS_COOLDOWN */
	uint32_t permits, of; /* acquires `permits` permits of a semaphore of size `of` */
	/* Runs the function at most once in this period, measured from the grant. It requires lockd_run() with
	 * LOCKD_TRY and exclusive locks. The result is HELD or COOLDOWN if the function is skipped. The cooldown
	 * covers more_names too. The function can decline it with LOCKD_RELEASE_NO_COOLDOWN. */
	uint32_t once_per_ms;
	/* How long the locks stay unavailable if the lease expires, or if a job with once_per_ms loses a lock. */
	uint32_t lock_delay_ms;
	uint32_t max_hold_ms; /* LOCKD_SIGNAL_RECALLED fires when all locks have been held this long; 0: never */
	/* How long the cluster may take to open the first session, to answer a try, and to confirm the release or the
	 * end of the wait. 0: from 1 to 5 s, depending on the request. A longer wait still outlasts outages. */
	uint32_t timeout_ms;
	/* Nonzero: an asynchronous call also reports the events from LOCKD_RUN_WAITING on, and writes nothing to
	 * standard error. */
	unsigned progress;
	uint32_t release_timeout_ms; /* replaces timeout_ms for the release, which never waits beyond the lease */
};

/* Runs on the caller's thread and may block. It passes lockd_hold_token() to the protected resource, and stops when
 * lockd_hold_signal() or lockd_hold_wait() returns nonzero. It must not release the hold or call longjmp().
 * A C++ exception releases the lock like a returned error, and then reaches the caller.
 * Returns 0 on success. Negative errors can be told apart from the values of enum lockd_status. */
typedef int lockd_run_fn(void *user, struct lockd_hold *hold);

/* Acquires the lock `name`, calls `fn` and releases the lock. `wait_ms` is the maximum wait, or LOCKD_TRY or
 * LOCKD_FOREVER. `options` may be NULL.
 *
 * Returns the result of `fn` if that is nonzero. Otherwise returns OK, NOT_HOLDER if the lock was revoked while `fn`
 * ran, SESSION_EXPIRED if it was lost, or DEADLINE if the cooldown of once_per_ms is unconfirmed. Any other status,
 * except CLOSED and FORKED, means that `fn` has not run. */
LOCKD_PUBLIC int lockd_run(struct lockd_client *client, const char *name, int wait_ms,
			   const struct lockd_run_options *options, lockd_run_fn *fn, void *user);

/* Campaigns for `name` through any outage, and calls `fn` whenever the caller is elected. Campaigns again if `fn`
 * returns 0, CANCELLED, NOT_HOLDER or SESSION_EXPIRED after a recall or the loss of the lock. Returns CANCELLED after
 * lockd_run_cancel(), any other result of `fn` like lockd_run(), or an error that waiting cannot fix. */
LOCKD_PUBLIC int lockd_lead(struct lockd_client *client, const char *name, const struct lockd_run_options *options,
			    lockd_run_fn *fn, void *user);

/* Cancels the current and future calls that use `canceller`. A waiting call returns CANCELLED. A running function gets
 * LOCKD_SIGNAL_CANCELLED, and keeps the lock until it returns. Does not block, and is async-signal-safe. */
LOCKD_PUBLIC void lockd_run_cancel(struct lockd_canceller *canceller);

/* ---- For programs with an event loop ---------------------------------------------------------------------------- */

enum lockd_run_event_kind {
	/* Start the work. The lock stays held until lockd_run_end() says that the work has stopped. */
	LOCKD_RUN_GRANTED = 1,
	/* Stop the work, and then call lockd_run_end(). The event is repeated if the signal becomes more severe. */
	LOCKD_RUN_STOP = 2,
	/* The last event, which every call gets exactly once. The handle is freed when the callback returns. */
	LOCKD_RUN_ENDED = 3,
	LOCKD_RUN_WAITING = 4, /* With `progress`: the lock has been requested in a session, and is not granted yet. */
	/* With `progress`: an attempt has failed or the lock was lost, and lockd_last_error() has the cause. The next
	 * attempt begins after the callback. */
	LOCKD_RUN_RETRYING = 5,
	LOCKD_RUN_SESSION_STATE = 6, /* With `progress`: the session's state has changed, or its lease has run out. */
};

/* Valid during the callback. Members that do not apply are 0. Later versions may append members. */
struct lockd_run_event {
	enum lockd_run_event_kind kind;
	struct lockd_call *call;
	/* GRANTED and STOP. It stays valid until the program ends the hold or closes the client. */
	struct lockd_hold *hold;
	/* Valid as long as `hold`, and without one during the callback. The program may query the session and
	 * change its margin and values, but must not close it or acquire locks in it. */
	struct lockd_session *session;
	enum lockd_signal signal; /* STOP: the reason. RETRYING: REVOKED if an operator has ended the session */
	enum lockd_status status; /* ENDED: what the blocking call would return. RETRYING: the failure */
	/* ENDED: the result of the release, or of leaving the queue. After DEADLINE, UNREACHABLE or SESSION_EXPIRED,
	 * the lock or the place in the queue may remain until the session expires. */
	enum lockd_status release_status;
	const char *error; /* the cause of `status`, for people; NULL if that is OK */
};

/* Runs like every callback: in lockd_dispatch() or on the client's callback thread. It must not block. */
typedef void lockd_run_event_fn(void *user, const struct lockd_run_event *event);

/* Like lockd_run() and lockd_lead(), but they return at once and report to `fn`. They copy `name` and `options`, with
 * its strings. On OK, they store the handle in *ret unless `ret` is NULL. On any other status, `fn` is never called.
 *
 * lockd_close() ends the calls with CLOSED. It withdraws waiters and completes releases. A holder gets LOCKD_RUN_STOP
 * with LOCKD_SIGNAL_LOST first, and its lock is left to expire. */
LOCKD_PUBLIC enum lockd_status lockd_run_async(struct lockd_client *client, const char *name, int wait_ms,
					       const struct lockd_run_options *options, lockd_run_event_fn *fn,
					       void *user, struct lockd_call **ret);
LOCKD_PUBLIC enum lockd_status lockd_lead_async(struct lockd_client *client, const char *name,
						const struct lockd_run_options *options, lockd_run_event_fn *fn,
						void *user, struct lockd_call **ret);

enum lockd_end {
	/* Like lockd_run_cancel(), for this call. A wait ends with CANCELLED. A holder gets LOCKD_RUN_STOP and keeps the
	 * lock, so this is safe while another thread is receiving the grant. */
	LOCKD_END_CANCEL = 1,
	LOCKD_END_DONE = 2, /* The work has stopped: release the lock and end the call. */
	/* The work has stopped: release the lock and campaign again, unless the call was cancelled. For
	 * lockd_run_async(), it is the same as LOCKD_END_DONE. */
	LOCKD_END_AGAIN = 3,
	LOCKD_END_ABANDON = 4, /* Like LOCKD_END_CANCEL, but the call awaits no confirmation from the cluster. */
};

/* Ends the wait or the hold. Any thread or callback may call it until the callback for LOCKD_RUN_ENDED returns. It does
 * not block. If the call's callback is running, the release begins when that returns.
 *
 * Answer each LOCKD_RUN_GRANTED with one LOCKD_END_DONE or LOCKD_END_AGAIN. Without a hold, these two return MISUSE. A
 * nonzero `cooldown_ms` starts a cooldown at the release, in place of that of once_per_ms. */
LOCKD_PUBLIC enum lockd_status lockd_run_end(struct lockd_call *call, enum lockd_end how, uint32_t cooldown_ms);

/* Returns the fencing token from LOCKD_RUN_GRANTED until the hold has a signal or is ended, and otherwise 0, also for a
 * NULL call. It reads the clock and does not block, so call it before each use of the protected resource. */
LOCKD_PUBLIC uint64_t lockd_run_token(struct lockd_call *call);

#ifdef __cplusplus
}
#endif

#endif
