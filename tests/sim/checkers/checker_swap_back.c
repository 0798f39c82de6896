/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_swap_back.h"

#include "tests/sim/sim.h"
#include "tests/sim/util/node_set.h"

#include <string.h>

enum { DOUBLINGS_MAX = 6 };

/* The timers run on clocks that may be up to a tenth too fast. */
static sim_usec find_delay(const struct sim *sim, uint32_t doublings) {
	return (sim->plan.spare_after << doublings) * 9 / 10;
}

void checker_swap_back_lose(struct sim *sim, uint32_t nodes) {
	for (; nodes; nodes &= nodes - 1)
		for (uint32_t node = 1; node <= sim->plan.nodes; node++)
			sim->checker_swap_back.nodes[node].seen[node_set_first(nodes)] = 0;
}

void checker_swap_back_replaced(struct sim *sim, uint32_t node) {
	struct checker_displaced *displaced = &sim->checker_swap_back.nodes[node];

	/* The members forget the swaps after the longest delay. */
	if (sim->now - displaced->replaced_at >= find_delay(sim, DOUBLINGS_MAX))
		memset(displaced->seen, 0, sizeof displaced->seen);
	displaced->replaced_at = sim->now;
	displaced->returns_at = sim->dead_voters.until;
	for (uint32_t member = 1; member <= sim->plan.nodes; member++)
		displaced->seen[member] += !(sim->dead_voters.lost & node_set_of(member));
}

void checker_swap_back_restored(struct sim *sim, uint32_t node, uint32_t proposers) {
	const struct checker_displaced *displaced = &sim->checker_swap_back.nodes[node];
	sim_usec returned = displaced->returns_at;
	uint32_t doublings = DOUBLINGS_MAX;

	if (sim->healed && sim->liveness.healed_at < returned)
		returned = sim->liveness.healed_at;
	for (; proposers; proposers &= proposers - 1) {
		uint32_t seen = displaced->seen[node_set_first(proposers)];

		if (seen <= doublings)
			doublings = seen > 0 ? seen - 1 : 0;
	}
	if (sim->now < returned + find_delay(sim, doublings))
		verdict_fail(VERDICT_SAFETY, "L4 restored-early",
			     "n%u votes again %.3f s after its return from swap %u", node,
			     ((double)sim->now - (double)returned) / 1e6, doublings + 1);
	sim->totals.swap_backs_delayed += doublings > 0;
}
