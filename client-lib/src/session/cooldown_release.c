/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/cooldown_release.h"

#include "client-lib/src/client.h"

#include <stdlib.h>

static bool starts_cooldown(const struct lockd__request *request) {
	return request->command.body && request->command.body_case == CLIENT__REQUEST__BODY_GIVE &&
	       ((const Command__Give *)request->command.body)->rest_ms > 0;
}

static void add(struct lockd__cooldown_releases *cooldowns, const struct lockd__request *request, uint64_t sequence) {
	const Command__Give *give = (const Command__Give *)request->command.body;

	cooldowns->releases[cooldowns->n++] = (struct lockd__cooldown_release){
		.sequence = sequence, .target = give->target, .cooldown_ms = give->rest_ms, .slot = request->slot};
}

bool lockd__cooldown_releases_save(struct lockd_session *part) {
	const struct lockd__request *request;
	size_t n = 0;

	TAILQ_FOREACH (request, &part->requests, member)
		n += starts_cooldown(request);
	if (n == 0 || part->cooldowns)
		return true;
	part->cooldowns = calloc(1, sizeof *part->cooldowns + n * sizeof *part->cooldowns->releases);
	if (!part->cooldowns)
		return false;
	client__session_id__init(&part->cooldowns->migrated);

	/* A release that was sent keeps its sequence, under which the cluster may have stored its result. */
	TAILQ_FOREACH (request, &part->window.open, open)
		if (starts_cooldown(request))
			add(part->cooldowns, request, request->sequence);
	TAILQ_FOREACH (request, &part->requests, member)
		if (starts_cooldown(request) && request->sequence == 0)
			add(part->cooldowns, request, part->window.next_sequence++);
	return true;
}

void lockd__cooldown_releases_select(struct lockd__request *close) {
	struct lockd__cooldown_releases *cooldowns = close->as.close.cooldowns;

	if (!cooldowns)
		return;
	for (size_t i = 0; i < cooldowns->n; i++) {
		struct lockd__cooldown_release *release = &cooldowns->releases[i];

		if (!release->done &&
		    (close->slot == LOCKD__NO_SLOT ? !release->missed : release->slot == close->slot)) {
			cooldowns->current = release;
			return;
		}
	}
	cooldowns->current = NULL;
	cooldowns->migrated.opened = 0;
}

/* NOT_HOLDER from the lock's current group means that an earlier copy released the lock, or that it was revoked. */
static void take_result(struct lockd__request *close, enum lockd_status status) {
	struct lockd__cooldown_releases *cooldowns = close->as.close.cooldowns;

	if (close->slot == LOCKD__NO_SLOT && (status == LOCKD_NOT_HOLDER || status == LOCKD_SESSION_EXPIRED)) {
		cooldowns->current->missed = true;
		return;
	}
	cooldowns->current->done = true;
	if (cooldowns->status == LOCKD_OK && status != LOCKD_NOT_HOLDER)
		cooldowns->status = status;
}

bool lockd__cooldown_releases_answered(struct lockd_client *client, struct lockd__request *close,
				       const Client__Reply *reply) {
	struct lockd__cooldown_releases *cooldowns = close->as.close.cooldowns;

	if (!cooldowns || !cooldowns->current)
		return false;
	if (close->slot != LOCKD__NO_SLOT && reply->status == LOCKD_OK && reply->session) {
		cooldowns->migrated.epoch = reply->session->epoch;
		cooldowns->migrated.group = reply->session->group;
		cooldowns->migrated.opened = reply->session->opened;
	} else if (reply->status == LOCKD_SESSION_EXPIRED && cooldowns->migrated.opened) {
		cooldowns->migrated.opened = 0; /* the slot may have moved again */
	} else {
		take_result(close, (enum lockd_status)reply->status);
	}
	lockd__cooldown_releases_select(close);
	close->in_doubt = false;
	lockd__request_send_again(client, close, 0);
	return true;
}
