/* SPDX-License-Identifier: Apache-2.0 */
/* The worker threads of a program: they acquire, cancel, downgrade and release (releases.c) locks with every call that
 * the library has for it. Any worker may act on any claim of its program. */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/hold_checker.h"
#include "tests/sim/library/nowait_checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
	REQUESTS_MAX = 4,   /* per program, apart from bursts */
	BURST = 40,         /* more waiters than the sequence window can hold */
	PROBES = 70,        /* try-locks that use more sequences than the window has */
	OVERRUN_US = 50000, /* a blocking call may return this long after its timeout */
};

static struct program *program_of(const struct claim *claim) {
	return claim->session->program;
}

static struct sim *sim_of(const struct claim *claim) {
	return claim->session->program->library->sim;
}

static sim_usec speed_of(const struct plan *plan) {
	return plan->busy_workers ? 10 : 1;
}

static uint32_t first_lock(const struct claim *claim) {
	return (uint32_t)__builtin_ctz(claim->locks);
}

static const char *first_name(const struct claim *claim) {
	return program_of(claim)->library->names[first_lock(claim)];
}

struct claim *claim_new(struct program_session *session, uint32_t locks) {
	struct library *library = session->program->library;
	struct claim *claim = memory_new(sizeof *claim);

	*claim = (struct claim){.session = session, .locks = locks, .begun = library->sim->now};
	memcpy(claim->tokens_before, library->tokens, sizeof library->tokens);
	claim->n_nowait_before = library->n_nowait;
	claim->first_step = ++library->steps;
	claim->paused_before = session->program->process.paused_total;
	(void)snprintf(claim->value, sizeof claim->value, "a%" PRIu64, claim->first_step);
	LIST_INSERT_HEAD(&library->claims, claim, link);
	LIST_INSERT_HEAD(&session->claims, claim, in_session);
	TAILQ_INSERT_TAIL(&library->live, claim, live);
	return claim;
}

void claim_set_state(struct claim *claim, enum claim_state state) {
	if (claim->state <= CLAIM_HELD && state > CLAIM_HELD)
		TAILQ_REMOVE(&program_of(claim)->library->live, claim, live);
	FOR_EACH_LOCK(lock, state == CLAIM_ENDED ? claim_locks(claim) : 0)
	claim->last_steps[lock] = ++program_of(claim)->library->steps;
	claim->state = state;
	claim->valid_until = claim->session->valid_until;
	if (state == CLAIM_HELD)
		claim->release_at = sim_of(claim)->now +
				    prng_exponential(&program_of(claim)->process.prng, sim_of(claim)->plan.hold_mean) /
					    speed_of(&sim_of(claim)->plan);
}

/* ---- Recalls ---------------------------------------------------------------------------------------------------- */

static bool is_usable(const struct claim *claim) {
	return claim->state == CLAIM_HELD && !claim->busy && claim->session->handle;
}

static void react_to_recall(struct claim *claim, enum lockd_recall recall) {
	struct program *program = program_of(claim);

	sim_of(claim)->totals.library_recalls += recall == LOCKD_WANTED;
	sim_of(claim)->totals.library_revocations += recall == LOCKD_TAKEN;
	checker_recalled(claim, recall);
	program_delay_callback(program);
	if (is_usable(claim) && program_is_working(program) && program_chance(program, 50))
		releases_release(claim, false);
}

static void on_hold_recall(void *user, struct lockd_hold *hold, enum lockd_recall recall) {
	struct claim *claim = user;

	if (claim->session->closed || (claim->session->handle && (claim->hold != hold || claim->state == CLAIM_ENDED)))
		verdict_fail(VERDICT_SAFETY, "P16 callback-after-release",
			     "s%u gets a recall of a hold that it does not have", claim->session->number);
	claim->in_callback = true;
	react_to_recall(claim, recall);
	claim->in_callback = false;
}

/* The callback can overtake the return of a blocking acquire, and follow a release. */
void locks_on_grant_recall(void *user, const char *name, uint64_t token, enum lockd_recall recall) {
	struct program_session *session = user;
	uint32_t lock = model_lock_of(name, strlen(name));
	struct claim *claim;

	TAILQ_FOREACH (claim, &session->program->library->live, live) {
		if (claim->session == session && claim->plain && claim->tokens[lock] == token) {
			react_to_recall(claim, recall);
			return;
		}
	}
}

/* ---- Acquiring -------------------------------------------------------------------------------------------------- */

