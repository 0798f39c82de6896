/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of a move. Each can be applied at any time after a leader could have seen the reason for it. This models
 * a node with a stale view of the other groups, and a leader that repeats its predecessor's proposal. */
#include "world.h"

enum { FIRST_PARCEL = 1, LAST_PARCEL = 2 };

static struct group *source_of(struct world *world, unsigned number) {
	return &world->groups[group_of(number - 1)];
}

static struct group *target_of(struct world *world, unsigned number) {
	return &world->groups[group_of(number)];
}

static bool is_late(const struct group *group, unsigned number) {
	return rule(RULE_NUMBER) && number <= group->done;
}

bool move_begin(struct world *world, unsigned number) {
	if (world->begun != number - 1 || world->ended != number - 1)
		return false;
	world->begun = number;
	return true;
}

static struct stake pack(struct stake stake, unsigned stay) {
	if (stake.state < EMPTY || (stake.state == EMPTY && rule(RULE_EMPTY)) ||
	    (stake.state == RELEASED && !rule(RULE_RESULTS)))
		return (struct stake){0};
	if (!rule(RULE_NAME))
		stake.born = stay;
	stake.left = 0;
	return stake;
}

bool move_depart(struct world *world, unsigned number) {
	struct group *source = source_of(world, number);
	struct rows *parcels = &world->parcels[number - 1];

	if (number > world->begun || is_late(source, number) || !source->serves)
		return false;
	for (unsigned i = 0; i < PROGRAMS_MAX; i++)
		parcels->stakes[i] = pack(source->rows.stakes[i], source->stay);
	parcels->counter = rule(RULE_COUNTER) ? source->rows.counter : 0;
	if (rule(RULE_AT_ONCE))
		*source = (struct group){.stay = number, .behind = !rule(RULE_APPLIED)};
	source->done = source->outgoing = world->departed = number;
	return true;
}

bool move_decline(struct world *world, unsigned number) {
	struct group *source = source_of(world, number);

	if (!search_for.bounds.declines || number != search_for.bounds.moves || number > world->begun ||
	    is_late(source, number))
		return false;
	if (rule(RULE_DECLINED))
		source->done = number;
	world->declined = 1;
	return true;
}

/* Waiters are in the last chunk, and everything else is in the first. */
static void unpack(struct group *target, const struct rows *parcels, unsigned number) {
	struct rows rows = {.counter = target->incoming & FIRST_PARCEL ? parcels->counter : 0};
	unsigned seats = 0;

	for (unsigned i = 0; i < PROGRAMS_MAX; i++) {
		struct stake stake = parcels->stakes[i];

		if (stake.state == NOTHING || !(target->incoming & (stake.state == WAITS ? LAST_PARCEL : FIRST_PARCEL)))
			continue;
		if (stake.state == WAITS && !rule(RULE_ORDER))
			stake.place = seats++;
		stake.left = rule(RULE_FULL_TTL) ? search_for.bounds.ttl : 0;
		rows.stakes[i] = stake;
	}
	*target = (struct group){.rows = rows, .serves = 1, .stay = number, .done = number};
}

static bool take_parcel(struct world *world, unsigned number, unsigned parcel) {
	struct group *target = target_of(world, number);
	/* A chunk that has not been imported may have been lost, and must be read from the source again. */
	bool exists = source_of(world, number)->outgoing == number || target->done >= number;

	/* A group has a single table for both outgoing and incoming chunks. */
	if (!exists || is_late(target, number) || target->outgoing)
		return false;
	if (rule(RULE_SEQUENCE) && target->incoming != parcel - 1)
		return false;
	target->incoming |= parcel;
	if (parcel != LAST_PARCEL && rule(RULE_WHOLE))
		return true;
	unpack(target, &world->parcels[number - 1], number);
	/* The chunks are never read again. Clearing them merges states that differ only in the chunks. */
	if (rule(RULE_NUMBER))
		world->parcels[number - 1] = (struct rows){0};
	return true;
}

bool move_first_parcel(struct world *world, unsigned number) {
	return take_parcel(world, number, FIRST_PARCEL);
}

bool move_last_parcel(struct world *world, unsigned number) {
	return take_parcel(world, number, LAST_PARCEL);
}

bool move_discard(struct world *world, unsigned number) {
	struct group *source = source_of(world, number);

	/* A leader proposes DISCARD only for the move that is in progress. */
	if (source->outgoing != number || world->ended >= number ||
	    (rule(RULE_KEPT) && target_of(world, number)->done < number))
		return false;
	*source = (struct group){.stay = number, .done = number, .behind = source->behind};
	return true;
}

bool move_end(struct world *world, unsigned number) {
	bool arrived = target_of(world, number)->done >= number;
	bool clean = !source_of(world, number)->outgoing || !rule(RULE_CLEAN);

	if (world->begun != number || world->ended == number || !(world->declined || (arrived && clean)))
		return false;
	world->ended = number;
	return true;
}

unsigned move_distance(const struct world *world) {
	const struct group *target = &world->groups[group_of(world->begun)];

	if (world->ended == world->begun)
		return 0;
	if (world->declined)
		return 1;
	if (world->departed < world->begun)
		return 5;
	if (target->done < world->begun)
		return target->incoming ? 3 : 4;
	return world->groups[group_of(world->begun - 1)].outgoing ? 2 : 1;
}
