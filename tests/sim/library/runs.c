/* SPDX-License-Identifier: Apache-2.0 */
/* The thread of a program that calls lockd_run(), lockd_lead() and their asynchronous forms. Its work relies on the
 * hold's signal alone. */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/sim.h"

#include <stdio.h>
#include <string.h>

enum { FAILED = -1 }; /* a result of the function */

struct run {
	struct program_session *session;
	uint32_t locks, permits, of;
	uint64_t tokens_before[SIM_LOCKS_MAX];
	bool leads;
	struct claim *claim; /* of the latest call of the function, or NULL */
	int result;          /* of that call */

	/* Of an asynchronous call. */
	struct lockd_call *call; /* NULL once it has ended */
	bool holds, is_cancelled, is_done;
	enum lockd_signal signal; /* of the latest LOCKD_RUN_STOP */
	sim_usec stop_at;         /* when the work is complete */
	enum lockd_status status; /* of LOCKD_RUN_ENDED */
};

static void use_hold(struct program *program, struct lockd_hold *hold, bool is_exclusive) {
	int hold_ms = (int)(prng_exponential(&program->process.prng, program->library->sim->plan.hold_mean) / 1000);

	if (is_exclusive && program_chance(program, 20))
		checker_status(program, "set value",
			       lockd_hold_set_value(hold, NULL, "new", program_draw_timeout_ms(program)),
			       STATUS_NO_REPLY | STATUS(SESSION_EXPIRED) | STATUS(NOT_HOLDER));
	if (lockd_hold_wait(hold, hold_ms) != LOCKD_SIGNAL_NONE && program_chance(program, 50))
		(void)lockd_hold_wait_lost(hold, hold_ms);
	if (lockd_hold_signal(hold) < LOCKD_SIGNAL_LOST && lockd_hold_remaining_ms(hold) == 0)
		verdict_fail(VERDICT_SAFETY, "P3 signal-outlasts-lease", "p%u has no time left, and no signal",
			     program->process.id);
	if (program_chance(program, 30))
		checker_status(program, "set release mode",
			       lockd_hold_set_release_mode(hold, (enum lockd_release_mode)program_draw(program, 0, 2)),
			       0);
}

/* A session leaves its queues before it is marked as expired or evicted. */
static bool was_ended_by_cluster(const struct model_session *session) {
	return session->expired || session->expired_by || session->evicted || session->evict_ordered;
}

/* A migrated session does not name the session whose end would explain the withdrawal. */
void library_note_withdrawal(struct sim *sim, const struct model_seat *seat) {
	const struct model_session *waiter = seat->session;
	struct program_session *session;

	if (!sim->library || seat->value == 0 || waiter->guest.is || was_ended_by_cluster(waiter))
		return;
	if (waiter->parent && was_ended_by_cluster(model_find(groups_model(sim, SIM_GROUP), waiter->parent)))
		return;
	LIST_FOREACH (session, &sim->library->sessions, link)
		session->has_left_queue = session->has_left_queue || session->call_value == seat->value;
}

static void begin_work(struct run *run, struct lockd_hold *hold) {
	struct program *program = run->session->program;
	struct claim *claim = run->claim = claim_new(run->session, run->locks);

	if (run->session->has_left_queue)
		verdict_fail(VERDICT_SAFETY, "P7 place-lost",
			     "s%u has queued again, although the cluster kept its session", run->session->number);
	claim->hold = hold;
	claim->permits = run->permits;
	claim->of = run->of;
	memcpy(claim->tokens_before, run->tokens_before, sizeof claim->tokens_before);
	FOR_EACH_LOCK(lock, claim->locks)
	claim->tokens[lock] = lockd_hold_token(hold, program->library->names[lock]);
	program->library->sim->totals.library_runs++;
	claim_set_state(claim, CLAIM_HELD);
	checker_granted(claim, false);
}

static int run_function(void *user, struct lockd_hold *hold) {
	struct run *run = user;
	struct program *program = run->session->program;

	if (program->exiting)
		return run->result = FAILED;
	begin_work(run, hold);
	use_hold(program, hold, run->of == 0);
	claim_set_state(run->claim, CLAIM_ENDED);
	return run->result = program_chance(program, run->leads ? 40 : 10) ? FAILED : 0;
}

/* ---- Asynchronous calls ----------------------------------------------------------------------------------------- */

static void end_work(struct run *run) {
	struct program *program = run->session->program;
	enum lockd_end how = program_chance(program, 70) ? LOCKD_END_AGAIN : LOCKD_END_DONE;

	run->holds = false;
	run->is_done = !run->leads || how == LOCKD_END_DONE;
	claim_set_state(run->claim, CLAIM_ENDED);
	checker_status(program, "end", lockd_run_end(run->call, how, 0), 0);
}