static void end_acquire(struct claim *claim, enum lockd_status status, uint64_t token, struct lockd_hold *hold) {
	struct library *library = program_of(claim)->library;

	if (claim->session->closed)
		verdict_fail(VERDICT_SAFETY, "P16 result-after-close",
			     "an acquire of s%u ends after the session was closed", claim->session->number);
	nowait_checker_acquired(claim, status);
	if (status == LOCKD_OK && claim->session->detaches)
		verdict_fail(VERDICT_SAFETY, "P16 granted-during-detach", "s%u gets a lock after its detach has begun",
			     claim->session->number);
	if (status != LOCKD_OK && claim->plain && claim->session->handle)
		hold_checker_refused(claim, status, token);
	if (status != LOCKD_OK || !claim->session->handle) {
		library->sim->totals.library_acquires_timed_out += status == LOCKD_DEADLINE;
		library->sim->totals.library_cancelled += status == LOCKD_CANCELLED;
		checker_refused(claim, status);
		claim_set_state(claim, CLAIM_ENDED);
		return;
	}
	claim->hold = hold;
	FOR_EACH_LOCK(lock, claim->locks)
	claim->tokens[lock] = hold ? lockd_hold_token(hold, library->names[lock]) : token;
	library->sim->totals.library_grants++;
	claim_set_state(claim, CLAIM_HELD);
	checker_granted(claim, false);
	hold_checker_granted(claim);
}

static void finish_plain(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	end_acquire(user, status, grant->token, NULL);
}

static void finish_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	end_acquire(user, status, 0, hold);
}

static void on_acquired(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	finish_plain(user, status, grant);
	program_delay_callback(program_of(user));
}

/* The delay comes last, because the program has the lock from the start of the callback. */
static void on_hold_acquired(void *user, enum lockd_status status, struct lockd_hold *hold) {
	finish_hold(user, status, hold);
	program_delay_callback(program_of(user));
}

static void check_duration(const struct claim *claim, enum lockd_status status, int timeout_ms) {
	const struct process *process = &program_of(claim)->process;
	sim_usec elapsed = sim_of(claim)->now - claim->begun, timeout = process_true_us(process, timeout_ms * 1000L);

	if (elapsed > timeout + (process->paused_total - claim->paused_before) + OVERRUN_US ||
	    (status == LOCKD_DEADLINE && elapsed + 2000 < timeout))
		verdict_fail(VERDICT_SAFETY, "P16 timeout-missed",
			     "s%u: an acquire with a timeout of %d ms returns %s after %.3f s", claim->session->number,
			     timeout_ms, lockd_status_name(status), (double)elapsed / 1e6);
}

/* An acquire that timed out never holds its lock afterwards. */
static void resolve(const struct claim *claim, uint64_t sequence) {
	struct program_session *session = claim->session;
	enum lockd_status status =
		lockd_resolve(session->handle, sequence, program_draw_timeout_ms(session->program), NULL);

	if (status == LOCKD_OK)
		verdict_fail(VERDICT_SAFETY, "P16 timed-out-yet-granted",
			     "s%u: an acquire that timed out resolves to OK", session->number);
	checker_session_status(session, "resolve", status,
			       STATUS_NO_REPLY | STATUS(CANCELLED) | STATUS(HELD) | STATUS(WAIT_EXPIRED) |
				       STATUS(RESTING) | checker_claim_statuses(claim));
}

static void acquire_plain(struct claim *claim, int timeout_ms) {
	struct program_session *session = claim->session;
	struct lockd_grant grant;
	enum lockd_status status;

	claim->plain = true;
	if (claim->asynchronous) {
		status = direct_acquire(claim, first_name(claim), on_acquired, finish_plain);
		if (status != LOCKD_OK)
			end_acquire(claim, status, 0, NULL);
		return;
	}
	status = lockd_campaign(session->handle, first_name(claim), "value", claim->wait_ms, timeout_ms, &grant);
	if (timeout_ms != LOCKD_FOREVER)
		check_duration(claim, status, timeout_ms);
	end_acquire(claim, status, grant.token, NULL);
	if (status == LOCKD_DEADLINE && session->handle && program_chance(session->program, 30))
		resolve(claim, grant.sequence);
}

