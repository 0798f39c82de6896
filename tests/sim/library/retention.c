/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/retention.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "tests/sim/library/checker.h"
#include "tests/sim/sim.h"

#include <sys/param.h>

enum { MS = 1000, RECONNECT_US = 1500 * MS };
/* So many syncs must fit into the spare time. An election can need several rounds, and a slot can move meanwhile. */
enum { SYNCS_TO_READ = 10, SYNCS_TO_WRITE = 15 };
/* The spread of 1,500 clients, above which the sizing in OPERATIONS asks for more spare time. */
enum { LARGE_SPREAD_US = 6000 * MS, NOTICE_US = 2000 * MS };

bool retention_applies(const struct program *program, int64_t spare_ms, bool writes) {
	const struct sim *sim = program->library->sim;
	const struct disturbance_size *size = &sim->disturbances.size;
	sim_usec spare = process_true_us(&program->process, spare_ms * MS);
	sim_usec outage = MAX(size->outage, writes || sim->plan.moves ? size->stall : 0);

	/* Each move during slow syncs is a disturbance, and this one lasts for many moves without the pause of P17. */
	if (writes && sim->plan.moves && sim->plan.slow_leader)
		return false;
	if (size->loses_packets && (program->process.behind_balancer || writes))
		return false;
	if (size->needs_new_connections && program->calm_spread_us > LARGE_SPREAD_US &&
	    spare < program->calm_spread_us + NOTICE_US)
		return false;
	return spare_ms >= RETENTION_SPARE_MS && spare >= outage + RECONNECT_US && !size->overlaps &&
	       spare >= size->sync * (writes ? SYNCS_TO_WRITE : SYNCS_TO_READ);
}

uint32_t retention_draw_margin_ms(struct program *program, uint32_t ttl_ms, uint32_t percent) {
	uint32_t limit_ms = MIN(ttl_ms / 100 * percent - RETENTION_SPARE_MS, ttl_ms / 2);

	return program_chance(program, 75) ? limit_ms : program_draw(program, 1, ttl_ms / 2);
}

void retention_begin(struct program_session *session) {
	struct program *program = session->program;
	uint32_t ttl_ms = lockd_session_ttl_ms(session->handle);

	session->margin_ms = ttl_ms / 10;
	if (!program->library->sim->plan.covered || program_chance(program, 15))
		return;
	session->margin_ms = retention_draw_margin_ms(program, ttl_ms, RETENTION_SESSION_PERCENT);
	TRACE("p%u s%u has a margin of %u ms", program->process.id, session->number, session->margin_ms);
	checker_status(program, "set_margin", lockd_session_set_margin(session->handle, session->margin_ms), 0);
}

static void check_session(struct program_session *session) {
	const struct sim *sim = session->program->library->sim;
	const char *cause = disturbances_name_latest(sim);
	int64_t left_ms = (lockd__session_lease_us(session->handle) - lockd__clock_us()) / MS;
	int64_t ttl_ms = session->handle->ttl_ms;
	int64_t spare_ms = ttl_ms * RETENTION_SESSION_PERCENT / 100 - session->margin_ms;

	if (left_ms > ttl_ms / 2 && sim->now >= sim->disturbances.until)
		session->established = true;
	if (!session->established)
		return;
	if (left_ms <= 0 || session->handle->state == LOCKD_EXPIRED)
		verdict_fail(VERDICT_LIVENESS, "P17 holder-lost-lock", "s%u of p%u expires after %s", session->number,
			     session->program->process.id, cause);
	if (left_ms < session->margin_ms && retention_applies(session->program, spare_ms, false))
		verdict_fail(VERDICT_LIVENESS, "P17 holder-must-stop",
			     "s%u of p%u has %d ms left and a margin of %u ms after %s", session->number,
			     session->program->process.id, (int)left_ms, session->margin_ms, cause);
}

void retention_check(const struct process *process) {
	struct program *program = process->sim->library->programs[process->id - 1];

	if (process->client && process->sim->now >= process->sim->disturbances.until)
		program->calm_spread_us = (sim_usec)process->client->transport.spread_us;
	for (uint32_t i = 0; i < program->n_sessions && process->sim->plan.covered && !program->exiting; i++)
		if (program->sessions[i] && program->sessions[i]->handle && !program->sessions[i]->disturbed)
			check_session(program->sessions[i]);
}
