/* SPDX-License-Identifier: Apache-2.0 */
/* Groups that are replicated on only some of the nodes: which work the other nodes avoid, and what they can still
 * serve. Of six nodes, group 2 has n2 to n4 and group 3 has n3 to n5. */
#include "lockd/state/shard/move.h"
#include "tests/scenarios/runner/scenario.h"
#include "tests/scenarios/runner/story.h"
#include "tests/scenarios/service/harness/slots_harness.h"
#include "tests/sim/util/node_set.h"

#include <inttypes.h>
#include <lockd/status.h>

static bool is_at_home(struct world *world) {
	return !groups_look(world->sim) && slots_leader(world, 2) == 2 && slots_leader(world, 3) == 3;
}

/* Returns a cluster whose standby replicas have stopped following. c1 has a session in group 2, which owns lock-0. */
static struct world *narrowed(uint64_t seed) {
	struct world *world = world_new(&(struct world_setup){.nodes = 6,
							      .programs = 3,
							      .groups = 3,
							      .seed = seed,
							      .ttl_ms = 60000,
							      .checkpoint_entries = 32,
							      .trailing_entries = 8});

	story_act("Six nodes, three groups, and a replication factor of 3 for all but group 1.");
	world_run(world, SECOND);
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(0));
	slots_settle(world);
	slots_arrange(world, CLIENT__ARRANGE__KIND__COPIES, 3, 0);
	world_expect(world_run_until(world, is_at_home, 60 * SECOND), "groups at home", "n%u and n%u lead them",
		     slots_leader(world, 2), slots_leader(world, 3));
	story_say("Group 2 lives on n2, n3 and n4, group 3 on n3, n4 and n5. The first of each leads.");
	world_run(world, 5 * SECOND);
	slots_open_session(&world->programs[0], 0);
	return world;
}

static uint64_t acquire(struct program *program, uint32_t lock) {
	const struct program_answer *answer = program_await(program, program_acquire(program, lock, 0), SECOND);

	world_expect(answer && answer->status == LOCKD_OK, "a grant", "c%u has none", program->client->id);
	return answer ? answer->token : 0;
}

static void churn(struct program *program, uint32_t lock, uint32_t times) {
	for (uint32_t i = 0; i < times; i++)
		(void)program_await(program, program_release(program, lock, acquire(program, lock)), SECOND);
}

static uint64_t lag(struct world *world, uint32_t node, uint32_t group) {
	return state_applied(node_state(sim_host(world->sim, slots_leader(world, group))->node, group)) -
	       state_applied(node_state(sim_host(world->sim, node)->node, group));
}

/* Makes c2 read lock-0 from the node. */
static struct program_answer read_at(struct world *world, uint32_t node, Client__ReadLevel level) {
	struct program *c2 = &world->programs[1];
	const struct program_answer *answer;

	c2->client->group = 2;
	c2->client->places[0] = world->sim->moves.places[0];
	(void)program_connect(c2, node);
	answer = program_await(c2, program_read(c2, 0, level), SECOND);
	world_expect(answer != NULL, "an answer", "n%u gives none", node);
	return answer ? *answer : (struct program_answer){0};
}

static void q22k_bystanders(void) {
	struct world *world = narrowed(2212);
	struct program *c1 = &world->programs[0];
	struct program_answer answer;
	uint64_t token;

	story_act("c1 acquires and releases lock-0 a hundred times, and then holds it. The leader of its group dies.");
	churn(c1, 0, 100);
	token = acquire(c1, 0);
	world_run(world, SECOND);
	story_say("n4 lacks %" PRIu64 " entries, n6 %" PRIu64 ".", lag(world, 4, 2), lag(world, 6, 2));
	world_expect(lag(world, 4, 2) == 0 && lag(world, 6, 2) > 200, "spared nodes", "n6 has got entries");
	world_crash(world, 2, WORLD_LOST);
	world_run(world, 2 * SECOND);
	world_expect(lag(world, 6, 2) > 200, "spared nodes", "the next leader has sent n6 everything");

	story_act("c2 asks n5 who holds it, and then n6, where any state would do.");
	for (uint32_t node = 5; node <= 6; node++) {
		answer = read_at(world, node, node == 5 ? CLIENT__READ_LEVEL__LINEARIZABLE : CLIENT__READ_LEVEL__STALE);
		world_expect(answer.seen_token == token, "the holder", "n%u does not name it", node);
		story_say("n%u catches up, and names c1 after %" PRIu64 " ms.", node,
			  (answer.given - answer.asked) / MS);
	}

	story_act("n3 dies as well: four nodes of six run, and one of group 2. c2 asks n1 for any state.");
	world_crash(world, 3, WORLD_LOST);
	world_run(world, 2 * SECOND);
	answer = read_at(world, 1, CLIENT__READ_LEVEL__STALE);
	story_say("n1 knows of no holder, and says that this is %u ms old.", answer.age_ms);
	world_expect(answer.status == LOCKD_NOT_FOUND && answer.age_ms > 5000, "the true age", "n1 says %u ms",
		     answer.age_ms);
	world_expect(slots_leader(world, 2) == 0 && slots_leader(world, 3) != 0, "one group stopped", "another has");

	story_act("Both come back, and the groups go home.");
	world_restart(world, 2);
	world_restart(world, 3);
	world_expect(world_run_until(world, is_at_home, 60 * SECOND), "groups at home", "they stay away");
	story_answer(
		"yes, if each group lives on some of them: the others get heartbeats, and entries when they need them. A group then outlives only a minority of its own nodes.");
	world_free(world);
}

