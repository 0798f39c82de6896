/* SPDX-License-Identifier: Apache-2.0 */
/* The thread of a holder that has only one gateway, its program. It keeps a lease by name for the whole run, and checks
 * that each renewal succeeds before it would have to stop (P17). It makes the calls of lockd-web or of lockd-redis. */
#include "tests/sim/library/lease_checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/library/retention.h"
#include "tests/sim/sim.h"

#include <lockd/lease.h>
#include <lockd/watch.h>

enum { MS = 1000, GATEWAY_TIMEOUT_MS = 5000, WAIT_MS = 2000, RETRY_US = 100 * MS };

static const char *name_of(const struct lease_call *call) {
	return call->program->library->names[call->lease->lock];
}

/* Returns NULL if the lock was not granted. */
static struct named_lease *acquire(struct program *program) {
	const struct sim *sim = program->library->sim;
	struct named_lease *lease = named_lease_new(program);
	struct lease_call call = {.program = program, .lease = lease, .begun = sim->now};
	struct lockd_lease_request request = {
		.size = sizeof request, .label = lease->label, .ttl_ms = sim->plan.ttl_ms, .wait_ms = WAIT_MS};

	lease->busy = true; /* the threads of leases.c leave it alone */
	lease->flags = lease->permits = lease->of = 0;
	lease->lock = program->only_thread ? SIM_GATEWAY_LOCK : program->process.site;
	request.name = name_of(&call);
	call.status =
		lockd_lease_acquire(program->process.client, &request, WAIT_MS + GATEWAY_TIMEOUT_MS, &call.result);
	lease->ended = call.status != LOCKD_OK;
	if (lease->ended)
		return NULL;
	lease_checker_granted(&call);
	return lease;
}

/* lockd-redis reads the lock before it changes it, and both calls share one timeout. */
static void renew_like_redis(struct lease_call *call) {
	struct lockd_client *client = call->program->process.client;
	struct lockd_views *views = NULL;
	int left_ms;

	call->status = lockd_look(client, name_of(call), NULL, GATEWAY_TIMEOUT_MS, &views);
	lockd_views_free(views);
	left_ms = GATEWAY_TIMEOUT_MS - (int)((call->program->library->sim->now - call->begun) / MS);
	/* The lock can be revoked, or hidden by an access rule. */
	if (call->status == LOCKD_OK || call->status == LOCKD_NOT_FOUND || call->status == LOCKD_DENIED)
		call->status = lockd_lease_renew(client, name_of(call), call->lease->token, left_ms > 0 ? left_ms : 1,
						 &call->result);
}

static bool renew(struct program *program, struct named_lease *lease, bool like_redis, uint32_t margin_ms) {
	struct sim *sim = program->library->sim;
	struct lease_call call = {.program = program, .lease = lease, .begun = sim->now, .keeps_alive = !like_redis};
	sim_usec margin = process_true_us(&program->process, (int64_t)margin_ms * MS);
	int64_t spare_ms = (int64_t)sim->plan.ttl_ms * RETENTION_LEASE_PERCENT / 100 - margin_ms;

	if (like_redis)
		renew_like_redis(&call);
	else
		call.status = lockd_lease_keep_alive(program->process.client, name_of(&call), lease->token,
						     GATEWAY_TIMEOUT_MS, &call.result);
	lease->ended = lease_checker_is_revoked(program->library, lease);
	if (!lease->ended && sim->now + margin >= lease->valid_until &&
	    retention_applies(program, spare_ms, like_redis))
		verdict_fail(VERDICT_LIVENESS, "P17 gateway-holder-must-stop",
			     "gateway p%u has not renewed lease %s for %.3f s after %s", program->process.id,
			     lease->label, (double)(sim->now - lease->renewed_at) / 1e6, disturbances_name_latest(sim));
	/* An ordinary renewal needs the disks, so it has the same conditions as a holder without a margin. */
	if (!lease->ended && sim->now >= lease->valid_until &&
	    (!like_redis || retention_applies(program, spare_ms + margin_ms, true)))
		verdict_fail(VERDICT_LIVENESS, "P17 gateway-holder-lost-lock",
			     "lease %s of gateway p%u expires after %s", lease->label, program->process.id,
			     disturbances_name_latest(sim));
	lease->ended = lease->ended || sim->now >= lease->valid_until;
	lease_checker_renewed(&call);
	sim->totals.gateway_renewals += call.status == LOCKD_OK && program->process.cut.until > sim->now;
	return call.status == LOCKD_OK;
}

static void hold(struct program *program, struct named_lease *lease) {
	const struct sim *sim = program->library->sim;
	bool like_redis = program_chance(program, 50);
	uint32_t margin_ms = retention_draw_margin_ms(program, sim->plan.ttl_ms, RETENTION_LEASE_PERCENT);

	while (program_is_working(program) && !lease->ended) {
		sim_usec due =
			lease->renewed_at + process_true_us(&program->process, (int64_t)sim->plan.ttl_ms * MS / 5);

		if (sim->now < due)
			process_sleep(due - sim->now);
		else if (!renew(program, lease, like_redis, margin_ms))
			process_sleep(RETRY_US);
	}
	lease->ended = true;
}

void gateway_holder_run(void *argument) {
	struct program *program = argument;
	const struct sim *sim = program->library->sim;
	struct named_lease *lease = NULL;

	program->n_calling++;
	while (program_is_working(program) && !lease) {
		process_sleep(RETRY_US);
		if (sim->now >= sim->disturbances.until)
			lease = acquire(program);
	}
	if (lease)
		hold(program, lease);
	program->n_calling--;
}
