/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a move. Leaders propose them by what their nodes know of other groups, which may be long out of date, and a new
 * leader proposes again what may stand in the log already. So each step looks at the number of its move first. */
#include "machine.h"
#include "memory.h"

#include <lockd/status.h>

const struct state_moves *state_get_moves(const struct state *state) {
	return &state->moves.moves;
}

struct state_moves *moves_change(struct state *state) {
	if (state->moves.row.id)
		row_change(state, &state->moves.row);
	else
		row_add(state, STATE_MOVES, &state->moves.row);
	return &state->moves.moves;
}

static bool move_is_group(uint32_t group) {
	return group > 0 && group <= LIMIT_GROUPS_MAX;
}

struct state_text state_get_added(const struct state *state, uint32_t group) {
	const struct added *added = move_is_group(group) ? state->added[group] : NULL;

	return added ? (struct state_text){added->founding, added->n} : (struct state_text){0};
}

/* No row yet. NULL: it is there already, or cannot be. */
struct added *added_insert(struct state *state, uint32_t group, struct state_text founding) {
	struct added *added;

	if (!move_is_group(group) || state->added[group] || founding.n == 0 || founding.n > LIMIT_PARCEL_BYTES)
		return NULL;
	added = memory_new(sizeof(*added) + founding.n);
	added->group = group;
	added->n = founding.n;
	memcpy(added->founding, founding.bytes, founding.n);
	state->added[group] = added;
	return added;
}

static bool move_has_room(const struct state *state, uint32_t rows) {
	return lock_has_room_for(state, rows) &&
	       state->tables[STATE_SESSION].n_rows + rows <= state->config.sessions_max &&
	       state->tables[STATE_SEAT].n_rows + rows <= state->config.seats_max;
}

bool state_has_room_for_slot(const struct state *state) {
	return move_has_room(state, LIMIT_MOVE_ROWS_MAX);
}

bool state_is_overfull(const struct state *state) {
	return !move_has_room(state, 0);
}

/* Group 0 takes an aim back. */
static bool move_aim(struct state *state, const Command__Move *move) {
	for (size_t i = 0; i < move->n_slots && i < move->n_groups; i++) {
		struct state_place *place;

		if (move->slots[i] >= LIMIT_SLOTS || move->groups[i] > LIMIT_GROUPS_MAX)
			continue;
		place = counter_change_place(state, move->slots[i]);
		place->aim = move->groups[i];
		place->hindrance = STATE_UNHINDERED;
	}
	outcome_answer(state, 0, 0, LOCKD_OK, state->revision);
	return true;
}

static bool move_grow(struct state *state, const Command__Move *move) {
	for (uint32_t group = move->to; move_is_group(group) && group > move->from; group--) {
		struct added *added = added_insert(state, group, text_of(move->founding));

		if (added)
			row_add(state, STATE_ADDED, &added->row);
	}
	outcome_answer(state, 0, 0, LOCKD_OK, state->revision);
	return true;
}

/* A slot that is where it shall be needs no more than this step. */
static bool move_begin(struct state *state, const Command__Move *move) {
	struct state_moves *moves = &state->moves.moves;

	if (moves->to > 0 || move->number != moves->number + 1 || move->slot > STATE_SLOT_OF_RULES ||
	    !move_is_group(move->from) || !move_is_group(move->to))
		return false;
	if (move->slot < LIMIT_SLOTS && state_get_place(state, move->slot)->aim != move->to)
		return false;
	if (move->from == move->to) {
		if (move->slot < LIMIT_SLOTS)
			counter_change_place(state, move->slot)->aim = 0;
		return false;
	}
	moves = moves_change(state);
	moves->number = move->number;
	moves->slot = move->slot;
	moves->from = move->from;
	moves->to = move->to;
	return true;
}

static bool move_depart(struct state *state, const Command__Move *move) {
	uint32_t owner = move->slot < LIMIT_SLOTS ? state_get_place(state, move->slot)->group : 0;
	struct state_moves *moves;

	if (move->number <= state->moves.moves.done)
		return false;
	if (move->slot > STATE_SLOT_OF_RULES || !move_is_group(move->to) || move->to == state->config.group ||
	    (owner > 0 && owner != state->config.group) || state_count_parcels(state) > 0)
		return false;
	moves = moves_change(state);
	moves->done = move->number;
	moves->hindrance = move->hindrance > 0 ? move->hindrance : departure_run(state, move);
	return true;
}

/* true: it was the last one. */
static bool move_take_parcel(struct state *state, const Record__Parcel *record) {
	struct state_parcel from = parcel_of(record);
	bool last = from.number + 1 == from.of, arrived;
	struct parcel *parcel;

	if (from.move <= state->moves.moves.done)
		return false;
	if (from.to != state->config.group || from.number != state_count_parcels(state) ||
	    (from.number > 0 && from.move != state_get_parcel(state, 0)->move) || (last && state_is_overfull(state)))
		return false;
	parcel = parcel_insert(state, &from);
	if (!parcel)
		return false;
	row_add(state, STATE_PARCEL, &parcel->row);
	if (!last)
		return false;

	arrived = arrival_run(state, state);
	parcels_remove(state);
	return arrived;
}

static bool move_discard(struct state *state, const Command__Move *move) {
	if (state_count_parcels(state) == 0 || state_get_parcel(state, 0)->move != move->number)
		return false;
	parcels_remove(state);
	return true;
}

static bool move_end(struct state *state, const Command__Move *move) {
	const struct state_moves moves = state->moves.moves;
	struct state_place *place;

	if (moves.to == 0 || move->number != moves.number)
		return false;
	moves_change(state)->to = 0;
	if (moves.slot == STATE_SLOT_OF_RULES)
		return true;

	place = counter_change_place(state, moves.slot);
	if (place->aim == moves.to) {
		place->aim = 0;
		place->hindrance = move->hindrance;
	}
	/* What comes to this group, or leaves it, says so by its own steps. */
	if (move->hindrance == STATE_UNHINDERED && moves.to != state->config.group &&
	    place_is_empty(state, moves.slot)) {
		place->group = moves.to;
		place->stay = moves.number;
	}
	return true;
}

static bool move_step(struct state *state, const Command__Move *move) {
	switch (move->step) {
	case COMMAND__MOVE__STEP__AIM: return move_aim(state, move);
	case COMMAND__MOVE__STEP__GROW: return move_grow(state, move);
	case COMMAND__MOVE__STEP__BEGIN: return move_begin(state, move);
	case COMMAND__MOVE__STEP__DEPART: return move_depart(state, move);
	case COMMAND__MOVE__STEP__PARCEL: return move->parcel && move_take_parcel(state, move->parcel);
	case COMMAND__MOVE__STEP__DISCARD: return move_discard(state, move);
	case COMMAND__MOVE__STEP__END: return move_end(state, move);
	default: return false;
	}
}

void move_apply(struct state *state, const Command__Move *move) {
	if (!move_step(state, move))
		return;
	state->moves.moves.steps++;
	outcome_step(state, move->step, move->number, move->slot);
}