static void draw_options(struct claim *claim, struct lockd_with *with) {
	struct program *program = program_of(claim);
	enum style style = program_chance(program, 70) ? program->library->style : STYLE_MIXED;
	uint32_t kind = style == STYLE_CACHED ? 0 : style == STYLE_SHARED ? 3 : program_draw(program, 0, 9);

	if (kind < 3) {
		claim->cached = true;
		with->flags = LOCKD_CACHE;
		return;
	}
	if (kind < 5) {
		with->flags = LOCKD_SHARED;
		claim->permits = 1;
		claim->of = UINT32_MAX;
	} else if (kind < 6) {
		claim->permits = with->permits = program_draw(program, 1, 2);
		claim->of = with->of = 3;
	}
	while (program_chance(program, style == STYLE_SHARED ? 60 : 30))
		claim->locks |= 1U << program_draw(program, 0, sim_of(claim)->plan.locks - 1);
	with->flags |= program_chance(program, 10) ? LOCKD_UNLESS_COOLDOWN : 0;
	with->flags |= program_chance(program, 10) ? LOCKD_UNLESS_DEADLOCK : 0;
	with->flags |= program_chance(program, 30) ? LOCKD_KEEP_PLACE : 0;
	with->delay_ms = program_chance(program, 10) ? program_draw(program, 1, 500) : 0;
	with->hold_ms = program_chance(program, 10) ? program_draw(program, 1, 1000) : 0;
	claim->max_hold = with->hold_ms > 0;
}

static void acquire_with(struct claim *claim, struct lockd_with with, int timeout_ms) {
	struct program_session *session = claim->session;
	const char *names[SIM_LOCKS_MAX];
	struct lockd_hold *hold = NULL;
	enum lockd_status status;

	FOR_EACH_LOCK(lock, claim->locks)
	names[with.n_names++] = session->program->library->names[lock];
	with.size = sizeof with;
	with.names = names;
	with.value = claim->asynchronous && !claim->cached ? claim->value : NULL;
	with.wait_ms = claim->wait_ms;
	with.on_recall = program_chance(session->program, 80) ? on_hold_recall : NULL;
	with.user = claim;
	if (claim->asynchronous) {
		status = direct_acquire_with(claim, &with, on_hold_acquired, finish_hold);
		if (status != LOCKD_OK)
			end_acquire(claim, status, 0, NULL);
		return;
	}
	status = lockd_acquire_with(session->handle, &with, timeout_ms, &hold);
	check_duration(claim, status, timeout_ms);
	end_acquire(claim, status, 0, hold);
}

static int draw_wait_ms(struct program *program) {
	uint32_t kind = program_draw(program, 0, 9);

	return kind < 3 ? LOCKD_TRY : kind < 6 ? (int)program_draw(program, 20, 1500) : LOCKD_FOREVER;
}

static void acquire(struct program_session *session) {
	struct program *program = session->program;
	uint32_t n_locks = program->library->sim->plan.locks;
	/* A lock stays in the cache only while no other session asks for it. */
	bool prefers_own = program->library->style == STYLE_CACHED && program_chance(program, 80);
	struct claim *claim = claim_new(
		session, 1U << (prefers_own ? session->number % n_locks : program_draw(program, 0, n_locks - 1)));
	struct lockd_with with = {0};

	claim->wait_ms = draw_wait_ms(program);
	claim->asynchronous = program_chance(program, 35);
	if (program_chance(program, program->library->style == STYLE_MIXED ? 35 : 15)) {
		acquire_plain(claim, program_draw_timeout_ms(program));
		return;
	}
	draw_options(claim, &with);
	acquire_with(claim, with, program_draw_timeout_ms(program));
}

static struct claim *acquire_cached(struct program_session *session, uint32_t locks, int wait_ms, bool asynchronous) {
	struct claim *claim = claim_new(session, locks);

	claim->cached = true;
	claim->asynchronous = asynchronous;
	claim->wait_ms = wait_ms;
	acquire_with(claim, (struct lockd_with){.flags = LOCKD_CACHE}, program_draw_timeout_ms(session->program));
	return claim;
}

/* The process stops for longer than its lease, so the next call may run before the library's own thread. */
static void suspend(struct program_session *session) {
	struct sim *sim = session->program->library->sim;

	TRACE("p%u is suspended", session->program->process.id);
	process_pause(&session->program->process, sim->now + (sim_usec)session->ttl_ms * 1000);
	process_sleep(1);
}

