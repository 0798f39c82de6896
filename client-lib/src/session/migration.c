/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/migration.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <stdlib.h>
#include <string.h>

enum { CHECK_US = 250 * 1000 };

/* A set of slots. */
struct slots {
	size_t n;
	uint16_t list[LIMIT_SLOTS];
	uint8_t listed[LIMIT_SLOTS / 8];
};

static void add_slot(struct slots *slots, uint32_t slot) {
	if (slot == LOCKD__NO_SLOT || slots->listed[slot / 8] >> slot % 8 & 1)
		return;
	slots->listed[slot / 8] |= (uint8_t)(1U << slot % 8);
	slots->list[slots->n++] = (uint16_t)slot;
}

/* Collects the slots in which the sub-session holds or requests a lock. */
static void find_slots(const struct lockd_session *part, struct slots *ret) {
	const struct lockd__request *request;
	const struct lockd_hold *hold;

	ret->n = 0;
	memset(ret->listed, 0, sizeof ret->listed);
	TAILQ_FOREACH (request, &part->requests, member)
		add_slot(ret, request->slot);
	TAILQ_FOREACH (hold, &part->holds, link)
		add_slot(ret, hold->slot);
	TAILQ_FOREACH (hold, &part->kept, link)
		add_slot(ret, hold->slot);
	for (uint32_t i = 0; i < part->grants.n_max; i++)
		if (part->grants.places[i].token)
			add_slot(ret, part->grants.places[i].slot);
}

/* Looks up the migrated session in its new group; its requests wait for the reply. Returns false if out of memory. */
static bool reopen(struct lockd_session *migrated) {
	struct lockd__request *open;

	migrated->granted = migrated->grants.n > 0 || lockd__holds_any(migrated);
	migrated->client->guest_check_us = 0;
	if (migrated->state == LOCKD_EXPIRED)
		return true;
	open = lockd__request_new(migrated->client, migrated, LOCKD__OPEN, NULL, NULL);
	if (!open)
		return false;
	open->slot = migrated->slot;
	lockd__subsession_open(migrated, open);
	return true;
}

/* Moves the sub-session's state in `slot` to a new migrated session. Returns false if out of memory. */
static bool split(struct lockd_session *part, uint32_t slot, uint32_t generation) {
	struct lockd_client *client = part->client;
	struct lockd_session *migrated = lockd__subsession_new(part->whole, lockd__group_of_slot(client, slot)->number);

	if (!migrated)
		return false;
	migrated->slot = slot;
	migrated->stay = generation;
	TAILQ_INSERT_TAIL(&client->guests, migrated, among_guests);
	/* A sub-session that is not open has sent no requests, so any nonce will do. */
	if (part->opened)
		memcpy(migrated->nonce, part->nonce, sizeof migrated->nonce);
	else
		lockd__draw_session_nonce(migrated->nonce);
	migrated->state = part->state;
	migrated->good_us = part->good_us;
	migrated->lease_us = part->lease_us;

	lockd__grants_hand_over(&part->grants, &migrated->grants, slot);
	lockd__holds_hand_over(part, migrated);
	lockd__requests_hand_over(part, migrated);
	if (part->attention.wanted)
		lockd__recall_subscribe(migrated);
	return !migrated->grants.incomplete && reopen(migrated);
}

/* Moves an already migrated session to the slot's next group. Returns false if out of memory. */
static bool migrate_again(struct lockd_session *migrated) {
	bool was_open = migrated->opened > 0;

	lockd__session_withdraw(migrated);
	migrated->group = lockd__group_of_slot(migrated->client, migrated->slot)->number;
	lockd__recall_resubscribe(migrated);
	lockd__requests_hand_over(migrated, migrated);
	return !was_open || reopen(migrated);
}

static bool migrate(struct lockd_session *part, const uint32_t *generations) {
	const struct lockd__map *map = &part->client->map;
	struct slots slots;

	if (part->grants.incomplete)
		return false;
	if (part->slot != LOCKD__NO_SLOT)
		return map->stays[part->slot] == generations[part->slot] || migrate_again(part);

	lockd__holds_revoke_moved(part, generations);
	find_slots(part, &slots);
	for (size_t i = 0; i < slots.n; i++)
		if (map->stays[slots.list[i]] != generations[slots.list[i]] &&
		    !split(part, slots.list[i], generations[slots.list[i]]))
			return false;
	return true;
}

