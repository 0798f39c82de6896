/* SPDX-License-Identifier: Apache-2.0 */
/* The thread that owns a session of a program: it opens or inherits the session, watches its lease, and closes it while
 * other threads may be using it. */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/hold_checker.h"
#include "tests/sim/library/nowait_checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/library/retention.h"
#include "tests/sim/reference_model/model_rule.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <stdio.h>
#include <string.h>
#include <xxhash.h>

enum { LABEL_BYTES = 16, SAMPLE_US_MAX = 200000 };

static const char SECRET[] = "a secret of the simulation";

static void label_of(const struct program_session *session, char ret[LABEL_BYTES]) {
	(void)snprintf(ret, LABEL_BYTES, "s%u", session->number);
}

struct program_session *program_session_new(struct program *program) {
	struct program_session *session = memory_new(sizeof *session);
	char label[LABEL_BYTES];
	uint64_t hash;

	*session = (struct program_session){.program = program, .number = ++program->library->n_sessions};
	session->begun = program->library->sim->now;
	session->ttl_ms = program->library->sim->plan.ttl_ms;
	label_of(session, label);
	hash = XXH3_64bits_withSeed("owner", strlen("owner"), program->process.id);
	hash = XXH3_64bits_withSeed("host", strlen("host"), hash);
	session->client_hash = XXH3_64bits_withSeed(label, strlen(label), hash) | UINT64_C(1) << 63;
	LIST_INSERT_HEAD(&program->library->sessions, session, link);
	return session;
}

static void on_state(void *user, struct lockd_session *handle, enum lockd_session_state state) {
	struct program_session *session = user;

	(void)handle;
	TRACE("p%u s%u state %d", session->program->process.id, session->number, (int)state);
	if (session->closed)
		verdict_fail(VERDICT_SAFETY, "P16 callback-after-close", "s%u gets a callback after it was closed",
			     session->number);
	session->program->library->sim->totals.library_expiries += state == LOCKD_EXPIRED;
	session->told_expired = session->told_expired || state == LOCKD_EXPIRED;
	program_delay_callback(session->program);
	if (session->handle && !session->program->only_thread)
		checker_sample(session);
}

static struct lockd_session_options options_of(struct program_session *session, char label[LABEL_BYTES]) {
	label_of(session, label);
	return (struct lockd_session_options){
		.ttl_ms = session->ttl_ms, .label = label, .on_state = on_state, .user = session};
}

/* ---- Opening ---------------------------------------------------------------------------------------------------- */

static uint64_t rule_statuses(const struct program_session *session) {
	return checker_rule_statuses(session->program, STATE_MAY_LOCK, UINT32_MAX, session->begun);
}

static void begin(struct program_session *session, struct lockd_session *handle) {
	struct program *program = session->program;

	if (program->exiting) /* lockd_close() frees the session */
		return;
	session->handle = handle;
	(void)snprintf(session->id, sizeof session->id, "%s", lockd_session_id(handle));
	TRACE("p%u s%u is %s, TTL %u ms", program->process.id, session->number, session->id,
	      lockd_session_ttl_ms(handle));
	retention_begin(session);
	session->tracks_recalls = program_chance(program, 75);
	if (session->tracks_recalls && program_chance(program, 70))
		checker_status(program, "on_recall", lockd_session_on_recall(handle, locks_on_grant_recall, session),
			       0);
}

bool program_session_open(struct program_session *session, int timeout_ms) {
	char label[LABEL_BYTES];
	const struct lockd_session_options options = options_of(session, label);
	struct lockd_session *handle;
	enum lockd_status status = lockd_session_open(session->program->process.client, &options, timeout_ms, &handle);

	/* SESSION_EXPIRED: a retry found that the session had ended in the meantime. */
	checker_status(session->program, "open", status,
		       STATUS_NO_REPLY | STATUS(SESSION_EXPIRED) | rule_statuses(session));
	if (status == LOCKD_OK)
		begin(session, handle);
	return session->handle != NULL;
}

struct opening {
	struct program_session *session;
	bool done;
};

