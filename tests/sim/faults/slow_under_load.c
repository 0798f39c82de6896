/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/slow_under_load.h"

#include "tests/sim/sim.h"
#include "tests/sim/util/node_set.h"

#include <string.h>

enum {
	MS = 1000,
	SECOND = 1000 * MS,
	WATCH_US = 50 * MS,
	/* For the priorities to take effect, which can take two transfers. They must not count as handovers. */
	WARM_UP_US = 20 * SECOND,
	SLOW_AFTER_US = 10 * SECOND,
	/* For replacing the median write time, SLOW_AFTER_US, and the transfer. */
	HANDOVER_US = 30 * SECOND,
	FIRST_AVOIDANCE_US = 60 * SECOND,
};

static bool affects_all(const struct sim *sim) {
	return node_set_count(sim->slow_under_load.nodes) == plan_founders(&sim->plan);
}

static bool stalls(const struct sim *sim) {
	return sim->slow_under_load.write_time > sim->plan.timing.election_max;
}

/* ---- The checks ---- */

/* Each node fails once at the start and once after each period of avoidance. A first stall causes no avoidance. */
static void check_handovers(struct sim *sim) {
	const struct slow_under_load *fault = &sim->slow_under_load;
	uint32_t rounds = 1 + stalls(sim), n = 0;

	for (sim_usec period = FIRST_AVOIDANCE_US, at = fault->began + period; at <= sim->now;
	     period *= 2, at += period)
		rounds++;
	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		n += fault->handovers[node];
	/* A new replication factor can remove the leader of a group, which then hands over to any voter. */
	uint64_t forced = sim->totals.copies_set * (plan_groups(&sim->plan) - 1);

	/* A stall can outlast the cluster lease (ADR 26). The leader then steps down, which is no failure that leads to
	 * avoidance. The election that follows can choose an avoided node, which hands over once more. */
	if (stalls(sim))
		forced += 2 * (uint64_t)fault->fenced;
	if (n > rounds * node_set_count(fault->nodes) + forced)
		verdict_fail(VERDICT_LIVENESS, "L4 leadership-circles",
			     "the %u nodes that are slow as leaders have handed over %u times in %.0f s",
			     node_set_count(fault->nodes), n, (double)(sim->now - fault->began) / SECOND);
	sim->totals.handovers_bounded++;
	sim->totals.handovers_repeated += n > node_set_count(fault->nodes);
	sim->totals.handovers_after_stalls += stalls(sim);
	sim->totals.handovers_among_slow_nodes += affects_all(sim);
}

static void check_tenure(struct sim *sim, uint32_t node) {
	const struct slow_under_load *fault = &sim->slow_under_load;
	sim_usec limit = HANDOVER_US + (affects_all(sim) ? (sim_usec)FIRST_AVOIDANCE_US << fault->handovers[node] : 0);

	/* Several slow nodes can lead at once, and then no quorum may be faster. */
	if (plan_groups(&sim->plan) > 1 && node_set_count(fault->nodes) > 1)
		return;
	if (sim->now - fault->leads_since[node] > limit)
		verdict_fail(VERDICT_LIVENESS, "L3 slow-node-leads", "node %u has led with a slow disk for %.0f s",
			     node, (double)limit / SECOND);
}

/* ---- The fault ---- */

static uint32_t find_leaders(struct sim *sim) {
	uint32_t nodes = 0;

	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++) {
		uint32_t before = groups_turn_to(sim, group);

		nodes |= node_set_of(nemesis_leader(sim));
		(void)groups_turn_to(sim, before);
	}
	return nodes & ~node_set_of(0);
}

/* A node can yield to a higher priority (host_found()) before its disk counts as slow. That is no failure. */
static bool has_yielded_early(const struct sim *sim, uint32_t node) {
	return sim->plan.priorities && node % 3 != 0 && !stalls(sim) &&
	       sim->now - sim->slow_under_load.leads_since[node] < SLOW_AFTER_US;
}

static void follow_leadership(struct sim *sim, uint32_t node, bool leads) {
	struct slow_under_load *fault = &sim->slow_under_load;

	if (leads == (fault->leads_since[node] > 0))
		return;
	TRACE("n%u disk %s", node, leads ? "slow under load" : "fast without load");
	fault->handovers[node] += !leads && !has_yielded_early(sim, node);
	fault->leads_since[node] = leads ? sim->now : 0;
	disk_slow(sim, node, fault->write_time, leads ? UINT64_MAX : 0);
	if (!leads && sim->plan.level == LEVEL_CALM)
		check_handovers(sim);
}

static void watch(struct sim *sim, void *item) {
	uint32_t leaders = find_leaders(sim);

	if (sim->healed)
		return;
	for (uint32_t nodes = sim->slow_under_load.nodes; nodes; nodes &= nodes - 1) {
		uint32_t node = node_set_first(nodes);
		bool leads = leaders & node_set_of(node);

		follow_leadership(sim, node, leads);
		if (leads && sim->plan.level == LEVEL_CALM)
			check_tenure(sim, node);
	}
	queue_push(&sim->queue, sim->now + WATCH_US, watch, item);
}

void slow_under_load_begin(struct sim *sim, uint32_t nodes, sim_usec write_time) {
	struct slow_under_load *fault = &sim->slow_under_load;

	fault->nodes = nodes;
	fault->write_time = write_time;
	fault->began = sim->now;
	TRACE("the disks of nodes %x take %.3f s under load", nodes, (double)write_time / SECOND);
	watch(sim, NULL);
}

void slow_under_load_see_step(struct sim *sim, const struct node_effects *effects) {
	static const char fenced[] = "event=group-fenced";

	for (size_t i = 0; i < effects->n_traces && sim->slow_under_load.nodes; i++)
		sim->slow_under_load.fenced += strncmp(effects->traces[i].text, fenced, sizeof fenced - 1) == 0;
}

/* The first node is a leader. The second is the next in priority, if there are priorities (host_found()). */
static void begin(struct sim *sim, void *item) {
	struct slow_under_load *fault = &sim->slow_under_load;
	uint32_t founders = (node_set_of(plan_founders(&sim->plan)) - 1) << 1;
	uint32_t first = node_set_of(node_set_draw(&fault->prng, find_leaders(sim) ? find_leaders(sim) : founders));
	sim_usec stall = sim->plan.timing.election_max;
	uint32_t nodes;

	(void)item;
	switch (prng_range(&fault->prng, 0, 3)) {
	case 0: nodes = first; break;
	case 1: nodes = founders; break;
	default: nodes = first | node_set_of(first == node_set_of(2) ? 1 : 2);
	}
	sim_usec write_time = prng_chance(&fault->prng, 300000) ? prng_range(&fault->prng, stall * 3 / 2, 2 * stall)
								: prng_range(&fault->prng, 150 * MS, stall / 3);

	slow_under_load_begin(sim, nodes & (first | founders), write_time);
}

void slow_under_load_start(struct sim *sim) {
	if (!sim->plan.slow_under_load)
		return;
	sim->slow_under_load.prng = prng_fork(&sim->prng);
	queue_push(&sim->queue, sim->plan.level == LEVEL_CALM ? WARM_UP_US : SECOND, begin, NULL);
}
