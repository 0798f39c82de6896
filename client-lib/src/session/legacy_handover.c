/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/legacy_handover.h"

#include "client-lib/src/client.h"
#include "client-lib/src/rpc/page.h"

#include <stdlib.h>
#include <string.h>

/* Serializes the fields that all sub-sessions of a session share. */
static uint8_t *pack(const Client__Session *session, size_t *ret_bytes) {
	Client__Session identity = CLIENT__SESSION__INIT;
	uint8_t *packed;

	identity.owner = session->owner;
	identity.host = session->host;
	identity.pid = session->pid;
	identity.label = session->label;
	identity.principal = session->principal;
	*ret_bytes = client__session__get_packed_size(&identity);
	packed = malloc(*ret_bytes + 1);
	if (packed)
		(void)client__session__pack(&identity, packed);
	return packed;
}

static enum lockd_status fetch(struct lockd_client *client, uint32_t group, uint64_t after, int64_t deadline_us,
			       struct lockd__page *page) {
	struct lockd__request *request = lockd__request_new(client, NULL, LOCKD__SESSIONS, NULL, NULL);

	*page = (struct lockd__page){0};
	if (!request)
		return LOCKD_NO_MEMORY;
	request->group = group;
	request->as.read.after_opened = after;
	return lockd__page_fetch(client, request, deadline_us, page);
}

enum lockd_status lockd__legacy_handover_find(struct lockd_client *client, uint64_t opened, int64_t deadline_us,
					      struct lockd__predecessor *ret) {
	const Client__Session *session;
	struct lockd__page page;
	enum lockd_status status;

	*ret = (struct lockd__predecessor){.opened = opened};
	lockd__groups_await(client, deadline_us);
	if (client->n_groups == 1)
		return LOCKD_OK;
	status = fetch(client, LOCKD__GROUP_MEMBERS, opened - 1, deadline_us, &page);
	session = status == LOCKD_OK && page.reply->n_sessions > 0 ? page.reply->sessions[0] : NULL;
	if (session && session->id && session->id->opened == opened && !(ret->identity = pack(session, &ret->bytes)))
		status = LOCKD_NO_MEMORY;
	lockd__page_deinit(&page);
	/* A client without permission to list sessions inherits only the session that it named. */
	return status == LOCKD_DENIED ? LOCKD_OK : status;
}

/* Inherits `session` if it belongs to the predecessor. In group 1, only sub-sessions qualify. */
static enum lockd_status inherit_one(const struct lockd__predecessor *predecessor, const Client__Session *session,
				     struct lockd_session *successor, const char *secret, int64_t deadline_us) {
	Command__Inherit target = COMMAND__INHERIT__INIT;
	enum lockd_status status = LOCKD_OK;
	uint8_t *packed;
	size_t bytes;

	target.from = session->id->opened;
	if (!session->entrusted || (session->id->group == LOCKD__GROUP_MEMBERS && !session->guest && !session->parent))
		return LOCKD_OK;
	packed = pack(session, &bytes);
	if (!packed)
		return LOCKD_NO_MEMORY;
	if (session->parent ? session->parent->opened == predecessor->opened
			    : bytes == predecessor->bytes && memcmp(packed, predecessor->identity, bytes) == 0)
		status = lockd__subsession_inherit(successor, session->id->group,
						   lockd__command_inherit(&target, secret), deadline_us);
	free(packed);
	/* It is another session of the same client, or it has ended or moved since it was listed. */
	return status == LOCKD_NOT_HOLDER || status == LOCKD_SESSION_EXPIRED ? LOCKD_OK : status;
}

static enum lockd_status inherit_group(const struct lockd__predecessor *predecessor, uint32_t group,
				       struct lockd_session *successor, const char *secret, int64_t deadline_us) {
	struct lockd__page page;
	enum lockd_status status;
	uint64_t after = 0;
	bool more;

	do {
		status = fetch(successor->client, group, after, deadline_us, &page);
		for (size_t i = 0; status == LOCKD_OK && i < page.reply->n_sessions; i++) {
			const Client__Session *session = page.reply->sessions[i];

			status = session->id ? inherit_one(predecessor, session, successor, secret, deadline_us)
					     : LOCKD_PROTOCOL;
			after = session->id ? session->id->opened : after;
		}
		more = status == LOCKD_OK && page.reply->more && page.reply->n_sessions > 0;
		lockd__page_deinit(&page);
	} while (more);
	return status;
}

/* The search repeats after a slot move, which may have taken a sub-session to a group that was already searched. */
enum lockd_status lockd__legacy_handover_inherit(const struct lockd__predecessor *predecessor,
						 struct lockd_session *successor, const char *secret,
						 int64_t deadline_us) {
	const struct lockd_client *client = successor->client;
	enum lockd_status status = LOCKD_OK;
	uint64_t changes;

	do {
		changes = client->map.changes;
		for (uint32_t group = 1; status == LOCKD_OK && group <= client->n_groups; group++)
			status = inherit_group(predecessor, group, successor, secret, deadline_us);
	} while (status == LOCKD_OK && changes != client->map.changes);
	return status;
}

void lockd__legacy_handover_deinit(struct lockd__predecessor *predecessor) {
	free(predecessor->identity);
	*predecessor = (struct lockd__predecessor){0};
}
