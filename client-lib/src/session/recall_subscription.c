/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/recall_subscription.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/grant_recall.h"

#include "api/frame.h"

enum { RETRY_US = 50 * 1000, REFUSED_US = 1000 * 1000 };

static int compare_frames(const struct lockd_session *a, const struct lockd_session *b) {
	return (a->attention.frame_id > b->attention.frame_id) - (a->attention.frame_id < b->attention.frame_id);
}

static int compare_pages(const struct lockd_session *a, const struct lockd_session *b) {
	return (a->attention.page_id > b->attention.page_id) - (a->attention.page_id < b->attention.page_id);
}

RB_GENERATE_INTERNAL(lockd__attending_frames, lockd_session, attention.by_frame, compare_frames,
		     __attribute__((unused)) static)
RB_GENERATE_INTERNAL(lockd__attending_pages, lockd_session, attention.by_page, compare_pages,
		     __attribute__((unused)) static)

/* Every reply passes through here, so these searches avoid building a whole session as the key. */
static struct lockd_session *find_by_frame(struct lockd_client *client, uint64_t id) {
	struct lockd_session *session = RB_ROOT(&client->attending.by_frame);

	while (session && session->attention.frame_id != id)
		session = id < session->attention.frame_id ? RB_LEFT(session, attention.by_frame)
							   : RB_RIGHT(session, attention.by_frame);
	return session;
}

static struct lockd_session *find_by_page(struct lockd_client *client, uint64_t id) {
	struct lockd_session *session = RB_ROOT(&client->attending.by_page);

	while (session && session->attention.page_id != id)
		session = id < session->attention.page_id ? RB_LEFT(session, attention.by_page)
							  : RB_RIGHT(session, attention.by_page);
	return session;
}

/* ---- Subscribing ------------------------------------------------------------------------------------------------ */

static void forget_page(struct lockd_session *session) {
	if (session->attention.page_id)
		RB_REMOVE(lockd__attending_pages, &session->client->attending.by_page, session);
	session->attention.page_id = 0;
}

void lockd__recall_resubscribe(struct lockd_session *session) {
	struct lockd__attending *attending = &session->client->attending;

	if (!session->attention.connection)
		return;
	forget_page(session);
	RB_REMOVE(lockd__attending_frames, &attending->by_frame, session);
	session->attention.connection = NULL;
	session->attention.revision = 0;
	TAILQ_INSERT_TAIL(&attending->unsent, session, attention.unsent);
	lockd__client_kick(session->client);
}

void lockd__recall_subscribe(struct lockd_session *session) {
	if (session->attention.wanted)
		return;
	session->attention.wanted = true;
	TAILQ_INSERT_TAIL(&session->client->attending.unsent, session, attention.unsent);
	lockd__client_kick(session->client);
}

void lockd__recall_check_grant(struct lockd_session *session, uint64_t revision) {
	if (session->attention.revision > 0 && revision <= session->attention.revision)
		lockd__recall_resubscribe(session);
}

void lockd__recall_retry_now(struct lockd_session *session) {
	if (session->attention.retry_us == 0)
		return;
	session->attention.retry_us = 0;
	lockd__client_kick(session->client);
}

void lockd__attend_end(struct lockd_session *session) {
	lockd__recall_resubscribe(session);
	if (session->attention.wanted)
		TAILQ_REMOVE(&session->client->attending.unsent, session, attention.unsent);
	session->attention = (struct lockd__attention){0};
}

static void request_page(struct lockd_session *session, uint64_t after) {
	struct lockd_client *client = session->client;
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__SessionId id = CLIENT__SESSION_ID__INIT;
	Client__Attend attend = CLIENT__ATTEND__INIT;
	Client__HeldPage page = CLIENT__HELD_PAGE__INIT;

	id.epoch = session->epoch;
	id.group = session->group;
	id.opened = session->opened;
	page.after = after;
	request.session = &id;
	request.held_page = &page;
	request.body_case = CLIENT__REQUEST__BODY_ATTEND;
	request.attend = &attend;
	session->attention.page_id = client->handle.next_frame_id++;
	RB_INSERT(lockd__attending_pages, &client->attending.by_page, session);
	lockd__connection_send(session->attention.connection, FRAME_REQUEST, session->attention.page_id, &request.base);
}

