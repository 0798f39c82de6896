/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_settling.h"

#include "tests/sim/sim.h"
#include "tests/sim/util/node_set.h"

enum {
	SECOND = 1000 * 1000,
	LOOK_US = SECOND / 10,
	/* In longest election timeouts. A leader retries a transfer after 30. */
	QUIET_ELECTIONS = 35,
	/* An avoidance lasts at most this much longer than the faults that caused it. */
	AVOIDANCE_EXCESS_US = 120 * SECOND,
	SWAP_BACK_FACTOR_MAX = 64,
};

/* Terms and indexes only grow, so each sum changes with every change in any group. */
struct progress {
	uint64_t terms, configurations;
};

static struct progress read_progress(struct sim *sim) {
	struct progress progress = {0};

	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++) {
		uint32_t before = groups_turn_to(sim, group), leader = nemesis_leader(sim);

		progress.terms += leader ? host_term(sim_host(sim, leader)) : 0;
		progress.configurations += sim->checker_raft.members_index;
		(void)groups_turn_to(sim, before);
	}
	return progress;
}

static bool has_chosen_roles(struct sim *sim) {
	const struct raft_configuration *members = &sim->checker_raft.members;
	const struct model_layout *layout = &sim->layout;

	return !raft_configuration_is_joint(members) &&
	       node_set_with_roles(members, RAFT_ROLE_VOTER) == layout->voters &&
	       node_set_with_roles(members, RAFT_ROLE_LEARNER) == (layout->spares | layout->learners) &&
	       node_set_with_tag(members, CONFIGURATION_SPARE) == layout->spares &&
	       !node_set_with_tag(members, CONFIGURATION_REPLACED) && !groups_look(sim);
}

static uint32_t find_preferred(const struct raft_configuration *members) {
	uint32_t nodes = 0;
	uint8_t highest = 0;

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		if (!(member->roles & RAFT_ROLE_VOTER) || member->priority < highest)
			continue;
		nodes = (member->priority > highest ? 0 : nodes) | node_set_of(member->node);
		highest = member->priority;
	}
	return nodes;
}

static bool has_chosen_leaders(struct sim *sim) {
	uint32_t led[SIM_NODES_MAX + 1] = {0}, least = UINT32_MAX, most = 0;

	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++) {
		uint32_t before = groups_turn_to(sim, group), leader = nemesis_leader(sim);
		uint32_t preferred = find_preferred(&sim->checker_raft.members);

		(void)groups_turn_to(sim, before);
		if (!(preferred & node_set_of(leader)))
			return false;
		led[leader]++;
	}
	for (uint32_t nodes = find_preferred(&sim->checker_raft.members); nodes; nodes &= nodes - 1) {
		uint32_t n = led[node_set_first(nodes)];

		least = n < least ? n : least;
		most = n > most ? n : most;
	}
	/* With a reduced replication factor, the groups have different voters and need not be spread evenly. */
	return sim->plan.copies || most <= least + 1;
}

[[noreturn]] static void fail(struct sim *sim, struct progress changed_at, sim_usec quiet) {
	double seconds = (double)(sim->now - sim->liveness.healed_at) / SECOND;
	const struct raft_configuration *members = &sim->checker_raft.members;

	if (sim->now - changed_at.configurations < quiet)
		verdict_fail(VERDICT_LIVENESS, "L4 members-keep-changing", "%.0f s after all faults", seconds);
	if (sim->now - changed_at.terms < quiet)
		verdict_fail(VERDICT_LIVENESS, "L4 leaders-keep-changing", "%.0f s after all faults", seconds);
	if (!has_chosen_roles(sim))
		verdict_fail(
			VERDICT_LIVENESS, "L4 roles-not-restored",
			"%.0f s after all faults, the voters are %x and the spares %x; the operator chose %x and %x",
			seconds, node_set_with_roles(members, RAFT_ROLE_VOTER),
			node_set_with_tag(members, CONFIGURATION_SPARE), sim->layout.voters, sim->layout.spares);
	verdict_fail(VERDICT_LIVENESS, "L4 leaders-not-restored",
		     "%.0f s after all faults, the groups are not spread over the preferred voters %x", seconds,
		     find_preferred(members));
}

/* The longest delays on the slowest clock, and then the time for several transfers in a row. */
static sim_usec find_deadline(const struct sim *sim, sim_usec quiet) {
	sim_usec delays = sim->plan.chaos + AVOIDANCE_EXCESS_US + SWAP_BACK_FACTOR_MAX * sim->plan.spare_after;

	return sim->now + delays * 10 / 9 + 4 * quiet;
}

void checker_settling_run(struct sim *sim) {
	sim_usec quiet = QUIET_ELECTIONS * sim->plan.timing.election_max, deadline = find_deadline(sim, quiet);
	sim_usec required = sim->plan.stays_settled ? quiet : 0;
	struct progress seen, changed_at = {sim->now, sim->now};

	/* Jitter is a fault too: a voter whose replies are sometimes late does not take over (docs/SITES.md). */
	sim->network.steady = true;
	/* An earlier release may not know how to restore the roles. */
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		while (host_is_old(sim, node)) {
			host_crash(sim, node);
			host_boot(sim, node);
			checker_swap_back_lose(sim, node_set_of(node));
		}
	}
	seen = read_progress(sim);
	sim->totals.roles_awaited += !has_chosen_roles(sim);
	sim->totals.leaders_awaited += !has_chosen_leaders(sim);
	while (sim->now - changed_at.terms < required || sim->now - changed_at.configurations < required ||
	       !has_chosen_roles(sim) || !has_chosen_leaders(sim)) {
		struct progress progress;

		if (sim->now > deadline)
			fail(sim, changed_at, quiet);
		for (sim_usec until = sim->now + LOOK_US; sim->now < until;)
			sim_step(sim);
		progress = read_progress(sim);
		if (progress.terms != seen.terms)
			changed_at.terms = sim->now;
		if (progress.configurations != seen.configurations)
			changed_at.configurations = sim->now;
		seen = progress;
	}
}
