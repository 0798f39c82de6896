/* SPDX-License-Identifier: Apache-2.0 */
/* The Recover command. A step that is late or repeated has no effect. */
#include "lockd/state/machine.h"

#include <lockd/status.h>

const struct state_recovery *state_get_recovery(const struct state *state, uint32_t group) {
	return &state->recoveries[group_is_valid(group) ? group : 0].values;
}

uint32_t state_waiting_period_ms(const struct state *state) {
	return state_get_recovery(state, state->config.group)->wait_ms;
}

uint32_t state_longest_ttl_ms(const struct state *state) {
	struct session *session;
	uint32_t longest = 0;

	RB_FOREACH (session, session_ids, (struct session_ids *)&state->sessions) {
		if (session->ttl_ms > longest)
			longest = session->ttl_ms;
		if (session->heir && session->heir->linger_ms > longest)
			longest = session->heir->linger_ms;
	}
	return longest;
}

static void recovery_set(struct state *state, const struct state_recovery *values) {
	state->recoveries[values->group].values = *values;
	state->grants_suspended = state_waiting_period_ms(state) > 0;
}

void recovery_store(struct state *state, struct state_recovery values) {
	row_add_or_change(state, STATE_RECOVERY, &state->recoveries[values.group].row);
	recovery_set(state, &values);
}

/* Returns false if the record is invalid. */
static bool recovery_read(const Record__Recovery *record, struct state_recovery *ret) {
	if (!record || !group_is_valid(record->group) || record->generation > LIMIT_RECOVERIES_MAX ||
	    record->phase > STATE_RECOVERY_REBUILDING || record->token >= INT64_MAX ||
	    record->store.len != (record->node > 0 ? sizeof(ret->store) : 0))
		return false;
	*ret = (struct state_recovery){
		.group = record->group,
		.generation = record->generation,
		.phase = (enum state_recovery_phase)record->phase,
		.node = record->node,
		.token = record->token,
		.wait_ms = record->wait_ms,
		.waived = record->waived,
	};
	if (record->node > 0)
		memcpy(ret->store, record->store.data, sizeof(ret->store));
	return true;
}

struct row *recovery_restore(struct state *state, const Record__Recovery *record) {
	struct state_recovery values;

	if (!recovery_read(record, &values) || state->recoveries[values.group].row.id)
		return NULL;
	recovery_set(state, &values);
	return &state->recoveries[values.group].row;
}

/* ---- Steps in group 1 ---- */

static bool recovery_may_follow(const struct state *state, const struct state_recovery *next) {
	const struct state_recovery *current = state_get_recovery(state, next->group);
	struct state_move open;

	if (next->phase == STATE_RECOVERY_FENCING)
		return next->generation == current->generation + 1;
	if (next->generation != current->generation)
		return false;
	if (next->phase == STATE_RECOVERY_REBUILDING)
		return current->phase == STATE_RECOVERY_FENCING && !state_find_move(state, next->group, &open);
	return current->phase == STATE_RECOVERY_REBUILDING;
}

static void recovery_enter_phase(struct state *state, const Record__Recovery *record) {
	const struct state_recovery *current;
	struct state_recovery next;

	if (!recovery_read(record, &next) || next.group == state->config.group || !recovery_may_follow(state, &next))
		return;
	current = state_get_recovery(state, next.group);
	if (next.token < current->token)
		next.token = current->token;
	next.waived = current->waived && current->phase != STATE_RECOVERY_DONE;
	recovery_store(state, next);
}

static void recovery_waive(struct state *state, uint32_t only) {
	for (uint32_t group = 1; group <= LIMIT_GROUPS_MAX; group++) {
		struct state_recovery values = *state_get_recovery(state, group);

		values.waived = true;
		if (values.group > 0 && (only == 0 || only == group))
			recovery_store(state, values);
	}
}

/* Returns the slot to its lost source. Clients may have been told that it has left, so it needs a higher generation. */
static void recovery_revert_move(struct state *state, uint32_t source, uint32_t number) {
	Command__Move end = COMMAND__MOVE__INIT;
	struct state_moves *moves;
	struct state_place *place;
	struct state_move open;

	if (state_get_recovery(state, source)->phase != STATE_RECOVERY_FENCING ||
	    !state_find_move(state, source, &open) || open.number != number || open.from != source ||
	    open.slot >= LIMIT_SLOTS || !place_is_empty(state, open.slot))
		return;
	end.step = COMMAND__MOVE__STEP__END;
	end.number = open.number;
	end.slot = open.slot;
	end.hindrance = STATE_MOVE_BLOCKED_BY_QUORUM;
	move_apply(state, &end);

	moves = moves_change(state);
	if (moves->to > 0)
		moves->earlier[moves->n_earlier++] =
			(struct state_move){moves->number, moves->slot, moves->from, moves->to};
	moves->to = 0;
	place = counter_change_place(state, open.slot);
	place->group = source;
	place->stay = ++moves->number;
}

/* ---- Steps in any group ---- */

/* An export or import that has not happened by this step never will. */
static void recovery_abandon_move(struct state *state, uint32_t number) {
	if (state_count_move_chunks(state) > 0 && state_get_move_chunk(state, 0)->move == number)
		parcels_remove(state);
	if (state->moves.moves.done < number) {
		struct state_moves *moves = moves_change(state);

		moves->done = number;
		moves->hindrance = STATE_MOVE_BLOCKED_BY_QUORUM;
	}
	state->moves.moves.steps++;
}

static void recovery_count_down(struct state *state, uint32_t wait_ms) {
	struct state_recovery values = *state_get_recovery(state, state->config.group);
	struct lock *lock;

	if (wait_ms >= values.wait_ms)
		return;
	values.wait_ms = wait_ms;
	recovery_store(state, values);
	if (wait_ms > 0)
		return;
	state->moves.moves.steps++; /* the group can take part in moves again */
	RB_FOREACH (lock, lock_names, &state->locks) {
		if (lock->crowded && lock->n_waiting > 0) {
			lock_touch(state, lock);
			lock_disturb(state, lock);
		}
	}
	lock_settle_rest(state);
}

void recovery_apply(struct state *state, const Command__Recover *recover) {
	switch (recover->step) {
	case COMMAND__RECOVER__STEP__PHASE: recovery_enter_phase(state, recover->record); break;
	case COMMAND__RECOVER__STEP__WAIVE: recovery_waive(state, recover->group); break;
	case COMMAND__RECOVER__STEP__REVERT: recovery_revert_move(state, recover->group, recover->move); break;
	case COMMAND__RECOVER__STEP__ABANDON: recovery_abandon_move(state, recover->move); break;
	case COMMAND__RECOVER__STEP__COUNT_DOWN: recovery_count_down(state, recover->wait_ms); break;
	default: break;
	}
	outcome_answer(state, 0, 0, LOCKD_OK, state->revision);
}

void state_restart_recovery(struct state *first, struct state *state, uint32_t generation, uint32_t wait_ms) {
	struct state_recovery values = {.group = state->config.group, .generation = generation, .wait_ms = wait_ms};

	if (wait_ms == 0 && generation == 0 && !first->recoveries[values.group].row.id)
		return;
	command_raise(first, STATE_MACHINE_VERSION_RECOVERY);
	command_raise(state, STATE_MACHINE_VERSION_RECOVERY);
	recovery_store(first, values);
	recovery_store(state, values);
	lock_find_unsettled(state);
}