int64_t lockd__attend_flush(struct lockd_client *client, int64_t now_us) {
	struct lockd_session *session, *next;
	int64_t next_us = LOCKD__NEVER;

	TAILQ_FOREACH_SAFE (session, &client->attending.unsent, attention.unsent, next) {
		struct lockd__attention *attention = &session->attention;
		struct lockd__connection *leader;

		if (session->closing || session->state == LOCKD_EXPIRED || session->opened == 0)
			continue;
		if (attention->retry_us > now_us) {
			next_us = attention->retry_us < next_us ? attention->retry_us : next_us;
			continue;
		}
		leader = lockd__leader_connection(lockd__session_group(session));
		if (!leader)
			continue;
		TAILQ_REMOVE(&client->attending.unsent, session, attention.unsent);
		/* After a failover, a session without locks costs the leader nothing. Its next grant subscribes it. */
		attention->wanted = session->grants.n > 0 || session->whole->has_had_holds || attention->inheriting ||
				    !TAILQ_EMPTY(&session->requests);
		if (!attention->wanted)
			continue;
		attention->connection = leader;
		request_page(session, 0);
		attention->frame_id = attention->page_id;
		RB_INSERT(lockd__attending_frames, &client->attending.by_frame, session);
	}
	return next_us;
}

void lockd__attend_put_back(struct lockd_client *client, const struct lockd__group *group,
			    const struct lockd__connection *connection) {
	struct lockd_session *session, *next;

	RB_FOREACH_SAFE (session, lockd__attending_frames, &client->attending.by_frame, next)
		if ((!group || lockd__session_group(session) == group) &&
		    (!connection || session->attention.connection == connection))
			lockd__recall_resubscribe(session);
}

/* ---- Replies and events ----------------------------------------------------------------------------------------- */

/* Replies arrive in order, so a page covers every grant that the client has received before it. */
static void take_page(struct lockd_session *session, const Client__Reply *reply, bool first) {
	struct lockd__attention *attention = &session->attention;

	if (first)
		attention->listing = attention->frame_id;
	attention->revision = reply->revision;
	if (attention->inheriting && !lockd__holds_inherit(session, reply)) {
		lockd__session_give_up(session);
		return;
	}
	lockd__holds_confirm(session, reply);
	lockd__grants_confirm(session, reply);
	if (reply->more && reply->n_held > 0) {
		request_page(session, reply->held[reply->n_held - 1]->sequence);
		return;
	}
	lockd__holds_revoke_unlisted(session);
	lockd__grants_revoke_unlisted(session);
	attention->inheriting = false;
	lockd__driver_signal(&session->whole->resolved);
}

static void take_refusal(struct lockd_session *session, struct lockd__connection *connection,
			 const Client__Reply *reply) {
	lockd__recall_resubscribe(session);
	if (reply->status == LOCKD_NOT_LEADER || reply->status == LOCKD_LEADER_CHANGED) {
		session->attention.retry_us = 0;
		lockd__leader_refused(lockd__session_group(session), connection, reply);
	} else if (reply->status != LOCKD_MOVED) {
		int64_t range_us = reply->status == LOCKD_BUSY ? RETRY_US : REFUSED_US;

		session->attention.retry_us =
			lockd__clock_us() + range_us + lockd__client_jitter_us(session->client, range_us);
	}
}

bool lockd__attend_answered(struct lockd_client *client, struct lockd__connection *connection, uint64_t frame_id,
			    const Client__Reply *reply) {
	struct lockd_session *paged = find_by_page(client, frame_id);
	struct lockd_session *session = paged ? paged : find_by_frame(client, frame_id);

	if (!session || session->attention.connection != connection)
		return false;
	if (reply->status != LOCKD_OK) {
		take_refusal(session, connection, reply);
	} else if (paged && !session->closing) {
		forget_page(session);
		take_page(session, reply, frame_id == session->attention.frame_id);
	}
	return true;
}

/* The program cannot release a lock of a multi-lock request that still waits, so its whole session would expire. */
static void note_seizure(struct lockd_session *session, uint64_t sequence) {
	const struct lockd_hold *hold = lockd__hold_of(session, sequence);
	struct lockd__request *request = hold ? hold->request : lockd__window_find(&session->window, sequence);

	if (hold && hold->first)
		hold->first->seized = true;
	if (request && request->kind == LOCKD__ACQUIRE && request->as.acquire.hold &&
	    (request->as.acquire.stages || request->as.acquire.hold->n > 1))
		lockd__request_cancel(session->client, request);
}

bool lockd__attend_event(struct lockd_client *client, uint64_t frame_id, const Client__Event *event) {
	enum lockd_recall recall = event->kind == CLIENT__EVENT__KIND__BROKEN ? LOCKD_TAKEN : LOCKD_WANTED;
	struct lockd_session *session = find_by_frame(client, frame_id);
	struct lockd__request *request;

	if (!session)
		return false;
	if (event->seized && !session->closing)
		note_seizure(session, event->sequence);
	if (session->closing || lockd__hold_notify(session, event->sequence, recall) ||
	    lockd__grant_notify(session, event, recall))
		return true;
	/* The event can overtake the reply that grants the lock. */
	request = lockd__window_find(&session->window, event->sequence);
	if (request && request->kind == LOCKD__ACQUIRE) {
		request->as.acquire.recalled = true;
		request->as.acquire.taken = request->as.acquire.taken || recall == LOCKD_TAKEN || event->seized;
	}
	return true;
}
