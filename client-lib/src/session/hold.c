/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/hold.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/lock_cache.h"
#include "client-lib/src/session/multi_lock.h"
#include "client-lib/src/session/recall_subscription.h"

#include <stdlib.h>
#include <string.h>

static int compare_sequences(const struct lockd_hold *a, const struct lockd_hold *b) {
	return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

RB_GENERATE_INTERNAL(lockd__holds_by_sequence, lockd_hold, by_sequence, compare_sequences,
		     __attribute__((unused)) static)

/* ---- Creating and freeing --------------------------------------------------------------------------------------- */

struct lockd_hold *lockd__hold_new(struct lockd_session *session, const char *const *names, size_t n,
				   const char *value) {
	size_t bytes = strlen(value) + 1;
	struct lockd_hold *hold;
	char *at;

	for (size_t i = 0; i < n; i++)
		bytes += strlen(names[i]) + 1;
	hold = calloc(1, sizeof *hold + n * sizeof hold->locks[0] + bytes);
	if (!hold)
		return NULL;
	hold->client = session->client;
	hold->whole = session->whole;
	hold->session = session;
	hold->slot = lockd__multi_lock_slot(names, n);
	hold->ranges_target = 1;
	hold->n = n;
	at = (char *)&hold->locks[n];
	hold->value = put_text(&at, value);
	for (size_t i = 0; i < n; i++)
		hold->locks[i].name = put_text(&at, names[i]);
	return hold;
}

void lockd__hold_free(struct lockd_hold *hold) {
	lockd__signal_reset(hold);
	lockd__hold_discard_recalls(hold);
	if (hold->idle)
		lockd__cache_remove(hold);
	else if (hold->sequence)
		TAILQ_REMOVE(&hold->session->holds, hold, link);
	if (hold->sequence)
		RB_REMOVE(lockd__holds_by_sequence, &hold->session->by_sequence, hold);
	free(hold);
}

void lockd__holds_free(struct lockd_session *session) {
	struct lockd_hold *hold;

	while ((hold = TAILQ_FIRST(&session->kept)) || (hold = TAILQ_FIRST(&session->holds)))
		lockd__hold_free(hold);
}

static void enter(struct lockd_hold *hold, uint64_t sequence) {
	struct lockd_session *session = hold->session;

	hold->sequence = sequence;
	hold->granted_us = lockd__clock_us();
	hold->listing = session->attention.listing;
	session->whole->has_had_holds = true;
	lockd__session_granted(session);
	TAILQ_INSERT_TAIL(&session->holds, hold, link);
	RB_INSERT(lockd__holds_by_sequence, &session->by_sequence, hold);
}

/* Whether the lock has already been recalled. */
static bool is_recalled(const Client__Held *held) {
	return held->terms && held->terms->recalled;
}

static void take_tokens(struct lockd_hold *hold, const Client__Held *held) {
	for (size_t i = 0; i < hold->n; i++) {
		if (strlen(hold->locks[i].name) != held->name.len ||
		    memcmp(hold->locks[i].name, held->name.data, held->name.len) != 0)
			continue;
		hold->locks[i].token = held->token;
		if (held->tokens > 0)
			hold->last = held->token + held->tokens - 1;
	}
}

void lockd__hold_begin(struct lockd_hold *hold, const struct lockd__request *request, const Client__Reply *reply) {
	bool recalled = request->as.acquire.recalled;

	enter(hold, request->sequence);
	hold->revision = reply->revision;
	hold->locks[0].token = reply->token;
	for (size_t i = 0; i < reply->n_held; i++) {
		take_tokens(hold, reply->held[i]);
		hold->staged = reply->held[i]->terms && reply->held[i]->terms->staged;
		recalled = recalled || is_recalled(reply->held[i]);
	}
	lockd__recall_check_grant(hold->session, reply->revision);
	lockd__recall_retry_now(hold->session);
	if (!lockd__hold_has_tokens(hold))
		lockd__hold_record_recall(hold, LOCKD_TAKEN);
	else if (recalled)
		lockd__hold_record_recall(hold, LOCKD_WANTED);
}

bool lockd__hold_has_tokens(const struct lockd_hold *hold) {
	for (size_t i = 0; i < hold->n; i++)
		if (hold->locks[i].token == 0)
			return false;
	return true;
}

/* Creates the hold for one request of the predecessor. The names in `held` are not NUL-terminated. */
static bool inherit_one(struct lockd_session *session, Client__Held *const *held, size_t n) {
	char *names[LIMIT_NAMES_MAX] = {0};
	struct lockd_hold *hold = NULL;
	size_t copied = 0;

	while (copied < n && copied < LIMIT_NAMES_MAX && held[copied]->name.len > 0 &&
	       (names[copied] = strndup((const char *)held[copied]->name.data, held[copied]->name.len)))
		copied++;
	if (copied == n)
		hold = lockd__hold_new(session, (const char *const *)names, n, "");
	while (copied > 0)
		free(names[--copied]);
	if (!hold)
		return false;
	hold->first = hold;
	hold->shared = held[0]->terms && held[0]->terms->of == UINT32_MAX;
	enter(hold, held[0]->sequence);
	hold->revision = held[0]->granted;
	for (size_t i = 0; i < n; i++) {
		take_tokens(hold, held[i]);
		/* The predecessor may have used any token of a cached lock's range, so assume the last one. */
		if (hold->last > 0)
			hold->locks[i].token = hold->last;
		hold->wanted = hold->wanted || is_recalled(held[i]);
	}
	return true;
}

bool lockd__holds_inherit(struct lockd_session *session, const Client__Reply *reply) {
	for (size_t i = 0, n; i < reply->n_held; i += n) {
		n = 1;
		while (i + n < reply->n_held && reply->held[i + n]->sequence == reply->held[i]->sequence)
			n++;
		if (reply->held[i]->sequence == 0) /* invalid reply: every grant has a sequence */
			continue;
		if (!lockd__hold_of(session, reply->held[i]->sequence) && !inherit_one(session, reply->held + i, n))
			return false;
	}
	return true;
}

/* ---- The holds of a session -------------------------------------------------------------------------------------- */

void lockd__hold_release_in_background(struct lockd_hold *hold) {
	struct lockd_session *session = hold->session;
	uint64_t sequence = hold->sequence;
	uint32_t slot = hold->slot;

	lockd__hold_free(hold);
	(void)lockd__request_submit_own(session, slot, lockd__command_release_hold(sequence, 0));
}

struct lockd_hold *lockd__hold_of(struct lockd_session *session, uint64_t sequence) {
	struct lockd_hold key = {.sequence = sequence};

	return RB_FIND(lockd__holds_by_sequence, &session->by_sequence, &key);
}

struct lockd_hold *lockd__hold_at_or_after(struct lockd_session *session, uint64_t sequence) {
	struct lockd_hold key = {.sequence = sequence};

	return RB_NFIND(lockd__holds_by_sequence, &session->by_sequence, &key);
}

size_t lockd__hold_count_unreleased(const struct lockd_hold *hold) {
	size_t n = 0;

	for (size_t i = 0; i < hold->n; i++)
		n += !hold->locks[i].released;
	return n;
}

void lockd__hold_give_up(struct lockd_hold *first) {
	for (struct lockd_hold *hold = first, *next; hold; hold = next) {
		next = hold->next_stage;
		if (hold->session->ended || hold->session->closing || hold->client->handle.closing)
			lockd__hold_free(hold);
		else
			lockd__hold_release_in_background(hold);
	}
}

static struct lockd__held *find_lock(struct lockd_hold *hold, const char *name, uint64_t token) {
	for (size_t i = 0; i < hold->n; i++)
		if ((hold->locks[i].token == token || (token && hold->unreported_from == token)) &&
		    !hold->locks[i].released && strcmp(hold->locks[i].name, name) == 0)
			return &hold->locks[i];
	return NULL;
}

/* Shared holds can have the same token. The cluster also chooses the first of them in order of sequence. */
struct lockd_hold *lockd__hold_find(struct lockd_session *session, const char *name, uint64_t token) {
	struct lockd_hold *hold;

	RB_FOREACH (hold, lockd__holds_by_sequence, &session->by_sequence)
		if (hold->first && find_lock(hold, name, token))
			return hold;
	return NULL;
}

static struct lockd__held *find_name(struct lockd_hold *hold, const char *name) {
	for (size_t i = 0; i < hold->n; i++)
		if (!hold->locks[i].released && strcmp(hold->locks[i].name, name) == 0)
			return &hold->locks[i];
	return NULL;
}

void lockd__hold_find_grant(struct lockd_session *whole, const char *name, struct lockd_grant *ret) {
	const struct lockd__held *lock;
	struct lockd_hold *hold;

	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part)) {
		size_t n = 0;

		TAILQ_FOREACH_REVERSE(hold, &part->holds, lockd__holds, link) {
			if (++n > LOCKD__OUTCOMES)
				break;
			if (!hold->first || hold->taken || !(lock = find_name(hold, name)))
				continue;
			ret->token = lock->token;
			ret->revision = hold->first->revision;
			return;
		}
	}
}

