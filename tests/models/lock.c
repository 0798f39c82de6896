/* SPDX-License-Identifier: Apache-2.0 */
/* The lock and its queue, and the ground truth (`struct truth`) against which they are checked. */
#include "world.h"

#include <stddef.h>

static unsigned count(const struct rows *rows, unsigned state) {
	unsigned n = 0;

	for (unsigned i = 0; i < PROGRAMS_MAX; i++)
		n += rows->stakes[i].state == state;
	return n;
}

static void unseat(struct rows *rows, unsigned who) {
	for (unsigned i = 0; i < PROGRAMS_MAX; i++)
		rows->stakes[i].place -= rows->stakes[i].place > rows->stakes[who].place;
	rows->stakes[who].place = 0;
}

static void grant_if_free(struct truth *truth, struct rows *rows) {
	for (unsigned i = 0; i < PROGRAMS_MAX && count(rows, HOLDS) == 0; i++) {
		if (rows->stakes[i].state != WAITS || rows->stakes[i].place > 0)
			continue;
		unseat(rows, i);
		rows->stakes[i].state = HOLDS;
		if (++rows->counter <= truth->token)
			truth->fault = TOKEN_NOT_GREATER;
		if (truth->line[i] != 1)
			truth->fault = OVERTAKEN;
		/* Record only that a token has been issued, so that states that differ only in the count are merged. */
		truth->token = rows->counter = 1;
	}
}

void lock_acquire(struct world *world, struct group *group, unsigned who) {
	struct stake *stake = &group->rows.stakes[who];
	struct truth *truth = &world->truth;
	uint8_t last = 1;

	if (stake->state >= RELEASED)
		return;
	if (truth->done & 1U << who) {
		truth->fault = DONE_TWICE;
		return;
	}
	for (unsigned i = 0; i < PROGRAMS_MAX; i++)
		last += truth->line[i] > 0;
	truth->line[who] = last;
	truth->done |= 1U << who;

	stake->place = count(&group->rows, WAITS);
	stake->state = WAITS;
	grant_if_free(truth, &group->rows);
}

/* `state`: RELEASED or ENDED. */
void lock_leave(struct world *world, struct group *group, unsigned who, unsigned state) {
	struct stake *stake = &group->rows.stakes[who];
	struct truth *truth = &world->truth;

	for (unsigned i = 0; truth->line[who] && i < PROGRAMS_MAX; i++)
		truth->line[i] -= truth->line[i] > truth->line[who];
	truth->line[who] = 0;

	if (stake->state == WAITS)
		unseat(&group->rows, who);
	stake->state = state;
	if (state == ENDED) {
		struct program *program = &world->programs[who];

		*stake = (struct stake){.state = ENDED};
		truth->done &= ~(1U << who);
		program->stale |= program->stay == group->stay;
	}
	grant_if_free(truth, &group->rows);
}

struct group *lock_server(struct world *world) {
	struct group *group = &world->groups[group_of(world->departed)];

	return group->serves ? group : NULL;
}

bool lock_end_wait(struct world *world, unsigned who) {
	struct group *group = lock_server(world);

	if (!search_for.bounds.waits_end || !group || group->rows.stakes[who].state != WAITS)
		return false;
	lock_leave(world, group, who, RELEASED);
	return true;
}

/* A leader need not expire a session as soon as it may. This also models a new leader, which restarts every lease. */
bool lock_expire(struct world *world, unsigned who) {
	struct group *group = lock_server(world);

	if (!search_for.bounds.ttl || !group || group->rows.stakes[who].state < EMPTY || group->rows.stakes[who].left)
		return false;
	lock_leave(world, group, who, ENDED);
	return true;
}
