/* SPDX-License-Identifier: Apache-2.0 */
/* Recovery of single groups under seeded faults. Of seven nodes, group 2 has n2 to n4 and group 3 has n3 to n5.
 * LOCKD_RECOVERY_SEEDS sets the number of seeds for a longer search. */
#include "lockd/node/members/generation.h"
#include "lockd/state/shard/move.h"
#include "lockd/state/shard/recovery.h"
#include "tests/invariants/invariants.h"
#include "tests/scenarios/runner/scenario.h"
#include "tests/scenarios/runner/story.h"
#include "tests/scenarios/service/harness/slots_harness.h"
#include "tests/scenarios/service/harness/split_brain_checker.h"

#include <lockd/status.h>
#include <stdlib.h>

enum { NODES = 7, GROUPS = 3, SEEDS = 12, HALF = 500000 };

/* The situations that the seeds must produce. */
enum situation { SOURCE_LOST, TARGET_LOST, BOTH_LOST, STANDBY_BUILDS, SECOND_ATTEMPT, OLD_LEADER, SITUATIONS };

static const char *const situation_names[SITUATIONS] = {
	"the source of a move is lost",   "the target of a move is lost",
	"both groups of a move are lost", "a standby replica rebuilds a group",
	"a group needs a second attempt", "the old group still has a leader when the recovery begins",
};

struct run {
	struct world *world;
	struct grant_probe probe;
	struct prng prng;
	uint32_t lost;   /* one bit per node */
	uint32_t victim; /* a further node that is down; 0: none */
	sim_usec victim_returns;
	sim_usec builder_delay; /* from the choice of a builder to its crash; 0: no crash */
	sim_usec builder_crashes;
	sim_usec observed;
	uint32_t built[GROUPS + 1]; /* the latest generation whose rebuilding has begun */
	bool *seen;
};

static uint32_t draw(struct run *run, uint32_t low, uint32_t high) {
	return (uint32_t)prng_range(&run->prng, low, high);
}

static const struct state *controller_state(struct world *world) {
	uint32_t leader = world_leader(world);

	return leader ? probe_leader_state(world, leader, SIM_GROUP) : NULL;
}

static void crash_victim(struct run *run, uint32_t node) {
	if (run->victim || node == 0 || (run->lost >> node & 1))
		return;
	run->victim = node;
	run->victim_returns = run->world->sim->now + (sim_usec)draw(run, 1, 3000) * MS;
	world_crash(run->world, node, (enum world_tear)draw(run, 0, WORLD_TEARS - 1));
}

static void observe_group(struct run *run, const struct state *first, uint32_t group) {
	const struct state_recovery *plan = state_get_recovery(first, group);
	struct state_move open;

	if (plan->phase == STATE_RECOVERY_FENCING && state_find_move(first, group, &open)) {
		run->seen[open.from == group ? SOURCE_LOST : TARGET_LOST] = true;
		run->seen[BOTH_LOST] |=
			state_get_recovery(first, open.from)->phase == state_get_recovery(first, open.to)->phase;
	}
	if (plan->phase == STATE_RECOVERY_REBUILDING && plan->generation > run->built[group]) {
		run->built[group] = plan->generation;
		run->seen[STANDBY_BUILDS] |= plan->node < group || plan->node > group + 2;
		run->seen[SECOND_ATTEMPT] |= plan->generation > 1;
		if (run->builder_delay > 0)
			run->builder_crashes = run->world->sim->now + run->builder_delay;
		run->builder_delay = 0;
	}
	for (uint32_t node = 1; plan->generation > 0 && node <= NODES; node++) {
		const struct state *state = probe_leader_state(run->world, node, group);
		uint32_t generation = state ? generation_of(state_applied_term(state)) : plan->generation;

		run->seen[OLD_LEADER] |= generation < plan->generation;
		if (state && generation < run->built[group])
			verdict_fail(VERDICT_SAFETY, "I16 old-group-revived", "n%u leads generation %u of group %u",
				     node, generation, group);
	}
	/* This comes last, because a crash can free the state that `plan` points into. */
	if (plan->node > 0 && run->builder_crashes > 0 && run->world->sim->now >= run->builder_crashes) {
		run->builder_crashes = 0;
		crash_victim(run, plan->node);
	}
}

