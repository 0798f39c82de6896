/* SPDX-License-Identifier: Apache-2.0 */
/* Tokens. Every slot counts its own grants, so that its counter can move with it to another group, and a deleted lock
 * needs no tombstone: the next lock of that name draws from the same counter. After a restore the epoch is greater, and
 * with it every token that follows. */
#include "lockd/state/locks/token_floor.h"
#include "lockd/state/machine.h"

#include <assert.h>

enum { COUNTER_EPOCH_SHIFT = 40 };

/* Before anything of it is changed. A slot that has never granted gives up one token for its row. */
struct state_place *counter_change_place(struct state *state, uint32_t slot) {
	struct counter *counter = &state->counters[slot];

	row_add_or_change(state, STATE_SLOT, &counter->row);
	if (counter->last == 0)
		counter->last = 1;
	return &counter->place;
}

void state_raise_tokens(struct state *state, uint64_t token) {
	assert(!state->cutting);
	assert(token < INT64_MAX);

	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
		struct counter *counter = &state->counters[slot];

		if (counter->last >= token)
			continue;
		row_add_or_change(state, STATE_SLOT, &counter->row);
		counter->last = token;
	}
}

uint64_t state_highest_token(const struct state *state) {
	uint64_t highest = (uint64_t)state->config.epoch << COUNTER_EPOCH_SHIFT;

	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		if (state->counters[slot].last > highest)
			highest = state->counters[slot].last;
	for (uint32_t group = 1; group <= LIMIT_GROUPS_MAX; group++)
		if (state_get_recovery(state, group)->token > highest)
			highest = state_get_recovery(state, group)->token;
	return highest;
}

uint64_t counter_next(struct state *state, uint32_t slot) {
	return counter_draw(state, slot, 1);
}

/* So many tokens at once: the first of them. */
uint64_t counter_draw(struct state *state, uint32_t slot, uint32_t n) {
	struct counter *counter = &state->counters[slot];
	uint64_t epoch_first = (uint64_t)state->config.epoch << COUNTER_EPOCH_SHIFT;

	row_add_or_change(state, STATE_SLOT, &counter->row);
	if (counter->last < epoch_first)
		counter->last = epoch_first;
	/* A whole step is skipped, because a double rounds the previous token, which can be any number, up or down. */
	if (state->version >= STATE_MACHINE_VERSION_CLOSED)
		counter->last = (counter->last + TOKEN_STEP - 1) | (TOKEN_STEP - 1);
	counter->last += n;
	counter->place.draws++;
	/* Tokens have 63 bits, for SQL's and Java's integers. */
	assert(counter->last <= INT64_MAX);
	return counter->last - n + 1;
}
