/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/sim.h"

#include "tests/sim/checkers/checker_grant_log.h"
#include "tests/sim/checkers/checker_settling.h"
#include "tests/sim/clients/client_move.h"
#include "tests/sim/util/memory.h"

#include <stdlib.h>

enum { AT_ONCE_MAX = 100000 };

static void begin_group(struct sim *sim, uint32_t unused) {
	(void)unused;
	model_init(&sim->model, sim->epoch);
	model_move_begin(sim);
	checker_raft_init(sim);
}

static void end_group(struct sim *sim, uint32_t unused) {
	(void)unused;
	model_deinit(&sim->model);
	checker_raft_deinit(sim);
}

struct sim *sim_new(uint64_t seed, const struct plan *plan) {
	struct sim *sim = memory_new(sizeof(*sim));

	sim->seed = seed;
	prng_init(&sim->prng, seed);
	(void)prng_fork(&sim->prng); /* the scenarios in ANSWERS.md depend on the numbers that follow */
	sim->plan = *plan;
	model_name_by(&sim->plan);
	sim->group = SIM_GROUP;
	for (uint32_t client = 0; client < SIM_CLIENTS_MAX; client++)
		client_move_init(sim, client + 1);
	queue_init(&sim->queue);
	sim->epoch = (uint32_t)prng_range(&sim->prng, 1, 1000);
	for (size_t i = 0; i < sizeof(sim->incarnation.bytes); i++)
		sim->incarnation.bytes[i] = (uint8_t)prng_next(&sim->prng);
	groups_each(sim, begin_group, 0);
	arena_init(&sim->model_arena);
	arena_init(&sim->client_arena);
	return sim;
}

void sim_free(struct sim *sim) {
	groups_each(sim, end_group, 0);
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		host_deinit(sim_host(sim, node));
		disk_deinit(sim_disk(sim, node));
		backup_files_crash(&sim->backup_files[node - 1]);
	}
	for (uint32_t client = 0; client < SIM_PARTS_MAX; client++)
		free(sim->clients[client].frames);
	library_free(sim->library);
	checker_promise_deinit(&sim->checker_promise);
	model_move_deinit(&sim->moves);
	old_copy_deinit(&sim->old_copy);
	archivist_deinit(&sim->archivist);
	queue_deinit(&sim->queue);
	arena_deinit(&sim->model_arena);
	arena_deinit(&sim->client_arena);
	free(sim);
}

/* The founder waits for all listed nodes to be there and blank, and tries again when a crash has taken its first save.
 */
static void found(struct sim *sim, void *item) {
	(void)item;
	bool ready = sim->checker_raft.members.n == 0;
	for (uint32_t node = 1; node <= plan_founders(&sim->plan); node++)
		ready = ready && sim_host(sim, node)->up && node_is_blank(sim_host(sim, node)->node);
	if (ready)
		host_found(sim, 1);
	queue_push(&sim->queue, sim->now + 1000000, found, NULL);
}

void sim_populate(struct sim *sim) {
	for (uint32_t node = 1; node <= sim->plan.nodes; node++) {
		disk_init(sim_disk(sim, node), prng_fork(&sim->prng));
		host_init(sim, node, prng_fork(&sim->prng));
	}
	network_start(sim, prng_fork(&sim->prng));
	for (uint32_t node = 1; node <= sim->plan.nodes; node++)
		host_boot(sim, node);
	queue_push(&sim->queue, 300000, found, NULL);
}

void sim_step(struct sim *sim) {
	struct queue_event event = queue_pop(&sim->queue);

	sim->at_once = event.at == sim->now ? sim->at_once + 1 : 0;
	if (sim->at_once > AT_ONCE_MAX)
		verdict_fail(VERDICT_LIVENESS, "L2 busy-loop", "virtual time stands still");
	sim->now = event.at;
	event.run(sim, event.item);
	free(event.item);
}

void sim_run(uint64_t seed, const struct plan *plan, char *const *replay, struct totals *totals) {
	struct sim *sim = sim_new(seed, plan);

	verdict_begin(sim, replay);
	sim_populate(sim);
	for (uint32_t client = 1; client <= sim->plan.clients; client++)
		client_start(sim, client, prng_fork(&sim->prng));
	for (uint32_t reader = 0; reader < sim->plan.readers; reader++)
		reader_start(sim, reader, prng_fork(&sim->prng));
	admin_start(sim, prng_fork(&sim->prng));
	nemesis_start(sim, prng_fork(&sim->prng));
	checker_session_start(sim);
	old_copy_start(sim, prng_fork(&sim->prng));
	damage_start(sim, prng_fork(&sim->prng));
	archivist_start(sim, prng_fork(&sim->prng));
	clone_start(sim, prng_fork(&sim->prng));
	ruler_start(sim, prng_fork(&sim->prng));
	mover_start(sim, prng_fork(&sim->prng));
	library_start(sim, prng_fork(&sim->prng));
	disturbances_start(sim, prng_fork(&sim->prng));
	stop_drill_start(sim, prng_fork(&sim->prng));
	prng_init(&sim->races.prng, ~seed);
	dead_voters_start(sim);
	slow_under_load_start(sim);
	while (!liveness_is_reached(sim))
		sim_step(sim);
	checker_settling_run(sim);
	checker_grant_log_finish(sim);
	sim->totals.seeds = 1;
	sim->totals.covered_runs = sim->plan.covered;
	sim->totals.virtual_us = sim->now;
	totals_add(totals, &sim->totals);
	verdict_begin(NULL, replay);
	sim_free(sim);
}
