/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/library/timeout_checker.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "tests/sim/library/checker.h"
#include "tests/sim/sim.h"

#include <string.h>
#include <sys/param.h>

/* The first two are the times of lockd_dispatch(3). */
enum { REPLY_MS = 1000, OUTAGE_MS = 3000, OVERRUN_US = 50000, ROUNDING_US = 2000 };

static sim_usec find_end(const struct claim *claim, sim_usec start, int duration_ms) {
	return start + process_true_us(&claim->session->program->process, duration_ms * 1000L);
}

static sim_usec find_due(const struct claim *claim) {
	const int timeout_ms = claim->session->program->async_timeout_ms;
	const sim_usec due = claim->cancelled ? find_end(claim, claim->cancelled_at, REPLY_MS) : INT64_MAX;

	if (claim->wait_ms == LOCKD_FOREVER || timeout_ms == LOCKD_FOREVER)
		return due;
	return MIN(due,
		   find_end(claim, claim->begun,
			    timeout_ms > 0 ? claim->wait_ms + timeout_ms : MAX(claim->wait_ms + REPLY_MS, OUTAGE_MS)));
}

bool timeout_checker_is_due(const struct claim *claim) {
	return claim->session->program->library->sim->now + ROUNDING_US >= find_due(claim);
}

static bool is_served(const struct lockd_client *client) {
	for (size_t i = 0; i < client->n_groups; i++)
		if (client->groups[i].served_us + (OUTAGE_MS * 1000L) + OVERRUN_US > lockd__clock_us())
			return true;
	return false;
}

static bool is_overdue(const struct claim *claim) {
	const struct program *program = claim->session->program;
	const sim_usec latest =
		program->library->sim->now - (program->process.paused_total - claim->paused_before) - OVERRUN_US;

	if (claim->cancelled && program->async_timeout_ms == 0)
		return find_end(claim, claim->cancelled_at, REPLY_MS) < latest;
	return find_due(claim) < latest && (program->async_timeout_ms != 0 || !is_served(program->process.client));
}

void timeout_checker_sample(const struct program_session *session) {
	const struct lockd_client *client = session->program->process.client;
	const struct claim *claim;

	/* The program's own callbacks can delay a result. */
	if (client->handle.calling || !TAILQ_EMPTY(&client->finished))
		return;
	TAILQ_FOREACH (claim, &session->program->library->live, live)
		if (claim->session == session && claim->state == CLAIM_REQUESTED && claim->asynchronous &&
		    is_overdue(claim))
			verdict_fail(VERDICT_SAFETY, "P16 async-timeout-missed",
				     "s%u: the acquire of locks %x from %.6f has not ended", session->number,
				     claim->locks, (double)claim->begun / 1e6);
}

/* The earlier stages of a request for several locks are released in the background. */
void timeout_checker_cancelled(const struct claim *claim) {
	const uint32_t lock = (uint32_t)__builtin_ctz(claim->locks);
	const struct model_lock *model = checker_model_lock(claim->session->program->library->sim, lock);
	const uint64_t value = model_value(claim->value, strlen(claim->value));
	bool found = false;

	if (claim->cached || claim->locks != 1U << lock)
		return;
	for (size_t i = 0; i < model->n_grants; i++)
		found = found || model->grants[i].value == value;
	for (size_t i = 0; i < model->n_queue; i++)
		found = found || model->queue[i].value == value;
	if (found)
		verdict_fail(VERDICT_SAFETY, "P16 cancelled-yet-there",
			     "s%u is told CANCELLED, but its request holds lock-%u or waits for it",
			     claim->session->number, lock);
}
