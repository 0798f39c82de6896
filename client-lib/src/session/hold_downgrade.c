/* SPDX-License-Identifier: Apache-2.0 */
/* lockd_hold_share(): the downgrade of an exclusive hold to a shared one. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/hold.h"

/* The caller may have timed out, and the hold may have been released. */
static void end_downgrade(struct lockd__request *request, enum lockd_status status) {
	struct lockd_hold *hold =
		lockd__hold_of(request->session, ((const Command__Downgrade *)request->command.body)->target);

	if (!hold)
		return;
	if (hold->downgrade == request)
		hold->downgrade = NULL;
	if (status != LOCKD_OK)
		return;
	if (!request->waiter)
		hold->unreported_from = hold->locks[0].token;
	hold->locks[0].token = request->grant.token;
	hold->keep = false;
	hold->shared = true;
}

static enum lockd_status downgrade(struct lockd_hold *hold, int timeout_ms) {
	struct lockd__request *request = hold->downgrade;
	struct lockd__waiter waiter = {0};

	/* An earlier call timed out. This one reports its result. */
	if (hold->unreported_from) {
		hold->unreported_from = 0;
		return LOCKD_OK;
	}
	if (request && !request->waiter) {
		request->waiter = &waiter;
		return lockd__waiter_wait(hold->client, &waiter, request,
					  lockd__clock_deadline_us(lockd__clock_us(), timeout_ms));
	}
	request = lockd__request_new_command(hold->session, hold->slot, lockd__command_downgrade(hold->sequence));
	if (!request)
		return LOCKD_NO_MEMORY;
	hold->in_doubt = true;
	if (!hold->downgrade)
		hold->downgrade = request;
	request->on_end = end_downgrade;
	return lockd__request_run(hold->session, request, timeout_ms);
}

enum lockd_status lockd_hold_share(struct lockd_hold *hold, int timeout_ms) {
	struct lockd_session *whole;
	enum lockd_status status;

	if (!hold || hold->n > 1 || hold->next_stage || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	whole = hold->whole;
	status = lockd__session_enter(whole);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(hold->session);
	if (status == LOCKD_OK || status == LOCKD_LIMIT)
		status = downgrade(hold, timeout_ms);
	lockd__session_leave(whole);
	return status;
}
