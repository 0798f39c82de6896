/* SPDX-License-Identifier: Apache-2.0 */
/* Chunks (`struct parcel`) of an exported slot. Each chunk is a row, so checkpoints and snapshots include it and a move
 * survives restarts and leader changes. A group stores the chunks of at most one move, outgoing or incoming. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

uint32_t state_count_move_chunks(const struct state *state) {
	return state->tables[STATE_PARCEL].n_rows;
}

const struct state_parcel *state_get_move_chunk(const struct state *state, uint32_t number) {
	assert(number < state_count_move_chunks(state));
	return &state->parcels[number]->parcel;
}

struct state_parcel parcel_of(const Record__Parcel *record) {
	return (struct state_parcel){
		.move = record->move,
		.slot = record->slot,
		.to = record->to,
		.number = record->number,
		.of = record->of,
		.data = text_of(record->data),
	};
}

/* Inserts a copy, which the caller must register as a row. Returns NULL if the chunk is invalid or a duplicate. */
struct parcel *parcel_insert(struct state *state, const struct state_parcel *from) {
	struct parcel *chunk;

	if (from->move == 0 || from->slot > STATE_SLOT_OF_RULES || from->to == 0 || from->to > LIMIT_GROUPS_MAX ||
	    from->number >= from->of || from->of > PARCELS_MAX || from->data.n > LIMIT_PARCEL_BYTES)
		return NULL;
	if (!state->parcels)
		state->parcels = memory_new(PARCELS_MAX * sizeof(struct parcel *));
	if (state->parcels[from->number])
		return NULL;

	chunk = memory_new(sizeof(*chunk) + from->data.n);
	chunk->parcel = *from;
	chunk->parcel.data = text_copy(&(uint8_t *){(uint8_t *)(chunk + 1)}, from->data);
	state->parcels[from->number] = chunk;
	return chunk;
}

/* Splits the payload into chunks. An empty payload also gets one, because the last chunk transfers ownership. */
void parcels_wrap(struct state *state, const Command__Move *move, struct state_text payload) {
	struct state_parcel from = {.move = move->number, .slot = move->slot, .to = move->to};

	from.of = payload.n > 0 ? (payload.n + LIMIT_PARCEL_BYTES - 1) / LIMIT_PARCEL_BYTES : 1;
	for (; from.number < from.of; from.number++) {
		uint32_t at = from.number * LIMIT_PARCEL_BYTES;
		struct parcel *chunk;

		from.data.bytes = payload.bytes + at;
		from.data.n = payload.n - at < LIMIT_PARCEL_BYTES ? payload.n - at : LIMIT_PARCEL_BYTES;
		chunk = parcel_insert(state, &from);
		assert(chunk);
		row_add(state, STATE_PARCEL, &chunk->row);
	}
}

/* Returns the concatenated payload, which the caller frees. */
uint8_t *parcels_join(const struct state *state, size_t *ret_n) {
	uint8_t *payload = memory_grow(NULL, (size_t)state_count_move_chunks(state) * LIMIT_PARCEL_BYTES + 1);
	size_t n = 0;

	for (uint32_t i = 0; i < state_count_move_chunks(state); i++) {
		struct state_text data = state_get_move_chunk(state, i)->data;

		memcpy(payload + n, data.bytes, data.n);
		n += data.n;
	}
	*ret_n = n;
	return payload;
}

/* Returns true if the chunks belong to one move, are numbered from 0 without gaps and, if outgoing, are complete. */
bool parcels_are_whole(const struct state *state) {
	uint32_t n = state_count_move_chunks(state);

	for (uint32_t i = 0; i < n; i++) {
		const struct state_parcel *chunk = state->parcels[i] ? &state->parcels[i]->parcel : NULL;

		if (!chunk || chunk->move != state->parcels[0]->parcel.move ||
		    (chunk->to != state->config.group && chunk->of != n))
			return false;
	}
	return true;
}

void parcels_remove(struct state *state) {
	for (uint32_t i = state_count_move_chunks(state); i-- > 0;)
		row_remove(state, &state->parcels[i]->row);
	parcels_free(state);
}

void parcels_free(struct state *state) {
	for (uint32_t i = 0; state->parcels && i < PARCELS_MAX; i++)
		free(state->parcels[i]);
	free(state->parcels);
	state->parcels = NULL;
}