static void q22i_absent_target(void) {
	struct world *world = narrowed(2213);
	struct program *c1 = &world->programs[0], *c3 = &world->programs[2];
	const struct program_answer *answer;
	sim_usec departed;
	uint64_t declined;

	story_act("n4 and n5 die, the majority of group 3. The slot of lock-0 is sent there.");
	world_crash(world, 4, WORLD_LOST);
	world_crash(world, 5, WORLD_LOST);
	slots_move_to_next_group(world, 0);
	world_run(world, 6 * SECOND);
	churn(c1, 0, 1);
	world_expect(world->sim->moves.open[0].stage == MODEL_ENDED, "a free controller", "the move holds up others");
	story_say("The move stays pending, and group 2 grants the lock.");

	story_act("The operator sets the replication factor to 4.");
	(void)program_connect(c3, world_leader(world));
	answer = program_await(c3, program_arrange(c3, CLIENT__ARRANGE__KIND__COPIES, 4, 0), 2 * SECOND);
	world_expect(answer && answer->status == LOCKD_NOT_READY, "a refusal", "a group shall have no majority");
	story_say("The leader refuses, because group 3 has no quorum.");

	story_act(
		"Both come back, and the slot moves. It is busy in group 3, and then sent back to n2, which has stood by.");
	world_restart(world, 4);
	world_restart(world, 5);
	slots_settle(world);
	world_run(world, 5 * SECOND);
	world_expect(world_run_until(world, is_at_home, 60 * SECOND), "groups at home", "they stay away");
	world_run(world, SECOND);
	slots_open_session(&world->programs[1], 0);
	churn(&world->programs[1], 0, 100);
	world_run(world, SECOND);
	world_expect(lag(world, 2, 3) > 200, "spared nodes", "n2 goes on following after the move");
	declined = world->sim->totals.declined_by_quorum;
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(0));
	slots_await_stage(world, MODEL_DEPARTED);
	departed = world->sim->now;
	world_expect(world->sim->totals.declined_by_quorum == declined, "progress", "this move was declined");
	world_expect(lag(world, 2, 3) <= 1, "a target that follows", "n2 has yet to catch up");
	slots_await_stage(world, MODEL_ARRIVED);
	story_say("n2 catches up first. The slot pauses for %" PRIu64 " ms.", (world->sim->now - departed) / MS);

	story_act(
		"n2 and n5 die. Every group keeps its quorum. The operator requests a replication factor of 4 again.");
	slots_settle(world);
	world_crash(world, 2, WORLD_LOST);
	world_crash(world, 5, WORLD_LOST);
	world_run(world, 6 * SECOND);
	(void)program_connect(c3, world_leader(world));
	answer = program_await(c3, program_arrange(c3, CLIENT__ARRANGE__KIND__COPIES, 4, 0), 2 * SECOND);
	world_expect(answer && answer->status == LOCKD_NOT_READY, "a refusal", "group 2 would lose its quorum");
	story_say("The leader refuses, because group 2 would lose its quorum.");
	story_answer(
		"it stays where it is, and is served there, until the leaders of both groups follow each other's logs.");
	world_free(world);
}

static void q22g_census(void) {
	struct world *world = narrowed(2214);
	struct program *c1 = &world->programs[0];
	const struct model_place *places = world->sim->moves.places;

	story_act(
		"lock-0 and lock-2 are busy in group 2. The controller, a standby replica of that group, is asked to rebalance.");
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(2));
	slots_settle(world);
	world_run(world, 5 * SECOND);
	c1->client->places[2] = places[2];
	churn(c1, 0, 50);
	churn(c1, 2, 50);
	world_run(world, 2 * SECOND);
	world_expect(lag(world, world_leader(world), 2) >= 200, "spared nodes", "the controller follows");
	slots_arrange(world, CLIENT__ARRANGE__KIND__BALANCE, 0, 0);
	slots_settle(world);
	story_say("They lie in the groups %u and %u.", places[0].group, places[2].group);
	world_expect(places[0].group != places[2].group, "a balance", "the busy slots stay together");
	story_answer("the leader of each group tells it, once a second, how many locks and grants each slot has.");
	world_free(world);
}

