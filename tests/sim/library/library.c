/* SPDX-License-Identifier: Apache-2.0 */
/* Starts the programs, injects the faults of client machines, and takes a run through its phases. */
#include "tests/sim/library/library.h"

#include "client-lib/src/client.h"
#include "tests/sim/library/checker.h"
#include "tests/sim/library/lease_checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/library/socket.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <stdlib.h>
#include <sys/param.h>

enum { MS = 1000, SECOND = 1000 * MS };

int program_draw_timeout_ms(struct program *program) {
	const struct plan *plan = &program->library->sim->plan;
	uint32_t commit_ms = (uint32_t)((4 * (plan->latency_min + plan->latency_mean) + plan->save_mean) / MS) + 1;
	uint32_t kind = program_draw(program, 0, 9);

	if (kind == 0)
		return 0;
	return (int)(kind < 4 ? program_draw(program, 1, 2 * commit_ms)
			      : program_draw(program, 100, kind < 8 ? 700 : 3000));
}

void program_delay_callback(struct program *program) {
	if (program_chance(program, 5))
		process_sleep(program_draw(program, 1, program_chance(program, 5) ? SECOND : 20 * MS));
}

/* ---- Programs --------------------------------------------------------------------------------------------------- */

static bool has_sessions(const struct program *program) {
	for (uint32_t i = 0; i < program->n_sessions; i++)
		if (program->sessions[i] && program->sessions[i]->handle)
			return true;
	return false;
}

static void begin_exit(struct program *program) {
	program->exiting = true;
	for (uint32_t i = 0; i < program->n_sessions; i++) {
		if (!program->sessions[i] || !program->sessions[i]->handle)
			continue;
		program->sessions[i]->open_at_exit = true;
		program_session_abandon(program->sessions[i], true);
	}
}

/* The client is closed while other threads may be inside blocking calls. */
static void run_main(void *argument) {
	struct program *program = argument;
	sim_usec begun;

	while (!program->exiting) {
		if (!program_is_working(program))
			process_cancel(&program->canceller);
		if (program->library->phase == PHASE_CLOSING && !has_sessions(program) && program->n_calling == 0)
			begin_exit(program);
		else
			process_sleep(100 * MS);
	}
	TRACE("p%u exits", program->process.id);
	begun = program->library->sim->now;
	lockd_close(program->process.client);
	checker_client_closed(program, begun);
}

/* The workers need a session thread to have run before them. */
static void run_startup(void *argument) {
	struct program *program = argument;

	if (program_chance(program, 50))
		program->async_timeout_ms =
			program_chance(program, 40) ? LOCKD_FOREVER : program_draw_timeout_ms(program);
	checker_status(program, "set timeout",
		       lockd_set_async_timeout(program->process.client, program->async_timeout_ms), 0);
	for (uint32_t n = program_draw(program, 1, PROGRAM_SESSIONS_MAX); n > 0; n--)
		process_start_thread(&program->process, sessions_run, program);
	while (program->n_sessions == 0)
		process_sleep(MS);
	for (uint32_t n = program_draw(program, 2, 4); n > 0; n--)
		process_start_thread(&program->process, locks_run, program);
	if (program_chance(program, 40))
		process_start_thread(&program->process, reads_run, program);
	if (program_chance(program, 35))
		process_start_thread(&program->process, runs_run, program);
	for (uint32_t n = program->library->sim->plan.leases ? 2 : 0; n > 0; n--)
		process_start_thread(&program->process, leases_run, program);
	if (program->library->sim->plan.sites && program->library->sim->plan.covered &&
	    program->library->sim->plan.leases)
		process_start_thread(&program->process, gateway_holder_run, program);
	run_main(program);
}

static sim_usec draw_distance(struct program *program) {
	const struct plan *plan = &program->library->sim->plan;
	uint32_t limit = (uint32_t)(plan->round_trip / 2 - plan->latency_min - plan->latency_mean);

	if (program_chance(program, 30))
		return 0;
	return program_chance(program, 50) ? limit : program_draw(program, 0, limit);
}