bool lockd__hold_is_incomplete(const struct lockd_hold *first) {
	for (const struct lockd_hold *hold = first; hold; hold = hold->next_stage)
		if (lockd__hold_count_unreleased(hold) < hold->n)
			return true;
	return false;
}

void lockd__hold_order_release(struct lockd__request *release) {
	release->as.release.ordered = release->session->whole->orders_releases = true;
	release->order = release->session->client->next_order++;
}

/* The program holds nothing with this token, but the cluster could match it with a later use of a cached lock, or with
 * a later shared grant. No grant has the substitute, because tokens have 63 bits. The request may repeat an unconfirmed
 * release, so its NOT_HOLDER must come after that. */
static void release_nothing(struct lockd__request *release) {
	const struct lockd_session *session = release->session;

	if (!session->whole->has_had_holds || session->whole->state == LOCKD_EXPIRED || session->grants.incomplete)
		return;
	release->as.release.token = UINT64_MAX;
	lockd__hold_order_release(release);
}

static struct lockd_hold *find_older_hold(const struct lockd_hold *hold, const char *name) {
	struct lockd_hold *older;

	TAILQ_FOREACH (older, &hold->session->holds, link)
		if (older->sequence < hold->sequence && (older->downgrade || (older->shared && !older->first)) &&
		    find_name(older, name))
			return older;
	return NULL;
}

