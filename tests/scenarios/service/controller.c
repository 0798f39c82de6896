/* SPDX-License-Identifier: Apache-2.0 */
/* Scenarios for the controller, which assigns slots to groups, and for the distribution of leaders over the nodes. */
#include "lockd/state/shard/move.h"
#include "tests/scenarios/runner/scenario.h"
#include "tests/scenarios/runner/story.h"
#include "tests/scenarios/service/harness/slots_harness.h"

#include <lockd/status.h>

/* Requests a rebalance and checks that it takes `needed` moves. The cluster must have been bootstrapped with one
 * group. */
static void balance(struct world *world, uint32_t groups, uint32_t needed) {
	uint32_t counts[SIM_GROUPS_MAX + 1] = {0}, moved = world->sim->moves.number;

	slots_arrange(world, CLIENT__ARRANGE__KIND__BALANCE, 0, 0);
	slots_settle(world);
	moved = world->sim->moves.number - moved;
	world_expect(world_run_until(world, world_converged, SECOND), "equal states", "the maps differ");
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++) {
		uint32_t group = state_get_place(node_state(sim_host(world->sim, 1)->node, SIM_GROUP), slot)->group;

		counts[group ? group : SIM_GROUP]++;
	}
	story_say("%u slots have moved. By the map of every node the groups have %u, %u and %u.", moved, counts[1],
		  counts[2], counts[3]);
	for (uint32_t group = 1; group <= groups; group++)
		world_expect(counts[group] - LIMIT_SLOTS / groups <= 1, "a balance", "group %u has %u", group,
			     counts[group]);
	world_expect(moved == needed, "the fewest moves", "%u, and %u would do", moved, needed);
}

static void q22g_rebalance(void) {
	struct world *world =
		world_new(&(struct world_setup){.nodes = 3, .programs = 1, .groups = 3, .added = 2, .seed = 227});

	for (uint32_t groups = 2; groups <= 3; groups++) {
		story_act("Group %u is added, and the controller is asked for a balance.", groups);
		slots_arrange(world, CLIENT__ARRANGE__KIND__GROW, groups, 0);
		world_run(world, 5 * SECOND);
		balance(world, groups, LIMIT_SLOTS / groups);
	}
	story_act("It is asked once more.");
	balance(world, 3, 0);
	story_answer(
		"the controller keeps the map from slots to groups, adds groups, and begins and ends one numbered move after the other. A balance moves no more slots than it must.");
	world_free(world);
}

static bool has_second_group(struct world *world) {
	for (uint32_t node = 1; node <= world->sim->plan.nodes; node++) {
		if (!node_raft(sim_host(world->sim, node)->node, 2))
			return false;
	}
	return true;
}

static void q22g_new_group(void) {
	struct world *world = world_new(&(struct world_setup){
		.nodes = 3, .programs = 3, .groups = 2, .added = 1, .seed = 226, .ttl_ms = 60000});
	struct program *c1 = &world->programs[0], *c2 = &world->programs[1];
	const struct model_place *places = world->sim->moves.places;
	const struct program_answer *answer;

	story_act(
		"c1 holds lock-2. Group 2 is added, and the slots of lock-2 and lock-5 are sent there. Then the frames of the controller's group get lost. c2 asks the new group for a session.");
	slots_open_session(c1, 2);
	(void)program_await(c1, program_acquire(c1, 2, 0), SECOND);
	slots_arrange(world, CLIENT__ARRANGE__KIND__GROW, 2, 0);
	slots_move_to_next_group(world, 2);
	slots_move_to_next_group(world, 5);
	world_expect(world_run_until(world, has_second_group, SECOND), "a group", "a node has not bootstrapped it");
	world->sim->network.silenced = SIM_GROUP;
	world_run(world, 3 * SECOND);
	world->tell = WORLD_TELL_REQUESTS;
	c2->client->group = 2;
	(void)program_connect(c2, slots_leader(world, 2));
	answer = program_await(c2, program_open(c2), SECOND);
	world_expect(answer && answer->status == LOCKD_BUSY, "a refusal", "the group serves without the rules");

	story_act("The frames pass again.");
	world->sim->network.silenced = 0;
	slots_settle(world);
	story_say("Move 1 has brought the rules, move %u the free lock-5, move %u the held lock-2.", places[5].stay,
		  places[2].stay);
	world_expect(places[5].stay == 2 && places[2].stay == 3, "the emptiest first", "the order is another");
	story_answer(
		"with the members of the first group and nothing else. It serves no client before it has a copy of the access rules; then its slots come, the emptiest first.");
	world_free(world);
}

