/* SPDX-License-Identifier: Apache-2.0 */
#include "search.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* The predecessor and the step by which a state was first reached. */
struct origin {
	uint32_t from;
	uint8_t step;
};

struct search {
	const struct search_model *model;
	uint8_t *states; /* in order of discovery, which is also the order of expansion */
	struct origin *origins;
	uint32_t n, room;
	uint32_t *table; /* hash table of state index + 1, with 2 * `room` buckets; 0: empty */
};

static void *memory_for(void *old, size_t n, size_t each) {
	void *memory = reallocarray(old, n, each);

	if (!memory) {
		(void)fputs("out of memory\n", stderr);
		exit(EXIT_FAILURE);
	}
	return memory;
}

static uint8_t *state_at(const struct search *search, uint32_t i) {
	return search->states + (size_t)i * search->model->state_bytes;
}

/* Returns the bucket that holds the state, or the empty bucket where it belongs. */
static uint32_t *place_of(const struct search *search, const uint8_t *state) {
	size_t bytes = search->model->state_bytes, mask = (size_t)search->room * 2 - 1;
	size_t at = XXH3_64bits(state, bytes) & mask;

	while (search->table[at] && memcmp(state_at(search, search->table[at] - 1), state, bytes) != 0)
		at = (at + 1) & mask;
	return &search->table[at];
}

static void grow(struct search *search) {
	assert(search->room < UINT32_MAX / 4);
	search->room = search->room ? search->room * 2 : 1 << 16;
	search->states = memory_for(search->states, search->room, search->model->state_bytes);
	search->origins = memory_for(search->origins, search->room, sizeof search->origins[0]);
	search->table = memory_for(search->table, (size_t)search->room * 2, sizeof search->table[0]);
	memset(search->table, 0, (size_t)search->room * 2 * sizeof search->table[0]);
	for (uint32_t i = 0; i < search->n; i++)
		*place_of(search, state_at(search, i)) = i + 1;
}

/* Adds the candidate state at index `n` to the set, unless it is already known. */
static void keep_last(struct search *search, uint32_t from, unsigned step) {
	uint32_t *place = place_of(search, state_at(search, search->n));

	if (*place)
		return;
	search->origins[search->n] = (struct origin){.from = from, .step = (uint8_t)step};
	*place = ++search->n;
	if (search->n == search->room)
		grow(search);
}

static void tell_way(const struct search *search, uint32_t to, struct search_result *result) {
	for (uint32_t i = to; i > 0; i = search->origins[i].from)
		result->n++;
	assert(result->n <= SEARCH_WAY_MAX);
	for (uint32_t i = to, n = result->n; i > 0; i = search->origins[i].from)
		result->way[--n] = search->origins[i].step;
}

/* Adds the successors of state `i`. Returns false if its distance is above 0 and no step reduces it. */
static bool look_at(struct search *search, uint32_t i) {
	const struct search_model *model = search->model;
	unsigned distance = model->distance(state_at(search, i));
	bool nearer = distance == 0;

	memcpy(state_at(search, search->n), state_at(search, i), model->state_bytes);
	for (unsigned step = 0; step < model->steps; step++) {
		if (!model->take(step, state_at(search, search->n)))
			continue;
		nearer = nearer || model->distance(state_at(search, search->n)) < distance;
		keep_last(search, i, step);
		memcpy(state_at(search, search->n), state_at(search, i), model->state_bytes);
	}
	return nearer;
}

struct search_result search_run(const struct search_model *model) {
	struct search search = {.model = model};
	struct search_result result = {0};

	grow(&search);
	memset(search.states, 0, model->state_bytes);
	model->begin(search.states);
	keep_last(&search, 0, 0);
	for (uint32_t i = 0; i < search.n && !result.fault; i++) {
		result.fault = model->fault(state_at(&search, i));
		if (!result.fault && !look_at(&search, i))
			result.fault = "stuck";
		if (result.fault)
			tell_way(&search, i, &result);
	}
	result.states = search.n;
	free(search.states);
	free(search.origins);
	free(search.table);
	return result;
}
