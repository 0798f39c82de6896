/* SPDX-License-Identifier: Apache-2.0 */
/* Slot ownership: checks that a command has reached the group that owns its slot. Admission makes the same check, but
 * the slot can move before the command is applied. A slot that has never moved is checked only by admission, which has
 * the bootstrap assignment. `stay` is the slot generation. */
#include "lockd/state/machine.h"

const struct state_place *state_get_place(const struct state *state, uint32_t slot) {
	assert(slot < LIMIT_SLOTS);
	return &state->counters[slot].place;
}

void state_count_slots(const struct state *state, uint32_t counts[LIMIT_SLOTS]) {
	static const enum state_row_kind kinds[] = {STATE_LOCK, STATE_SHARE, STATE_REST};

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		const struct row_table *table = &state->tables[kinds[i]];

		for (uint32_t local = 0; local < table->n_cells; local++)
			if (table->cells[local].row)
				counts[table->cells[local].slot]++;
	}
}

bool place_is_empty(const struct state *state, uint32_t slot) {
	uint32_t group = state_get_place(state, slot)->group, counts[LIMIT_SLOTS] = {0};

	if (guest_next(state, slot, NULL))
		return false;
	if (group == 0 || group == state->config.group)
		state_count_slots(state, counts);
	return counts[slot] == 0;
}

static uint32_t slot_of_field(ProtobufCBinaryData name) {
	return slot_of_name(name.data, name.len);
}

static bool request_spans_slots(const Command__Take *take) {
	for (size_t i = 1; i < take->n_parts; i++)
		if (slot_of_field(take->parts[i]->name) != slot_of_field(take->parts[0]->name))
			return true;
	return false;
}

static bool owner_serves(const struct state *state, const struct session *session, uint32_t slot, uint32_t generation) {
	const struct state_place *place = state_get_place(state, slot);

	if (session && session->guest && session->guest != 1 + slot)
		return false;
	return place->stay == generation && (place->group == 0 || place->group == state->config.group);
}

/* A client without multi-group support cannot split its request by slot. It retries until all slots are here. */
static bool owner_serves_all(const struct state *state, const struct session *session, const Command__Take *take) {
	for (size_t i = 0; i < take->n_parts && !slot_nonce_is_marked(session->nonce); i++) {
		uint32_t group = state_get_place(state, slot_of_field(take->parts[i]->name))->group;

		if (group > 0 && group != state->config.group)
			return false;
	}
	return !session->guest;
}

static bool owner_serves_open(const struct state *state, const Command__Open *open, uint32_t generation) {
	return !open->guest ||
	       (open->guest->slot < LIMIT_SLOTS && owner_serves(state, NULL, open->guest->slot, generation));
}

static bool owner_serves_order(const struct state *state, const Command__Order *order, uint32_t generation) {
	return order->name.len == 0 || owner_serves(state, NULL, slot_of_field(order->name), generation);
}

static bool owner_serves_lease(const struct state *state, const Command__Lease *lease, uint32_t generation) {
	return lease->action == COMMAND__LEASE__ACTION__DECLARE || lease->name.len == 0 ||
	       owner_serves(state, NULL, slot_of_field(lease->name), generation);
}

/* Returns true if the command's slot is in another group or has another generation. This rejection is not stored,
 * because the result of an earlier attempt may have moved with the slot. */
bool place_is_left(const struct state *state, const struct session *session, const Command__Command *command) {
	uint32_t generation = command->stay;

	switch (command->body_case) {
	case COMMAND__COMMAND__BODY_ACQUIRE:
		return !owner_serves(state, session, slot_of_field(command->acquire->name), generation);
	case COMMAND__COMMAND__BODY_RELEASE:
		return !owner_serves(state, session, slot_of_field(command->release->name), generation);
	case COMMAND__COMMAND__BODY_SET_VALUE:
		return !owner_serves(state, session, slot_of_field(command->set_value->name), generation);
	case COMMAND__COMMAND__BODY_TAKE:
		if (request_spans_slots(command->take))
			return !owner_serves_all(state, session, command->take);
		return !owner_serves(state, session, slot_of_field(command->take->parts[0]->name), generation);
	case COMMAND__COMMAND__BODY_OPEN: return !owner_serves_open(state, command->open, generation);
	case COMMAND__COMMAND__BODY_ORDER: return !owner_serves_order(state, command->order, generation);
	case COMMAND__COMMAND__BODY_LEASE: return !owner_serves_lease(state, command->lease, generation);
	case COMMAND__COMMAND__BODY_AS:
		if (command->as->body_case == COMMAND__AS__BODY_LEASE)
			return !owner_serves_lease(state, command->as->lease, generation);
		if (command->as->body_case == COMMAND__AS__BODY_OPEN)
			return !owner_serves_open(state, command->as->open, generation);
		return command->as->body_case == COMMAND__AS__BODY_ORDER &&
		       !owner_serves_order(state, command->as->order, generation);
	default: return false;
	}
}

/* Returns true if the request spans several slots and one of them has moved. Such a request never migrates, so its
 * rejection can be stored. */
bool place_is_scattered(const struct state *state, const Command__Command *command) {
	if (command->body_case != COMMAND__COMMAND__BODY_TAKE || !request_spans_slots(command->take))
		return false;
	for (size_t i = 0; i < command->take->n_parts; i++)
		if (state_get_place(state, slot_of_field(command->take->parts[i]->name))->stay > 0)
			return true;
	return false;
}