/* Acquires a lock again right after its release, which the cache may serve. */
static void use_again(const struct claim *released) {
	struct program_session *session = released->session;
	struct program *program = session->program;
	const struct plan *plan = &program->library->sim->plan;

	if (released->cached && plan->program_fault_every && program_chance(program, 4))
		suspend(session);
	while (session->handle && program_is_working(program)) {
		struct claim *claim =
			acquire_cached(session, released->locks, draw_wait_ms(program), program_chance(program, 30));

		releases_repeat(released);
		if (!is_usable(claim) || !program_chance(program, 70))
			return;
		releases_release_all(claim, true);
		released = claim;
	}
}

/* The next call after a release without waiting, while that release is still in flight. */
static void follow_release(const struct claim *released) {
	struct program_session *session = released->session;
	uint32_t kind = program_draw(session->program, 0, 9);
	struct claim *claim;

	if (kind < 2) {
		nowait_checker_read(released);
	} else if (kind < 5) {
		acquire(session);
	} else {
		sim_of(released)->totals.nowait_try_locks++;
		claim = claim_new(session, 1U << first_lock(released));
		claim->wait_ms = LOCKD_TRY;
		claim->asynchronous = program_chance(session->program, 30);
		acquire_with(claim, (struct lockd_with){0}, program_draw_timeout_ms(session->program));
	}
}

static void acquire_burst(struct program_session *session) {
	uint32_t lock = program_draw(session->program, 0, session->program->library->sim->plan.locks - 1);

	session->program->library->sim->totals.library_bursts++;
	for (int i = 0; i < BURST && session->handle; i++) {
		struct claim *claim = claim_new(session, 1U << lock);

		claim->wait_ms = LOCKD_FOREVER;
		claim->asynchronous = true;
		acquire_plain(claim, LOCKD_FOREVER);
	}
}

/* ---- Other calls ------------------------------------------------------------------------------------------------ */

static bool is_cancellable(const struct claim *claim) {
	return claim->state == CLAIM_REQUESTED && claim->sequence && !claim->cancelled && claim->session->handle;
}

static void cancel(struct claim *claim) {
	claim->cancelled = true;
	claim->cancelled_at = sim_of(claim)->now;
	checker_status(program_of(claim), "cancel", lockd_cancel(claim->session->handle, claim->sequence), 0);
}

/* From the start of the call, the program can rely on shared access only. */
static void downgrade(struct claim *claim) {
	struct program_session *session = claim->session;
	enum lockd_status status;

	claim->busy = claim->downgrade_in_doubt = true;
	claim->permits = 1;
	claim->of = UINT32_MAX;
	memcpy(claim->tokens_before, session->program->library->tokens, sizeof claim->tokens_before);
	status = lockd_hold_share(claim->hold, program_draw_timeout_ms(session->program));
	sim_of(claim)->totals.library_downgrades_timed_out += status == LOCKD_DEADLINE;
	while (status == LOCKD_DEADLINE && program_chance(session->program, 50)) {
		process_sleep(program_draw(session->program, 1, 200000));
		if (!session->handle)
			break;
		status = lockd_hold_share(claim->hold, program_draw_timeout_ms(session->program));
	}
	claim->busy = false;
	checker_session_status(
		session, "downgrade", status,
		STATUS_NO_REPLY |
			(checker_is_revoked(claim) || claim->lost || claim->released ? STATUS(NOT_HOLDER) : 0));
	if (status != LOCKD_OK || !session->handle)
		return;
	claim->tokens[first_lock(claim)] = lockd_hold_token(claim->hold, NULL);
	claim->downgrade_in_doubt = claim->cached = false;
	checker_granted(claim, false);
}

static bool is_due(const struct claim *claim) {
	return is_usable(claim) && (claim->release_at <= sim_of(claim)->now || claim->recalls);
}

static bool is_downgradable(const struct claim *claim) {
	return is_usable(claim) && claim->hold && claim->of == 0 && claim_locks(claim) == claim->locks &&
	       claim->locks == 1U << first_lock(claim);
}

static bool is_requested(const struct claim *claim) {
	return claim->state == CLAIM_REQUESTED;
}

/* Returns a random claim of the program that satisfies `matches`, or NULL. */
static struct claim *pick(struct program *program, bool (*matches)(const struct claim *), uint32_t *ret_n) {
	struct claim *claim, *picked = NULL;
	uint32_t n = 0;

	TAILQ_FOREACH (claim, &program->library->live, live)
		if (program_of(claim) == program && matches(claim) && program_draw(program, 1, ++n) == 1)
			picked = claim;
	if (ret_n)
		*ret_n = n;
	return picked;
}

