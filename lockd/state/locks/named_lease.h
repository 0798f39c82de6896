/* SPDX-License-Identifier: Apache-2.0 */
/* Queries about leases by name (docs/adr/0032-leases-by-name.md). */
#ifndef LOCKD_STATE_LOCKS_NAMED_LEASE_H
#define LOCKD_STATE_LOCKS_NAMED_LEASE_H

#include "api/command.pb-c.h"
#include "lockd/state/state.h"

/* Returns the session of the lease that the command addresses, or 0 if there is none. */
state_session_id state_find_lease(const struct state *state, const Command__Lease *lease);

/* Whether leases hold the command's lock in shared mode with its token, which then does not identify one of them. */
bool state_lease_token_is_shared(const struct state *state, const Command__Lease *lease);

/* Identifies the library call of an ACQUIRE or ABANDON. `ret_key` has LIMIT_NONCE_BYTES. Without a call, as with
 * LOCKD_LEASE_ONCE, it is the nonce. */
void state_lease_call_key(const Command__Lease *lease, uint8_t *ret_key);

#endif