static void on_opened(void *user, enum lockd_status status, struct lockd_session *handle) {
	struct opening *opening = user;

	checker_status(opening->session->program, "open", status,
		       STATUS(SESSION_EXPIRED) | rule_statuses(opening->session) |
			       (opening->session->program->async_timeout_ms > 0 ? STATUS_NO_REPLY : 0));
	if (status == LOCKD_OK)
		begin(opening->session, handle);
	opening->done = true;
}

static void open_asynchronously(struct program_session *session) {
	char label[LABEL_BYTES];
	const struct lockd_session_options options = options_of(session, label);
	struct opening opening = {.session = session};

	checker_status(session->program, "open",
		       lockd_session_open_async(session->program->process.client, &options, on_opened, &opening), 0);
	while (!opening.done)
		process_sleep(20000);
}

/* ---- Handover --------------------------------------------------------------------------------------------------- */

/* The library does not report the mode of an inherited lock, so the checker takes it from the model. */
static void adopt(struct program_session *session, struct lockd_hold *hold) {
	struct claim *claim = claim_new(session, 0);
	const char *name;

	claim->hold = hold;
	claim->cached = claim->max_hold = claim->inherited = true;
	for (size_t i = 0; (name = lockd_hold_name(hold, i)); i++) {
		uint32_t lock = model_lock_of(name, strlen(name));
		const struct model_grant *grant;

		claim->locks |= 1U << lock;
		claim->tokens[lock] = lockd_hold_token(hold, name);
		grant = checker_model_grant(claim, lock);
		if (grant && grant->terms.of > 1) {
			claim->permits = grant->terms.permits;
			claim->of = grant->terms.of;
		}
	}
	claim_set_state(claim, CLAIM_HELD);
	session->program->library->sim->totals.library_inherited++;
	checker_granted(claim, true);
}

static void inherit(struct program_session *session, struct handover *handover) {
	struct program *program = session->program;
	enum lockd_status status = LOCKD_DEADLINE;
	struct lockd_session *handle;
	char label[LABEL_BYTES];
	const struct lockd_session_options options = options_of(session, label);

	handover->taken = true;
	TRACE("p%u s%u inherits s%u", program->process.id, session->number, handover->predecessor->number);
	while (!program->exiting &&
	       (status == LOCKD_DEADLINE || status == LOCKD_UNREACHABLE || status == LOCKD_DISK_FULL)) {
		/* Each attempt that times out can delay the next one by a TTL. */
		int timeout_ms = program_is_working(program) ? program_draw_timeout_ms(program) : LOCKD_FOREVER;

		status = lockd_session_inherit(program->process.client, &options, handover->predecessor->id, SECRET,
					       timeout_ms, &handle);
		checker_status(program, "inherit", status,
			       STATUS_NO_REPLY | STATUS(SESSION_EXPIRED) | STATUS(NOT_HOLDER) | rule_statuses(session));
		program->library->sim->totals.library_inherits_timed_out += status == LOCKD_DEADLINE;
		if (status != LOCKD_OK)
			process_sleep(program_draw(program, 1, 50000));
	}
	if (status == LOCKD_OK)
		begin(session, handle);
	for (struct lockd_hold *hold = NULL;
	     session->handle && (hold = lockd_session_next_hold(session->handle, hold));)
		adopt(session, hold);
	if (!program->exiting)
		checker_inherited(handover, session->handle ? session : NULL, status);
	if (session->handle && handover->predecessor->detached)
		hold_checker_inherited(handover->predecessor, session);
}

static void offer(struct program_session *session) {
	struct library *library = session->program->library;
	struct handover *handover = memory_new(sizeof *handover);
	const struct claim *claim;

	handover->predecessor = session;
	handover->taken = session->entrust_in_doubt; /* until the detach is confirmed */
	handover->reserved_until = library->sim->now + (sim_usec)session->linger_ms * 900;
	TAILQ_FOREACH (claim, &library->live, live)
		if (claim->session == session && claim->state == CLAIM_HELD && !claim->max_hold && !claim->lost)
			FOR_EACH_LOCK(lock, claim_locks(claim))
	handover->tokens[lock] = claim->tokens[lock];
	LIST_INSERT_HEAD(&library->handovers, handover, link);
}

static struct handover *find_offer(struct library *library) {
	struct handover *handover;

