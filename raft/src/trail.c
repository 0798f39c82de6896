/* SPDX-License-Identifier: Apache-2.0 */
/* Index → term, run-length encoded. Searches look at the end first: nearly all questions are about the last run. */
#include "trail.h"

#include "invariant.h"

#include <string.h>

void raft__trail_reset(struct raft__trail *trail, raft_index base, raft_term term) {
	trail->base = trail->last = base;
	trail->base_term = term;
	trail->n = 0;
}

raft_term raft__trail_term_at(const struct raft__trail *trail, raft_index index) {
	uint32_t n;

	if (index < trail->base || index > trail->last)
		return 0;
	n = raft__trail_runs_before(trail, index + 1);
	return n > 0 ? trail->runs[n - 1].term : trail->base_term;
}

raft_term raft__trail_last_term(const struct raft__trail *trail) {
	return trail->n > 0 ? trail->runs[trail->n - 1].term : trail->base_term;
}

uint32_t raft__trail_runs_before(const struct raft__trail *trail, raft_index index) {
	uint32_t low = 0, high = trail->n;

	if (high == 0 || trail->runs[high - 1].first < index)
		return high;
	while (low < high) {
		uint32_t middle = low + (high - low) / 2;

		if (trail->runs[middle].first < index)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

void raft__trail_append(struct raft__trail *trail, raft_term term) {
	RAFT_ASSERT(term >= raft__trail_last_term(trail));

	trail->last++;
	if (trail->n > 0 && trail->runs[trail->n - 1].term == term)
		return;
	RAFT_ASSERT(trail->n < trail->max);
	trail->runs[trail->n++] = (struct raft__run){.first = trail->last, .term = term};
}

void raft__trail_truncate(struct raft__trail *trail, raft_index from) {
	RAFT_ASSERT(from > trail->base);
	RAFT_ASSERT(from <= trail->last);

	trail->n = raft__trail_runs_before(trail, from);
	trail->last = from - 1;
}

void raft__trail_compact(struct raft__trail *trail, raft_index index) {
	uint32_t gone;

	RAFT_ASSERT(index >= trail->base);
	RAFT_ASSERT(index <= trail->last);

	trail->base_term = raft__trail_term_at(trail, index);
	trail->base = index;
	if (index == trail->last) {
		trail->n = 0;
		return;
	}
	/* The run that holds the first remaining entry stays, cut to begin there. */
	gone = raft__trail_runs_before(trail, index + 2);
	if (gone == 0)
		return;
	gone--;
	trail->n -= gone;
	memmove(trail->runs, trail->runs + gone, trail->n * sizeof(*trail->runs));
	trail->runs[0].first = index + 1;
}

raft_index raft__trail_agree(const struct raft__trail *trail, raft_index index, raft_term term) {
	if (index > trail->last)
		index = trail->last;
	for (uint32_t i = raft__trail_runs_before(trail, index + 1); i > 0; i--) {
		if (trail->runs[i - 1].term <= term)
			return index;
		index = trail->runs[i - 1].first - 1;
	}
	if (index == trail->base && trail->base_term > term)
		return trail->base > 0 ? trail->base - 1 : 0;
	return index;
}
