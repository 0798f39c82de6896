/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/dead_voters.h"

#include "lockd/node/base/configuration.h"
#include "tests/sim/sim.h"

#include <inttypes.h>

enum {
	MS = 1000,
	SECOND = 1000 * MS,
	/* For noticing the silence, for an election, and for two swaps in all groups. */
	PATIENCE_US = 8 * SECOND,
	/* For reconnecting and catching up between two faults. */
	RECOVERY_US = 4 * SECOND,
};

static uint32_t bit(uint32_t node) {
	return 1u << node;
}

static uint32_t find_roles(const struct raft_configuration *members, uint8_t roles) {
	uint32_t nodes = 0;

	for (uint16_t i = 0; i < members->n; i++)
		nodes |= members->members[i].roles & roles ? bit(members->members[i].node) : 0;
	return nodes;
}

static uint32_t find_tag(const struct raft_configuration *members, enum configuration_tag tag) {
	uint32_t nodes = 0;

	for (uint16_t i = 0; i < members->n; i++)
		nodes |= members->members[i].tag == tag ? bit(members->members[i].node) : 0;
	return nodes;
}

static uint32_t find_spares(const struct raft_configuration *members) {
	return find_tag(members, CONFIGURATION_SPARE) | find_tag(members, CONFIGURATION_REPLACED);
}

static uint32_t count(uint32_t nodes) {
	return (uint32_t)__builtin_popcount(nodes);
}

/* ---- The checks -------------------------------------------------------------------------------------------------- */

static void check_calm_swap(struct sim *sim, uint32_t replaced, uint32_t promoted) {
	struct dead_voters *fault = &sim->dead_voters;
	/* The timers run on clocks that may be up to a tenth too fast. */
	sim_usec earliest = fault->began + sim->plan.spare_after * 9 / 10;

	if (!(replaced & fault->lost))
		verdict_fail(VERDICT_SAFETY, "P20 reachable-voter-replaced", "a majority reaches n%d",
			     __builtin_ctz(replaced));
	if (sim->now < earliest)
		verdict_fail(VERDICT_SAFETY, "P20 replaced-early", "n%d has been unreachable for only %.3f s",
			     __builtin_ctz(replaced), (double)(sim->now - fault->began) / SECOND);
	if ((promoted & fault->lost) && sim->now < fault->until)
		verdict_fail(VERDICT_SAFETY, "P20 unreachable-spare-promoted", "no majority reaches n%d",
			     __builtin_ctz(promoted));
	fault->swaps_due -= fault->swaps_due > 0;
}

void dead_voters_check_commit(struct sim *sim, const struct raft_configuration *members, raft_index index) {
	const struct raft_configuration *before = &sim->checker_raft.members;
	uint32_t old = find_roles(members, RAFT_ROLE_VOTER_OUTGOING), voters = find_roles(members, RAFT_ROLE_VOTER);
	uint32_t replaced = old & find_tag(members, CONFIGURATION_REPLACED), promoted = voters & ~old;

	if (!sim->plan.spare_after)
		return;
	if (!sim->plan.change_every && count(voters) != plan_founders(&sim->plan))
		verdict_fail(VERDICT_SAFETY, "P20 voter-count", "configuration %" PRIu64 " has %u voters", index,
			     count(voters));
	if (!sim->plan.change_every && (find_roles(before, UINT8_MAX) & ~find_roles(members, UINT8_MAX)))
		verdict_fail(VERDICT_SAFETY, "P20 member-removed", "configuration %" PRIu64 " lacks a member", index);
	if (!replaced)
		return;
	if (count(replaced) != 1 || count(promoted) != 1 || (old & ~voters) != replaced ||
	    !(promoted & find_spares(before)))
		verdict_fail(VERDICT_SAFETY, "P20 not-a-swap",
			     "configuration %" PRIu64 " does not exchange one voter and one spare", index);
	sim->totals.voters_replaced++;
	sim->totals.voters_replaced_in_groups += sim->plan.groups > 1;
	sim->totals.replaced_voters_promoted += (promoted & find_tag(before, CONFIGURATION_REPLACED)) != 0;
	if (sim->plan.calm)
		check_calm_swap(sim, replaced, promoted);
}

