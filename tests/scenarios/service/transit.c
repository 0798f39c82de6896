/* SPDX-License-Identifier: Apache-2.0 */
/* The time for which a slot is in transit, during which its holders cannot renew their leases. */
#include "tests/scenarios/runner/scenario.h"
#include "tests/scenarios/runner/story.h"
#include "tests/scenarios/service/harness/slots_harness.h"

#include <inttypes.h>
#include <lockd/status.h>

enum { SOURCE = 2, TARGET = 3, CLIENTS = 10, LARGE_WAITERS = 600, LONG_MS = 600000, TRANSIT_MAX = 3 * SECOND };

static void await_ok(struct program *program, uint64_t frame) {
	const struct program_answer *answer = program_await(program, frame, 10 * SECOND);

	world_expect(answer && answer->status == LOCKD_OK, "success", "c%u receives %s", program->client->id,
		     answer ? lockd_status_name(answer->status) : "nothing");
}

/* Returns a cluster in which c1 holds lock-0 in the source. Each waiter adds 4 KiB to the slot. */
static struct world *prepare(uint32_t waiters, uint32_t checkpoint_entries) {
	struct world *world = world_new(&(struct world_setup){.nodes = 3,
							      .programs = CLIENTS + 1,
							      .groups = 3,
							      .seed = 229,
							      .ttl_ms = LONG_MS,
							      .checkpoint_entries = checkpoint_entries,
							      .trailing_entries = checkpoint_entries});

	world_run(world, 20 * SECOND); /* let the leaders spread over the nodes */
	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, SOURCE, model_slot_of(0));
	slots_settle(world);
	for (uint32_t i = 0; i < CLIENTS; i++)
		slots_open_session(&world->programs[i], 0);
	await_ok(&world->programs[0], program_acquire(&world->programs[0], 0, 0));
	world->sim->plan.value_bytes = LIMIT_VALUE_BYTES_MAX;
	for (uint32_t i = 0; i < waiters; i++) {
		(void)program_acquire(&world->programs[i % CLIENTS], 0, LONG_MS);
		world_run(world, MS);
	}
	world->sim->plan.value_bytes = 0;
	world_run(world, SECOND);
	return world;
}

static void set_sync_time(struct world *world, sim_usec time) {
	for (uint32_t node = 1; node <= world->sim->plan.nodes; node++)
		disk_slow(world->sim, node, time, UINT64_MAX);
	world_run(world, 10 * SECOND);
}

static void request_move(struct world *world, uint32_t group, bool force) {
	struct program *admin = &world->programs[CLIENTS];
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Arrange arrange = CLIENT__ARRANGE__INIT;
	uint32_t slot = model_slot_of(0);

	arrange.group = group;
	arrange.slots = &slot;
	arrange.n_slots = 1;
	arrange.force = force;
	request.body_case = CLIENT__REQUEST__BODY_ARRANGE;
	request.arrange = &arrange;
	(void)program_connect(admin, world_await_leader(world, 5 * SECOND));
	await_ok(admin, program_send(admin, &request));
	program_disconnect(admin);
}

/* Runs until the move has succeeded or was declined. Returns the time in transit, which is 0 in the second case. */
static sim_usec finish_move(struct world *world) {
	const struct sim *sim = world->sim;
	sim_usec deadline = sim->now + 60 * SECOND, transit = 0;

	while (sim->moves.aims[model_slot_of(0)] > 0) {
		world_expect(sim->now < deadline, "progress", "the move stays pending");
		world_run(world, MS);
		if (sim->moves.open[0].stage == MODEL_DEPARTED)
			transit += MS;
	}
	return transit;
}

static void expect_short_move(struct world *world, uint32_t group) {
	sim_usec transit;

	request_move(world, group, false);
	transit = finish_move(world);
	world_expect(world->sim->totals.declined_by_quorum == 0, "a quorum", "the source reports that there is none");
	world_expect(transit > 0, "a move", "it is declined");
	world_expect(transit <= TRANSIT_MAX, "a short transit", "it takes %" PRIu64 " ms", transit / MS);
	story_say("The slot moves, and is in transit for at most %d s.", TRANSIT_MAX / SECOND);
}

