/* SPDX-License-Identifier: Apache-2.0 */
/* Slot import. The slot's records are renumbered for this group's log and restored like the rows of a checkpoint. A
 * failed restore leaves the state unusable, so the records are first restored into an empty trial state.
 *
 * Sessions and waiters are identified by revisions. Imported ones get revisions of the previous entry that no command
 * can have used. This preserves their order and places them before all later requests. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

#include "api/bytes.h"

static_assert(LIMIT_COMMANDS_PER_ENTRY_MAX + LIMIT_MOVE_ROWS_MAX <= 0xffff,
	      "an entry has a spare revision for each row");

struct slot_import {
	uint32_t slot;
	uint8_t *payload;
	size_t bytes;
	state_revision first, now; /* the first spare revision, and that of the command */
	state_session_id *ids;     /* session IDs in the source group, ascending */
	uint32_t n_sessions, n_seats, n_rows;
	struct row **rows;
	struct arena arena;
};

static int import_compare_ids(const void *a, const void *b) {
	state_session_id left = *(const state_session_id *)a, right = *(const state_session_id *)b;

	return (left > right) - (left < right);
}

/* Maps a session ID of the source group to its new ID. Returns 0 if the session is not part of the import. */
static state_session_id import_id_of(const struct slot_import *incoming, state_session_id old) {
	const state_session_id *found =
		bsearch(&old, incoming->ids, incoming->n_sessions, sizeof(old), import_compare_ids);

	return found ? incoming->first + (uint64_t)(found - incoming->ids) : 0;
}

static bool import_has(const struct slot_import *incoming, ProtobufCBinaryData name) {
	return name.len > 0 && slot_of_name(name.data, name.len) == incoming->slot;
}

static bool import_renumber_grant(const struct slot_import *incoming, Record__Lock *grant) {
	grant->value_changed = 0;
	grant->holder = import_id_of(incoming, grant->holder);
	grant->granted = incoming->now;
	return import_has(incoming, grant->name);
}

/* Returns false if the record does not belong to the slot. */
static bool import_renumber(const struct state *state, struct slot_import *incoming, Record__Record *record) {
	switch (record->row_case) {
	case RECORD__RECORD__ROW_SESSION:
		incoming->ids[incoming->n_sessions] = record->session->opened;
		record->session->opened = incoming->first + incoming->n_sessions++;
		record->session->epoch = state->config.epoch;
		record->session->group = state->config.group;
		return record->session->guest == 1 + incoming->slot;
	case RECORD__RECORD__ROW_LOCK: return import_renumber_grant(incoming, record->lock);
	case RECORD__RECORD__ROW_SHARE:
		return record->share->lock && import_renumber_grant(incoming, record->share->lock);
	case RECORD__RECORD__ROW_SEAT:
		record->seat->session = import_id_of(incoming, record->seat->session);
		record->seat->enqueued = incoming->first + incoming->n_seats++;
		for (size_t i = 0; i < record->seat->n_ahead; i++)
			if (!import_has(incoming, record->seat->ahead[i]->name))
				return false;
		return import_has(incoming, record->seat->name);
	case RECORD__RECORD__ROW_RESULT:
		record->result->session = import_id_of(incoming, record->result->session);
		record->result->revision = incoming->now;
		return true;
	case RECORD__RECORD__ROW_REST:
		record->rest->began = incoming->now;
		return import_has(incoming, record->rest->name);
	case RECORD__RECORD__ROW_RULE: return incoming->slot == STATE_SLOT_OF_RULES;
	default: return false;
	}
}

/* The slot's row already exists if this group owned the slot before or is the controller. */
static bool import_counter(struct state *state, const struct slot_import *incoming, const Record__Slot *record) {
	if (record->slot != incoming->slot || record->slot >= LIMIT_SLOTS || record->counter > INT64_MAX)
		return false;
	(void)counter_change_place(state, record->slot);
	if (state->counters[record->slot].last < record->counter)
		state->counters[record->slot].last = record->counter;
	return true;
}

static bool import_record(struct state *state, struct slot_import *incoming, const uint8_t *bytes, size_t n) {
	Record__Record *record;

	if (arena_reset(&incoming->arena, n) < 0)
		memory_exhausted();
	record = record__record__unpack(&incoming->arena.allocator, n, bytes);
	if (!record || incoming->n_rows == LIMIT_MOVE_ROWS_MAX)
		return false;
	if (record->row_case == RECORD__RECORD__ROW_SLOT)
		return import_counter(state, incoming, record->slot);
	return import_renumber(state, incoming, record) &&
	       restore_record(state, 0, record, &incoming->rows[incoming->n_rows++]) == 0;
}