static void observe(struct world *world, void *data) {
	struct run *run = data;
	const struct state *first;

	if (world->sim->now < run->observed + MS)
		return;
	run->observed = world->sim->now;
	for (uint32_t group = 2; group <= GROUPS && (first = controller_state(world)); group++)
		observe_group(run, first, group);
	if (run->victim && world->sim->now >= run->victim_returns) {
		world_restart(world, run->victim);
		run->victim = 0;
	}
}

/* ---- The operator ---- */

static int recover(struct world *world, uint32_t group) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Recover body = CLIENT__RECOVER__INIT;

	body.group = group;
	request.body_case = CLIENT__REQUEST__BODY_RECOVER;
	request.recover = &body;
	return probe_call(world, world_leader(world), &request).status;
}

static void move(struct world *world, uint32_t lock, uint32_t group) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Arrange body = CLIENT__ARRANGE__INIT;
	uint32_t slot = model_slot_of(lock);

	body.group = group;
	body.slots = &slot;
	body.n_slots = 1;
	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &body;
	(void)probe_call(world, world_leader(world), &request);
}

/* ---- One seed ---- */

static bool is_placed(struct world *world) {
	return !groups_look(world->sim);
}

static void use_locks(struct run *run, uint32_t hold_ppm) {
	for (uint32_t lock = 0; lock < WORLD_LOCKS; lock++)
		(void)probe_lock(&run->probe, lock, prng_chance(&run->prng, hold_ppm));
}

static void prepare(struct run *run) {
	struct world *world = run->world;

	world_run(world, SECOND);
	slots_arrange(world, CLIENT__ARRANGE__KIND__COPIES, 3, 0);
	world_expect(world_run_until(world, is_placed, 60 * SECOND), "placement", "the groups stay on all nodes");
	for (uint32_t lock = 0; lock < WORLD_LOCKS; lock++)
		slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, draw(run, 1, GROUPS), model_slot_of(lock));
	slots_settle(world);
	world->sim->unchecked = true;
	world->watch = observe;
	world->watch_data = run;
	/* The standby replicas stop following, and miss the grants below. */
	world_run(world, 4 * SECOND);
	world_expect(recover(world, 2) == LOCKD_INVALID, "a refusal", "a group with a quorum is recovered");
	use_locks(run, 0);
	use_locks(run, HALF);
}

static bool has_exported(struct world *world) {
	for (uint32_t group = 1; group <= GROUPS; group++) {
		for (uint32_t node = 1; node <= NODES; node++) {
			const struct state *state = probe_leader_state(world, node, group);

			if (state && state_count_move_chunks(state) > 0)
				return true;
		}
	}
	return false;
}

/* The lost nodes crash or are cut off, usually in the middle of a move. */
static void lose_nodes(struct run *run) {
	static const uint32_t choices[] = {1 << 2 | 1 << 3, 1 << 2 | 1 << 4, 1 << 3 | 1 << 4, 1 << 2 | 1 << 3 | 1 << 4};
	bool crash = prng_chance(&run->prng, HALF);
	uint32_t lock = draw(run, 0, WORLD_LOCKS - 1);

	move(run->world, lock, (run->world->sim->moves.places[lock].group + draw(run, 0, 1)) % GROUPS + 1);
	if (prng_chance(&run->prng, HALF))
		(void)world_run_until(run->world, has_exported, SECOND);
	world_run(run->world, draw(run, 0, 10 * MS));
	run->lost = choices[draw(run, 0, sizeof choices / sizeof *choices - 1)];
	world_split(run->world, run->lost);
	for (uint32_t node = 1; crash && node <= NODES; node++)
		if (run->lost >> node & 1)
			world_crash(run->world, node, WORLD_LOST);
	if (prng_chance(&run->prng, HALF))
		run->builder_delay = draw(run, 1, prng_chance(&run->prng, HALF) ? 60 * MS : 700 * MS);
}

static void restart_lost_nodes(struct run *run) {
	for (uint32_t node = 1; node <= NODES; node++)
		if ((run->lost >> node & 1) && !sim_host(run->world->sim, node)->up)
			world_restart(run->world, node);
}