static void expect_declined_move(struct world *world, uint32_t group) {
	sim_usec transit;

	request_move(world, group, false);
	transit = finish_move(world);
	world_expect(transit == 0, "a declined move", "the slot is in transit for %" PRIu64 " ms", transit / MS);
	world_expect(world->sim->totals.declined_by_quorum == 0, "a quorum", "the source reports that there is none");
	story_say("The move is declined.");
}

static void q22i_slow_disks(void) {
	struct world *world = prepare(0, 0);

	story_act("A slot has one lock, and each sync takes 625 ms.");
	set_sync_time(world, 625 * MS);
	expect_short_move(world, TARGET);
	story_act("Each sync takes 900 ms, which counts as a stall.");
	set_sync_time(world, 900 * MS);
	expect_declined_move(world, SOURCE);
	world_free(world);

	story_act("A slot has %d waiters of 4 KiB each, and each sync takes 200 ms.", LARGE_WAITERS);
	world = prepare(LARGE_WAITERS, 0);
	set_sync_time(world, 200 * MS);
	request_move(world, TARGET, false);
	world_expect(finish_move(world) < 9 * 200 * MS && world->sim->moves.places[0].group == TARGET,
		     "several entries per sync", "the import is slow or was declined");
	story_say("The slot moves, and needs fewer syncs than log entries.");

	story_act("Each sync takes 625 ms.");
	set_sync_time(world, 625 * MS);
	expect_declined_move(world, SOURCE);

	story_act("The operator forces the move, and the leader of the slot's group crashes before the export.");
	request_move(world, SOURCE, true);
	uint32_t crashed = slots_leader(world, TARGET);
	world_crash(world, crashed, WORLD_LOST);
	world_expect(finish_move(world) > 0, "a forced move", "it is declined");
	story_say("The next leader exports the slot.");
	world_restart(world, crashed);
	world->sim->totals.declined_by_quorum = 0;

	story_act("The next move is not forced.");
	set_sync_time(world, 625 * MS);
	expect_declined_move(world, TARGET);

	story_act("The disks recover.");
	set_sync_time(world, 0);
	expect_short_move(world, TARGET);

	story_act("Syncs begin to take 625 ms just after the request.");
	world_free(world);
	world = prepare(LARGE_WAITERS, 0);
	request_move(world, TARGET, false);
	for (uint32_t node = 1; node <= world->sim->plan.nodes; node++)
		disk_slow(world->sim, node, 625 * MS, UINT64_MAX);
	world_expect(finish_move(world) == 0, "a declined move", "the slot is exported");
	story_say("The move is declined.");
	story_answer("it moves if the estimated transit is short, or if the operator forces it.");
	world_free(world);
}

/* Makes the target's leader need a snapshot of the source, which arrives after `delay`. */
static struct world *prepare_lag(sim_usec delay) {
	struct world *world = prepare(0, 4);
	struct sim *sim = world->sim;
	uint32_t exporter = slots_leader(world, SOURCE), importer = slots_leader(world, TARGET);
	sim_usec until = sim->now + 120 * MS;

	world_expect(exporter != importer, "two leaders", "n%u leads both groups", exporter);
	sim->network.snapshots_slow_until[importer - 1] = sim->now + delay;
	network_cut(sim, exporter, importer, until);
	while (sim->now < until)
		(void)program_await(&world->programs[1], program_acquire(&world->programs[1], 0, 0), SECOND);
	world_run(world, SECOND);
	world_expect(sim->totals.snapshots_slowed > 0, "a delayed snapshot", "n%u needs none", importer);
	return world;
}

static void q22i_lagging_target(void) {
	struct world *world = prepare_lag(9 * SECOND);

	story_act("The target's leader needs a snapshot of the source, which takes 9 s.");
	expect_short_move(world, TARGET);
	world_free(world);

	story_act("The snapshot takes 20 s.");
	world = prepare_lag(20 * SECOND);
	expect_declined_move(world, TARGET);

	story_act("The operator repeats the request.");
	expect_short_move(world, TARGET);
	story_answer("the source serves the slot until that node has caught up, or declines the move.");
	world_free(world);
}

const struct scenario transit_scenarios[] = {
	{"q22i_slow_disks", "Does a slot move while the disks are slow?", q22i_slow_disks},
	{"q22i_lagging_target", "What if the target's leader lags behind the source?", q22i_lagging_target},
	{0},
};
