/* SPDX-License-Identifier: Apache-2.0 */
/* A binary heap of timers. It is initialised to zero, and timers are never removed. */
#ifndef BENCH_FLEET_TIMERS_H
#define BENCH_FLEET_TIMERS_H

#include <stddef.h>
#include <stdint.h>

struct timer {
	int64_t due_us;
	size_t index; /* in the heap */
	void *owner;
};

struct timers {
	struct timer **heap; /* the earliest is first */
	size_t n;
};

/* The timer is not due until it is set. Aborts if out of memory. */
void timers_add(struct timers *timers, struct timer *timer, void *owner);
void timers_set(struct timers *timers, struct timer *timer, int64_t due_us);

#endif