static void stall(struct world *world, uint32_t failed, enum model_stage stage) {
	const struct model_moves *moves = &world->sim->moves;
	bool is_free = failed == 3 && stage == MODEL_BEGUN;

	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(0));
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 4, model_slot_of(2));
	slots_settle(world);
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 3, model_slot_of(0));
	slots_await_stage(world, stage);
	world->sim->network.silenced = failed;

	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 1, model_slot_of(2));
	world_run(world, 200 * MS);
	world_expect(moves->places[2].group == 1 && !model_move_of_group(moves, 1), "another move", "it is blocked");
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, failed == 2 ? 3 : 2, model_slot_of(2));
	world_run(world, 5 * SECOND);
	world_expect(moves->places[0].group == (stage == MODEL_BEGUN ? 2 : 3), "no export",
		     "the slot has left group 2");
	world_expect((moves->places[2].group != 1) == is_free, "a free source", "lock-2 is in group %u",
		     moves->places[2].group);
	story_say("The %s, %s the export: a move from 4 to 1 completes, and one to the %s %s.",
		  failed == 2 ? "source" : "target", stage == MODEL_BEGUN ? "before" : "after",
		  failed == 2 ? "target" : "source", is_free ? "too" : "waits");

	world->sim->network.silenced = 0;
	slots_settle(world);
	world_expect(moves->places[0].group == 3, "a resumed move", "lock-0 is in group %u", moves->places[0].group);
	world_run(world, 30 * SECOND);
}

static void q22i_stuck_move(void) {
	struct world *world =
		world_new(&(struct world_setup){.nodes = 3, .programs = 1, .groups = 4, .seed = 2215, .ttl_ms = 60000});

	story_act("A slot moves from group 2 to group 3. One of the two groups loses its quorum.");
	world_run(world, 30 * SECOND);
	for (uint32_t failed = 2; failed <= 3; failed++) {
		stall(world, failed, MODEL_BEGUN);
		stall(world, failed, MODEL_DEPARTED);
	}

	story_act("Group 4 loses its quorum while the controller's node is being removed. A slot moves from 3 to 2.");
	(void)program_connect(&world->programs[0], world_leader(world));
	world->sim->network.silenced = 4;
	(void)program_change_member(&world->programs[0], world_leader(world), CLIENT__MEMBER_CHANGE__KIND__ABSENT);
	world_run(world, 3 * SECOND);
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(0));
	slots_settle(world);
	story_say("Another node becomes the controller, and the move completes.");
	story_answer("at most those of its own two groups. All moves complete when the quorum returns.");
	world_free(world);
}

static void q22i_demotion(void) {
	struct world *world = narrowed(2216);
	struct program *c1 = &world->programs[0];
	const struct model_moves *moves = &world->sim->moves;
	uint32_t controller = world_leader(world);

	story_act("Group 3 loses its quorum while the controller's node, a standby in it, is being made a learner.");
	world_expect(controller < 3 || controller > 5, "a standby", "n%u votes in group 3", controller);
	world->sim->network.silenced = 3;
	(void)program_connect(c1, controller);
	(void)program_change_member(c1, controller, CLIENT__MEMBER_CHANGE__KIND__LEARNER);
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 3, model_slot_of(0));
	world_run(world, 6 * SECOND);
	world_expect(world_leader(world) == controller &&
			     raft_configuration_is_joint(&world->sim->checker_raft.members),
		     "a stalled change", "n%u has been demoted", controller);

	story_act("A move from group 2 to group 3 is pending. Another slot is sent to group 2.");
	world_expect(!model_move_of_group(moves, 2), "a free source", "move %u has begun", moves->number);
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(2));
	world_run(world, 500 * MS);
	world_expect(moves->places[2].group == 2, "another move", "lock-2 is in group %u", moves->places[2].group);

	story_act("The quorum returns.");
	world->sim->network.silenced = 0;
	slots_settle(world);
	world_expect(moves->places[0].group == 3, "a resumed move", "lock-0 is in group %u", moves->places[0].group);
	story_answer("yes, from the leader's silence. It begins no move to that group, so the source stays free.");
	world_free(world);
}

static uint32_t version_of(struct world *world, uint32_t group) {
	return state_get_version(node_state(sim_host(world->sim, slots_leader(world, group))->node, group)).current;
}