static void start_program(struct library *library, void (*only_thread)(void *argument)) {
	struct program *program = memory_new(sizeof *program);
	const struct plan *plan = &library->sim->plan;
	struct process *process = &program->process;

	library->programs = memory_fit(library->programs, &library->programs_size, library->n_programs + 1,
				       sizeof(struct program *));
	library->programs[library->n_programs++] = program;
	program->library = library;
	program->only_thread = only_thread;
	*process = (struct process){
		.sim = library->sim, .id = (uint32_t)library->n_programs, .prng = prng_fork(&library->prng)};
	process->drift_ppm =
		(int32_t)program_draw(program, 0, 2 * plan->drift_ppm_real) - (int32_t)plan->drift_ppm_real;
	/* The process ID also selects the proxy, so it must not determine the site. */
	process->site = plan_site_of(process->id + plan->site_shift);
	process->polled = program_chance(program, 25);
	process->behind_balancer = program_chance(program, only_thread ? 35 : 20) && !plan->sites;
	process->uses_tunnels = process->behind_balancer && process->id % 3 == 0;
	process->distance = plan->round_trip ? draw_distance(program) : 0;
	library->sim->totals.library_behind_balancer += process->behind_balancer;
	library->sim->totals.library_with_tunnels += process->uses_tunnels;
	TRACE("p%u starts %u ms away%s%s", process->id, (unsigned)(2 * process->distance / MS),
	      process->polled ? ", polled" : "", process->behind_balancer ? ", behind the balancer" : "");
	process_open(process);
	if (process->id == 1 || only_thread)
		process_start_thread(process, only_thread ? only_thread : operator_run, program);
	process_start_thread(process, process->id == 1 || only_thread ? run_main : run_startup, program);
}

/* ---- Faults ----------------------------------------------------------------------------------------------------- */

static void end_program(struct library *library, struct program *program) {
	program->process.crashed = prng_chance(&library->prng, 600000);
	TRACE("p%u %s", program->process.id, program->process.crashed ? "crashes" : "closes its client");
	library->sim->totals.library_crashes += program->process.crashed;
	begin_exit(program);
	start_program(library, NULL);
}

static void inject_fault(struct sim *sim, void *item) {
	struct library *library = sim->library;
	struct program *program = library->programs[prng_range(&library->prng, 1, library->n_programs - 1)];
	struct process *process = &program->process;
	uint64_t kind = prng_range(&library->prng, 0, 9);
	sim_usec until = sim->now + prng_exponential(&library->prng, kind % 2 ? SECOND : 100 * MS);

	(void)item;
	if (sim->healed)
		return;
	queue_push(&sim->queue, sim->now + prng_exponential(&library->prng, sim->plan.program_fault_every),
		   inject_fault, NULL);
	if (program->exiting)
		return;
	if (kind < 6) {
		TRACE("p%u loses connections until %.6f", process->id, (double)until / 1e6);
		sim->totals.library_interruptions++;
		sockets_interrupt(process, until);
	} else if (kind < 8) {
		TRACE("p%u pauses until %.6f", process->id, (double)until / 1e6);
		sim->totals.library_pauses++;
		process_pause(process, until);
	} else if (kind < 9) {
		process->confined_to = (uint32_t)prng_range(&library->prng, 1, sim->plan.nodes);
		process->confined_until = until + 2 * (sim_usec)SECOND;
		TRACE("p%u reaches only n%u", process->id, process->confined_to);
		sockets_reset(process);
	} else {
		end_program(library, program);
	}
}

/* Unlike the other faults, this one also strikes the operator's program. */
static void inject_stall(struct sim *sim, void *item) {
	struct library *library = sim->library;
	struct program *program = library->programs[prng_range(&library->prng, 0, library->n_programs - 1)];

	(void)item;
	if (sim->healed)
		return;
	queue_push(&sim->queue, sim->now + prng_exponential(&library->prng, 2 * sim->plan.program_fault_every),
		   inject_stall, NULL);
	if (program->exiting)
		return;
	TRACE("p%u has stalled connections", program->process.id);
	sockets_stall(&program->process);
}

