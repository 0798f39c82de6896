/* SPDX-License-Identifier: Apache-2.0 */
/* The thread of a program that uses leases by name, and the checks of what it is told. All programs share the records of
 * the leases, so one program acquires a lease and any other renews or releases it, like gateways behind a load balancer. */
#include "tests/sim/library/checker.h"
#include "tests/sim/library/program.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <inttypes.h>
#include <lockd/lease.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

/* One call of a program. */
struct call {
	struct program *program;
	struct named_lease *lease;
	sim_usec begun;
	bool done;
	enum lockd_status status;
	struct lockd_lease result;
};

static struct sim *sim_of(const struct call *call) {
	return call->program->library->sim;
}

static const char *name_of(const struct call *call) {
	return call->program->library->names[call->lease->lock];
}

static const struct model_grant *grant_of(const struct sim *sim, const struct named_lease *lease) {
	const struct model_lock *lock = checker_model_lock(sim, lease->lock);

	return lock->n_grants == 1 && lock->grants[0].session->client_hash == lease->client_hash ? lock->grants : NULL;
}

static bool holds_or_waits(const struct sim *sim, const struct named_lease *lease) {
	const struct model_lock *lock = checker_model_lock(sim, lease->lock);

	for (size_t i = 0; i < lock->n_queue; i++)
		if (lock->queue[i].session->client_hash == lease->client_hash)
			return true;
	return grant_of(sim, lease) != NULL;
}

static bool is_revoked(const struct library *library, const struct named_lease *lease, bool immediate) {
	for (const struct revocation *r = library->revocations; r < library->revocations + library->n_revocations; r++)
		if (r->client_hash == lease->client_hash && (r->immediate || !immediate))
			return true;
	return false;
}

static bool is_believed(const struct library *library, const struct named_lease *lease) {
	return !lease->releasing && lease->valid_until > library->sim->now && !is_revoked(library, lease, true);
}

/* The model grants a lock to one holder at a time, so this also excludes a second believer. */
static void check_belief(const struct library *library, const struct named_lease *lease) {
	const struct model_grant *grant = grant_of(library->sim, lease);

	if (!is_believed(library, lease))
		return;
	if (!grant || grant->token != lease->token)
		verdict_fail(VERDICT_SAFETY, "P3 lease-not-held",
			     "lease %s is valid for %.3f s, but does not hold lock-%u", lease->label,
			     (double)(lease->valid_until - library->sim->now) / 1e6, lease->lock);
	if (grant->session->keep_until < lease->valid_until)
		grant->session->keep_until = lease->valid_until;
}

static void extend(const struct call *call) {
	sim_usec until = call->begun + process_true_us(&call->program->process, call->result.lease_ms * 1000);

	if (call->lease->valid_until < until)
		call->lease->valid_until = until;
	check_belief(call->program->library, call->lease);
}

static void on_done(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	struct call *call = user;

	call->status = status;
	call->result = *lease;
	call->done = true;
}

/* Completes an asynchronous call that was started with this status. */
static void await(struct call *call, enum lockd_status started) {
	if (started != LOCKD_OK)
		call->status = started;
	while (started == LOCKD_OK && !call->done)
		process_sleep(5000);
}

static void check_granted(const struct call *call) {
	struct library *library = call->program->library;
	struct named_lease *lease = call->lease;

	TRACE("p%u lease %s holds lock-%u token=%" PRIx64, call->program->process.id, lease->label, lease->lock,
	      call->result.token);
	library->sim->totals.named_leases_granted++;
	library->sim->totals.named_leases_polled += lease->was_queued;
	lease->token = call->result.token;
	extend(call);
	if (!is_believed(library, lease))
		return;
	if (lease->token <= library->tokens[lease->lock])
		verdict_fail(VERDICT_SAFETY, "P2 token-not-greater",
			     "lease %s receives token %" PRIx64 " after %" PRIx64, lease->label, lease->token,
			     library->tokens[lease->lock]);
	library->tokens[lease->lock] = lease->token;
}

