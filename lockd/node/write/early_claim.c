/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/early_claim.h"

#include "lockd/node/replica.h"

#include <string.h>

static bool has_no_command(const struct replica *replica, state_session_id session) {
	const struct lease *timer = lease_find(&replica->leases, session);

	return timer && timer->commands == 0;
}

static bool frees_lock(const struct replica *replica, const Command__Lease *lease) {
	struct state_lock lock;

	return lease->action == COMMAND__LEASE__ACTION__RELEASE && lease->nonce.len == 0 && lease->rest_ms == 0 &&
	       state_get_lock(replica->state, lease->name.data, lease->name.len, &lock) && lock.waiting > 0 &&
	       lock.grants == 1 && lock.token == lease->token;
}

state_session_id early_claim_request(struct replica *replica, const Command__Lease *lease) {
	struct state_session session;
	struct state_seat waiter;

	if (!frees_lock(replica, lease) ||
	    !state_next_waiter(replica->state, lease->name.data, lease->name.len, 0, &waiter) ||
	    !state_get_session(replica->state, waiter.session, &session) || session.abandoned ||
	    !has_no_command(replica, waiter.session))
		return 0;
	return seat_request_claim(replica, &waiter) ? waiter.session : 0;
}

bool early_claim_is_awaited(const struct replica *replica, const uint8_t *claimant) {
	state_session_id session;

	memcpy(&session, claimant, sizeof session);
	return has_no_command(replica, session);
}
