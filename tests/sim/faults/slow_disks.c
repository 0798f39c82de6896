/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/slow_disks.h"

#include "tests/sim/sim.h"

enum { MS = 1000, SECOND = 1000 * MS };

sim_usec slow_disks_slow_all(struct sim *sim, struct prng *prng) {
	sim_usec by = prng_range(prng, 50 * MS, sim->plan.covered ? 300 * MS : 2 * SECOND);
	sim_usec until = sim->now + prng_range(prng, 2, 12) * SECOND;

	sim->totals.slow_storage++;
	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		disk_slow(sim, node, by, until);
	return until;
}
