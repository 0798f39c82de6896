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

struct lockd_hold;

/* Cancels any number of calls of lockd_run() and lockd_lead(), on any clients. Initialise it to zero. It needs no
 * destruction, and must outlive those calls. */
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
	unsigned flags;       /* 0 or LOCKD_SHARED */
	uint32_t permits, of; /* acquires `permits` permits of a semaphore of size `of` */
	/* Runs the function at most once in this period, measured from the grant. It requires lockd_run() with
	 * LOCKD_TRY and exclusive locks. The result is HELD or COOLDOWN if the function is skipped. The cooldown
	 * covers more_names too. The function can decline it with LOCKD_RELEASE_NO_COOLDOWN. */
	uint32_t once_per_ms;
	/* How long the locks stay unavailable if the lease expires, or if a job with once_per_ms loses a lock. */
	uint32_t lock_delay_ms;
	uint32_t max_hold_ms; /* LOCKD_SIGNAL_RECALLED fires when all locks have been held this long; 0: never */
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

#ifdef __cplusplus
}
#endif

#endif
