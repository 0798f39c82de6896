/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/broken_links.h"

#include "lockd/state/state.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <inttypes.h>

enum {
	SECOND = 1000 * 1000,
	CHECK_EVERY_US = 100 * 1000,
	/* Long enough for an election, a leadership transfer and a snapshot that fails once. */
	PATIENCE_US = 3 * SECOND,
};

/* ---- The check ---- */

struct link_check {
	sim_usec until;
	struct group_check {
		sim_usec led_at;  /* the last time at which the group had a leader that had committed an entry */
		raft_index goal;  /* the entry of group 1 that the leader's node must apply next */
		sim_usec goal_at; /* when that entry was known to be committed */
	} groups[SIM_GROUPS_MAX];
};

static raft_index applied_on(struct sim *sim, uint32_t node, uint32_t group) {
	return state_applied(node_state(sim_host(sim, node)->node, group));
}

/* Returns the current group's leader if it has applied an entry of its term, otherwise 0. */
static uint32_t find_serving_leader(struct sim *sim) {
	uint32_t leader = nemesis_leader(sim);
	struct raft_status status;

	if (!leader)
		return 0;
	raft_get_status(node_raft(sim_host(sim, leader)->node, sim->group), &status);
	return applied_on(sim, leader, sim->group) >= status.term_start ? leader : 0;
}

static void check_group(struct sim *sim, struct group_check *check, raft_index committed) {
	uint32_t leader = find_serving_leader(sim);

	/* A group that has not been added yet has no members. */
	if (leader || sim->checker_raft.members.n == 0)
		check->led_at = sim->now;
	if (sim->checker_raft.members.n == 0 || (leader && applied_on(sim, leader, SIM_GROUP) >= check->goal)) {
		check->goal = committed;
		check->goal_at = sim->now;
	}
	sim->totals.groups_checked_across_links += sim->group != SIM_GROUP;
	if (sim->now - check->led_at > PATIENCE_US)
		verdict_fail(VERDICT_LIVENESS, "P12 group-stopped",
			     "group %u has had no leader for %d s, although a majority is connected", sim->group,
			     PATIENCE_US / SECOND);
	if (leader && sim->now - check->goal_at > PATIENCE_US)
		verdict_fail(VERDICT_LIVENESS, "P12 group-cut-off",
			     "n%u leads group %u, and has lacked entry %" PRIu64 " of group 1 for %d s", leader,
			     sim->group, check->goal, PATIENCE_US / SECOND);
}

static void check_groups(struct sim *sim, void *item) {
	struct link_check *check = item;
	uint32_t first = find_serving_leader(sim);
	raft_index committed = first ? applied_on(sim, first, SIM_GROUP) : 0;

	if (sim->healed || sim->now >= check->until)
		return;
	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++) {
		(void)groups_turn_to(sim, group);
		check_group(sim, &check->groups[group - 1], committed);
	}
	(void)groups_turn_to(sim, SIM_GROUP);
	queue_push(&sim->queue, sim->now + CHECK_EVERY_US, check_groups, memory_copy(check, sizeof *check));
}

static void begin_check(struct sim *sim, sim_usec until) {
	struct link_check *check = memory_new(sizeof *check);

	check->until = until;
	for (uint32_t i = 0; i < SIM_GROUPS_MAX; i++)
		check->groups[i].led_at = check->groups[i].goal_at = sim->now;
	queue_push(&sim->queue, sim->now + CHECK_EVERY_US, check_groups, check);
}

/* ---- The fault ---- */

static void break_link(struct sim *sim, struct prng *prng, uint32_t a, uint32_t b, sim_usec until) {
	uint64_t direction = prng_range(prng, 0, 5);

	TRACE("link n%u %s n%u is broken until %.6f", a,
	      direction == 0   ? ">"
	      : direction == 1 ? "<"
			       : "<>",
	      b, (double)until / 1e6);
	if (direction != 1)
		network_cut(sim, a, b, until);
	if (direction != 0)
		network_cut(sim, b, a, until);
}

static bool is_voter(const struct sim *sim, uint32_t node) {
	const struct raft_configuration *members = &sim->checker_raft.members;

	for (uint16_t i = 0; i < members->n; i++)
		if (members->members[i].node == node)
			return members->members[i].roles & RAFT_ROLE_VOTER;
	return false;
}

/* Returns a random voter of the current group other than the two nodes, or 0. */
static uint32_t draw_voter(struct sim *sim, struct prng *prng, uint32_t except, uint32_t also_except) {
	const struct raft_configuration *members = &sim->checker_raft.members;
	uint32_t voters[RAFT_MEMBERS_MAX], n = 0;

	for (uint16_t i = 0; i < members->n; i++) {
		const struct raft_member *member = &members->members[i];

		if ((member->roles & RAFT_ROLE_VOTER) && member->node != except && member->node != also_except)
			voters[n++] = member->node;
	}
	return n > 0 ? voters[prng_range(prng, 0, n - 1)] : 0;
}

sim_usec broken_links_begin(struct sim *sim, struct prng *prng) {
	/* A group that loses its cluster lease is reported only after the lease and PATIENCE_US have passed. */
	sim_usec until = sim->now + prng_range(prng, sim->plan.leader_links ? 10 : 4, 12) * SECOND;
	uint32_t b = nemesis_leader(sim), group = groups_turn_to(sim, SIM_GROUP), a = nemesis_leader(sim), c;

	(void)groups_turn_to(sim, group);
	/* Such a run waits for the hardest case: the leaders are spread, and that of group 1 votes in this group. */
	if (sim->plan.leader_links && sim->plan.covered && (a == b || !is_voter(sim, a)))
		return 0;
	if (prng_chance(prng, 100000))
		a = draw_voter(sim, prng, 0, 0);
	if (b == a)
		b = draw_voter(sim, prng, a, 0);
	if (!a || !b || sim->plan.nodes < 3)
		return 0;
	sim->disturbances.size.needs_new_connections = true;
	break_link(sim, prng, a, b, until);
	/* Among three nodes, a second broken link isolates a node. */
	c = (plan_founders(&sim->plan) >= 5 || !sim->plan.covered) && prng_chance(prng, 700000)
		    ? draw_voter(sim, prng, a, b)
		    : 0;
	if (c)
		break_link(sim, prng, prng_chance(prng, 800000) ? a : b, c, until);
	sim->totals.single_links_broken += c == 0;
	sim->totals.double_links_broken += c > 0;
	if (sim->plan.covered)
		begin_check(sim, until);
	return until;
}
