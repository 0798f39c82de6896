/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/slow_snapshots.h"

#include "tests/sim/sim.h"

enum { SECOND = 1000 * 1000 };

sim_usec slow_snapshots_restart_follower(struct sim *sim, struct prng *prng) {
	uint32_t node = (uint32_t)prng_range(prng, 1, sim->plan.nodes);
	sim_usec restart = sim->now + prng_range(prng, 1 * SECOND, 3 * SECOND);
	sim_usec until = restart + prng_range(prng, 2 * SECOND, 8 * SECOND);

	if (sim->plan.nodes < 3 || !sim_host(sim, node)->up || node == nemesis_leader(sim))
		return 0;
	nemesis_crash_until(sim, node, restart);
	sim->network.snapshots_slow_until[node - 1] = until;
	return until;
}
