/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/outage.h"

#include "tests/sim/sim.h"

enum { OUTAGE_PPM = 100000, OUTAGE_PATIENCE_US = 20000000 };

void outage_consider(struct sim *sim, struct prng *prng) {
	const struct model_move *open = model_move_of_group(&sim->moves, sim->group);
	uint32_t group;

	if (!sim->plan.outage || !open || sim->healed || sim->now < sim->plan.chaos / 2 || sim->network.silenced ||
	    !prng_chance(prng, OUTAGE_PPM))
		return;
	group = prng_chance(prng, 500000) ? open->from : open->to;
	if (group == SIM_GROUP)
		return;
	TRACE("group %u loses its quorum at stage %u of move %u", group, open->stage, open->number);
	sim->network.silenced = group;
	++*(group == open->from ? &sim->totals.outages_of_sources : &sim->totals.outages_of_targets);
}

/* Returns one bit for each group that may have to wait for the end of the outage. */
static uint32_t find_blocked(const struct sim *sim, uint32_t failed) {
	const struct model_move *open = model_move_of_group(&sim->moves, failed);
	uint32_t blocked = 1U << failed;

	/* A source that has not exported the slot must free itself. */
	if (open && (open->from == failed || open->stage >= MODEL_DEPARTED))
		blocked |= 1U << open->from | 1U << open->to;
	/* A new group receives its access rules in a move from group 1. */
	if (blocked >> SIM_GROUP & 1)
		blocked |= ~0U << (plan_founded_groups(&sim->plan) + 1);
	return blocked;
}

void outage_check(struct sim *sim) {
	uint32_t failed = sim->network.silenced, blocked;

	if (!failed || !sim->healed)
		return;
	blocked = find_blocked(sim, failed);
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++) {
		uint32_t from = sim->moves.places[lock].group, to = sim->moves.aims[model_slot_of(lock)];

		if (to == 0 || (blocked & (1U << from | 1U << to)))
			continue;
		if (sim->now > sim->liveness.healed_at + OUTAGE_PATIENCE_US)
			verdict_fail(VERDICT_LIVENESS, "I14 move-blocked",
				     "lock-%u does not move from group %u to %u while group %u has no quorum", lock,
				     from, to, failed);
		return;
	}
	TRACE("group %u has a quorum again", failed);
	sim->network.silenced = 0;
	sim->liveness.healed_at = sim->now;
}
