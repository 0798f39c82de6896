/* SPDX-License-Identifier: Apache-2.0 */
/* Hands a lock from one lease by name to the next in one commit (docs/adr/0032-leases-by-name.md). When the release
 * arrives, the leader asks the next waiter's caller to repeat its acquire. That acquire follows the release in the same
 * entry, and so claims the grant. If it is late, the release proceeds alone. */
#ifndef LOCKD_NODE_WRITE_EARLY_CLAIM_H
#define LOCKD_NODE_WRITE_EARLY_CLAIM_H

#include "api/command.pb-c.h"
#include "lockd/state/state.h"

struct replica;

/* If the command frees a lock for such a waiter, asks for the claim and returns the waiter's session. Otherwise 0. */
state_session_id early_claim_request(struct replica *replica, const Command__Lease *lease);

/* Whether no command of that session has arrived yet. `claimant` points to the bytes of its ID. */
bool early_claim_is_awaited(const struct replica *replica, const uint8_t *claimant);

#endif
