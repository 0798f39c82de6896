/* SPDX-License-Identifier: Apache-2.0 */
/* Records the recalls and revocations of holds, and reports them to the program. */
#include "client-lib/src/client.h"
#include "client-lib/src/session/hold.h"

#include <string.h>

static bool is_watched(const struct lockd_hold *first) {
	return first->on_recall || first->signal.watched;
}

void lockd__holds_report_unwatched(struct lockd_session *whole) {
	const struct lockd_hold *hold;

	if (!whole->has_had_revocation)
		return;
	whole->has_had_revocation = false;
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		TAILQ_FOREACH (hold, &part->holds, link)
			if (hold->taken && hold->first && !is_watched(hold->first) &&
			    lockd__hold_count_unreleased(hold) > 0)
				lockd__session_abandon(whole);
}

static void call_back(struct lockd_hold *hold, enum lockd_recall recall) {
	struct lockd_client *client = hold->client;

	hold = hold->first;
	lockd__signal_update(hold);
	/* The program may still ask for the signal. Unless it has a callback for the session, its next call decides. */
	if (hold && recall == LOCKD_TAKEN && !is_watched(hold)) {
		hold->whole->has_had_revocation = true;
		if (hold->whole->on_state)
			lockd__holds_report_unwatched(hold->whole);
	}
	if (!hold || !hold->on_recall)
		return;
	if (!hold->recalls)
		TAILQ_INSERT_TAIL(&client->recalled, hold, due);
	hold->recalls |= recall;
	lockd__client_due(client);
}

void lockd__hold_record_recall(struct lockd_hold *hold, enum lockd_recall recall) {
	bool known = recall == LOCKD_TAKEN ? hold->taken : hold->wanted;

	if (recall == LOCKD_TAKEN)
		hold->taken = true;
	else
		hold->wanted = true;
	if (hold->idle) {
		if (hold->taken)
			lockd__hold_free(hold);
		else
			lockd__hold_release_in_background(hold);
		return;
	}
	/* Report that the cached lock, which may be inherited, is in use. Another session's try-lock waits for this. */
	if ((hold->keep || (hold->last > 0 && !hold->shared)) && !hold->use_reported && !hold->taken) {
		hold->use_reported = true;
		(void)lockd__request_submit_own(hold->session, hold->slot, lockd__command_use(hold->sequence));
	}
	if (!known)
		call_back(hold, recall);
	/* As on the server, a multi-lock request fails if one of its locks is revoked while it waits for another. */
	if (hold->taken && hold->request)
		lockd__request_cancel(hold->client, hold->request);
}

bool lockd__hold_notify(struct lockd_session *session, uint64_t sequence, enum lockd_recall kind) {
	struct lockd_hold *hold = lockd__hold_of(session, sequence);

	if (hold)
		lockd__hold_record_recall(hold, kind);
	return hold != NULL;
}

struct lockd_hold *lockd__hold_join(struct lockd_hold *first) {
	for (struct lockd_hold *hold = first; hold; hold = hold->next_stage) {
		hold->request = NULL;
		if (hold->staged)
			(void)lockd__request_submit_own(hold->session, hold->slot, lockd__command_use(hold->sequence));
	}
	return first;
}

void lockd__hold_deliver(struct lockd_hold *first) {
	for (struct lockd_hold *hold = first; hold; hold = hold->next_stage) {
		hold->first = first;
		if (hold->wanted)
			call_back(hold, LOCKD_WANTED);
	}
}

void lockd__holds_revoke_moved(struct lockd_session *session, const uint32_t *stays) {
	struct lockd_hold *hold;

	TAILQ_FOREACH (hold, &session->holds, link) {
		for (size_t i = 0; i < hold->n && hold->slot == LOCKD__NO_SLOT && !hold->taken; i++) {
			uint32_t slot = lockd_slot_of(hold->locks[i].name);

			hold->taken = !hold->locks[i].released && session->client->map.stays[slot] != stays[slot];
			if (hold->taken)
				call_back(hold, LOCKD_TAKEN);
		}
	}
}

static bool is_unreleased(const struct lockd_hold *hold, ProtobufCBinaryData name) {
	for (size_t i = 0; i < hold->n; i++)
		if (strlen(hold->locks[i].name) == name.len && memcmp(hold->locks[i].name, name.data, name.len) == 0)
			return !hold->locks[i].released;
	return false;
}

void lockd__holds_confirm(struct lockd_session *session, const Client__Reply *page) {
	for (size_t i = 0; i < page->n_held;) {
		uint64_t sequence = page->held[i]->sequence;
		struct lockd_hold *hold = lockd__hold_of(session, sequence);
		size_t n = 0;

		for (; i < page->n_held && page->held[i]->sequence == sequence; i++)
			n += hold && is_unreleased(hold, page->held[i]->name);
		if (hold && n == lockd__hold_count_unreleased(hold))
			hold->listing = session->attention.listing;
	}
}

/* Revoking one hold can free others, so the search starts again from the next sequence each time. */
void lockd__holds_revoke_unlisted(struct lockd_session *session) {
	uint64_t sequence = 0;
	struct lockd_hold *hold;

	while ((hold = lockd__hold_at_or_after(session, sequence))) {
		sequence = hold->sequence + 1;
		if (hold->listing != session->attention.listing && !hold->taken &&
		    lockd__hold_count_unreleased(hold) > 0)
			lockd__hold_record_recall(hold, LOCKD_TAKEN);
		if (sequence == 0)
			return;
	}
}

struct lockd_hold *lockd__hold_take_recall(struct lockd_client *client, enum lockd_recall *ret_recall) {
	struct lockd_hold *hold = TAILQ_FIRST(&client->recalled);

	if (!hold)
		return NULL;
	*ret_recall = hold->recalls & LOCKD_WANTED ? LOCKD_WANTED : LOCKD_TAKEN;
	hold->recalls &= ~(unsigned)*ret_recall;
	if (!hold->recalls)
		TAILQ_REMOVE(&client->recalled, hold, due);
	return hold;
}

void lockd__hold_discard_recalls(struct lockd_hold *hold) {
	if (hold->recalls)
		TAILQ_REMOVE(&hold->client->recalled, hold, due);
	hold->recalls = 0;
}

int lockd__hold_get_recall(const struct lockd_hold *hold) {
	int recall = 0;

	for (hold = hold->first ? hold->first : hold; hold && recall != LOCKD_TAKEN; hold = hold->next_stage)
		recall = hold->taken ? LOCKD_TAKEN : hold->wanted ? LOCKD_WANTED : recall;
	return recall;
}

int lockd_hold_recall(struct lockd_hold *hold) {
	int recall;

	if (!hold || lockd__client_enter(hold->client) != LOCKD_OK)
		return LOCKD_TAKEN;
	hold->signal.watched = true;
	recall = lockd__session_status(hold->whole) == LOCKD_SESSION_EXPIRED ? LOCKD_TAKEN
									     : lockd__hold_get_recall(hold);
	lockd__client_leave(hold->client);
	return recall;
}

int lockd_hold_is_revoked(struct lockd_hold *hold) {
	bool is_revoked;

	if (!hold || lockd__client_enter(hold->client) != LOCKD_OK)
		return 0;
	is_revoked = hold->seized || lockd__hold_get_recall(hold) == LOCKD_TAKEN;
	lockd__client_leave(hold->client);
	return is_revoked;
}