/* The cluster ends the session's oldest grant with the token. That could be one whose token the program does not know
 * yet, because its acquire or downgrade is unfinished. Such grants are therefore ended first, by their sequence. */
static void give_up_older_grants(const struct lockd_hold *hold, const char *name) {
	struct lockd__request *request, *next;
	struct lockd_hold *older;

	while ((older = find_older_hold(hold, name))) {
		for (size_t i = 0; i < older->n; i++)
			older->locks[i].released = true;
		lockd__signal_update(older->first);
		(void)lockd__request_submit_own(older->session, older->slot,
						lockd__command_release_hold(older->sequence, 0));
		if (older->request)
			lockd__request_cancel(hold->client, older->request); /* may free `older` */
	}
	TAILQ_FOREACH_SAFE (request, &hold->session->requests, member, next) {
		older = request->kind == LOCKD__ACQUIRE ? request->as.acquire.hold : NULL;
		if (!older || !older->shared || request->sequence == 0 || request->sequence > hold->sequence ||
		    !find_name(older, name))
			continue;
		lockd__request_reject_grant(hold->client, request);
	}
}

/* The slot can move as soon as the hold has locks in no other one. */
static void update_slot(struct lockd_hold *hold) {
	const char *names[LIMIT_NAMES_MAX];
	size_t n = 0;

	for (size_t i = 0; i < hold->n; i++)
		if (!hold->locks[i].released)
			names[n++] = hold->locks[i].name;
	if (n > 0)
		hold->slot = lockd__multi_lock_slot(names, n);
}

void lockd__hold_release_by_name(struct lockd__request *release) {
	struct lockd_hold *hold = lockd__hold_find(release->session, release->name, release->as.release.token);

	lockd__cache_stop(release->session, release->name);
	if (!hold) {
		release_nothing(release);
		return;
	}
	find_lock(hold, release->name, release->as.release.token)->released = true;
	update_slot(hold);
	lockd__signal_update(hold->first);
	/* The cluster does not know which token a cached lock has reached, or whether a downgrade is still in flight. */
	if (hold->n == 1) {
		release->command = lockd__command_release_hold(hold->sequence, 0);
	} else if (hold->shared) {
		give_up_older_grants(hold, release->name);
		lockd__hold_order_release(release);
	}
}

