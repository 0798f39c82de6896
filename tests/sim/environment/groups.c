/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/environment/groups.h"

#include "tests/sim/checkers/checker_replication_factor.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <string.h>

static void park(const struct sim *sim, struct groups_part *part) {
	part->model = sim->model;
	part->checker_lease = sim->checker_lease;
	part->checker_raft = sim->checker_raft;
	part->checker_session = sim->checker_session;
	memcpy(part->compared, sim->compared, sizeof(part->compared));
	part->acknowledged = sim->acknowledged;
}

static void fetch(struct sim *sim, const struct groups_part *part) {
	sim->model = part->model;
	sim->checker_lease = part->checker_lease;
	sim->checker_raft = part->checker_raft;
	sim->checker_session = part->checker_session;
	memcpy(sim->compared, part->compared, sizeof(part->compared));
	sim->acknowledged = part->acknowledged;
}

uint32_t groups_turn_to(struct sim *sim, uint32_t group) {
	uint32_t before = sim->group;

	if (group == before)
		return before;
	park(sim, &sim->parts[before - 1]);
	fetch(sim, &sim->parts[group - 1]);
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		disk_turn_to(sim_disk(sim, node), group);
		sim_host(sim, node)->group = group;
	}
	sim->group = group;
	return before;
}

void groups_each(struct sim *sim, void (*call)(struct sim *sim, uint32_t node), uint32_t node) {
	uint32_t before = sim->group;

	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++) {
		(void)groups_turn_to(sim, group);
		call(sim, node);
	}
	(void)groups_turn_to(sim, before);
}

const struct model *groups_model(const struct sim *sim, uint32_t group) {
	return group == sim->group ? &sim->model : &sim->parts[group - 1].model;
}

/* ---- Locks ---------------------------------------------------------------------------------------------------------
 */

uint32_t groups_of_lock(const struct sim *sim, uint32_t lock) {
	return 1 + model_slot_of(lock) % plan_founded_groups(&sim->plan);
}

uint32_t groups_find_lock(const struct model_place *places, uint32_t group, uint32_t lock) {
	for (uint32_t i = 0; i < SIM_LOCKS_MAX && places[lock].group != group; i++)
		lock = (lock + 1) % SIM_LOCKS_MAX;
	return lock;
}

/* ---- Members -------------------------------------------------------------------------------------------------------
 */

/* Looks the voter up in the configuration of group 1, which must be the current group. */
static const struct raft_member *find_member(const struct sim *sim, const struct raft_member *voter) {
	const struct raft_configuration *members = &sim->checker_raft.members;

	for (uint16_t i = 0; i < members->n; i++) {
		if (members->members[i].node == voter->node)
			return &members->members[i];
	}
	return NULL;
}

void groups_check_voters(struct sim *sim) {
	uint32_t before = groups_turn_to(sim, SIM_GROUP);

	for (uint32_t group = 2; group <= plan_groups(&sim->plan); group++) {
		const struct raft_configuration *members = &sim->parts[group - 1].checker_raft.members;
		for (uint16_t i = 0; i < members->n && sim->checker_raft.members.n > 0; i++) {
			const struct raft_member *voter = &members->members[i];
			if ((voter->roles & (RAFT_ROLE_VOTER | RAFT_ROLE_VOTER_OUTGOING)) && !find_member(sim, voter))
				verdict_fail(VERDICT_SAFETY, "I13 voter-out-of-reach",
					     "n%u votes in group %u and is no member of the first one", voter->node,
					     group);
		}
	}
	(void)groups_turn_to(sim, before);
}

/* Compares only the members, because the configuration entries of different groups differ in their `follows` field. */
static bool has_same_members(const struct raft_configuration *a, const struct raft_configuration *b) {
	bool same = a->n == b->n;

	for (uint16_t i = 0; i < a->n && same; i++)
		same = a->members[i].node == b->members[i].node && a->members[i].roles == b->members[i].roles &&
		       a->members[i].priority == b->members[i].priority &&
		       memcmp(a->members[i].store.bytes, b->members[i].store.bytes,
			      sizeof(a->members[i].store.bytes)) == 0;
	return same;
}

const char *groups_look(struct sim *sim) {
	for (uint32_t group = 2; group <= plan_groups(&sim->plan); group++) {
		struct raft_configuration placed = checker_copies_place(sim, group);

		if (!has_same_members(&sim->parts[group - 1].checker_raft.members, &placed))
			return "a group has other members than the first one gives it";
	}
	return NULL;
}
