/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/shard/balance.h"

#include <assert.h>

enum { BALANCE_TOLERANCE = 10 }; /* a load difference up to 1/10 of the higher load is ignored */

/* Returns the group, from 1 to n, with the lowest sum. */
static uint32_t balance_find_least(const uint64_t *sums, uint32_t n) {
	uint32_t least = 1;

	for (uint32_t group = 2; group <= n; group++)
		if (sums[group] < sums[least])
			least = group;
	return least;
}

/* Each step moves the slot that reduces the sum of the squared loads the most. Moving weight w from a group with load a
 * to one with load b reduces it by 2w(a - b - w). */
static void balance_loads(const uint32_t *weights, uint32_t n, uint32_t *groups) {
	uint64_t loads[LIMIT_GROUPS_MAX + 1] = {0};

	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		loads[groups[slot]] += weights[slot];
	for (uint32_t step = 0; step < LIMIT_SLOTS; step++) {
		uint32_t to = balance_find_least(loads, n), best = 0;
		double best_gain = 0;

		for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
			uint64_t from = loads[groups[slot]], gap = from - loads[to];
			double gain = weights[slot] * ((double)gap - weights[slot]);

			if (gap * BALANCE_TOLERANCE > from && gain > best_gain) {
				best = slot;
				best_gain = gain;
			}
		}
		if (best_gain <= 0)
			return;
		loads[groups[best]] -= weights[best];
		loads[to] += weights[best];
		groups[best] = to;
	}
}

static void balance_counts(const uint32_t *weights, uint32_t n, uint32_t *groups) {
	uint64_t counts[LIMIT_GROUPS_MAX + 1] = {0};

	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		counts[groups[slot]]++;
	for (;;) {
		uint32_t to = balance_find_least(counts, n), best = LIMIT_SLOTS;
		uint64_t most = counts[to] + 1;

		for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
			if (weights[slot] == 0 && counts[groups[slot]] > most) {
				best = slot;
				most = counts[groups[slot]];
			}
		}
		if (best == LIMIT_SLOTS)
			return;
		counts[groups[best]]--;
		counts[to]++;
		groups[best] = to;
	}
}

void balance_plan(const uint32_t weights[LIMIT_SLOTS], uint32_t n, uint32_t groups[LIMIT_SLOTS]) {
	assert(n >= 1);
	assert(n <= LIMIT_GROUPS_MAX);
	balance_loads(weights, n, groups);
	balance_counts(weights, n, groups);
}