static void recover_under_faults(struct run *run) {
	struct world *world = run->world;

	for (sim_usec end = world->sim->now + 20 * SECOND; world->sim->now < end; world_run(world, 500 * MS)) {
		uint32_t lock = draw(run, 0, WORLD_LOCKS - 1), fault = draw(run, 0, 99);

		(void)recover(world, draw(run, 2, GROUPS));
		use_locks(run, HALF / 10);
		if (fault < 20)
			move(world, lock, draw(run, 1, GROUPS));
		else if (fault < 25)
			crash_victim(run, slots_leader(world, draw(run, 1, GROUPS)));
		else if (fault < 32)
			restart_lost_nodes(run);
		else if (fault < 34)
			world_heal(world);
	}
}

static bool lies_in(struct world *world, uint32_t lock, uint32_t group) {
	const struct state *first = controller_state(world);
	const struct state_place *place = first ? state_get_place(first, model_slot_of(lock)) : NULL;

	return place && place->aim == 0 &&
	       (place->group > 0 ? place->group : groups_of_lock(world->sim, lock)) == group;
}

/* Every lock can be moved and acquired again, even if the lost nodes stay away. */
static void check_progress(struct run *run) {
	struct world *world = run->world;
	sim_usec end = world->sim->now + 120 * SECOND;

	for (uint32_t lock = 0; lock < WORLD_LOCKS; lock++) {
		uint32_t target = draw(run, 1, GROUPS);

		while (!probe_lock(&run->probe, lock, false) || !lies_in(world, lock, target)) {
			if (world->sim->now > end)
				verdict_fail(VERDICT_LIVENESS, "I16 not-recovered", "group %u does not grant lock-%u",
					     target, lock);
			(void)recover(world, draw(run, 2, GROUPS));
			move(world, lock, target);
			world_run(world, 500 * MS);
		}
	}
}

static bool all_nodes_are_current(struct world *world) {
	const struct state *first = controller_state(world);

	for (uint32_t node = 1; first && node <= NODES; node++) {
		const struct host *host = sim_host(world->sim, node);

		for (uint32_t group = 2; group <= GROUPS; group++)
			if (!host->up || generation_of(state_applied_term(node_state(host->node, group))) !=
						 state_get_recovery(first, group)->generation)
				return false;
	}
	return first != NULL;
}

static void run_seed(struct run *run, uint64_t seed) {
	struct world *world = world_new(&(struct world_setup){.nodes = NODES,
							      .programs = 2,
							      .groups = GROUPS,
							      .seed = seed,
							      .heartbeat = 100 * MS,
							      .checkpoint_entries = 64,
							      .trailing_entries = 16});

	run->world = run->probe.world = world;
	prng_init(&run->prng, seed);
	prepare(run);
	lose_nodes(run);
	recover_under_faults(run);
	check_progress(run);
	restart_lost_nodes(run);
	world_heal(world);
	world_expect(world_run_until(world, all_nodes_are_current, 60 * SECOND), "convergence",
		     "a node keeps an obsolete replica");
	for (uint32_t node = 1; node <= NODES; node++)
		for (uint32_t group = 1; group <= GROUPS; group++)
			state_check(node_state(sim_host(world->sim, node)->node, group));
	world_free(world);
}

static void q22k_lost_group(void) {
	const char *wanted = getenv("LOCKD_RECOVERY_SEEDS");
	uint64_t seeds = wanted ? strtoull(wanted, NULL, 10) : SEEDS;
	bool seen[SITUATIONS] = {false};

	story_act(
		"Two or three of seven nodes crash or are cut off while slots move. The operator recovers each group "
		"that has no quorum. Meanwhile leaders crash, and the lost nodes return. The seeds cover these cases:");
	for (uint64_t seed = 1; seed <= seeds; seed++)
		run_seed(&(struct run){.seen = seen}, seed);
	for (int i = 0; i < SITUATIONS; i++) {
		world_expect(seen[i], "coverage", "no seed in which %s", situation_names[i]);
		story_say("- %s", situation_names[i]);
	}
	story_answer("the group is rebuilt while the others serve. No lock has two holders, and fencing tokens and "
		     "revisions keep increasing.");
}

const struct scenario group_recovery_scenarios[] = {
	{"q22k_lost_group", "What happens when one group loses its quorum permanently?", q22k_lost_group},
	{0},
};