void lockd__migrate_sessions(struct lockd_client *client, const uint32_t generations[LIMIT_SLOTS]) {
	struct lockd_session *whole;

	RB_FOREACH (whole, lockd__sessions, &client->sessions) {
		if (whole != whole->whole || whole->closing || (client->handle.closing && client->requests == 0))
			continue;
		/* A session that cannot migrate must expire: it would be renewed in a group that no longer has its
		 * locks. */
		for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
			if (!part->ended && !migrate(part, generations))
				lockd__session_give_up(whole);
	}
}

struct lockd__leavings *lockd__leavings_new(struct lockd_session *part) {
	bool is_migrated = part->slot != LOCKD__NO_SLOT;
	struct lockd__leavings *leavings;
	struct slots slots;

	find_slots(part, &slots);
	add_slot(&slots, part->slot);
	leavings = slots.n > 0 ? calloc(1, sizeof *leavings + slots.n * sizeof *leavings->slots) : NULL;
	if (!leavings)
		return NULL;
	memcpy(leavings->nonce, part->nonce, sizeof leavings->nonce);
	leavings->ttl_ms = part->ttl_ms;
	leavings->n = slots.n;
	for (size_t i = 0; i < slots.n; i++) {
		leavings->slots[i].slot = slots.list[i];
		leavings->slots[i].generation = is_migrated ? part->stay : part->client->map.stays[slots.list[i]];
	}
	return leavings;
}

bool lockd__leavings_next(const struct lockd_client *client, struct lockd__request *close) {
	while (close->as.close.leavings && close->as.close.leavings->n > 0) {
		const struct lockd__used_slot *used = &close->as.close.leavings->slots[--close->as.close.leavings->n];

		if (client->map.stays[used->slot] > used->generation) {
			close->slot = used->slot;
			lockd__cooldown_releases_select(close);
			return true;
		}
	}
	return false;
}

bool lockd__part_holds_nothing(const struct lockd_session *part) {
	/* A grant stays in the table if a detach has interrupted the call that releases it. */
	return !lockd__grants_any(&part->grants) && TAILQ_EMPTY(&part->holds) && part->n_kept == 0;
}

bool lockd__part_must_close(const struct lockd_session *part) {
	return part->slot != LOCKD__NO_SLOT && part->state == LOCKD_EXPIRED && part->opened == 0 &&
	       lockd__part_holds_nothing(part);
}

/* An expired session is not looked up, because that would renew it, so its releases and cancellations cannot be sent.
 * Once the application holds no lock in the slot, closing the session has the same effect. The CLOSE request
 * takes over the releases with a cooldown. */
static void drop_unsendable_requests(struct lockd_session *migrated) {
	struct lockd__request *request;

	if (!lockd__part_must_close(migrated) || !lockd__cooldown_releases_save(migrated))
		return;
	migrated->whole->left_to_expire |= !migrated->ended || migrated->granted;
	while ((request = TAILQ_FIRST(&migrated->requests)))
		lockd__request_finish(migrated->client, request, LOCKD_SESSION_EXPIRED, 0, 0);
}

/* Whether the session has no locks or requests and no thread is using it. */
static bool is_empty(const struct lockd_session *migrated) {
	return TAILQ_EMPTY(&migrated->requests) && lockd__part_holds_nothing(migrated) && migrated->callbacks == 0 &&
	       migrated->whole->resolving == 0;
}

/* If the CLOSE request cannot be allocated, the session is left to expire on the server. */
static void close_migrated(struct lockd_session *migrated) {
	struct lockd_client *client = migrated->client;
	struct lockd__request *close =
		migrated->ended ? NULL : lockd__request_new(client, NULL, LOCKD__CLOSE, NULL, NULL);

	if (close) {
		close->as.close.leavings = lockd__leavings_new(migrated);
		close->as.close.cooldowns = migrated->cooldowns;
		migrated->cooldowns = NULL;
		if (lockd__leavings_next(client, close))
			lockd__request_submit(client, close);
		else
			lockd__request_free(close);
	}
	lockd__session_forget_part(migrated);
}

int64_t lockd__guests_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd_session *migrated, *next;

	if (TAILQ_EMPTY(&client->guests) || client->handle.closing)
		return LOCKD__NEVER;
	if (now_us < client->guest_check_us)
		return client->guest_check_us;

	client->guest_check_us = now_us + CHECK_US;
	TAILQ_FOREACH_SAFE (migrated, &client->guests, among_guests, next) {
		int64_t check_us;

		if (migrated->closing)
			continue;
		check_us = lockd__session_update(migrated, now_us);
		drop_unsendable_requests(migrated);
		if (is_empty(migrated))
			close_migrated(migrated);
		else if (check_us < client->guest_check_us)
			client->guest_check_us = check_us;
	}
	return client->guest_check_us;
}
