/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/resumption.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <sys/param.h>

/* A deferred grant blocks other clients while its own group renews it, so it waits for the other leases for one TTL.
 * A waiter that an operator has ended (`taken`) must get the result of its cancellation, or it would queue again. */
static bool keeps_place(const struct lockd__request *request) {
	if (request->kind != LOCKD__ACQUIRE || (request->as.acquire.cancel && !request->as.acquire.taken))
		return false;
	return lockd__clock_us() < request->as.acquire.resume_until_us;
}

bool lockd__resumption_is_allowed(struct lockd_session *whole) {
	const struct lockd__request *request;
	bool waits = false;

	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part)) {
		if (!lockd__part_holds_nothing(part))
			return false;
		TAILQ_FOREACH (request, &part->requests, member)
			waits = waits || keeps_place(request);
	}
	/* A lease of 0 was ended for lack of memory. */
	return waits && whole->lease_us > 0 && !lockd__client_is_shut_out(whole->client) &&
	       !lockd__client_is_cluster_replaced(whole->client);
}

bool lockd__resumption_defers_grant(struct lockd__request *acquire) {
	struct lockd_session *whole = acquire->session->whole;
	const int64_t now_us = lockd__clock_us();
	const int64_t lease_us = MIN(lockd__session_lease_us(whole), acquire->session->lease_us);

	if (now_us < lease_us - lockd__signal_margin_us(whole) || !lockd__resumption_is_allowed(whole))
		return false;
	acquire->as.acquire.resume_until_us =
		MIN(acquire->as.acquire.resume_until_us, now_us + (int64_t)whole->ttl_ms * 1000);
	return true;
}