static void check_completion(struct sim *sim, void *item) {
	const struct dead_voters *fault = &sim->dead_voters;

	(void)item;
	if (sim->healed)
		return;
	if (fault->swaps_due > 0 || raft_configuration_is_joint(&sim->checker_raft.members))
		verdict_fail(VERDICT_LIVENESS, "P20 dead-voter-stays",
			     "a voter has been unreachable for %.1f s, although a spare is ready",
			     (double)(sim->now - fault->began) / SECOND);
	sim->totals.swaps_demanded++;
}

/* ---- The faults -------------------------------------------------------------------------------------------------- */

/* Returns one of the nodes, or 0 if there is none. */
static uint32_t draw_node(struct sim *sim, uint32_t nodes) {
	for (uint64_t n = nodes ? prng_range(&sim->dead_voters.prng, 0, count(nodes) - 1) : 0; n > 0; n--)
		nodes &= nodes - 1;
	return nodes ? (uint32_t)__builtin_ctz(nodes) : 0;
}

/* Drops the frames from each node of `from` to each other node of `to`. */
static void cut(struct sim *sim, uint32_t from, uint32_t to) {
	for (uint32_t a = 1; a <= sim->plan.nodes; a++)
		for (uint32_t b = 1; b <= sim->plan.nodes; b++)
			if (a != b && (from & bit(a)) && (to & bit(b)))
				network_cut(sim, a, b, sim->dead_voters.until);
}

static void separate(struct sim *sim, uint32_t these, uint32_t those) {
	cut(sim, these, those);
	cut(sim, those, these);
}

/* Returns the nodes that no majority reaches. */
static uint32_t impair(struct sim *sim, uint32_t voters, uint32_t spares) {
	uint32_t node = draw_node(sim, voters), other = draw_node(sim, voters & ~bit(node));
	uint32_t kind = (uint32_t)prng_range(&sim->dead_voters.prng, 0, 5), lost = bit(node);

	TRACE("dead voters: fault %u of n%u until %.6f", kind, node, (double)sim->dead_voters.until / SECOND);
	switch (kind) {
	case 0: separate(sim, bit(node), bit(other)); return 0;
	case 1: cut(sim, lost, ~lost); return lost;
	case 2: lost |= spares ? bit(draw_node(sim, spares)) : 0; break;
	case 3:
		lost |= count(voters) >= 5 ? bit(other) : 0;
		sim->totals.sites_lost += count(lost) == 2;
		break;
	default:
		if (sim_host(sim, node)->up)
			nemesis_crash_until(sim, node, sim->dead_voters.until);
		return lost;
	}
	separate(sim, lost, ~lost);
	return lost;
}

static void strike(struct sim *sim, void *item) {
	const struct raft_configuration *members = &sim->checker_raft.members;
	uint32_t voters = find_roles(members, RAFT_ROLE_VOTER), spares = find_spares(members);
	struct dead_voters *fault = &sim->dead_voters;
	sim_usec patience = sim->plan.spare_after * 10 / 9 + PATIENCE_US;
	bool brief = prng_chance(&fault->prng, 300000);

	if (sim->healed)
		return;
	if (count(voters) < 3 || !spares || nemesis_is_resting(sim) ||
	    (sim->plan.calm && count(spares) < sim->plan.spares)) {
		queue_push(&sim->queue, sim->now + SECOND, strike, item);
		return;
	}
	fault->began = sim->now;
	fault->until = sim->now + (brief ? prng_range(&fault->prng, 100 * MS, patience / 2) : patience + MS);
	fault->lost = impair(sim, voters, spares);
	fault->swaps_due = count(fault->lost & voters) < count(spares & ~fault->lost) ? count(fault->lost & voters)
										      : count(spares & ~fault->lost);
	sim->totals.swaps_forbidden += sim->plan.calm && !brief && fault->swaps_due == 0;
	if (sim->plan.calm && !brief && fault->swaps_due > 0)
		queue_push(&sim->queue, sim->now + patience, check_completion, NULL);
	queue_push(&sim->queue, fault->until + RECOVERY_US, strike, item);
}

void dead_voters_start(struct sim *sim) {
	if (!sim->plan.spare_after)
		return;
	sim->dead_voters.prng = prng_fork(&sim->prng);
	queue_push(&sim->queue, RECOVERY_US, strike, NULL);
}
