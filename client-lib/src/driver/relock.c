/* SPDX-License-Identifier: Apache-2.0 */
/* Limits how many threads that return from direct calls wait for the interpreter lock at the same time.
 *
 * A thread that waits for CPython's lock wakes every 5 ms, which is expensive with hundreds of callers. The other
 * threads therefore sleep on a semaphore. A mutex would save slightly more, but a thread that computes would then get
 * the interpreter lock, and keep it for 5 ms, after every direct call.
 *
 * Correctness never depends on the semaphore. A thread can end or hang in relock() when the interpreter exits, and it
 * is missing in the child of a fork. The wait is therefore limited, and a thread that gets no permit replaces one. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/driver.h"

#include <pthread.h>
#include <semaphore.h>
#include <time.h>

enum {
	PERMITS = 32, /* about as many callers get the interpreter lock within 5 ms */
	WAIT_MS_MAX = 100,
};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static sem_t permits;

static void init_permits(void) {
	(void)sem_init(&permits, 0, PERMITS); /* fails only for invalid arguments */
}

/* Returns without a permit after the time limit, or after a signal, whose handler may need the interpreter lock. */
static void await_permit(void) {
	uint64_t until_ms = lockd__clock_wall_ms() + WAIT_MS_MAX;
	struct timespec until = {.tv_sec = (time_t)(until_ms / 1000), .tv_nsec = (long)(until_ms % 1000) * 1000 * 1000};
	int state = lockd__driver_defer_cancellation();

	(void)sem_timedwait(&permits, &until);
	lockd__driver_restore_cancellation(state);
}

/* Surplus permits disappear here once no thread needs them. */
static void return_permit(void) {
	int unused;

	if (sem_getvalue(&permits, &unused) == 0 && unused < PERMITS)
		(void)sem_post(&permits);
}

void lockd__driver_relock(void (*relock)(void *state), void *state) {
	(void)pthread_once(&once, init_permits);
	if (sem_trywait(&permits) != 0)
		await_permit();
	relock(state);
	return_permit();
}