static void q22i_old_node(void) {
	struct world *world = world_new(&(struct world_setup){
		.nodes = 4, .programs = 2, .groups = 3, .seed = 2217, .ttl_ms = 60000, .old_release = true});
	struct program *c1 = &world->programs[0];
	const struct model_place *places = world->sim->moves.places;

	story_act("Three of four nodes are upgraded. Group 3 loses its quorum while the fourth is being removed.");
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 2, model_slot_of(0));
	slots_settle(world);
	for (uint32_t node = 1; node <= 3; node++) {
		world_crash(world, node, WORLD_LOST);
		world_restart(world, node);
		world_run(world, 3 * SECOND);
	}
	world->sim->network.silenced = 3;
	(void)program_connect(c1, world_leader(world));
	(void)program_change_member(c1, 4, CLIENT__MEMBER_CHANGE__KIND__ABSENT);
	world_run(world, 3 * SECOND);
	world_expect(raft_configuration_is_joint(&world->sim->checker_raft.members), "a stalled change",
		     "it has ended");

	story_act("n4 has left group 2, but not group 1. A slot is sent from group 2 to group 1.");
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, 1, model_slot_of(0));
	world_run(world, 5 * SECOND);
	world_expect(places[0].group == 1, "a move", "group 1 has version %u, and group 2 version %u",
		     version_of(world, 1), version_of(world, 2));

	story_act("The quorum returns. The removal ends, and all groups raise their version.");
	world->sim->network.silenced = 0;
	world_run(world, 10 * SECOND);
	for (uint32_t group = 1; group <= 3; group++)
		world_expect(version_of(world, group) == host_latest_version(world->sim), "an upgrade",
			     "group %u has version %u", group, version_of(world, group));
	story_answer("no. No group raises its state machine version before group 1 does.");
	world_free(world);
}

/* The fault's own check bounds the handovers. It must allow for those that the cluster lease forces. */
static void q22k_stalled_leaders(void) {
	struct world *world = world_new(
		&(struct world_setup){.nodes = 5, .programs = 1, .groups = 2, .seed = 1, .health_reports = true});
	struct program *c1 = &world->programs[0];
	struct sim *sim = world->sim;

	story_act("Five nodes, two groups, and a replication factor of 3 for group 2.");
	world_run(world, SECOND);
	slots_arrange(world, CLIENT__ARRANGE__KIND__COPIES, 3, 0);
	world_run(world, 20 * SECOND);

	story_act("A write takes 2.4 s on each node that leads a group. c1 keeps opening sessions in group 1.");
	sim->healed = false;
	sim->plan.level = LEVEL_CALM;
	slow_under_load_begin(sim, (node_set_of(sim->plan.nodes) - 1) << 1, 2400 * MS);
	for (uint64_t nonce = 1; sim->now < sim->slow_under_load.began + (sim_usec)120 * SECOND; nonce++) {
		Client__Request request = CLIENT__REQUEST__INIT;
		Client__Open open = CLIENT__OPEN__INIT;
		uint64_t bytes[2] = {nonce};

		open.nonce = (ProtobufCBinaryData){sizeof bytes, (uint8_t *)bytes};
		open.ttl_ms = 3000;
		request.body_case = CLIENT__REQUEST__BODY_OPEN;
		request.open = &open;
		if (world_leader(world) && program_connect(c1, world_leader(world)))
			(void)program_send(c1, &request);
		world_run(world, 100 * MS);
	}
	world_expect(sim->slow_under_load.fenced > 0, "an expired cluster lease", "every leader has renewed it");
	story_say("Leaders of group 2 apply group 1 too late to renew their cluster leases, and step down.");

	story_act("The disks recover.");
	sim->healed = true;
	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		disk_slow(sim, node, 0, 0);
	world_run(world, 10 * SECOND);
	world_expect(slots_leader(world, 2) != 0, "a leader", "group 2 has none");
	story_answer("avoidance limits the handovers, but each cluster lease that ends causes an election.");
	world_free(world);
}

const struct scenario copies_scenarios[] = {
	{"q22g_census", "How does the controller know the load of a group that lives elsewhere?", q22g_census},
	{"q22i_absent_target", "What becomes of a slot whose target is not ready?", q22i_absent_target},
	{"q22i_demotion", "Does a controller that cannot campaign in a group notice its lost quorum?", q22i_demotion},
	{"q22i_old_node", "Does a stalled removal of the last old node block moves?", q22i_old_node},
	{"q22i_stuck_move", "Which moves does a stuck move block?", q22i_stuck_move},
	{"q22k_bystanders", "Can more nodes do more?", q22k_bystanders},
	{"q22k_stalled_leaders", "What if the disk of every leader stalls?", q22k_stalled_leaders},
	{0},
};
