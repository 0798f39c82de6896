/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/direct_wait.h"

#include "client-lib/src/client.h"

#include <stdlib.h>

void lockd__direct_wait_done(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	struct lockd__direct_wait *wait = user;

	wait->done(wait->user, status, grant);
	free(wait);
}

void lockd__direct_wait_hold_done(void *user, enum lockd_status status, struct lockd_hold *hold) {
	struct lockd__direct_wait *wait = user;

	wait->hold_done(wait->user, status, hold);
	free(wait);
}

bool lockd__direct_wait_is_active(const struct lockd__request *request) {
	const struct lockd__direct_wait *wait = request->user;

	return (request->done == lockd__direct_wait_done || request->hold_done == lockd__direct_wait_hold_done) &&
	       !wait->has_left;
}

bool lockd__direct_wait_deliver(const struct lockd__request *request) {
	struct lockd__direct_wait *wait = request->user;
	bool is_hold = request->hold_done == lockd__direct_wait_hold_done;

	if (!lockd__direct_wait_is_active(request))
		return false;
	wait->waiter.hold = is_hold ? request->as.acquire.hold : NULL;
	wait->waiter.status = request->status;
	wait->waiter.grant = request->grant;
	wait->waiter.done = true;
	lockd__driver_signal(&wait->waiter.cond);
	return true;
}
