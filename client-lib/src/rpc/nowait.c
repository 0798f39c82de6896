/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/nowait.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

static struct lockd__requests *list_of(struct lockd_client *client, const struct lockd__request *request) {
	return request->session ? &client->nowait.releases : &client->nowait.closes;
}

void lockd__nowait_add(struct lockd_client *client, struct lockd__request *request, uint32_t slot) {
	request->nowait.registered = true;
	request->nowait.slot = slot;
	TAILQ_INSERT_TAIL(list_of(client, request), request, nowait.in_client);
	if (!request->session)
		return;
	atomic_store_explicit(&client->nowait.used, true, memory_order_relaxed);
	TAILQ_INSERT_TAIL(&request->session->whole->nowait.releases, request, nowait.in_session);
	request->session->whole->nowait.n++;
}

void lockd__nowait_remove(struct lockd_client *client, struct lockd__request *request) {
	request->nowait.registered = false;
	TAILQ_REMOVE(list_of(client, request), request, nowait.in_client);
	if (request->session) {
		TAILQ_REMOVE(&request->session->whole->nowait.releases, request, nowait.in_session);
		request->session->whole->nowait.n--;
	}
	lockd__driver_signal(&client->nowait.ended);
	/* The delayed requests are sent after every reply, but this request has ended without one. */
	if (request->grant.revision == 0 && lockd__request_any_waits(client))
		lockd__client_kick(client);
}

const struct lockd__request *lockd__nowait_last(const struct lockd_session *part) {
	const struct lockd__request *release, *last = NULL;

	TAILQ_FOREACH (release, &part->whole->nowait.releases, nowait.in_session)
		if (release->session == part)
			last = release;
	return last;
}

void lockd__nowait_note_sent(const struct lockd__request *request, bool alone) {
	struct lockd__nowait_session *nowait = request->session ? &request->session->whole->nowait : NULL;

	if (!nowait)
		return;
	if (request->nowait.registered) {
		request->session->client->handle.output_delayable = alone && nowait->followed;
		nowait->sent_us = request->sent_us;
		nowait->followed = false;
	} else if (request->kind == LOCKD__ACQUIRE && request->as.acquire.pipelined &&
		   request->sent_us - nowait->sent_us < LOCKD__NOWAIT_DELAY_US) {
		nowait->followed = true;
	}
}

/* ---- Ordering --------------------------------------------------------------------------------------------------- */

/* A CLOSE is retried indefinitely, but its session expires anyway after the lease. */
static bool is_relevant(const struct lockd__request *close) {
	return lockd__clock_us() < close->as.close.lease_us;
}

static bool can_pipeline(const struct lockd__request *earlier, const struct lockd__request *request) {
	return request->kind == LOCKD__ACQUIRE && earlier->state == LOCKD__SENT && earlier->home == request->home;
}

/* Searches for an unconfirmed request that must take effect before this request of a session. */
static bool follows_any(const struct lockd__request *request, bool unless_pipelined) {
	const struct lockd__request *earlier;

	TAILQ_FOREACH (earlier, &request->session->whole->nowait.releases, nowait.in_session) {
		if (earlier->order > request->order)
			break;
		if (!unless_pipelined || !can_pipeline(earlier, request))
			return true;
	}
	/* lockd_run() closes a session whose release is unconfirmed. */
	TAILQ_FOREACH (earlier, &request->session->client->nowait.closes, nowait.in_client)
		if (earlier->order < request->order && request->slot != LOCKD__NO_SLOT &&
		    earlier->nowait.slot == request->slot && is_relevant(earlier) &&
		    (!unless_pipelined || !can_pipeline(earlier, request)))
			return true;
	return false;
}

static bool is_visible_to(const struct lockd__request *earlier, const struct lockd__request *read) {
	if (earlier->nowait.slot == LOCKD__NO_SLOT)
		return earlier->home == read->home;
	if (read->slot == LOCKD__NO_SLOT)
		return lockd__group_of_slot(read->home->client, earlier->nowait.slot) == read->home;
	return earlier->nowait.slot == read->slot;
}

static bool delays_read(const struct lockd__request *read) {
	const struct lockd__nowait_client *nowait = &read->home->client->nowait;
	const struct lockd__request *earlier;

	TAILQ_FOREACH (earlier, &nowait->releases, nowait.in_client)
		if (earlier->order < read->order && is_visible_to(earlier, read))
			return true;
	TAILQ_FOREACH (earlier, &nowait->closes, nowait.in_client)
		if (earlier->order < read->order && is_visible_to(earlier, read) && is_relevant(earlier))
			return true;
	return false;
}

/* Releases, cancellations and the library's own commands, which have no number, never wait. */
bool lockd__nowait_delays(const struct lockd__request *request) {
	switch (request->kind) {
	case LOCKD__ACQUIRE:
	case LOCKD__COMMAND: return request->number && !request->sequence && follows_any(request, true);
	case LOCKD__SHOW:
	case LOCKD__LIST: return request->as.read.level != LOCKD_READ_STALE && delays_read(request);
	case LOCKD__QUERY: return request->slot != LOCKD__NO_SLOT && delays_read(request);
	default: return false;
	}
}

bool lockd__nowait_precedes(const struct lockd__request *acquire) {
	return follows_any(acquire, false);
}

/* A leader replies in log order, so the release's reply came first if it ran first. That evidence is missing if the
 * result was stored by an earlier transmission, or if the two replies come from different groups. */
bool lockd__nowait_may_explain(const struct lockd__request *acquire, enum lockd_status status) {
	if (!acquire->in_doubt && acquire->map_changes == acquire->session->client->map.changes)
		return false;
	return status == LOCKD_HELD || status == LOCKD_WAIT_EXPIRED || status == LOCKD_DEADLOCK ||
	       status == LOCKD_LIMIT;
}

/* ---- Waiting ---------------------------------------------------------------------------------------------------- */

void lockd__nowait_throttle(struct lockd_session *whole, int64_t deadline_us) {
	while (whole->nowait.n > LIMIT_SEQUENCE_WINDOW && !whole->detaching && lockd__clock_us() < deadline_us)
		lockd__driver_wait(whole->client, &whole->resolved, deadline_us);
}

/* Closing a session replaces its releases with newer requests, so every CLOSE counts. */
static bool has_unconfirmed(const struct lockd_client *client, uint64_t order_end) {
	const struct lockd__request *request = TAILQ_FIRST(&client->nowait.releases);
	const struct lockd_session *session;

	if (request && request->order < order_end)
		return true;
	LIST_FOREACH (session, &client->detaches, detach)
		if (session->state != LOCKD_EXPIRED)
			return true;
	TAILQ_FOREACH (request, &client->nowait.closes, nowait.in_client)
		if (is_relevant(request))
			return true;
	return false;
}

void lockd__nowait_drain(struct lockd_client *client, int64_t deadline_us) {
	uint64_t order_end = client->next_order;

	while (has_unconfirmed(client, order_end) && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &client->nowait.ended, deadline_us);
}
