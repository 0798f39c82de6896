/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/slow_disks.h"

#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

enum { MS = 1000, SECOND = 1000 * MS, SKEW_US_MAX = 5 * MS };

static sim_usec ttl_of(const struct sim *sim) {
	return (sim_usec)sim->plan.ttl_ms * MS;
}

static void slow_down(struct sim *sim, struct prng *prng, sim_usec until) {
	sim_usec by = prng_range(prng, 100 * MS, sim->plan.covered ? ttl_of(sim) / 16 : 2 * (sim_usec)SECOND);

	sim->disturbances.size.sync = by;
	sim->disturbances.size.overlaps = sim->plan.covered && prng_chance(prng, 250000);
	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		disk_slow(sim, node, prng_range(prng, by * 3 / 4, by), until);
}

sim_usec slow_disks_slow_all(struct sim *sim, struct prng *prng) {
	sim_usec until = sim->now + prng_range(prng, 2, 8) * SECOND;

	sim->totals.slow_storage++;
	slow_down(sim, prng, until);
	return until;
}

sim_usec slow_disks_elect(struct sim *sim, struct prng *prng) {
	sim_usec until = sim->now + prng_range(prng, 8, 12) * SECOND;
	uint32_t leader = nemesis_leader(sim);

	if (!leader || sim->plan.nodes < 3)
		return 0;
	sim->totals.slow_elections++;
	slow_down(sim, prng, until);
	nemesis_crash_until(sim, leader, sim->now + prng_range(prng, 20 * MS, until - sim->now));
	return until;
}

struct stall {
	uint32_t node;
	sim_usec until;
};

static void begin_stall(struct sim *sim, void *item) {
	const struct stall *stall = item;

	if (!sim->healed)
		disk_stall(sim, stall->node, stall->until);
}

static bool is_changing_leaders(struct sim *sim) {
	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		for (uint32_t group = 1; group <= plan_groups(&sim->plan) && sim_host(sim, node)->up; group++) {
			const struct raft *raft = node_raft(sim_host(sim, node)->node, group);
			struct raft_status status;

			if (!raft)
				continue;
			raft_get_status(raft, &status);
			if (status.role == RAFT_CANDIDATE ||
			    (status.role == RAFT_LEADER && (status.transfer_to || status.commit < status.term_start)))
				return true;
		}
	return false;
}

/* A slot that is in transit stays there for the whole stall, so P17 then covers only a short one. A leader change
 * cannot end without a disk either, and P17 excludes it. */
sim_usec slow_disks_stall_all(struct sim *sim, struct prng *prng) {
	if (sim->plan.covered && is_changing_leaders(sim))
		return 0;
	sim_usec longest = sim->plan.covered && sim->plan.moves ? ttl_of(sim) / 3 : ttl_of(sim) * 3 / 2;
	sim_usec until = sim->now + prng_range(prng, longest / 3, longest);

	sim->totals.stalled_storage++;
	sim->disturbances.stalled_from = sim->now + SKEW_US_MAX;
	sim->disturbances.stalled_until = until;
	sim->disturbances.size.stall = until + SKEW_US_MAX - sim->now;
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		struct stall stall = {node, until + prng_range(prng, 0, SKEW_US_MAX)};

		queue_push(&sim->queue, sim->now + prng_range(prng, 0, SKEW_US_MAX), begin_stall,
			   memory_copy(&stall, sizeof stall));
	}
	return until + SKEW_US_MAX;
}

sim_usec slow_disks_stall_leader(struct sim *sim, struct prng *prng) {
	sim_usec until = sim->now + prng_range(prng, ttl_of(sim) / 10, ttl_of(sim));
	uint32_t leader = nemesis_leader(sim);

	if (!leader)
		return 0;
	sim->totals.stalled_leaders++;
	disk_stall(sim, leader, until);
	return until;
}
