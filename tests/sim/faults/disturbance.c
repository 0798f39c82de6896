/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/disturbance.h"

#include "tests/sim/faults/broken_links.h"
#include "tests/sim/faults/client_network.h"
#include "tests/sim/faults/site_links.h"
#include "tests/sim/faults/slow_disks.h"
#include "tests/sim/faults/slow_leader.h"
#include "tests/sim/faults/slow_snapshots.h"
#include "tests/sim/sim.h"

enum { RETRY_US = 100000, WARM_UP_US = 2000000 };

static sim_usec crash_leader(struct sim *sim, struct prng *prng) {
	uint32_t leader = nemesis_leader(sim);
	sim_usec until = sim->now + prng_range(prng, 20000, 2000000);

	if (!leader || sim->plan.nodes < 3)
		return 0;
	sim->totals.leaders_crashed++;
	nemesis_crash_until(sim, leader, until);
	return until;
}

static const struct kind {
	const char *name;
	disturbance_function *begin;
	bool covered; /* it stays within the conditions of P17 if plan.covered is set; otherwise such runs omit it */
} kinds[] = {
	{"a crash of the leader", crash_leader, true},
	{"broken links", broken_links_begin, true},
	{"slow syncs", slow_disks_slow_all, true},
	{"an election with slow syncs", slow_disks_elect, true},
	{"a stall of all disks", slow_disks_stall_all, true},
	{"a stall of the leader's disk", slow_disks_stall_leader, true},
	{"an outage of a client's network", client_network_outage, true},
	{"slow name resolution", client_network_slow_lookups, true},
	{"a slow snapshot", slow_snapshots_restart_follower, true},
};

static const struct kind site_links = {"a broken link between sites", site_links_begin, true};
static const struct kind slow_leader = {"a slow disk of the leader", slow_leader_begin, true};

enum { N_KINDS = sizeof kinds / sizeof *kinds };

/* In a covered run, the cluster and the holders get time to recover before the next disturbance. */
static sim_usec draw_next(struct sim *sim, sim_usec end) {
	struct prng *prng = &sim->disturbances.prng;
	sim_usec ttl = (sim_usec)sim->plan.ttl_ms * 1000;

	if (sim->plan.covered)
		return end + ttl / 2 + prng_range(prng, 0, ttl / 6);
	return sim->now + prng_exponential(prng, sim->plan.disturb_every);
}

static void disturb(struct sim *sim, void *item) {
	struct disturbances *disturbances = &sim->disturbances;
	uint32_t i = (uint32_t)prng_range(&disturbances->prng, 0, N_KINDS - 1);
	const struct kind *kind = sim->plan.sites ? &site_links : sim->plan.slow_leader ? &slow_leader : &kinds[i];
	sim_usec end = 0;

	if (sim->healed)
		return;
	if (disturbances->kinds >> i & 1 && sim->nemesis.begun && !nemesis_is_resting(sim)) {
		(void)groups_turn_to(sim, (uint32_t)prng_range(&disturbances->prng, 1, plan_groups(&sim->plan)));
		end = kind->begin(sim, &disturbances->prng);
		(void)groups_turn_to(sim, SIM_GROUP);
	}
	if (end > 0) {
		TRACE("disturbance: %s until %.6f", kind->name, (double)end / 1e6);
		disturbances->last = kind->name;
		disturbances->until = end;
	}
	queue_push(&sim->queue, end > 0 ? draw_next(sim, end) : sim->now + RETRY_US, disturb, item);
}

void disturbances_start(struct sim *sim, struct prng prng) {
	struct disturbances *disturbances = &sim->disturbances;

	if (sim->plan.disturb_every == 0 || sim->plan.stop_drills)
		return;
	disturbances->prng = prng;
	for (uint32_t i = 0; i < N_KINDS && sim->plan.only_broken_links; i++)
		if (kinds[i].begin == broken_links_begin)
			disturbances->kinds = 1U << i;
	while (disturbances->kinds == 0)
		for (uint32_t i = 0; i < N_KINDS; i++)
			if ((kinds[i].covered || !sim->plan.covered) && prng_chance(&disturbances->prng, 600000))
				disturbances->kinds |= 1U << i;
	queue_push(&sim->queue, WARM_UP_US + prng_range(&disturbances->prng, 0, WARM_UP_US), disturb, NULL);
}
