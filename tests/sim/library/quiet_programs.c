/* SPDX-License-Identifier: Apache-2.0 */
/* The programs of a covered run that do only one thing, like lockctl. The other programs nearly always have a request
 * outstanding, so their libraries notice a failure early and never wait before they reconnect. */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/retention.h"
#include "tests/sim/sim.h"

#include <lockd/watch.h>

enum { MS = 1000, POLL_US = 200 * MS, PAUSE_US_MAX = 2000 * MS };

static void close_session(struct program *program) {
	if (program->sessions[0] && program->sessions[0]->handle)
		program_session_close(program->sessions[0], false, LOCKD_FOREVER);
}

/* Opens a session unless the program has a valid one. */
static bool ensure_session(struct program *program, uint32_t ttl_ms) {
	struct program_session **own = &program->sessions[0];

	if (*own && (*own)->handle && !(*own)->told_expired)
		return true;
	close_session(program);
	*own = program_session_new(program);
	(*own)->ttl_ms = ttl_ms;
	program->n_sessions = 1;
	return program_session_open(*own, RETENTION_SPARE_MS);
}

static enum lockd_status try_lock(struct program *program, int timeout_ms, struct lockd_hold **ret) {
	const char *name = program->library->names[SIM_SHARED_LOCK];
	const struct lockd_with with = {
		.size = sizeof with, .names = &name, .n_names = 1, .flags = LOCKD_SHARED, .wait_ms = LOCKD_TRY};

	return lockd_acquire_with(program->sessions[0]->handle, &with, timeout_ms, ret);
}

static void finish(struct program *program) {
	close_session(program);
	program->probed = true;
	program->n_calling--;
}

void quiet_holder_run(void *argument) {
	static const uint32_t ttls_ms[] = {10000, 15000, 20000, 30000};
	struct program *program = argument;
	uint32_t ttl_ms = ttls_ms[program_draw(program, 0, sizeof ttls_ms / sizeof *ttls_ms - 1)];
	struct lockd_hold *hold = NULL;

	program->n_calling++;
	while (program_is_working(program)) {
		/* An access rule can refuse the lock. The session is checked anyway. */
		if (!hold && ensure_session(program, ttl_ms) &&
		    try_lock(program, RETENTION_SPARE_MS, &hold) != LOCKD_OK)
			process_sleep(PAUSE_US_MAX);
		process_sleep(POLL_US);
	}
	finish(program);
}

static void call(struct program *program, bool writes) {
	struct sim *sim = program->library->sim;
	int timeout_ms = RETENTION_SPARE_MS + (program_chance(program, 70) ? 0 : (int)program_draw(program, 1, 6000));
	bool is_established = program->sessions[0]->established;
	struct lockd_views *views = NULL;
	struct lockd_hold *hold = NULL;
	const struct claim claim = {.session = program->sessions[0], .locks = 1U << SIM_SHARED_LOCK, .begun = sim->now};
	enum lockd_status status;

	if (writes)
		status = try_lock(program, timeout_ms, &hold);
	else
		status = lockd_look(program->process.client, program->library->names[SIM_SHARED_LOCK], NULL, timeout_ms,
				    &views);
	lockd_views_free(views);
	is_established = is_established && !program->sessions[0]->disturbed;
	if (is_established && (status == LOCKD_DEADLINE || status == LOCKD_UNREACHABLE) &&
	    retention_applies(program, timeout_ms, writes))
		verdict_fail(VERDICT_LIVENESS, "P17 call-timed-out", "p%u: a %s with a timeout of %d ms fails after %s",
			     program->process.id, writes ? "try-lock" : "read", timeout_ms,
			     disturbances_name_latest(sim));
	/* A protocol client, or the check of each group after healing, uses the shared lock if a group has no other. */
	checker_status(program, writes ? "try-lock" : "look", status,
		       STATUS_NO_REPLY | STATUS(NOT_FOUND) | (sim->plan.clients ? STATUS(HELD) | STATUS(RESTING) : 0) |
			       (sim->healed ? STATUS(HELD) : 0) | (is_established ? 0 : STATUS(SESSION_EXPIRED)) |
			       (program->sessions[0]->disturbed ? STATUS(CANCELLED) : 0) |
			       (writes ? checker_claim_statuses(&claim)
				       : checker_rule_statuses(program, STATE_MAY_SEE, claim.locks, claim.begun)));
	if (hold)
		(void)lockd_hold_release(hold, 0, timeout_ms); /* the library repeats it after a timeout */
}

void quiet_caller_run(void *argument) {
	struct program *program = argument;

	program->n_calling++;
	while (program_is_working(program)) {
		if (ensure_session(program, program->library->sim->plan.ttl_ms))
			call(program, program_chance(program, 50));
		process_sleep(program_draw(program, 1, PAUSE_US_MAX));
	}
	finish(program);
}
