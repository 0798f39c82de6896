/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a slot move. A leader can propose a step from a stale view of other groups, or repeat a step that is
 * already logged. Each step therefore checks its move number first. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

#include <lockd/status.h>

const struct state_moves *state_get_moves(const struct state *state) {
	return &state->moves.moves;
}

struct state_moves *moves_change(struct state *state) {
	row_add_or_change(state, STATE_MOVES, &state->moves.row);
	return &state->moves.moves;
}

bool state_get_open_move(const struct state *state, uint32_t position, struct state_move *ret) {
	const struct state_moves *moves = &state->moves.moves;

	if (position < moves->n_earlier)
		*ret = moves->earlier[position];
	else if (position == moves->n_earlier && moves->to > 0)
		*ret = (struct state_move){moves->number, moves->slot, moves->from, moves->to};
	else
		return false;
	return true;
}

bool state_find_move(const struct state *state, uint32_t group, struct state_move *ret) {
	struct state_move open;

	for (uint32_t i = 0; state_get_open_move(state, i, &open); i++) {
		if (open.from == group || open.to == group) {
			*ret = open;
			return true;
		}
	}
	return false;
}

static bool move_slot_is_reserved(const struct state *state, uint32_t slot) {
	struct state_move open;

	for (uint32_t i = 0; state_get_open_move(state, i, &open); i++)
		if (open.slot == slot)
			return true;
	return false;
}

/* A group has one table of chunks and recognises late steps by one number, so it takes part in one move at a time. */
static bool move_groups_are_free(const struct state *state, uint32_t from, uint32_t to) {
	struct state_move open;

	return !state_find_move(state, from, &open) && !state_find_move(state, to, &open);
}

/* Returns false if the record is invalid. Open moves have distinct groups, which limits their number. */
bool moves_restore_earlier(struct state *state, const Record__OpenMove *record) {
	struct state_moves *moves = &state->moves.moves;

	if (record->number == 0 || record->number >= moves->number || record->slot > STATE_SLOT_OF_RULES ||
	    !group_is_valid(record->from) || !group_is_valid(record->to) || record->from == record->to ||
	    !move_groups_are_free(state, record->from, record->to))
		return false;
	moves->earlier[moves->n_earlier++] =
		(struct state_move){record->number, record->slot, record->from, record->to};
	return true;
}

struct state_text state_get_added(const struct state *state, uint32_t group) {
	const struct added *added = group_is_valid(group) ? state->added[group] : NULL;

	return added ? (struct state_text){added->founding, added->n} : (struct state_text){0};
}

/* The caller must register the result as a row. Returns NULL if the group already exists or the arguments are
 * invalid. */
struct added *added_insert(struct state *state, uint32_t group, struct state_text founding) {
	struct added *added;

	if (!group_is_valid(group) || state->added[group] || founding.n == 0 || founding.n > LIMIT_PARCEL_BYTES)
		return NULL;
	added = memory_new(sizeof(*added) + founding.n);
	added->group = group;
	added->n = founding.n;
	memcpy(added->founding, founding.bytes, founding.n);
	state->added[group] = added;
	return added;
}

static bool move_has_room(const struct state *state, uint32_t rows) {
	return lock_has_room_for(state, rows) && state->n_parked + rows <= LIMIT_PARKED_MAX &&
	       state->tables[STATE_SESSION].n_rows + rows <= state->config.sessions_max &&
	       state->tables[STATE_SEAT].n_rows + rows <= state->config.seats_max;
}

bool state_has_room_for_slot(const struct state *state) {
	return move_has_room(state, LIMIT_MOVE_ROWS_MAX);
}

bool state_is_overfull(const struct state *state) {
	return !move_has_room(state, 0);
}

/* A target group of 0 cancels the slot's pending move. */
static bool move_aim(struct state *state, const Command__Move *move) {
	for (size_t i = 0; i < move->n_slots && i < move->n_groups; i++) {
		struct state_place *place;

		if (move->slots[i] >= LIMIT_SLOTS || move->groups[i] > LIMIT_GROUPS_MAX)
			continue;
		place = counter_change_place(state, move->slots[i]);
		place->aim = move->groups[i];
		place->hindrance = STATE_UNHINDERED;
		place->forced = move->hindrance == STATE_MOVE_BLOCKED_BY_TRANSIT;
	}
	outcome_answer(state, 0, 0, LOCKD_OK, state->revision);
	return true;
}

static bool move_grow(struct state *state, const Command__Move *move) {
	for (uint32_t group = move->to; group_is_valid(group) && group > move->from; group--) {
		struct added *added = added_insert(state, group, text_of(move->founding));

		if (added)
			row_add(state, STATE_ADDED, &added->row);
	}
	outcome_answer(state, 0, 0, LOCKD_OK, state->revision);
	return true;
}

/* If the slot is already in its target group, this step only clears the target. */
static bool move_begin(struct state *state, const Command__Move *move) {
	struct state_moves *moves = &state->moves.moves;

	if (moves->to > 0 && state->version < STATE_MACHINE_VERSION_CONCURRENT_MOVES)
		return false;
	if (move->number != moves->number + 1 || move_slot_is_reserved(state, move->slot) ||
	    move->slot > STATE_SLOT_OF_RULES || !group_is_valid(move->from) || !group_is_valid(move->to))
		return false;
	if (move->slot < LIMIT_SLOTS && state_get_place(state, move->slot)->aim != move->to)
		return false;
	if (move->from == move->to) {
		if (move->slot < LIMIT_SLOTS)
			counter_change_place(state, move->slot)->aim = 0;
		return false;
	}
	if (!move_groups_are_free(state, move->from, move->to))
		return false;
	moves = moves_change(state);
	if (moves->to > 0)
		moves->earlier[moves->n_earlier++] =
			(struct state_move){moves->number, moves->slot, moves->from, moves->to};
	moves->number = move->number;
	moves->slot = move->slot;
	moves->from = move->from;
	moves->to = move->to;
	return true;
}

