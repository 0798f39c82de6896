/* SPDX-License-Identifier: Apache-2.0 */
/* Leaders change more often than checkpoints are taken. Each leader adds a term to the log, and only a checkpoint
 * removes terms from it. */
#include "tests/scenarios/runner/scenario.h"
#include "tests/scenarios/runner/story.h"
#include "tests/scenarios/service/harness/world.h"

#include <inttypes.h>

enum { LEADERSHIPS = 200 };

static uint64_t terms_of(struct world *world, uint32_t node) {
	const struct raft *raft = node_raft(sim_host(world->sim, node)->node, SIM_GROUP);
	struct raft_status status = world_status(world, node);
	uint64_t terms = 0;

	for (raft_index i = status.first; i <= status.last; i++)
		terms += i == status.first || raft_term_at(raft, i) != raft_term_at(raft, i - 1);
	return terms;
}

static void tell_log(struct world *world) {
	uint32_t leader = world_leader(world);
	struct raft_status status = world_status(world, leader);

	story_say("The log of the last leader holds %" PRIu64 " entries of %" PRIu64 " terms; %" PRIu64
		  " of them are committed.",
		  status.last - status.first + 1, terms_of(world, leader), status.commit - status.first + 1);
}

/* Each leader crashes as soon as it is ready, and restarts once its successor is elected. */
static void take_turns(uint32_t nodes, uint32_t checkpoint_entries) {
	struct world *world = world_new(&(struct world_setup){
		.nodes = nodes, .seed = 9, .checkpoint_entries = checkpoint_entries, .trailing_entries = 8});

	for (int i = 0; i < LEADERSHIPS; i++) {
		uint32_t leader = world_leader(world);

		world_crash(world, leader, WORLD_WRITTEN);
		if (nodes == 1)
			world_restart(world, leader);
		world_expect(world_await_leader(world, 5 * SECOND) != 0, "a leader", "none behind %d others", i + 1);
		if (nodes > 1)
			world_restart(world, leader);
	}
	world_expect(world_run_until(world, world_converged, 5 * SECOND), "equal states", "behind the last leader");
	tell_log(world);
	world_free(world);
}

static bool somebody_leads(struct world *world) {
	return world_leader(world) != 0;
}

/* Each leader crashes before the follower receives the first entry of its term. */
static void die_in_office(void) {
	struct world *world = world_new(&(struct world_setup){.nodes = 3, .seed = 9});
	raft_index committed = world_status(world, 1).commit;

	world_crash(world, 3, WORLD_WRITTEN);
	for (int i = 0; i < LEADERSHIPS; i++) {
		uint32_t leader;

		world_expect(world_run_until(world, somebody_leads, 10 * SECOND), "a leader", "none behind %d others",
			     i);
		leader = world_leader(world);
		world_split(world, 1u << leader);
		world_run(world, 20 * MS);
		world_expect(world_status(world, leader).commit <= committed, "nothing committed",
			     "entry %" PRIu64 " is, behind %d leaders", world_status(world, leader).commit, i + 1);
		world_crash(world, leader, WORLD_WRITTEN);
		network_heal(world->sim);
		world_restart(world, leader);
	}
	world_expect(world_await_leader(world, 10 * SECOND) != 0, "a leader", "none when they are left in peace");
	tell_log(world);
	world_restart(world, 3);
	world_expect(world_run_until(world, world_converged, 10 * SECOND), "equal states", "with the third node");
	world_free(world);
}

static void q04_leaders_without_end(void) {
	story_act("The only node of a cluster dies as soon as it leads, %d times, and no checkpoint is due.",
		  LEADERSHIPS);
	take_turns(1, 0);
	story_act("The same with three nodes that take turns.");
	take_turns(3, 0);
	story_act("The same, and a checkpoint is due every 50 entries.");
	take_turns(3, 50);
	story_act("One of three is down, and every leader of the other two dies before its first entry has reached the "
		  "other one, %d times. Then they are left in peace.",
		  LEADERSHIPS);
	die_in_office();
	story_answer("no. Each leader leaves one term in the log, the table of terms grows with the log, and a "
		     "checkpoint trims both.");
}

const struct scenario term_scenarios[] = {
	{"q04_leaders_without_end", "Can there have been so many leaders that no node is elected any more?",
	 q04_leaders_without_end},
	{0},
};
