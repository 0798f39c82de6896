/* SPDX-License-Identifier: Apache-2.0 */
/* Latency histograms, used only for monitoring. */
#ifndef COMMON_SYSTEM_LATENCY_H
#define COMMON_SYSTEM_LATENCY_H

#include <raft/raft.h>

enum { LATENCY_BOUNDS = 16 };

/* Inclusive upper bounds of the buckets. The long bounds are for wait and hold times, the short ones for all others. */
extern const raft_usec latency_bounds_short[LATENCY_BOUNDS], latency_bounds_long[LATENCY_BOUNDS];

struct latency {
	uint64_t buckets[LATENCY_BOUNDS + 1]; /* not cumulative; the last bucket counts values above all bounds */
	raft_usec sum;
};

static inline void latency_add(struct latency *latency, const raft_usec bounds[LATENCY_BOUNDS], raft_usec took) {
	int bucket = 0;

	while (bucket < LATENCY_BOUNDS && took > bounds[bucket])
		bucket++;
	latency->buckets[bucket]++;
	latency->sum += took;
}

#endif