static bool move_prepare(struct state *state, const Command__Move *move) {
	if (state->version < STATE_MACHINE_VERSION_CONCURRENT_MOVES || move->number <= state->moves.moves.prepared)
		return false;
	moves_change(state)->prepared = move->number;
	return true;
}

static bool move_depart(struct state *state, const Command__Move *move) {
	uint32_t owner = move->slot < LIMIT_SLOTS ? state_get_place(state, move->slot)->group : 0;
	struct state_moves *moves;

	if (move->number <= state->moves.moves.done || state->grants_suspended)
		return false;
	if (move->slot > STATE_SLOT_OF_RULES || !group_is_valid(move->to) || move->to == state->config.group ||
	    (owner > 0 && owner != state->config.group) || state_count_move_chunks(state) > 0)
		return false;
	moves = moves_change(state);
	moves->done = move->number;
	moves->hindrance = move->hindrance > 0 ? move->hindrance : departure_run(state, move);
	return true;
}

/* Stores a chunk. Returns true if it was the last one and the slot was imported. */
static bool move_import_chunk(struct state *state, const Record__Parcel *record) {
	struct state_parcel from = parcel_of(record);
	bool last = from.number + 1 == from.of, arrived;
	struct parcel *parcel;

	if (from.move <= state->moves.moves.done)
		return false;
	if (from.to != state->config.group || from.number != state_count_move_chunks(state) ||
	    (from.number > 0 && from.move != state_get_move_chunk(state, 0)->move) ||
	    (last && state_is_overfull(state)))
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
	if (state_count_move_chunks(state) == 0 || state_get_move_chunk(state, 0)->move != move->number)
		return false;
	parcels_remove(state);
	return true;
}

/* Removes a move from the open ones. Returns false if it is not open. */
static bool move_close(struct state *state, uint32_t number, struct state_move *ret) {
	struct state_move open;

	for (uint32_t i = 0; state_get_open_move(state, i, &open); i++) {
		struct state_moves *moves;

		if (open.number != number)
			continue;
		moves = moves_change(state);
		if (i == moves->n_earlier)
			moves->to = 0;
		else
			memmove(moves->earlier + i, moves->earlier + i + 1, (--moves->n_earlier - i) * sizeof(open));
		*ret = open;
		return true;
	}
	return false;
}

static bool move_end(struct state *state, const Command__Move *move) {
	struct state_move ended;
	struct state_place *place;

	if (!move_close(state, move->number, &ended))
		return false;
	if (ended.slot == STATE_SLOT_OF_RULES)
		return true;

	place = counter_change_place(state, ended.slot);
	if (place->aim == ended.to) {
		if (move->hindrance != STATE_MOVE_BLOCKED_BY_QUORUM)
			place->aim = 0;
		place->hindrance = move->hindrance;
	}
	/* If this group is the source or the target, its own export or import updates the owner. */
	if (move->hindrance == STATE_UNHINDERED && ended.to != state->config.group &&
	    place_is_empty(state, ended.slot)) {
		place->group = ended.to;
		place->stay = ended.number;
	}
	return true;
}

static bool move_step(struct state *state, const Command__Move *move) {
	switch (move->step) {
	case COMMAND__MOVE__STEP__AIM: return move_aim(state, move);
	case COMMAND__MOVE__STEP__GROW: return move_grow(state, move);
	case COMMAND__MOVE__STEP__BEGIN: return move_begin(state, move);
	case COMMAND__MOVE__STEP__PREPARE: return move_prepare(state, move);
	case COMMAND__MOVE__STEP__DEPART: return move_depart(state, move);
	case COMMAND__MOVE__STEP__PARCEL: return move->parcel && move_import_chunk(state, move->parcel);
	case COMMAND__MOVE__STEP__DISCARD: return move_discard(state, move);
	case COMMAND__MOVE__STEP__END: return move_end(state, move);
	default: return false;
	}
}

/* Marks a completed export or import in the history, so that watches can order a lock's events across groups. */
static void move_note(struct state *state, const Command__Move *move) {
	const struct state_moves *moves = &state->moves.moves;
	struct state_event_move noted = {.number = moves->done, .slot = (uint16_t)move->slot};

	if (move->slot >= LIMIT_SLOTS || moves->hindrance != STATE_UNHINDERED)
		return;
	if (move->step == COMMAND__MOVE__STEP__DEPART) {
		noted.group = (uint16_t)move->to;
		history_move(state, STATE_EXPORTED, noted);
	} else if (move->step == COMMAND__MOVE__STEP__PARCEL) {
		noted.group = (uint16_t)move->from;
		history_move(state, STATE_IMPORTED, noted);
	}
}

void move_apply(struct state *state, const Command__Move *move) {
	if (!move_step(state, move))
		return;
	state->moves.moves.steps++;
	move_note(state, move);
	outcome_step(state, move->step, move->number, move->slot);
}
