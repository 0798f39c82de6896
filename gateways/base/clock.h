/* SPDX-License-Identifier: Apache-2.0 */
/* Time and timed waits on CLOCK_BOOTTIME, the client library's clock, which keeps running during suspend. */
#ifndef GATEWAYS_BASE_CLOCK_H
#define GATEWAYS_BASE_CLOCK_H

#include "cli/base/clock.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/* Condition variables do not support CLOCK_BOOTTIME, so they use CLOCK_MONOTONIC. */
static inline void clock_cond_init(pthread_cond_t *cond) {
	pthread_condattr_t attributes;

	(void)pthread_condattr_init(&attributes);
	(void)pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	(void)pthread_cond_init(cond, &attributes);
	(void)pthread_condattr_destroy(&attributes);
}

/* Returns false if until_ms has passed. Otherwise waits and returns true; the caller must recheck its condition. */
static inline bool clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, int64_t until_ms) {
	int64_t left_ms = until_ms - clock_ms();
	struct timespec end;

	if (left_ms <= 0)
		return false;
	(void)clock_gettime(CLOCK_MONOTONIC, &end);
	end.tv_sec += left_ms / 1000;
	end.tv_nsec += left_ms % 1000 * 1000000;
	if (end.tv_nsec >= 1000000000) {
		end.tv_sec++;
		end.tv_nsec -= 1000000000;
	}
	(void)pthread_cond_timedwait(cond, mutex, &end);
	return true;
}

#endif
