/* SPDX-License-Identifier: Apache-2.0 */
/* Limits how many threads that return from direct calls wait for the interpreter lock at the same time.
 *
 * A thread that waits for CPython's lock wakes every 5 ms and forces a switch, which is expensive with many callers.
 * Only one of them is therefore admitted to relock(), and the others sleep in a queue. However, a thread that computes
 * would then get the interpreter lock after every direct call, and keep it for 5 ms. Slow turns reveal such a thread,
 * and raise the limit for a while.
 *
 * Correctness never depends on the queue. A thread can end or hang in relock() when the interpreter exits, so a queued
 * thread proceeds if no turn ends for some time. */
#include "client-lib/src/driver/relock.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/driver.h"

#include <bsd/sys/queue.h>
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <time.h>

enum {
	UNLIMITED_MAX = 16, /* so few threads are all admitted */
	RAISED_LIMIT = 32,  /* about as many callers get the interpreter lock within 5 ms */
	STALL_MS = 100,

	SLOW_TURN_US = 500,
	SLOW_TURNS = 4,           /* in a row; fewer may be preemptions */
	COMPUTING_TURN_US = 4000, /* one such turn keeps the limit raised */
	RAISED_US_MIN = 40 * 1000,
	RAISED_DOUBLINGS_MAX = 6,
	CALM_TURNS = 256, /* with the normal limit; after these, the next slow turns count as a new occurrence */

	BACKLOG_MIN = 8,
	SEND_DELAY_US_PER_THREAD = 80, /* less than a turn, so the replies return before the queue is empty */
	SEND_DELAY_US_MAX = 8000,
};

struct waiter {
	TAILQ_ENTRY(waiter) link;
	sem_t woken;    /* unlike a condition variable, it lets a signal end the wait */
	uint64_t epoch; /* in which the thread was admitted; 0 while it is queued */
};

static struct turns {
	pthread_mutex_t mutex;
	TAILQ_HEAD(, waiter) queue;
	uint64_t epoch; /* changes after a stall */
	/* `admitted` counts the threads of this epoch that are in relock(). Both are also read without the mutex. */
	_Atomic unsigned queued, admitted;
	int64_t ended_us; /* of the latest turn */
	int64_t raised_until_us;
	unsigned slow_turns, calm_turns, doublings;
} turns = {.mutex = PTHREAD_MUTEX_INITIALIZER, .queue = TAILQ_HEAD_INITIALIZER(turns.queue), .epoch = 1};

void lockd__relock_forget_all(void) {
	turns = (struct turns){
		.mutex = PTHREAD_MUTEX_INITIALIZER,
		.queue = TAILQ_HEAD_INITIALIZER(turns.queue),
		.epoch = turns.epoch + 1,
	};
}

int64_t lockd__driver_relock_send_delay_us(void) {
	int64_t backlog = turns.queued + turns.admitted, delay_us = backlog * SEND_DELAY_US_PER_THREAD;

	if (backlog < BACKLOG_MIN)
		return 0;
	return delay_us < SEND_DELAY_US_MAX ? delay_us : SEND_DELAY_US_MAX;
}

static bool has_room(int64_t now_us) {
	return turns.queued + turns.admitted <= UNLIMITED_MAX ||
	       turns.admitted < (now_us < turns.raised_until_us ? RAISED_LIMIT : 1);
}

static void admit(struct waiter *waiter) {
	TAILQ_REMOVE(&turns.queue, waiter, link);
	turns.queued--;
	turns.admitted++;
	waiter->epoch = turns.epoch;
	(void)sem_post(&waiter->woken);
}

static void admit_in_order(int64_t now_us) {
	while (turns.queued > 0 && has_room(now_us))
		admit(TAILQ_FIRST(&turns.queue));
}

/* Returns 0 once the thread is admitted, and otherwise the error that has ended the sleep. */
static int sleep_briefly(struct waiter *waiter) {
	uint64_t until_ms = lockd__clock_wall_ms() + STALL_MS + 1;
	struct timespec until = {.tv_sec = (time_t)(until_ms / 1000), .tv_nsec = (long)(until_ms % 1000) * 1000 * 1000};
	int state = lockd__driver_defer_cancellation();
	int error = sem_timedwait(&waiter->woken, &until) == 0 ? 0 : errno;

	lockd__driver_restore_cancellation(state);
	return error;
}

/* A signal ends the wait, because its handler may need the interpreter lock. */
static void await_admission(struct waiter *waiter) {
	for (int error; (error = sleep_briefly(waiter)) != 0;) {
		pthread_mutex_lock(&turns.mutex);
		if (waiter->epoch == 0 && error != ETIMEDOUT) {
			admit(waiter);
		} else if (waiter->epoch == 0 && lockd__clock_us() - turns.ended_us >= (int64_t)STALL_MS * 1000) {
			turns.epoch++;
			turns.admitted = 0;
			admit(waiter);
		}
		pthread_mutex_unlock(&turns.mutex);
	}
}

/* Returns the epoch in which the thread is admitted. */
static uint64_t begin_turn(void) {
	struct waiter waiter = {0};

	(void)sem_init(&waiter.woken, 0, 0); /* fails only for invalid arguments */
	pthread_mutex_lock(&turns.mutex);
	TAILQ_INSERT_TAIL(&turns.queue, &waiter, link);
	turns.queued++;
	admit_in_order(lockd__clock_us());
	pthread_mutex_unlock(&turns.mutex);
	if (sem_trywait(&waiter.woken) != 0)
		await_admission(&waiter);
	(void)sem_destroy(&waiter.woken);
	return waiter.epoch;
}

/* Each return to the normal limit costs a few slow turns if the thread still computes, so the raised periods grow. */
static void adjust_limit(int64_t turn_us, int64_t now_us) {
	if (now_us < turns.raised_until_us) {
		if (turn_us >= COMPUTING_TURN_US && turns.raised_until_us < now_us + RAISED_US_MIN)
			turns.raised_until_us = now_us + RAISED_US_MIN;
		return;
	}
	turns.slow_turns = turn_us >= SLOW_TURN_US ? turns.slow_turns + 1 : 0;
	if (turns.slow_turns == SLOW_TURNS) {
		turns.raised_until_us = now_us + ((int64_t)RAISED_US_MIN << turns.doublings);
		turns.doublings += turns.doublings < RAISED_DOUBLINGS_MAX;
		turns.slow_turns = turns.calm_turns = 0;
	} else if (++turns.calm_turns == CALM_TURNS) {
		turns.doublings = 0;
	}
}

static void end_turn(uint64_t epoch, int64_t began_us) {
	int64_t now_us;

	pthread_mutex_lock(&turns.mutex);
	now_us = lockd__clock_us();
	adjust_limit(now_us - (began_us > turns.ended_us ? began_us : turns.ended_us), now_us);
	turns.ended_us = now_us;
	turns.admitted -= epoch == turns.epoch;
	admit_in_order(now_us);
	pthread_mutex_unlock(&turns.mutex);
}

void lockd__driver_relock(void (*relock)(void *state), void *state) {
	uint64_t epoch = begin_turn();
	int64_t began_us = lockd__clock_us();

	relock(state);
	end_turn(epoch, began_us);
}