/* Under faults, a delayed copy of the request can still take effect, and a waiter can expire. */
static void check_refused(const struct call *call, const struct lockd_lease_request *request) {
	const struct sim *sim = sim_of(call);
	uint64_t allowed = STATUS_NO_REPLY | STATUS(RESTING) | STATUS(HELD);
	bool revoked = is_revoked(call->program->library, call->lease, false);

	if (request->wait_ms != LOCKD_TRY)
		allowed = STATUS_NO_REPLY | (request->flags & LOCKD_UNLESS_RESTING ? STATUS(RESTING) : 0);
	if (request->wait_ms > 0 && sim->now - call->begun >= (sim_usec)request->wait_ms * 800)
		allowed |= request->request_id ? STATUS(QUEUED) : STATUS(WAIT_EXPIRED);
	if (!sim->plan.calm)
		allowed |= STATUS(CANCELLED);
	checker_status(call->program, "lease_acquire", call->status, allowed | (revoked ? STATUS(RECALLED) : 0));
	if (!sim->plan.calm || revoked)
		return;
	if (call->status == LOCKD_QUEUED && !holds_or_waits(sim, call->lease))
		verdict_fail(VERDICT_SAFETY, "P16 lease-not-queued", "lease %s is told QUEUED and is not in the queue",
			     call->lease->label);
	if ((call->status == LOCKD_WAIT_EXPIRED || call->status == LOCKD_HELD) && holds_or_waits(sim, call->lease))
		verdict_fail(VERDICT_SAFETY, "P16 lease-refused-yet-there", "lease %s is refused and still has lock-%u",
			     call->lease->label, call->lease->lock);
}

static void acquire(struct call *call) {
	struct lockd_client *client = call->program->process.client;
	struct program *program = call->program;
	struct named_lease *lease = call->lease;
	const struct lockd_lease_request request = {
		.size = sizeof request,
		.name = name_of(call),
		.label = lease->label,
		.request_id = lease->has_id ? lease->label : NULL,
		.ttl_ms = lease->ttl_ms,
		.wait_ms = lease->wait_ms,
		.flags = lease->flags | LOCKD_LEASE_RELAYED,
		.delay_ms = lease->delay_ms,
		.hold_ms = lease->hold_ms,
	};
	int timeout_ms = program_draw_timeout_ms(program) + (program_chance(program, 80) ? request.wait_ms : 0);
	enum lockd_status started;
	uint64_t number;

	if (program_chance(program, 60)) {
		call->status = lockd_lease_acquire(client, &request, timeout_ms, &call->result);
	} else {
		started = lockd_lease_acquire_async(client, &request, timeout_ms, on_done, call, &number);
		process_sleep(program_draw(program, 1, 50000));
		if (started == LOCKD_OK && !program->exiting && program_chance(program, 30))
			(void)lockd_lease_cancel(client, number);
		await(call, started);
	}
	if (call->status == LOCKD_OK) {
		check_granted(call);
		return;
	}
	check_refused(call, &request);
	lease->was_queued = lease->was_queued || call->status == LOCKD_QUEUED;
	sim_of(call)->totals.named_leases_withdrawn += call->status == LOCKD_WAIT_EXPIRED;
	lease->ended = !lease->has_id || (call->status != LOCKD_QUEUED && call->status != LOCKD_DEADLINE) ||
		       program_chance(program, 15);
}

static void renew(struct call *call) {
	struct lockd_client *client = call->program->process.client;
	struct library *library = call->program->library;
	int timeout_ms = program_draw_timeout_ms(call->program);
	struct named_lease *lease = call->lease;

	if (program_chance(call->program, 60))
		call->status = lockd_lease_renew(client, name_of(call), lease->token, timeout_ms, &call->result);
	else
		await(call, lockd_lease_renew_async(client, name_of(call), lease->token, timeout_ms, on_done, call));
	checker_status(call->program, "lease_renew", call->status,
		       STATUS_NO_REPLY | (is_believed(library, lease) ? 0 : STATUS(NOT_HOLDER)) |
			       (is_revoked(library, lease, false) ? STATUS(RECALLED) : 0));
	if (call->status == LOCKD_OK)
		extend(call);
	library->sim->totals.named_leases_renewed += call->status == LOCKD_OK;
	library->sim->totals.named_leases_lost += call->status == LOCKD_NOT_HOLDER;
	lease->ended = call->status == LOCKD_NOT_HOLDER;
}