/* The cluster can confuse the grants of a session's shared holds, if their releases are in flight together. */
static void release_neighbours(const struct claim *shared) {
	struct claim *claim;

	LIST_FOREACH (claim, &shared->session->claims, in_session)
		if (is_usable(claim) && (claim->locks & shared->locks) && program_chance(program_of(claim), 50))
			releases_release(claim, false);
}

static void work(struct program *program) {
	struct program_session *session = program->sessions[program_draw(program, 0, program->n_sessions - 1)];
	struct claim *claim;
	uint32_t n_requested;

	(void)pick(program, is_requested, &n_requested);
	if (program_chance(program, 15) && (claim = pick(program, is_downgradable, NULL))) {
		downgrade(claim);
	} else if (program_chance(program, 20) && (claim = pick(program, is_usable, NULL))) {
		values_change(claim);
	} else if (program_chance(program, 80) && (claim = pick(program, is_due, NULL))) {
		if (claim->of == UINT32_MAX && program_chance(program, 30)) {
			release_neighbours(claim);
			return;
		}
		releases_release(claim, true);
		if (claim->nowait_number && claim->session->handle && program_is_working(program))
			follow_release(claim);
		else if (program_chance(program, claim->cached ? 60 : 10) && claim->locks == 1U << first_lock(claim))
			use_again(claim);
		else
			releases_repeat(claim);
	} else if (program_chance(program, n_requested >= REQUESTS_MAX ? 50 : 10) &&
		   (claim = pick(program, is_cancellable, NULL))) {
		cancel(claim);
	} else if (session && session->handle && n_requested < REQUESTS_MAX) {
		if (program->library->sim->plan.bursts && program_chance(program, 3))
			acquire_burst(session);
		else
			acquire(session);
	}
}

/* ---- After the faults ------------------------------------------------------------------------------------------- */

static bool parks_requests(const struct sim *sim) {
	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++)
		if (groups_model(sim, group)->version < STATE_MACHINE_VERSION_PARKING)
			return false;
	return true;
}

static bool waits_forever(const struct claim *claim) {
	return is_cancellable(claim) && claim->wait_ms == LOCKD_FOREVER;
}

/* These calls have no timeout, so the simulation makes no progress if a waiter of the same session blocks them. */
static void probe(struct program *program) {
	struct claim *waiter = pick(program, waits_forever, NULL);
	struct sim *sim = program->library->sim;

	program->probed = true;
	if (!waiter || !sim->plan.bursts || !parks_requests(sim))
		return;
	sim->totals.library_probes++;
	for (int i = 0; i < PROBES && waiter->session->handle && !waiter->session->told_expired; i++) {
		struct claim *claim = claim_new(waiter->session, 1U << first_lock(waiter));

		acquire_plain(claim, LOCKD_FOREVER);
		if (is_usable(claim))
			releases_release_all(claim, false);
	}
}

/* Leaves cached locks for rival.c. */
static void fill_cache(struct program *program) {
	struct program_session *session = program->sessions[0];

	program->has_cached = true;
	for (uint32_t lock = 0; lock < program->library->sim->plan.locks && session && session->handle; lock++) {
		struct claim *claim =
			program_chance(program, 40) ? acquire_cached(session, 1U << lock, LOCKD_TRY, false) : NULL;

		if (claim && is_usable(claim))
			releases_release_all(claim, true);
	}
}

static void finish(struct program *program) {
	enum phase phase = program->library->phase;
	struct claim *claim;

	if (phase == PHASE_PROBING && !program->probed)
		probe(program);
	if (phase == PHASE_TRYING && !program->has_cached)
		fill_cache(program);
	while (phase >= PHASE_COMPARING && (claim = pick(program, is_cancellable, NULL)))
		cancel(claim);
	while (phase >= PHASE_RELEASING && !program->exiting && (claim = pick(program, is_usable, NULL)))
		releases_release_all(claim, true);
}

void locks_run(void *argument) {
	struct program *program = argument;
	const struct plan *plan = &program->library->sim->plan;

	while (!program->exiting) {
		program->n_calling++;
		if (program_is_working(program))
			work(program);
		else
			finish(program);
		program->n_calling--;
		process_sleep(1 + prng_exponential(&program->process.prng, plan->client_tick) / speed_of(plan));
	}
}
