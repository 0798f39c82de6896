/* SPDX-License-Identifier: Apache-2.0 */
/* What a node remembers of recent requests for leases by name, so that a late or repeated copy cannot take effect.
 * recent_nonces.h bounds how long it remembers them.
 *
 * Three kinds of keys identify a request. A lease's nonce comes from its request ID. A call key identifies one call of an
 * acquire with that nonce. Request.lease_once identifies a request that must take effect at most once. */
#ifndef LOCKD_NODE_BASE_RECENT_LEASES_H
#define LOCKD_NODE_BASE_RECENT_LEASES_H

#include "api/client.pb-c.h"
#include "lockd/node/base/recent_nonces.h"

struct replica;
struct state_outcome;

/* Starts zeroed. Only recent_leases.c uses the members. */
struct recent_leases {
	struct recent_nonces withdrawn; /* nonces */
	struct recent_nonces executed;  /* lease_once, and the keys of calls that have found their lease */
	struct recent_nonces refused;   /* lease_once of acquires that found their lock unavailable */
	struct recent_nonces retired;   /* nonces of released leases, and keys of abandoned calls */
	struct recent_nonces admitted;  /* lease_once of the acquires that this node has queued as a leader */
};

void recent_leases_deinit(struct recent_leases *recent);

/* Takes STATE_WITHDRAWN, STATE_EXECUTED, STATE_REFUSED or STATE_RETIRED. Every replica applies them. */
void recent_leases_note_outcome(const struct replica *replica, const struct state_outcome *outcome);
/* The leader notes these two before they are in the log. */
void recent_leases_note_withdrawal(const struct replica *replica, const uint8_t *nonce);
void recent_leases_note_admitted(const struct replica *replica, const Client__Request *request);

bool recent_leases_was_withdrawn(const struct replica *replica, const uint8_t *nonce);

/* The next three ask about another copy of a request that has lease_once. */
bool recent_leases_was_executed(const struct replica *replica, const Client__Request *request);
bool recent_leases_was_refused(const struct replica *replica, const Client__Request *request);
/* Counts only this term of the leader, and this generation of the slot, because a pending command ends with them. */
bool recent_leases_was_admitted(const struct replica *replica, const Client__Request *request);

/* The next two ask about an acquire that has a call. */
bool recent_leases_call_was_abandoned(const struct replica *replica, const Command__Lease *acquire);
/* Whether the call has found a lease, and a lease with its nonce has been released. */
bool recent_leases_call_was_released(const struct replica *replica, const Command__Lease *acquire);

#endif
