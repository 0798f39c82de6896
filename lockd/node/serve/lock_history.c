/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/lock_history.h"

#include "api/slot.h"
#include "lockd/node/base/reply_fields.h"
#include "lockd/node/replica.h"
#include "lockd/node/serve/read.h"

struct history_cursor {
	struct replica *replica;
	struct state_text name;
	uint64_t visited[LIMIT_GROUPS_MAX + 1]; /* per group: event numbers passed, counted from the newest */
};

static bool previous_in_group(struct history_cursor *cursor, struct state_event *ret) {
	const struct state *state = cursor->replica->state;
	uint64_t *visited = &cursor->visited[cursor->replica->group];
	state_event_number at = state_end_event(state) - *visited;
	const bool found = state_previous_event(state, cursor->name, &at, ret);

	*visited = state_end_event(state) - at;
	return found;
}

static bool seek_export(struct history_cursor *cursor, struct state_event_move import) {
	struct state_event event;

	cursor->replica = import.group > 0 ? node_find_replica(cursor->replica->node, import.group) : NULL;
	while (cursor->replica && previous_in_group(cursor, &event))
		if (event.kind == STATE_EXPORTED && event.move.number == import.number)
			return true;
	return false;
}

static bool previous_of_lock(struct history_cursor *cursor, struct state_event *ret) {
	uint32_t slot = slot_of_name(cursor->name.bytes, cursor->name.n);

	while (previous_in_group(cursor, ret)) {
		if (ret->name.n > 0)
			return true;
		if (ret->kind == STATE_IMPORTED && ret->move.slot == slot && !seek_export(cursor, ret->move))
			return false;
	}
	return false;
}

void lock_history_fill(struct replica *owner, ProtobufCBinaryData name, size_t max, Client__Reply *reply) {
	struct turn *turn = &owner->node->turn;
	struct read_session *holders =
		turn_scratch(turn, max * (sizeof *holders + sizeof(Client__Event) + sizeof(Client__Event *)));
	Client__Event *rows = (Client__Event *)(holders + max);
	struct history_cursor cursor = {.replica = owner, .name = {name.data, (uint32_t)name.len}};
	struct state_event event;
	size_t bytes = 0;

	reply->events = (Client__Event **)(rows + max);
	while (previous_of_lock(&cursor, &event)) {
		Client__Event *row = &rows[reply->n_events];

		if (reply->n_events == max || bytes > READ_PAGE_BYTES_MAX) {
			reply->more = true;
			return;
		}
		read_fill_event(cursor.replica, &event, row, &holders[reply->n_events]);
		bytes += client__event__get_packed_size(row);
		reply->events[reply->n_events++] = row;
	}
}