static void cancel(struct run *run) {
	struct program *program = run->session->program;
	enum lockd_end how = program_chance(program, 20) ? LOCKD_END_ABANDON : LOCKD_END_CANCEL;

	if (program->exiting || run->is_cancelled)
		return;
	run->is_cancelled = true;
	checker_status(program, "cancel", lockd_run_end(run->call, how, 0), 0);
}

static bool is_in_order(const struct run *run, const struct lockd_run_event *event) {
	switch (event->kind) {
	case LOCKD_RUN_GRANTED:
	case LOCKD_RUN_WAITING: return !run->holds && !run->is_done && !run->is_cancelled;
	case LOCKD_RUN_SESSION_STATE: return run->holds || (!run->is_done && !run->is_cancelled);
	case LOCKD_RUN_RETRYING: return !run->holds && !run->is_done;
	case LOCKD_RUN_STOP: return run->holds && event->signal > run->signal && event->hold == run->claim->hold;
	case LOCKD_RUN_ENDED:
		return !run->holds || (run->session->program->exiting && run->signal >= LOCKD_SIGNAL_LOST);
	default: return false;
	}
}

static void receive_grant(struct run *run, struct lockd_hold *hold) {
	struct program *program = run->session->program;
	const struct sim *sim = program->library->sim;

	if (lockd_hold_signal(hold) > LOCKD_SIGNAL_RECALLED)
		verdict_fail(VERDICT_SAFETY, "P16 useless-grant", "s%u receives a grant with the signal %d",
			     run->session->number, lockd_hold_signal(hold));
	run->holds = true;
	run->signal = LOCKD_SIGNAL_NONE;
	/* A leader that only LOCKD_RUN_STOP ends would never finish the run without that event. */
	run->stop_at = run->leads && program_chance(program, 10)
			       ? UINT64_MAX
			       : sim->now + prng_exponential(&program->process.prng, sim->plan.hold_mean);
	begin_work(run, hold);
}

static void on_event(void *user, const struct lockd_run_event *event) {
	struct run *run = user;
	struct program *program = run->session->program;

	TRACE("p%u s%u run event %d signal=%d %s", program->process.id, run->session->number, event->kind,
	      event->signal, lockd_status_name(event->status));
	if (event->call != run->call || !is_in_order(run, event))
		verdict_fail(VERDICT_SAFETY, "P16 run-event-order", "s%u receives the event %d while it %s",
			     run->session->number, event->kind, run->holds ? "holds" : "does not hold");
	if (event->kind == LOCKD_RUN_ENDED) {
		if (run->holds)
			claim_set_state(run->claim, CLAIM_ENDED);
		run->holds = false;
		run->status = event->status;
		run->call = NULL;
		return;
	}
	if (event->kind == LOCKD_RUN_GRANTED) {
		receive_grant(run, event->hold);
	} else if (event->kind == LOCKD_RUN_STOP) {
		run->signal = event->signal;
		run->stop_at = program->library->sim->now + program_draw(program, 0, 50000);
	}
	program_delay_callback(program);
	/* The grant can arrive during this callback. */
	if (event->kind == LOCKD_RUN_WAITING && program_chance(program, 10)) {
		process_sleep(program_draw(program, 1, 100000));
		cancel(run);
	}
	/* The thread may have ended the hold meanwhile, but the pointer stays valid during the callback. */
	if (event->hold)
		(void)lockd_hold_token(event->hold, NULL);
	if (run->holds && !program->exiting && program_chance(program, event->kind == LOCKD_RUN_STOP ? 50 : 10))
		end_work(run);
}

static void check_token(const struct run *run) {
	uint64_t token = lockd_run_token(run->call);
	bool may_work = run->holds && lockd_hold_signal(run->claim->hold) == LOCKD_SIGNAL_NONE;

	if (token != (may_work ? lockd_hold_token(run->claim->hold, NULL) : 0))
		verdict_fail(VERDICT_SAFETY, "P16 run-token", "s%u %s, and has %s token", run->session->number,
			     may_work ? "may work" : "must not work", token ? "a" : "no");
}

static int run_asynchronously(struct run *run, const char *name, int wait_ms, struct lockd_run_options *options) {
	struct program *program = run->session->program;
	struct lockd_client *client = program->process.client;
	const struct sim *sim = program->library->sim;
	sim_usec cancel_at = program_chance(program, 20) ? sim->now + program_draw(program, 0, 500000) : UINT64_MAX;
	enum lockd_status status;

	options->progress = program_chance(program, 50);
	options->timeout_ms = program_chance(program, 20) ? program_draw(program, 1, 3000) : 0;
	status = run->leads ? lockd_lead_async(client, name, options, on_event, run, &run->call)
			    : lockd_run_async(client, name, wait_ms, options, on_event, run, &run->call);
	if (status != LOCKD_OK)
		return status;
	while (run->call) {
		if (sim->now >= cancel_at)
			cancel(run);
		if (!program->exiting)
			check_token(run);
		if (!program->exiting && run->holds && sim->now >= run->stop_at)
			end_work(run);
		process_sleep(program_draw(program, 1, 20000));
	}
	return run->status;
}