static bool import_unpack(struct state *state, struct slot_import *incoming) {
	size_t at = 0;

	incoming->n_sessions = incoming->n_seats = incoming->n_rows = 0;
	while (incoming->bytes - at >= sizeof(uint32_t)) {
		size_t n = bytes_get_u32(incoming->payload + at);

		at += sizeof(uint32_t);
		if (n > incoming->bytes - at || !import_record(state, incoming, incoming->payload + at, n))
			return false;
		at += n;
	}
	return at == incoming->bytes;
}

/* Returns true if the records are consistent and do not conflict with existing rows. */
static bool import_is_possible(const struct state *state, struct slot_import *incoming) {
	struct state *trial = state_new(&state->config);
	bool whole;

	if (!trial)
		memory_exhausted();
	whole = import_unpack(trial, incoming) && restore_is_whole(trial);
	(void)state_free(trial);
	for (uint32_t i = 0; i < incoming->n_sessions; i++)
		whole = whole && !session_find(state, incoming->first + i);
	for (uint32_t i = 0; i < incoming->n_seats; i++)
		whole = whole && !RB_FIND(seat_all, (struct seat_all *)&state->seats,
					  &(struct seat){.enqueued = incoming->first + i});
	return whole && (incoming->slot == STATE_SLOT_OF_RULES || place_is_empty(state, incoming->slot));
}

/* A migrated session has a timer until its client looks it up. Otherwise each move would restart the current quarter of
 * the lease, and the session of a failed client would never expire while its slot keeps moving. */
static void import_start_timer(struct state *state, struct row *row) {
	const struct session *session = (const struct session *)row;

	if (row_kind(row->id) != STATE_SESSION || session->detached)
		timer_update(state, row);
	else if (!session->timer.row)
		timer_extend(state, row, session->ttl_ms - session->ttl_ms / 4 * session->late_quarters);
}

/* Emits the outcomes from which the leader starts the row's timers. */
static void import_announce(struct state *state, struct row *row) {
	const struct share *share = (const struct share *)row;
	const struct rest *cooldown = (const struct rest *)row;
	const struct seat *waiter = (const struct seat *)row;

	import_start_timer(state, row);
	switch (row_kind(row->id)) {
	case STATE_SESSION: outcome_session(state, STATE_OPENED, (struct session *)row); break;
	case STATE_REST: outcome_lock(state, STATE_RESTS, cooldown->lock, cooldown->rest_ms); break;
	case STATE_SHARE:
		if (share->terms.hold_ms > 0)
			outcome_grant(state, STATE_BOUNDED, &share->grant, share->terms.hold_ms);
		break;
	case STATE_SEAT:
		outcome_seat(state, waiter);
		if (waiter == seat_first(waiter->lock))
			lock_note_room(state, waiter->lock);
		break;
	default: break;
	}
}

static void import_commit(struct state *state, struct slot_import *incoming, uint32_t move) {
	struct state_moves *moves = moves_change(state);
	bool unpacked;

	moves->done = move;
	moves->hindrance = STATE_UNHINDERED;
	if (incoming->slot < LIMIT_SLOTS) {
		struct state_place *place = counter_change_place(state, incoming->slot);

		place->group = state->config.group;
		place->stay = move;
		place->arrived = incoming->now;
	}
	state->arriving = true;
	unpacked = import_unpack(state, incoming);
	assert(unpacked);
	state->arriving = false;
	grant_records_find_prefixes(state);
	for (uint32_t i = 0; i < incoming->n_rows; i++)
		import_announce(state, incoming->rows[i]);
}

/* Imports the complete set of chunks stored in `carrier`. Returns false, with no change, if they are invalid. */
bool arrival_run(struct state *state, const struct state *carrier) {
	const struct state_parcel *label = state_get_move_chunk(carrier, 0);
	struct slot_import incoming = {
		.slot = label->slot,
		.first = state->index << 16 | LIMIT_COMMANDS_PER_ENTRY_MAX,
		.now = state->revision,
	};
	size_t rows_max;
	bool possible;

	incoming.payload = parcels_join(carrier, &incoming.bytes);
	/* A lagging controller may resend the rules after this group has changed them. */
	if (label->slot == STATE_SLOT_OF_RULES &&
	    (state->moves.moves.done > 0 || state_is_ruled(state) || state->group.values.rules_version > 0))
		incoming.bytes = 0;
	rows_max = incoming.bytes < LIMIT_MOVE_ROWS_MAX ? incoming.bytes + 1 : LIMIT_MOVE_ROWS_MAX;
	incoming.ids = memory_new(rows_max * sizeof(*incoming.ids));
	incoming.rows = memory_new(rows_max * sizeof(struct row *));
	arena_init(&incoming.arena);

	possible = import_is_possible(state, &incoming);
	if (possible)
		import_commit(state, &incoming, label->move);

	arena_deinit(&incoming.arena);
	free(incoming.rows);
	free(incoming.ids);
	free(incoming.payload);
	return possible;
}