bool lockd__holds_any(const struct lockd_session *session) {
	const struct lockd_hold *hold;

	TAILQ_FOREACH (hold, &session->holds, link)
		if (!hold->taken && lockd__hold_count_unreleased(hold) > 0)
			return true;
	return session->n_kept > 0;
}

void lockd__holds_hand_over(struct lockd_session *from, struct lockd_session *guest) {
	struct lockd_hold *hold, *next;

	RB_FOREACH_SAFE (hold, lockd__holds_by_sequence, &from->by_sequence, next) {
		bool idle = hold->idle;

		if (hold->slot != guest->slot)
			continue;
		RB_REMOVE(lockd__holds_by_sequence, &from->by_sequence, hold);
		if (idle)
			lockd__cache_remove(hold);
		else
			TAILQ_REMOVE(&from->holds, hold, link);
		hold->session = guest;
		RB_INSERT(lockd__holds_by_sequence, &guest->by_sequence, hold);
		if (idle)
			lockd__cache_insert(hold);
		else
			TAILQ_INSERT_TAIL(&guest->holds, hold, link);
	}
}

/* ---- Accessors --------------------------------------------------------------------------------------------------- */

uint64_t lockd_hold_revision(struct lockd_hold *hold) {
	return hold ? hold->revision : 0;
}

/* Returns NULL if `i` is out of range. */
static const struct lockd__held *lock_at(const struct lockd_hold *hold, size_t i) {
	for (; hold && i >= hold->n; hold = hold->next_stage)
		i -= hold->n;
	return hold ? &hold->locks[i] : NULL;
}

const char *lockd_hold_name(struct lockd_hold *hold, size_t i) {
	const struct lockd__held *lock = lock_at(hold, i);

	return lock ? lock->name : NULL;
}

uint64_t lockd__hold_token(struct lockd_hold *hold, const char *name) {
	uint64_t token = 0;

	if (!name && !(name = hold->default_name))
		token = lock_at(hold, 0)->token;
	for (const struct lockd_hold *h = hold; h && name; h = h->next_stage)
		for (size_t i = 0; i < h->n && token == 0; i++)
			if (strcmp(h->locks[i].name, name) == 0)
				token = h->locks[i].token;
	return token;
}

uint64_t lockd_hold_token(struct lockd_hold *hold, const char *name) {
	uint64_t token;

	if (!hold || lockd__client_enter(hold->client) != LOCKD_OK)
		return 0;
	token = lockd__hold_token(hold, name);
	lockd__client_leave(hold->client);
	return token;
}

uint64_t lockd_hold_age_ms(struct lockd_hold *hold) {
	/* The age counts from the grant of the last stage. */
	while (hold && hold->next_stage)
		hold = hold->next_stage;
	return hold ? (uint64_t)(lockd__clock_us() - hold->granted_us) / 1000 : 0;
}

enum lockd_status lockd_hold_set_value(struct lockd_hold *hold, const char *name, const char *value, int timeout_ms) {
	const struct lockd__held *lock;

	if (hold && !name)
		name = hold->default_name;
	for (size_t i = 0; (lock = lock_at(hold, i)); i++)
		if (!name || strcmp(lock->name, name) == 0)
			return lockd_set_value(hold->whole, lock->name, lockd_hold_token(hold, name), value,
					       timeout_ms);
	return LOCKD_MISUSE;
}

/* Skips the holds of later stages, and those that the program has not received. */
static struct lockd_hold *skip_hidden(struct lockd_hold *hold) {
	while (hold && hold->first != hold)
		hold = TAILQ_NEXT(hold, link);
	return hold;
}

struct lockd_hold *lockd_session_next_hold(struct lockd_session *session, struct lockd_hold *hold) {
	struct lockd_session *part;
	struct lockd_hold *next;

	if (!session || lockd__client_enter(session->client) != LOCKD_OK)
		return NULL;
	part = hold ? hold->session : session;
	next = skip_hidden(hold ? TAILQ_NEXT(hold, link) : TAILQ_FIRST(&session->holds));
	while (!next && (part = lockd__part_next(session, part)))
		next = skip_hidden(TAILQ_FIRST(&part->holds));
	lockd__client_leave(session->client);
	return next;
}