/* ---- Calls ------------------------------------------------------------------------------------------------------ */

static void draw_options(struct run *run, struct lockd_run_options *options, int wait_ms) {
	struct program *program = run->session->program;
	uint32_t kind = program_draw(program, 0, 9);

	if (kind < 2) {
		options->flags = LOCKD_SHARED;
		run->permits = 1;
		run->of = UINT32_MAX;
	} else if (kind < 3) {
		run->permits = options->permits = program_draw(program, 1, 2);
		run->of = options->of = 3;
	} else if (kind < 6 && wait_ms == LOCKD_TRY) {
		options->once_per_ms = program_draw(program, 1, 500);
	}
	options->lock_delay_ms = program_chance(program, 10) ? program_draw(program, 1, 500) : 0;
	options->max_hold_ms = program_chance(program, 10) ? program_draw(program, 1, 1000) : 0;
}

static void check_result(const struct run *run, int result, int wait_ms) {
	const struct program *program = run->session->program;
	uint64_t allowed = STATUS(CANCELLED) |
			   checker_claim_statuses(&(struct claim){
				   .session = run->session, .locks = UINT32_MAX, .begun = run->session->begun});
	bool has_run = run->claim != NULL;

	if ((result == FAILED) != (run->result == FAILED) || (result == LOCKD_OK && !has_run))
		verdict_fail(VERDICT_SAFETY, "P16 run-result", "s%u: the call returns %d, and its function %s %d",
			     run->session->number, result, has_run ? "returned" : "has not run:", run->result);
	if (result == FAILED)
		return;
	/* The lock of a moved slot can expire during the release. */
	if (has_run && (checker_is_revoked(run->claim) || program->library->sim->plan.moves))
		allowed |= STATUS(NOT_HOLDER);
	if (has_run && !run->leads)
		allowed = (allowed & STATUS(NOT_HOLDER)) | STATUS(SESSION_EXPIRED) | STATUS(DEADLINE);
	else if (run->is_done)
		allowed |= STATUS(SESSION_EXPIRED);
	else if (wait_ms != LOCKD_FOREVER)
		allowed |= STATUS(UNREACHABLE) | STATUS(DISK_FULL) |
			   (wait_ms == LOCKD_TRY ? STATUS(HELD) : STATUS(WAIT_EXPIRED)) | STATUS(RESTING);
	checker_status(program, "run", (enum lockd_status)result, allowed);
}

static void run_once(struct program_session *session, const char *label) {
	struct program *program = session->program;
	struct library *library = program->library;
	const char *names[SIM_LOCKS_MAX];
	char value[2 * PROGRAM_NAME_BYTES];
	struct lockd_run_options options = {.size = sizeof options, .label = label, .ttl_ms = session->ttl_ms};
	struct run run = {.session = session, .leads = program_chance(program, 20)};
	int wait_ms = program_chance(program, 40) ? LOCKD_TRY : (int)program_draw(program, 20, 1500), result;
	size_t n = 0;

	if (run.leads || program_chance(program, 20))
		wait_ms = LOCKD_FOREVER;
	do
		run.locks |= 1U << program_draw(program, 0, library->sim->plan.locks - 1);
	while (program_chance(program, 25));
	FOR_EACH_LOCK(lock, run.locks)
	names[n++] = library->names[lock];
	options.more_names = names;
	options.n_more_names = --n;
	options.canceller = &program->canceller;
	draw_options(&run, &options, wait_ms);
	/* The value identifies the call in the model. A request for several locks can hold some while it waits. */
	(void)snprintf(value, sizeof value, "%u.%u", session->number, program_draw(program, 0, 9999999));
	options.value = value;
	session->call_value = n == 0 && wait_ms != LOCKD_TRY ? model_value(value, strlen(value)) : 0;
	session->has_left_queue = false;
	memcpy(run.tokens_before, library->tokens, sizeof run.tokens_before);
	if (program_chance(program, 50))
		result = run_asynchronously(&run, names[n], wait_ms, &options);
	else if (run.leads)
		result = lockd_lead(program->process.client, names[n], &options, run_function, &run);
	else
		result = lockd_run(program->process.client, names[n], wait_ms, &options, run_function, &run);
	check_result(&run, result, wait_ms);
}

void runs_run(void *argument) {
	struct program *program = argument;
	struct program_session *session = program_session_new(program);
	char label[PROGRAM_NAME_BYTES];

	session->of_run = true;
	(void)snprintf(label, sizeof label, "s%u", session->number);
	while (program_is_working(program)) {
		program->n_calling++;
		run_once(session, label);
		program->n_calling--;
		process_sleep(1 +
			      prng_exponential(&program->process.prng, 2 * program->library->sim->plan.client_tick));
	}
}