	LIST_FOREACH (handover, &library->handovers, link)
		if (!handover->taken)
			return handover;
	return NULL;
}

static void entrust(struct program_session *session) {
	uint32_t linger_ms = program_draw(session->program, 3000, 9000);
	enum lockd_status status =
		lockd_session_entrust(session->handle, SECRET, linger_ms, program_draw_timeout_ms(session->program));

	checker_session_status(session, "entrust", status, STATUS_NO_REPLY);
	if (status == LOCKD_OK || status == LOCKD_DEADLINE)
		session->linger_ms = linger_ms;
	session->entrust_in_doubt = status == LOCKD_DEADLINE;
}

/* ---- Closing ---------------------------------------------------------------------------------------------------- */

void program_session_abandon(struct program_session *session, bool hands_over) {
	struct claim *claim, *next;

	if (hands_over && session->linger_ms > 0 && checker_is_valid(session))
		offer(session);
	session->handle = NULL;
	TAILQ_FOREACH_SAFE (claim, &session->program->library->live, live, next) {
		if (claim->session != session || claim->state != CLAIM_HELD)
			continue;
		claim->passed_on = true;
		claim_set_state(claim, CLAIM_ENDED);
	}
}

void program_session_close(struct program_session *session, bool detach, int timeout_ms) {
	uint64_t n_nowait = session->program->library->n_nowait;
	struct lockd_session *handle = session->handle;
	struct handover *handover;
	enum lockd_status status;

	TRACE("p%u s%u %s", session->program->process.id, session->number, detach ? "detaches" : "closes");
	session->program->library->sim->totals.library_closes_during_calls += session->program->n_calling > 1;
	program_session_abandon(session, detach);
	session->detaches = detach;
	status = detach ? lockd_session_detach(handle, timeout_ms) : lockd_session_close(handle, timeout_ms);
	session->closed = status != LOCKD_CLOSED;
	session->detached = detach && status == LOCKD_OK;
	LIST_FOREACH (handover, &session->program->library->handovers, link)
		if (handover->predecessor == session && session->entrust_in_doubt)
			handover->taken = !session->detached;
	checker_closed(session, detach, status);
	if (status == LOCKD_OK && detach)
		nowait_checker_answered(session, n_nowait, "a detach");
}

/* ---- The thread ------------------------------------------------------------------------------------------------- */

static void open_any(struct program_session *session) {
	struct program *program = session->program;
	struct handover *handover = find_offer(program->library);

	if (handover)
		inherit(session, handover);
	else if (program_chance(program, 30))
		open_asynchronously(session);
	else
		(void)program_session_open(session, program_draw_timeout_ms(program));
}

static bool holds_any(const struct program_session *session) {
	const struct claim *claim;

	TAILQ_FOREACH (claim, &session->program->library->live, live)
		if (claim->session == session && claim->state == CLAIM_HELD)
			return true;
	return false;
}

static void tend(struct program_session *session) {
	struct program *program = session->program;
	const struct plan *plan = &program->library->sim->plan;
	uint32_t close_percent = session->linger_ms == 0 ? 1 : holds_any(session) ? 25 : 5;

	checker_sample(session);
	if (program->library->phase == PHASE_CLOSING)
		program_session_close(session, false, LOCKD_FOREVER);
	else if (session->told_expired && program_chance(program, 30))
		program_session_close(session, false, program_draw_timeout_ms(program));
	else if (program_is_working(program) && program_chance(program, close_percent))
		program_session_close(session, session->linger_ms > 0 && program_chance(program, 90),
				      program_draw_timeout_ms(program));
	else if (program_is_working(program) && plan->handovers && session->linger_ms == 0 &&
		 program_chance(program, 50))
		entrust(session);
}

void sessions_run(void *argument) {
	struct program *program = argument;
	struct program_session **own = &program->sessions[program->n_sessions++];

	while (!program->exiting) {
		program->n_calling++;
		if (*own && (*own)->handle) {
			tend(*own);
		} else if (program_is_working(program)) {
			*own = program_session_new(program);
			open_any(*own);
		}
		program->n_calling--;
		process_sleep(program_draw(program, 1, SAMPLE_US_MAX));
	}
}
