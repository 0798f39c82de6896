/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/queue_only.h"

#include "lockd/node/replica.h"
#include "lockd/state/locks/named_lease.h"

/* Excludes a shared lock and permits, which may be granted although the lock has holders. Also excludes a request that
 * may be refused because of a cooldown or a deadlock. */
static bool take_always_queues(const Command__Take *take) {
	return take->wait_ms >= PENDING_PATIENT_WAIT_MS_MIN && take->n_parts == 1 && take->parts[0]->of <= 1 &&
	       !take->decline_rest && !take->decline_circle;
}

/* A caller abandons its request at the end of each poll. Only the caller knows how long its wait is. */
static bool lease_always_queues(const Command__Lease *lease) {
	if (lease->nonce.len != LIMIT_NONCE_BYTES)
		return false;
	if (lease->action == COMMAND__LEASE__ACTION__ACQUIRE)
		return lease->wait && lease->of <= 1 && !lease->decline_rest;
	return lease->action == COMMAND__LEASE__ACTION__ABANDON;
}

static const ProtobufCBinaryData *find_awaited_name(const Client__Request *request) {
	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_ACQUIRE:
		return request->acquire->wait_ms >= PENDING_PATIENT_WAIT_MS_MIN ? &request->acquire->name : NULL;
	case CLIENT__REQUEST__BODY_TAKE:
		return take_always_queues(request->take) ? &request->take->parts[0]->name : NULL;
	case CLIENT__REQUEST__BODY_LEASE: return lease_always_queues(request->lease) ? &request->lease->name : NULL;
	default: return NULL;
	}
}

/* The holder of a cached lock is recalled as soon as a waiter has queued. */
static bool blocks_waiters(const struct replica *replica, struct node_bytes name, struct state_lock *ret_lock) {
	return state_get_lock(replica->state, name.bytes, name.n, ret_lock) && !ret_lock->terms.keep;
}

struct node_bytes queue_only_find_name(const struct replica *replica, const Client__Request *request) {
	const ProtobufCBinaryData *awaited = request->park ? NULL : find_awaited_name(request);
	struct node_bytes name;
	struct state_lock lock;

	if (!awaited)
		return (struct node_bytes){0};
	name = (struct node_bytes){.bytes = awaited->data, .n = awaited->len};
	if (!blocks_waiters(replica, name, &lock) || (request->session && lock.holder == request->session->opened))
		return (struct node_bytes){0};
	return name;
}

bool queue_only_still_applies(const struct replica *replica, struct node_bytes name, const uint8_t *nonce) {
	Command__Lease lease = COMMAND__LEASE__INIT;
	struct state_session session;
	struct state_lock lock;

	if (!blocks_waiters(replica, name, &lock))
		return false;
	if (!nonce)
		return true;
	/* Once a lease holds its lock, its acquire is the claim, for which the caller waits. */
	lease.nonce = (ProtobufCBinaryData){.len = LIMIT_NONCE_BYTES, .data = (uint8_t *)nonce};
	lease.name = (ProtobufCBinaryData){.len = name.n, .data = (uint8_t *)name.bytes};
	return !state_get_session(replica->state, state_find_lease(replica->state, &lease), &session) ||
	       session.held == 0;
}
