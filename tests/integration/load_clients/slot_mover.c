/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the slots that are in use from group to group until it is killed, and prints a line for each completed move.
 * A slot is in use if it has locks or recent grants. The program outlasts periods in which the cluster is down.
 *
 * Names with the tag {pinned} never move. Tests use it where they compare revisions, which a move renumbers. */
#include "tests/integration/harness/expect.h"

#include <lockd/groups.h>

#include <stdbool.h>

enum {
	TIMEOUT_MS = 2000,
	POLL_US = 20000,
	/* The cluster moves the emptiest slot first, so a long backlog would delay the slots that have locks. */
	BATCH_SLOTS = 4,
};

static void report_moves(const struct lockd_layout *before, const struct lockd_layout *after) {
	for (uint32_t i = 0; i < LOCKD_SLOTS; i++)
		if (before->slots[i]->group != after->slots[i]->group)
			printf("slot=%u group=%u locks=%u\n", i, after->slots[i]->group, after->slots[i]->locks);
	CHECK(fflush(stdout) == 0);
}

/* Requests moves for the next slots after *cursor that have locks (`held`), or that have only recent grants. */
static void move_batch(struct lockd_client *client, const struct lockd_layout *layout, bool held, uint32_t *cursor) {
	int left = held ? BATCH_SLOTS : 1;

	for (uint32_t i = 0; i < LOCKD_SLOTS && left > 0; i++) {
		*cursor = (*cursor + 1) % LOCKD_SLOTS;
		const struct lockd_slot *slot = layout->slots[*cursor];

		if (*cursor == lockd_slot_of("{pinned}") ||
		    (held ? slot->locks == 0 : slot->locks > 0 || slot->load == 0))
			continue;
		enum lockd_status status = lockd_move(client, cursor, 1, slot->group % layout->groups + 1, TIMEOUT_MS);

		CHECK(status != LOCKD_DENIED);
		left--;
	}
}

static bool has_pending_move(const struct lockd_layout *layout) {
	for (uint32_t i = 0; i < LOCKD_SLOTS; i++)
		if (layout->slots[i]->aim != 0)
			return true;
	return false;
}

int main(void) {
	struct lockd_layout *previous = NULL, *layout;
	struct lockd_client *client;
	uint32_t held_cursor = 0, free_cursor = 0;

	OK(lockd_open(NULL, &client));
	for (;; usleep(POLL_US)) {
		if (lockd_get_layout(client, TIMEOUT_MS, &layout) != LOCKD_OK)
			continue;
		if (previous && layout->moves > 0)
			report_moves(previous, layout);
		if (!has_pending_move(layout)) {
			move_batch(client, layout, true, &held_cursor);
			move_batch(client, layout, false, &free_cursor);
		}
		lockd_layout_free(previous);
		previous = layout;
	}
}
