/* SPDX-License-Identifier: Apache-2.0 */
/* lock-cursor PREFIX COUNT: checks that lockd_look_next() returns each of the COUNT locks once and in order, for
 * several page sizes, even if the slot of the next lock moves between two pages. */
#include "tests/integration/harness/expect.h"

#include <lockd/groups.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS = 60000, GROUPS = 3 };

static void move_away(struct lockd_client *client, const char *name) {
	uint32_t slot = lockd_slot_of(name);

	EXPECT(lockd_move(client, &slot, 1, lockd_group_of(client, name) % GROUPS + 1, TIMEOUT_MS), LOCKD_OK);
}

static void compare(struct lockd_client *client, const char *prefix, const struct lockd_views *all, uint32_t limit) {
	struct lockd_cursor cursor = {.size = sizeof cursor, .prefix = prefix, .limit = limit};
	size_t n = 0, pages = 0;

	for (; !cursor.done; pages++) {
		struct lockd_views *page;

		EXPECT(lockd_look_next(client, &cursor, TIMEOUT_MS, &page), LOCKD_OK);
		for (size_t i = 0; i < page->n; i++, n++)
			CHECK(n < all->n && strcmp(page->views[i]->name, all->views[n]->name) == 0);
		lockd_views_free(page);
		if (n < all->n)
			move_away(client, all->views[n]->name);
	}
	CHECK(n == all->n && cursor.missing == 0);
	CHECK((pages > 1) == (limit > 0));
}

int main(int argc, char **argv) {
	struct lockd_client *client;
	struct lockd_views *all;

	CHECK(argc == 3);
	EXPECT(lockd_open(NULL, &client), LOCKD_OK);
	EXPECT(lockd_look_below(client, argv[1], NULL, TIMEOUT_MS, &all), LOCKD_OK);
	CHECK(all->n == strtoul(argv[2], NULL, 10));
	compare(client, argv[1], all, 0);
	compare(client, argv[1], all, 1);
	compare(client, argv[1], all, 10);
	lockd_views_free(all);
	lockd_close(client);
	return 0;
}
