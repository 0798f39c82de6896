/* SPDX-License-Identifier: Apache-2.0 */
/* Time and timed waits on CLOCK_BOOTTIME, the client library's clock, which keeps running during suspend. */
#ifndef COMMON_SYSTEM_CLOCK_H
#define COMMON_SYSTEM_CLOCK_H

#include <assert.h>
#include <pthread.h>
#include <stdint.h>
#include <time.h>

static inline int64_t clock_read_ms(clockid_t clock) {
	struct timespec now;

	(void)clock_gettime(clock, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static inline int64_t clock_ms(void) {
	return clock_read_ms(CLOCK_BOOTTIME);
}

/* Condition variables do not support CLOCK_BOOTTIME, so they use CLOCK_MONOTONIC. */
static inline void clock_cond_init(pthread_cond_t *cond) {
	pthread_condattr_t attributes;

	(void)pthread_condattr_init(&attributes);
	(void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	(void)pthread_cond_init(cond, &attributes);
	(void)pthread_condattr_destroy(&attributes);
}

/* Returns the end of a wait on such a condition variable. */
static inline struct timespec clock_deadline(int64_t wait_ms) {
	struct timespec end;

	assert(wait_ms >= 0);
	(void)clock_gettime(CLOCK_MONOTONIC, &end);
	end.tv_nsec += wait_ms % 1000 * 1000000;
	end.tv_sec += wait_ms / 1000 + end.tv_nsec / 1000000000;
	end.tv_nsec %= 1000000000;
	return end;
}

/* Returns false if until_ms has passed. Otherwise waits and returns true; the caller must recheck its condition. */
static inline bool clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t until_ms) {
	const int64_t left_ms = until_ms - clock_ms();
	struct timespec end;

	if (left_ms <= 0)
		return false;
	end = clock_deadline(left_ms);
	(void)pthread_cond_timedwait(cond, mutex, &end);
	return true;
}

#endif
