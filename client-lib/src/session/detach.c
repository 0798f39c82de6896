/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/detach.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

static void withdraw(struct lockd_session *part) {
	struct lockd__request *request;

	if (part->opened > 0 || part->slot != LOCKD__NO_SLOT) {
		lockd__requests_withdraw(part->client, part, LOCKD_CLOSED);
		lockd__holds_give_back(part);
		lockd__signals_update_session(part);
		return;
	}
	/* A new sub-session has sent nothing but its OPEN. */
	while ((request = TAILQ_FIRST(&part->requests)))
		lockd__request_finish(part->client, request, LOCKD_CLOSED, 0, 0);
}

/* An expired session that has migrated cannot send its requests, because it is not looked up. */
static bool is_ready(struct lockd_session *whole) {
	const struct lockd__request *request;

	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part)) {
		if (part->opened == 0 && part->state == LOCKD_EXPIRED)
			continue;
		TAILQ_FOREACH (request, &part->requests, member)
			if (request->kind == LOCKD__RELEASE || request->kind == LOCKD__CANCEL ||
			    lockd__request_is_entrust(request))
				return false;
	}
	return true;
}

enum lockd_status lockd__detach_prepare(struct lockd_session *whole, int64_t deadline_us) {
	struct lockd_client *client = whole->client;

	whole->detaching = true;
	if (whole->n_changes > 0)
		TAILQ_REMOVE(&client->changed, whole, changed);
	whole->n_changes = 0;
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		withdraw(part);
	/* A grant that has not been reported yet is released when its call returns, or its callback runs. */
	lockd__session_await_callers(whole);
	while (!is_ready(whole) && !client->handle.closing && lockd__clock_us() < deadline_us &&
	       lockd__clock_us() < whole->lease_us)
		lockd__driver_wait(client, &whole->resolved,
				   deadline_us < whole->lease_us ? deadline_us : whole->lease_us);
	if (is_ready(whole))
		return LOCKD_OK;
	LIST_INSERT_HEAD(&client->detaches, whole, detach);
	atomic_store_explicit(&client->nowait.used, true, memory_order_relaxed); /* an exit waits for it */
	if (client->handle.closing)
		return LOCKD_CLOSED;
	return lockd__clock_us() >= whole->lease_us ? LOCKD_SESSION_EXPIRED : LOCKD_DEADLINE;
}

void lockd__detaches_tick(struct lockd_client *client) {
	struct lockd_session *whole, *next;

	LIST_FOREACH_SAFE(whole, &client->detaches, detach, next) {
		if (!is_ready(whole))
			continue;
		lockd__session_discard(whole);
		lockd__driver_signal(&client->nowait.ended);
	}
}