static void serve_without_controller(struct world *world) {
	struct program *c1 = &world->programs[0];
	const struct program_answer *answer;

	story_act(
		"A slot has begun to move from group 2 to group 3 when all frames of the controller's group get lost. c1 wants a lock of that slot.");
	slots_move_to_next_group(world, 0);
	slots_await_stage(world, MODEL_DEPARTED);
	world->sim->network.silenced = SIM_GROUP;
	world_run(world, 2 * SECOND);
	world_expect(world_leader(world) == 0, "no controller", "n%u leads it", world_leader(world));
	slots_open_session(c1, 0);
	answer = program_await(c1, program_acquire(c1, 0, 0), SECOND);
	world_expect(answer && answer->status == LOCKD_OK, "a grant", "c1 has none");
	program_disconnect(c1);
	world_expect(world->sim->moves.open[0].stage == MODEL_DISCARDED, "progress", "more than END is missing");
}

static void race(struct world *world) {
	struct program *c1 = &world->programs[0];
	uint32_t old = world_leader(world), moves = world->sim->moves.number;

	story_act(
		"The controller's leader is cut off, and told to send the slot to group 1. Its successor is told to send it to group 2.");
	(void)program_connect(c1, old);
	world_isolate(world, old);
	(void)program_arrange(c1, CLIENT__ARRANGE__KIND__MOVE, 1, model_slot_of(0));
	world_expect(world_await_leader_but(world, old, 5 * SECOND) != 0, "a new leader", "no node follows n%u", old);
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(0));
	world_heal(world);
	slots_settle(world);
	world_expect(world_run_until(world, world_converged, 5 * SECOND), "equal states", "the maps differ");
	world_expect(world->sim->moves.number == moves + 1 && world->sim->moves.places[0].group == 2, "one winner",
		     "the slot lies in group %u", world->sim->moves.places[0].group);
	story_say("One move was made, to group 2, and all nodes have the same map.");
}

static void q22h_controller_down(void) {
	struct world *world = world_new(&(struct world_setup){.nodes = 3, .programs = 2, .groups = 3, .seed = 228});
	uint32_t first;

	world_run(world, 20 * SECOND);
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(0));
	slots_settle(world);
	world->tell = WORLD_TELL_REQUESTS;
	first = world_leader(world);
	serve_without_controller(world);
	story_act("Only END is missing. The frames pass again, but the node that began the move is down.");
	world_crash(world, first, WORLD_LOST);
	world->sim->network.silenced = 0;
	slots_await_stage(world, MODEL_ENDED);
	world_tell(world, WORLD_TELL_LEADERS, "n%u ends the move", world_leader(world));
	world_restart(world, first);
	world_run(world, 20 * SECOND);
	race(world);
	story_answer(
		"no: it is a Raft group, the first one. Its next leader goes on from the log, of two leaders only one commits, and the other groups grant while it has none.");
	world_free(world);
}

static bool is_spread(struct world *world) {
	uint32_t nodes = 0;

	for (uint32_t group = 1; group <= 3; group++)
		nodes |= 1U << slots_leader(world, group);
	return nodes == (1U << 1 | 1U << 2 | 1U << 3);
}

static void tell_leaders(struct world *world) {
	story_event(world->sim->now, "the groups are led by n%u, n%u and n%u", slots_leader(world, 1),
		    slots_leader(world, 2), slots_leader(world, 3));
}

static void q22k_balance(void) {
	struct world *world = world_new(&(struct world_setup){.nodes = 3, .programs = 1, .groups = 3, .seed = 2211});

	story_act("Three nodes, three groups.");
	world_expect(world_run_until(world, is_spread, 60 * SECOND), "spread leaders", "after the bootstrap");
	tell_leaders(world);
	for (uint32_t node = 1; node <= 3; node++) {
		story_act("n%u is down for three seconds.", node);
		world_run(world, 10 * SECOND);
		world_crash(world, node, WORLD_LOST);
		world_run(world, 3 * SECOND);
		tell_leaders(world);
		world_restart(world, node);
		world_expect(world_run_until(world, is_spread, 60 * SECOND), "spread leaders", "after n%u is back",
			     node);
		tell_leaders(world);
	}
	story_answer(
		"by several groups, each with a share of the slots and a leader of its own. A node that leads more than its share hands over, so the load is spread again after each restart.");
	world_free(world);
}

const struct scenario controller_scenarios[] = {
	{"q22g_rebalance", "What does a shard controller do?", q22g_rebalance},
	{"q22g_new_group", "How does a group begin that is added?", q22g_new_group},
	{"q22h_controller_down", "Is the controller a single node?", q22h_controller_down},
	{"q22k_balance", "How is the load on the single leader solved?", q22k_balance},
	{0},
};
