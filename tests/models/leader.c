/* SPDX-License-Identifier: Apache-2.0 */
/* How the leader of a group handles a client's messages. */
#include "world.h"

static bool serves(const struct group *group, unsigned stay) {
	return group->serves && group->stay == stay;
}

static unsigned open_guest(struct group *group, const struct program *program, unsigned who, bool have) {
	struct stake *stake = &group->rows.stakes[who];

	if (stake->state < EMPTY && have)
		*stake = (struct stake){.state = EMPTY, .born = program->born};
	if (stake->state < EMPTY || stake->born != program->born)
		return GONE;
	stake->left = search_for.bounds.ttl;
	return FOUND;
}

static unsigned request(struct world *world, struct group *group, unsigned who) {
	struct stake *stake = &group->rows.stakes[who];

	if (stake->state == ENDED)
		return GONE;
	stake->born = world->programs[who].born;
	stake->left = search_for.bounds.ttl;
	lock_acquire(world, group, who);
	if (stake->state == RELEASED)
		return FINISHED;
	return stake->state == HOLDS ? GRANTED : ALIVE;
}

static unsigned answer_with_slot(struct world *world, struct group *group, unsigned who) {
	struct program *program = &world->programs[who];

	if (program->phase == CLOSES) {
		lock_leave(world, group, who, ENDED);
		return FINISHED;
	}
	if (program->seeks) {
		program->stale = 0;
		return open_guest(group, program, who, program->phase != HAS || !rule(RULE_FIND));
	}
	if (program->stale)
		return GONE;
	if (program->phase == ASKS)
		return request(world, group, who);
	group->rows.stakes[who].left = search_for.bounds.ttl;
	if (program->phase == HAS)
		return ALIVE;
	lock_leave(world, group, who, RELEASED);
	return FINISHED;
}

/* A keep-alive or a CLOSE names no lock, and therefore no slot generation. An ordinary session remains in the group
 * where it was opened, but a migrated session has moved with the slot. */
static unsigned answer_without_slot(const struct group *group, const struct program *program) {
	if (program->seeks && group->stay < program->stay)
		return rule(RULE_ARRIVED) ? SILENCE : GONE;
	if (program->seeks || program->phase == ASKS || program->phase == RELEASES)
		return MOVED;
	if (program->phase == CLOSES)
		return FINISHED;
	return program->stay == program->born && !program->stale ? ALIVE : GONE;
}

bool node_answer(struct world *world, unsigned who) {
	struct program *program = &world->programs[who];
	struct group *group = &world->groups[group_of(program->stay)];

	/* A session that is closed before the slot is imported into its group does not affect the slot. */
	if (!program->calls || program->answer || (group->stay < program->stay && !program->seeks))
		return false;
	program->answer = serves(group, program->stay) ? answer_with_slot(world, group, who)
						       : answer_without_slot(group, program);
	if (!program->answer)
		return false;
	program->told = group->stay - group->behind;
	return true;
}

/* A delayed duplicate of the request, sent in the session that the client originally opened. */
bool node_late_first_request(struct world *world, unsigned who) {
	const struct program *program = &world->programs[who];
	struct group *group = &world->groups[group_of(program->born)];

	if (program->phase == IDLE || !group->serves)
		return false;
	if (group->stay == program->born)
		return request(world, group, who) != GONE;
	if (rule(RULE_STAY) || !(world->truth.done & 1U << who))
		return false;
	/* The slot has moved back. The result is stored under the migrated session, not under the original one. */
	world->truth.fault = DONE_TWICE;
	return true;
}

/* A delayed duplicate of the request, sent in the migrated session. Duplicates from earlier slot generations are not
 * modelled, because their session ID no longer exists. */
bool node_late_request(struct world *world, unsigned who) {
	const struct program *program = &world->programs[who];
	struct group *group = &world->groups[group_of(program->stay)];

	return program->sent_request && !program->stale && serves(group, program->stay) &&
	       request(world, group, who) != GONE;
}

bool node_late_have(struct world *world, unsigned who) {
	const struct program *program = &world->programs[who];
	struct group *group = &world->groups[group_of(program->stay)];

	return program->sent_have && serves(group, program->stay) && open_guest(group, program, who, true) == FOUND;
}
