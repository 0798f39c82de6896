/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/reference_model/model_lease.h"

#include "tests/sim/reference_model/model_lock.h"
#include "tests/sim/sim.h"

#include <string.h>

static struct model_session *find_lease(const struct model *model, uint32_t at, const Command__Lease *lease) {
	const struct model_lock *lock = &model->locks[at];

	for (size_t i = 0; i < model->n_sessions && lease->nonce.len > 0; i++) {
		struct model_session *session = model->sessions[i];

		if (session->live && model_is_lease(session) &&
		    memcmp(session->nonce, lease->nonce.data, LIMIT_NONCE_BYTES) == 0)
			return session;
	}
	if (lock->n_grants == 1 && lock->grants[0].token == lease->token && model_is_lease(lock->grants[0].session))
		return lock->grants[0].session;
	return NULL;
}

static struct model_session *open_lease(struct sim *sim, uint32_t at, const Command__Lease *lease) {
	Command__Guest guest = {.slot = model_slot_of(at), .stay = UINT32_MAX};
	Command__Open open = {.nonce = lease->nonce,
			      .ttl_ms = lease->queue_ttl_ms,
			      .owner = lease->owner,
			      .host = lease->host,
			      .label = lease->label,
			      .guest = &guest};
	Command__Part part = {.name = lease->name}, *parts[] = {&part};
	Command__Take take = {.n_parts = 1,
			      .parts = parts,
			      .value = lease->value,
			      .wait_ms = lease->wait ? UINT32_MAX : 0,
			      .delay_ms = lease->delay_ms,
			      .hold_ms = lease->hold_ms,
			      .decline_rest = lease->decline_rest};
	struct model_session *session = model_new_session(&sim->model, "", &open);

	session->undelivered = true;
	session->ttl_version = sim->model.version >= STATE_MACHINE_VERSION_UPDATES;
	model_take(sim, session, 1, &take);
	return session;
}

static void abandon(struct model_session *session, const Command__Lease *lease) {
	session->ttl_version += !session->undelivered;
	session->undelivered = session->abandoned = true;
	if (session->ttl_ms > lease->queue_ttl_ms)
		session->ttl_ms = lease->queue_ttl_ms;
}

/* Applies an ACQUIRE, a RENEW or an ABANDON to a lease that is not revoked. Returns false if the command is refused. */
static bool restart(struct sim *sim, uint32_t at, struct model_session *session, const Command__Lease *lease) {
	bool versioned = sim->model.version >= STATE_MACHINE_VERSION_UPDATES || session->ttl_version > 0;
	uint32_t ttl_ms = session->ttl_ms;

	if (session->abandoned && session->call == lease->call)
		return false;
	if (lease->action == COMMAND__LEASE__ACTION__ABANDON) {
		if (session->call != lease->call)
			return false;
		abandon(session, lease);
		return true;
	}
	if (lease->action == COMMAND__LEASE__ACTION__ACQUIRE ? lease->ttl_ms > ttl_ms
							     : lease->ttl_version > 0 && lease->ttl_ms > 0)
		ttl_ms = lease->ttl_ms;
	if (lease->ttl_version > 0 && lease->ttl_version != session->ttl_version && ttl_ms != session->ttl_ms)
		return false;
	if (session->undelivered)
		session->call = lease->call;
	else if (!lease->deferred && session->call != lease->call)
		session->call = 0;
	session->abandoned = false;
	if (!lease->deferred && model_grant_of(&sim->model.locks[at], session, 1)) {
		session->undelivered = false;
		session->ttl_ms = ttl_ms;
		session->ttl_version += versioned;
	}
	return true;
}

void model_lease_apply(struct sim *sim, uint64_t term, const Command__Lease *lease) {
	uint32_t at = model_lock_of(lease->name.data, lease->name.len);
	struct model_session *session = find_lease(&sim->model, at, lease);

	if (lease->action == COMMAND__LEASE__ACTION__DECLARE)
		return;
	if (!session && lease->action == COMMAND__LEASE__ACTION__ACQUIRE)
		session = open_lease(sim, at, lease);
	if (!session)
		return;
	if (lease->action == COMMAND__LEASE__ACTION__RELEASE) {
		model_give(sim, session, 2, &(Command__Give){.target = 1, .rest_ms = lease->rest_ms});
		model_leave_queues(sim, session);
		return;
	}
	if (model_is_barred(&sim->model, session) || !restart(sim, at, session, lease))
		return;
	if (sim->model.version >= STATE_MACHINE_VERSION_UPDATES)
		session->marks = 0;
	checker_session_opened(sim, term, session->id);
}

void model_leases_end(struct sim *sim) {
	for (size_t i = 0; i < sim->model.n_sessions && sim->plan.leases; i++) {
		struct model_session *session = sim->model.sessions[i];

		if (!session->live || !model_is_lease(session) ||
		    model_holds_or_waits(&sim->model, UINT32_MAX, session))
			continue;
		session->live = false;
		session->ended_at = sim->now;
	}
}
