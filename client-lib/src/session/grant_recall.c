/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/grant_recall.h"

#include "client-lib/src/client.h"

#include "api/slot.h"

#include <stdlib.h>
#include <string.h>

/* Without the memory to report a revocation, the next tick reports an expired session, which needs none. */
static void expire_soon(struct lockd_session *whole) {
	whole->lease_us = whole->client->session_check_us = 0;
	lockd__client_kick(whole->client);
}

/* If memory is short, the program can learn of WANTED only from lockd_grant_recall(). */
static void call_back(struct lockd_session *whole, const struct lockd__granted *grant, enum lockd_recall recall) {
	size_t name_bytes = strlen(grant->name) + 1;
	struct lockd__notice *notice = whole->on_recall ? malloc(sizeof *notice + name_bytes) : NULL;

	if (!notice && whole->on_recall && recall == LOCKD_TAKEN)
		expire_soon(whole);
	if (!notice)
		return;
	*notice = (struct lockd__notice){.whole = whole, .token = grant->token, .recall = recall};
	memcpy(notice->name, grant->name, name_bytes);
	TAILQ_INSERT_TAIL(&whole->client->notices, notice, link);
	lockd__client_due(whole->client);
}

static void notify(struct lockd_session *session, struct lockd__granted *grant, enum lockd_recall recall) {
	if (recall == LOCKD_TAKEN && !grant->releasing && !session->whole->tracks_recalls)
		lockd__session_abandon(session->whole);
	if (!grant->releasing && (recall == LOCKD_TAKEN || !grant->wanted))
		call_back(session->whole, grant, recall);
	if (recall == LOCKD_TAKEN)
		(void)lockd__grants_remove(&session->grants, grant->slot, grant->token);
	else
		grant->wanted = true;
}

void lockd__grant_begin(struct lockd_session *session, const struct lockd__request *request) {
	struct lockd__granted *grant =
		lockd__grants_add(&session->grants, request->slot, request->grant.token, request->name);

	if (session->grants.incomplete)
		expire_soon(session->whole);
	if (!grant)
		return;
	grant->listing = session->attention.listing;
	lockd__recall_subscribe(session);
	lockd__recall_check_grant(session, request->grant.revision);
	if (request->as.acquire.recalled)
		notify(session, grant, LOCKD_WANTED);
}

static struct lockd__granted *find(struct lockd_session *session, ProtobufCBinaryData name, uint64_t token) {
	return lockd__grants_find(&session->grants, slot_of_name(name.data, name.len), token);
}

bool lockd__grant_notify(struct lockd_session *session, const Client__Event *event, enum lockd_recall recall) {
	struct lockd__granted *grant = find(session, event->name, event->token);

	if (grant)
		notify(session, grant, recall);
	return grant != NULL;
}

void lockd__grants_confirm(struct lockd_session *session, const Client__Reply *page) {
	for (size_t i = 0; i < page->n_held; i++) {
		struct lockd__granted *grant = find(session, page->held[i]->name, page->held[i]->token);

		if (grant)
			grant->listing = session->attention.listing;
	}
}

void lockd__grants_revoke_unlisted(struct lockd_session *session) {
	for (uint32_t i = 0; i < session->grants.n_max; i++) {
		struct lockd__granted *place = &session->grants.places[i];

		while (place->token && place->listing != session->attention.listing)
			notify(session, place, LOCKD_TAKEN);
	}
}

void lockd__notices_discard(struct lockd_session *whole) {
	struct lockd__notice *notice, *next;

	TAILQ_FOREACH_SAFE (notice, &whole->client->notices, link, next) {
		if (notice->whole != whole)
			continue;
		TAILQ_REMOVE(&whole->client->notices, notice, link);
		free(notice);
	}
}

/* ---- Public calls ----------------------------------------------------------------------------------------------- */

enum lockd_status lockd_session_on_recall(struct lockd_session *session, lockd_grant_recall_fn *on_recall, void *user) {
	enum lockd_status status = session ? lockd__client_enter(session->client) : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	if (session->on_recall) {
		status = LOCKD_MISUSE;
	} else {
		session->on_recall = on_recall;
		session->recall_user = user;
		session->tracks_recalls = true;
	}
	lockd__client_leave(session->client);
	return status;
}

static int find_recall(struct lockd_session *whole, const char *name, uint64_t token) {
	enum lockd_status status = lockd__session_status(whole);
	struct lockd_session *part = lockd__part_holding(whole, name, token);
	const struct lockd__granted *grant =
		part ? lockd__grants_find(&part->grants, lockd_slot_of(name), token) : NULL;

	if (!part || (status != LOCKD_OK && status != LOCKD_LIMIT))
		return LOCKD_TAKEN;
	if (!grant) {
		struct lockd_hold *hold = lockd__hold_find(part, name, token);

		hold->first->signal.watched = true;
		return lockd__hold_get_recall(hold);
	}
	if (grant->releasing || strcmp(grant->name, name) != 0)
		return LOCKD_TAKEN;
	return grant->wanted ? LOCKD_WANTED : 0;
}

int lockd_grant_recall(struct lockd_session *session, const char *name, uint64_t token) {
	int recall;

	if (!session || !name || lockd__client_enter(session->client) != LOCKD_OK)
		return LOCKD_TAKEN;
	session->tracks_recalls = true;
	recall = find_recall(session, name, token);
	lockd__client_leave(session->client);
	return recall;
}
