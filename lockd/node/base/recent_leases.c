/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/recent_leases.h"

#include "lockd/node/replica.h"
#include "lockd/state/locks/named_lease.h"

#include <assert.h>
#include <string.h>

static struct recent_leases *recent_of(const struct replica *replica) {
	return &replica->node->recent_leases;
}

static void add(const struct replica *replica, struct recent_nonces *set, const uint8_t *key) {
	recent_nonces_add(set, key, replica->node->clocks.mono);
}

static bool contains(const struct replica *replica, struct recent_nonces *set, const uint8_t *key) {
	return recent_nonces_contain(set, key, replica->node->clocks.mono);
}

static const uint8_t *once_key(const Client__Request *request) {
	assert(request->lease_once.len == LIMIT_NONCE_BYTES);
	return request->lease_once.data;
}

static const uint8_t *admission_key(const struct replica *replica, const Client__Request *request, uint64_t key[2]) {
	static_assert(2 * sizeof *key == LIMIT_NONCE_BYTES, "a key is as long as a nonce");
	memcpy(key, once_key(request), LIMIT_NONCE_BYTES);
	key[0] ^= replica->status.term;
	key[1] ^= (uint64_t)request->stay << 32 | replica->group;
	return (const uint8_t *)key;
}

static const uint8_t *call_key(const Command__Lease *acquire, uint8_t key[LIMIT_NONCE_BYTES]) {
	assert(acquire->call > 0 && acquire->nonce.len == LIMIT_NONCE_BYTES);
	state_lease_call_key(acquire, key);
	return key;
}

void recent_leases_deinit(struct recent_leases *recent) {
	recent_nonces_deinit(&recent->withdrawn);
	recent_nonces_deinit(&recent->executed);
	recent_nonces_deinit(&recent->refused);
	recent_nonces_deinit(&recent->retired);
	recent_nonces_deinit(&recent->admitted);
}

void recent_leases_note_outcome(const struct replica *replica, const struct state_outcome *outcome) {
	struct recent_leases *recent = recent_of(replica);

	switch (outcome->kind) {
	case STATE_WITHDRAWN: add(replica, &recent->withdrawn, outcome->value.bytes); break;
	case STATE_EXECUTED: add(replica, &recent->executed, outcome->value.bytes); break;
	case STATE_REFUSED: add(replica, &recent->refused, outcome->value.bytes); break;
	case STATE_RETIRED: add(replica, &recent->retired, outcome->value.bytes); break;
	default: assert(false);
	}
}

void recent_leases_note_withdrawal(const struct replica *replica, const uint8_t *nonce) {
	add(replica, &recent_of(replica)->withdrawn, nonce);
}

void recent_leases_note_admitted(const struct replica *replica, const Client__Request *request) {
	uint64_t key[2];

	add(replica, &recent_of(replica)->admitted, admission_key(replica, request, key));
}

bool recent_leases_was_withdrawn(const struct replica *replica, const uint8_t *nonce) {
	return contains(replica, &recent_of(replica)->withdrawn, nonce);
}

bool recent_leases_was_executed(const struct replica *replica, const Client__Request *request) {
	return contains(replica, &recent_of(replica)->executed, once_key(request));
}

bool recent_leases_was_refused(const struct replica *replica, const Client__Request *request) {
	return contains(replica, &recent_of(replica)->refused, once_key(request));
}

bool recent_leases_was_admitted(const struct replica *replica, const Client__Request *request) {
	uint64_t key[2];

	return contains(replica, &recent_of(replica)->admitted, admission_key(replica, request, key));
}

bool recent_leases_call_was_abandoned(const struct replica *replica, const Command__Lease *acquire) {
	uint8_t key[LIMIT_NONCE_BYTES];

	return contains(replica, &recent_of(replica)->retired, call_key(acquire, key));
}

bool recent_leases_call_was_released(const struct replica *replica, const Command__Lease *acquire) {
	uint8_t key[LIMIT_NONCE_BYTES];

	return contains(replica, &recent_of(replica)->retired, acquire->nonce.data) &&
	       contains(replica, &recent_of(replica)->executed, call_key(acquire, key));
}
