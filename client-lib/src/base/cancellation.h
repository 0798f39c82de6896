/* SPDX-License-Identifier: Apache-2.0 */
/* The two ways in which a caller gives up a wait: lockd_run_cancel() and pthread_cancel() (ADR 97). */
#ifndef CLIENT_LIB_BASE_CANCELLATION_H
#define CLIENT_LIB_BASE_CANCELLATION_H

#include <lockd/lockd.h>

struct lockd__cancellation {
	const struct lockd_canceller *canceller; /* wakes the waiting thread; may be NULL */
	/* Runs with the client's mutex if the thread is cancelled, in place of the rest of the public call. It must
	 * undo the call, remove all pointers to the thread's stack and release the mutex. */
	void (*unwind)(void *arg);
	void *arg;
	bool idle; /* the thread expects no reply, so it leaves the sockets to threads that do */
};

static inline bool lockd__is_cancelled(const struct lockd_canceller *canceller) {
	return canceller && __atomic_load_n(&canceller->cancelled, __ATOMIC_SEQ_CST);
}

#endif