void library_start(struct sim *sim, struct prng prng) {
	static void (*const quiet[])(void *argument) = {quiet_holder_run,  quiet_holder_run, quiet_holder_run,
							quiet_holder_run,  quiet_caller_run, quiet_caller_run,
							gateway_holder_run};
	struct library *library;

	if (sim->plan.programs == 0)
		return;
	library = sim->library = memory_new(sizeof *library);
	library->sim = sim;
	library->prng = prng;
	library->style = (enum style)prng_range(&library->prng, 0, STYLES - 1);
	TAILQ_INIT(&library->live);
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++)
		(void)model_name_of(lock, library->names[lock], sizeof library->names[lock]);
	while (library->n_programs < 1 + sim->plan.programs)
		start_program(library, NULL);
	for (size_t i = 0; i < sizeof quiet / sizeof *quiet && sim->plan.covered; i++)
		start_program(library, quiet[i]);
	if (sim->plan.program_fault_every) {
		queue_push(&sim->queue, SECOND, inject_fault, NULL);
		queue_push(&sim->queue, SECOND, inject_stall, NULL);
	}
	if (sim->plan.leases)
		lease_checker_start(sim);
}

void library_received(struct sim *sim, uint32_t process, node_connection id, uint8_t type, uint64_t frame,
		      const uint8_t *body, size_t n) {
	socket_received(&sim->library->programs[process - 1]->process, id, type, frame, body, n);
}

void library_closed(struct sim *sim, uint32_t process, node_connection id) {
	socket_closed(&sim->library->programs[process - 1]->process, id);
}

/* ---- Phases ----------------------------------------------------------------------------------------------------- */

static const char *look_at_program(const struct program *program, enum phase phase) {
	const struct claim *claim;

	if (phase == PHASE_CLOSING)
		return program->process.n_running > 0 ? "a program cannot exit" : NULL;
	if (program->exiting)
		return NULL;
	if (program->n_calling > 0 || (phase == PHASE_PROBING && program->n_sessions > 0 && !program->probed))
		return "a blocking call does not return";
	if (phase == PHASE_RELEASING)
		return slowdown_look(program);
	if (phase != PHASE_COMPARING)
		return NULL;
	TAILQ_FOREACH (claim, &program->library->live, live)
		if (claim->session->program == program && claim->state == CLAIM_REQUESTED)
			return "a cancelled acquire does not end";
	return reads_look(program);
}

static const char *look_at_phase(struct library *library) {
	const char *missing = NULL;

	for (size_t i = 0; i < library->n_programs && !missing; i++)
		missing = look_at_program(library->programs[i], library->phase);
	if (!missing && library->phase == PHASE_COMPARING)
		missing = checker_compare(library);
	if (library->phase == PHASE_TRYING && !library->all_tried)
		missing = "a try-lock does not get a lock that no program holds";
	if (library->phase == PHASE_RELEASING && !library->all_acquired)
		missing = "a lock that no program holds cannot be acquired";
	return missing;
}

/* Behind a load balancer, the path to the leader can be the third one that a client tries. */
sim_usec library_pacing_us(const struct sim *sim) {
	return sim->library ? 2 * sim->library->spread_max_us : 0;
}

const char *library_look(struct sim *sim) {
	struct library *library = sim->library;
	const char *missing;

	if (!library)
		return NULL;
	for (size_t i = 0; i < library->n_programs && library->phase == PHASE_WORKING; i++) {
		library->programs[i]->process.confined_until = 0;
		sockets_heal(&library->programs[i]->process);
		sockets_reset(&library->programs[i]->process);
	}
	for (size_t i = 0; i < library->n_programs; i++) {
		const struct process *process = &library->programs[i]->process;

		if (process->client && process->behind_balancer)
			library->spread_max_us =
				MAX(library->spread_max_us, (sim_usec)process->client->transport.spread_us);
	}
	missing = library->phase == PHASE_WORKING ? NULL : look_at_phase(library);
	if (missing || library->phase == PHASE_CLOSING)
		return missing;
	library->phase++;
	TRACE("programs enter phase %d", (int)library->phase);
	return "the programs have not finished";
}

#define FREE_LIST(head, tag)                                                                                           \
	for (struct tag *item = LIST_FIRST(head), *next; item; item = next) {                                          \
		next = LIST_NEXT(item, link);                                                                          \
		free(item);                                                                                            \
	}

void library_free(struct library *library) {
	if (!library)
		return;
	FREE_LIST(&library->sessions, program_session)
	FREE_LIST(&library->claims, claim)
	FREE_LIST(&library->handovers, handover)
	FREE_LIST(&library->leases, named_lease)
	for (size_t i = 0; i < library->n_programs; i++) {
		process_deinit(&library->programs[i]->process);
		reads_free(library->programs[i]->subscriber);
		free(library->programs[i]);
	}
	free(library->programs);
	free(library->revocations);
	free(library);
}