static void release(struct call *call) {
	struct lockd_client *client = call->program->process.client;
	uint32_t cooldown_ms = program_chance(call->program, 10) ? program_draw(call->program, 1, 500) : 0;
	int timeout_ms = program_draw_timeout_ms(call->program);
	struct library *library = call->program->library;
	struct named_lease *lease = call->lease;
	bool may_have_ended = lease->releasing;

	lease->releasing = true;
	if (program_chance(call->program, 60))
		call->status = lockd_lease_release(client, name_of(call), lease->token, cooldown_ms, timeout_ms);
	else
		await(call, lockd_lease_release_async(client, name_of(call), lease->token, cooldown_ms, timeout_ms,
						      on_done, call));
	may_have_ended = may_have_ended || lease->valid_until <= library->sim->now || is_revoked(library, lease, true);
	checker_status(call->program, "lease_release", call->status,
		       STATUS_NO_REPLY | (may_have_ended ? STATUS(NOT_HOLDER) : 0));
	lease->ended = call->status == LOCKD_OK || call->status == LOCKD_NOT_HOLDER;
	if (lease->ended && grant_of(library->sim, lease) && grant_of(library->sim, lease)->token == lease->token)
		verdict_fail(VERDICT_SAFETY, "P16 released-yet-held", "lease %s is released and still holds lock-%u",
			     lease->label, lease->lock);
}

static struct named_lease *lease_new(struct program *program) {
	struct library *library = program->library;
	struct named_lease *lease = memory_new(sizeof *lease);
	uint64_t hash;

	*lease = (struct named_lease){
		.lock = program_draw(program, 0, library->sim->plan.locks - 1),
		.has_id = program_chance(program, 50),
		.ttl_ms = program_chance(program, 10) ? 10000 + library->sim->plan.ttl_ms : library->sim->plan.ttl_ms,
		.wait_ms = program_chance(program, 30) ? LOCKD_TRY : (int)program_draw(program, 1, 2500),
		.flags = program_chance(program, 20) ? LOCKD_UNLESS_RESTING : 0,
		.delay_ms = program_chance(program, 20) ? program_draw(program, 1, 1000) : 0,
		.hold_ms = program_chance(program, 10) ? program_draw(program, 1, 1000) : 0,
		.renewals = program_draw(program, 0, program_chance(program, 20) ? 8 : 2),
	};
	(void)snprintf(lease->label, sizeof lease->label, "l%u", ++library->n_sessions);
	hash = XXH3_64bits_withSeed("owner", strlen("owner"), 0);
	hash = XXH3_64bits_withSeed("host", strlen("host"), hash);
	lease->client_hash = XXH3_64bits_withSeed(lease->label, strlen(lease->label), hash) | UINT64_C(1) << 63;
	LIST_INSERT_HEAD(&library->leases, lease, link);
	return lease;
}

static void step(struct program *program) {
	struct library *library = program->library;
	struct call call = {.program = program, .begun = library->sim->now};
	struct named_lease *lease;
	uint32_t n_active = 0;

	LIST_FOREACH (lease, &library->leases, link) {
		check_belief(library, lease);
		n_active += !lease->ended;
		if (!lease->ended && !lease->busy && lease->next_at <= call.begun)
			call.lease = lease;
	}
	if (!call.lease && n_active > library->sim->plan.programs)
		return;
	lease = call.lease = call.lease ? call.lease : lease_new(program);
	lease->busy = true;
	if (lease->token == 0) {
		acquire(&call);
	} else if (lease->renewals > 0) {
		lease->renewals--;
		renew(&call);
	} else if (program_chance(program, 95)) {
		release(&call);
	} else {
		lease->ended = true;
	}
	lease->busy = false;
	/* Some renewals come just before the lease ends, or after it. */
	if (lease->token && !lease->releasing)
		lease->next_at =
			library->sim->now + program_draw(program, 0, program_chance(program, 15) ? 4000000 : 300000);
}

void leases_run(void *argument) {
	struct program *program = argument;

	while (program_is_working(program)) {
		program->n_calling++;
		step(program);
		program->n_calling--;
		process_sleep(program_draw(program, 1, 100000));
	}
}
