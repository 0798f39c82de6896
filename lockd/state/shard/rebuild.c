/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the first state of a recovered group. The surviving replica may lack any number of releases and grants, so its
 * sessions and locks are discarded. Its cooldowns are kept, because a cooldown that lasts too long is the safer error. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/checkpoint/record.h"
#include "lockd/state/machine.h"

struct state *state_clone(const struct state *state) {
	struct state_cut cut = {.index = state->index,
				.term = state->term,
				.hash = state_get_hash(state),
				.machine_version = state->version};
	struct state *copy = state_new(&state->config);
	uint8_t record[RECORD_BYTES_MAX];
	state_row_id id;
	int r;

	if (!copy)
		memory_exhausted();
	for (int kind = STATE_SLOT; kind < STATE_ROW_KINDS; kind++) {
		const struct row_table *table = &state->tables[kind];

		for (uint32_t local = 0; local < table->n_cells; local++) {
			if (!table->cells[local].row)
				continue;
			r = state_restore(copy, 0, record, record_pack(table->cells[local].row, record), &id);
			assert(r == 0);
			cut.rows++;
		}
	}
	r = state_restored(copy, &cut);
	assert(r == 0);
	return copy;
}

static void rebuild_slots(struct state *state, const struct state *first) {
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
		const struct state_place *place = state_get_place(first, slot);

		if (place->stay > 0)
			*counter_change_place(state, slot) =
				(struct state_place){.group = place->group, .stay = place->stay};
	}
	if (first->moves.moves.number > 0)
		moves_change(state)->done = first->moves.moves.number;
}

static void rebuild_rules(struct state *state, const struct state *first) {
	struct rule *rule;

	RB_FOREACH (rule, rules, (struct rules *)&first->rules)
		row_add(state, STATE_RULE, &rule_insert(&state->rules, &rule->rule)->row);
	*group_change(state) = (struct state_group){.rules_version = first->group.values.rules_version,
						    .terminations = first->group.values.terminations};
}

/* The remaining cooldown, or the lock-delay of a holder, whichever ends later. A lock-delay runs from the end of the
 * holder's lease, which may be as late as the end of the waiting period. */
static uint32_t rebuild_cooldown_ms(const struct state *survivor, struct lock *lock, uint32_t wait_ms) {
	const struct rest *cooldown = lock->crowd.rest;
	struct share *share;
	uint64_t ms = 0;

	if (cooldown && state_timer_is_running(cooldown->timer.time))
		ms = (state_timer_left_us(cooldown->timer.time, survivor->group.values.clock_us) + 999) / 1000;
	else if (cooldown)
		ms = cooldown->rest_ms;
	RB_FOREACH (share, share_tree, &lock->crowd.shares)
		if (share->terms.delay_ms > 0 && (uint64_t)wait_ms + share->terms.delay_ms > ms)
			ms = (uint64_t)wait_ms + share->terms.delay_ms;
	return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

static void rebuild_cooldowns(struct state *state, const struct state *survivor, uint32_t dealt) {
	struct lock *lock;

	RB_FOREACH (lock, lock_names, (struct lock_names *)&survivor->locks) {
		uint32_t slot = lock_slot(lock), moved_to = state_get_place(state, slot)->group;
		uint32_t ms = lock->crowded ? rebuild_cooldown_ms(survivor, lock, state_waiting_period_ms(state)) : 0;

		if (ms > 0 && (moved_to > 0 ? moved_to : 1 + slot % dealt) == state->config.group)
			rest_begin(state, lock_have(state, lock_name(lock)), ms);
	}
	lock_review(state);
}

struct state *state_rebuild(const struct state *first, const struct state *survivor, uint32_t dealt, uint64_t index,
			    uint64_t term) {
	const struct state_recovery *plan = state_get_recovery(first, survivor->config.group);
	struct state *state = state_new(&survivor->config);

	if (!state)
		memory_exhausted();
	state->version = first->version;
	state->index = index - 1;
	state->revision = index << 16;
	recovery_store(state, (struct state_recovery){
				      .group = plan->group, .generation = plan->generation, .wait_ms = plan->wait_ms});
	rebuild_slots(state, first);
	rebuild_rules(state, first);
	grant_records_find_prefixes(state);
	group_change(state)->grant_records = survivor->group.values.grant_records;
	rebuild_cooldowns(state, survivor, dealt);
	state_raise_tokens(state, plan->token);
	state_raise_tokens(state, state_highest_token(survivor));
	state_skip(state, index, term);
	return state;
}
