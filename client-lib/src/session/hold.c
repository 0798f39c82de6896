/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/hold.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/lock.h"
#include "client-lib/src/session/lock_cache.h"
#include "client-lib/src/session/multi_lock.h"
#include "client-lib/src/session/recall_subscription.h"

#include "api/text.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static int compare_sequences(const struct lockd_hold *a, const struct lockd_hold *b) {
	return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

RB_GENERATE_INTERNAL(lockd__holds_by_sequence, lockd_hold, by_sequence, compare_sequences,
		     __attribute__((unused)) static)

/* ---- Creating and freeing --------------------------------------------------------------------------------------- */

static const char *copy_text(char **at, const char *text) {
	size_t bytes = strlen(text) + 1;
	char *copy = memcpy(*at, text, bytes);

	*at += bytes;
	return copy;
}

static struct lockd_hold *hold_new(struct lockd_session *session, const char *const *names, size_t n,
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
	hold->first = hold;
	hold->ranges_target = 1;
	hold->n = n;
	at = (char *)&hold->locks[n];
	hold->value = copy_text(&at, value);
	for (size_t i = 0; i < n; i++)
		hold->locks[i].name = copy_text(&at, names[i]);
	return hold;
}

void lockd__hold_discard_recalls(struct lockd_hold *hold) {
	if (hold->recalls)
		TAILQ_REMOVE(&hold->client->recalled, hold, due);
	hold->recalls = 0;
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

static void recall(struct lockd_hold *hold, enum lockd_recall recall);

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
	if (request->as.acquire.taken || !lockd__hold_has_tokens(hold))
		recall(hold, LOCKD_TAKEN);
	else if (recalled)
		recall(hold, LOCKD_WANTED);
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
		hold = hold_new(session, (const char *const *)names, n, "");
	while (copied > 0)
		free(names[--copied]);
	if (!hold)
		return false;
	hold->alone = !held[0]->terms || held[0]->terms->of == 0;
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

/* ---- Releases and recalls --------------------------------------------------------------------------------------- */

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

static void call_back(struct lockd_hold *hold, enum lockd_recall recall) {
	struct lockd_client *client = hold->client;

	hold = hold->first;
	lockd__signal_update(hold);
	if (!hold || !hold->on_recall)
		return;
	if (!hold->recalls)
		TAILQ_INSERT_TAIL(&client->recalled, hold, due);
	hold->recalls |= recall;
	lockd__client_due(client);
}

static void recall(struct lockd_hold *hold, enum lockd_recall recall) {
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
	/* Report that the cached lock is in use. Another session's try-lock waits for this report. */
	if (hold->keep && !hold->use_reported && !hold->taken) {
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
		recall(hold, kind);
	return hold != NULL;
}

static size_t count_unreleased(const struct lockd_hold *hold) {
	size_t n = 0;

	for (size_t i = 0; i < hold->n; i++)
		n += !hold->locks[i].released;
	return n;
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
		if (hold && n == count_unreleased(hold))
			hold->listing = session->attention.listing;
	}
}

/* Revoking one hold can free others, so the search starts again from the next sequence each time. */
void lockd__holds_revoke_unlisted(struct lockd_session *session) {
	struct lockd_hold key = {0}, *hold;

	while ((hold = RB_NFIND(lockd__holds_by_sequence, &session->by_sequence, &key))) {
		key.sequence = hold->sequence + 1;
		if (hold->listing != session->attention.listing && !hold->taken && count_unreleased(hold) > 0)
			recall(hold, LOCKD_TAKEN);
		if (key.sequence == 0)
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

struct lockd_hold *lockd__hold_join(struct lockd_hold *first) {
	for (struct lockd_hold *hold = first; hold; hold = hold->next_stage) {
		hold->first = first;
		hold->request = NULL;
		if (hold->staged)
			(void)lockd__request_submit_own(hold->session, hold->slot, lockd__command_use(hold->sequence));
	}
	for (struct lockd_hold *hold = first; hold; hold = hold->next_stage)
		if (hold->wanted || hold->taken)
			call_back(hold, hold->taken ? LOCKD_TAKEN : LOCKD_WANTED);
	return first;
}

void lockd__hold_give_up(struct lockd_hold *first) {
	for (struct lockd_hold *hold = first, *next; hold; hold = next) {
		next = hold->next_stage;
		if (hold->session->ended || hold->session->closing || hold->client->closing)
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
		if (!hold->idle && find_lock(hold, name, token))
			return hold;
	return NULL;
}

void lockd__hold_release_by_name(struct lockd__request *release) {
	struct lockd_hold *hold = lockd__hold_find(release->session, release->name, release->as.release.token);

	lockd__cache_stop(release->session, release->name);
	if (!hold)
		return;
	find_lock(hold, release->name, release->as.release.token)->released = true;
	lockd__signal_update(hold->first);
	/* The cluster does not know which token a cached lock has reached, or whether a downgrade is still in flight. */
	if (hold->n == 1)
		release->command = lockd__command_release_hold(hold->sequence, 0);
}

bool lockd__holds_any(const struct lockd_session *session) {
	const struct lockd_hold *hold;

	TAILQ_FOREACH (hold, &session->holds, link)
		if (!hold->taken && count_unreleased(hold) > 0)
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

void lockd__holds_revoke_moved(struct lockd_session *session, const uint32_t *stays) {
	struct lockd_hold *hold;

	TAILQ_FOREACH (hold, &session->holds, link) {
		for (size_t i = 0; i < hold->n && hold->slot == LOCKD__NO_SLOT && !hold->taken; i++) {
			uint32_t slot = lockd_slot_of(hold->locks[i].name);

			hold->taken = session->client->map.stays[slot] != stays[slot];
			if (hold->taken)
				call_back(hold, LOCKD_TAKEN);
		}
	}
}

/* ---- Acquiring -------------------------------------------------------------------------------------------------- */

static bool is_text(const char *text, size_t bytes_min, size_t bytes_max) {
	size_t n = text ? strlen(text) : 0;

	return n >= bytes_min && n <= bytes_max && text_is_valid(text, n);
}

static int compare_texts(const void *a, const void *b) {
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Copies and validates the caller's struct, which may be of another version, and sorts the names into `names`. Returns
 * false if it is invalid. */
static bool read_with(const struct lockd_with *given, struct lockd_with *ret, const char *names[LIMIT_NAMES_MAX]) {
	size_t bytes = 0;

	if (!LOCKD__IS_SUPPORTED(given, offsetof(struct lockd_with, user) + sizeof given->user) || !given->names ||
	    given->n_names == 0 || given->n_names > LIMIT_NAMES_MAX)
		return false;
	*ret = (struct lockd_with){0};
	memcpy(ret, given, given->size < sizeof *ret ? given->size : sizeof *ret);
	for (size_t i = 0; i < ret->n_names; i++) {
		if (!is_text(ret->names[i], 1, LIMIT_NAME_BYTES_MAX))
			return false;
		names[i] = ret->names[i];
		bytes += strlen(names[i]);
	}
	qsort(names, ret->n_names, sizeof names[0], compare_texts);
	for (size_t i = 1; i < ret->n_names; i++)
		if (strcmp(names[i - 1], names[i]) == 0)
			return false;
	ret->names = names;
	if (ret->flags & ~(unsigned)(LOCKD_SHARED | LOCKD_CACHE | LOCKD_UNLESS_COOLDOWN | LOCKD_UNLESS_DEADLOCK))
		return false;
	if (ret->flags & LOCKD_CACHE && (ret->n_names > 1 || ret->flags & LOCKD_SHARED || ret->of > 1))
		return false;
	return bytes <= LIMIT_NAMES_BYTES_MAX && is_text(ret->value, 0, LIMIT_VALUE_BYTES_MAX) &&
	       ret->wait_ms >= LOCKD_FOREVER && ret->permits <= ret->of && (ret->permits > 0 || ret->of == 0);
}

bool lockd__hold_is_valid_request(const struct lockd_with *with) {
	const char *names[LIMIT_NAMES_MAX];
	struct lockd_with copy;

	return read_with(with, &copy, names);
}

bool lockd__hold_prepare_request(struct lockd__request *request, struct lockd_session *part,
				 const struct lockd_with *with) {
	struct lockd_hold *hold = hold_new(part, with->names, with->n_names, with->value ? with->value : "");

	free(request->command.body);
	request->command = lockd__command_take(with, with->names);
	request->as.acquire.hold = hold;
	if (!request->command.body || !hold)
		return false;
	request->wait_ms = with->wait_ms == LOCKD_FOREVER ? UINT32_MAX : (uint32_t)with->wait_ms;
	request->slot = request->as.acquire.spare->slot = hold->slot;
	hold->keep = (with->flags & LOCKD_CACHE) != 0;
	hold->alone = !(with->flags & LOCKD_SHARED) && with->of <= 1;
	hold->on_recall = with->on_recall;
	hold->user = with->user;
	if (request->as.acquire.stages)
		hold->first = NULL;
	lockd__recall_subscribe(part);
	return true;
}

/* `part` is the sub-session for the first name. */
static struct lockd__request *acquire_new(struct lockd_session *part, const struct lockd_with *with) {
	bool wide = lockd__multi_lock_slot(with->names, with->n_names) == LOCKD__NO_SLOT;
	struct lockd__request *request = lockd__request_new_numbered(part, LOCKD__ACQUIRE, with->names[0], NULL);
	struct lockd_with stage = *with;

	stage.n_names = lockd__multi_lock_count(part->client, with->names, with->n_names);
	if (!request)
		return NULL;
	if ((wide && !lockd__multi_lock_begin(request, with, stage.n_names)) ||
	    !lockd__hold_prepare_request(request, part, &stage)) {
		lockd__request_free(request);
		return NULL;
	}
	return request;
}

enum lockd_status lockd_acquire_with(struct lockd_session *session, const struct lockd_with *with, int timeout_ms,
				     struct lockd_hold **ret) {
	const char *names[LIMIT_NAMES_MAX];
	struct lockd_session *part = NULL;
	struct lockd__request *request;
	struct lockd_with asked;
	enum lockd_status status;
	struct lockd_hold *hold;

	if (!session || !read_with(with, &asked, names) || timeout_ms < LOCKD_FOREVER || !ret)
		return LOCKD_MISUSE;
	status = lockd__session_enter(session);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK && !(part = lockd__part_find(session, names[0])))
		status = LOCKD_NO_MEMORY;
	if (status == LOCKD_OK)
		status = lockd__cache_await_tokens(part, &asked, &timeout_ms);
	/* The slot may have moved during the wait. */
	if (status == LOCKD_OK && !(part = lockd__part_find(session, names[0])))
		status = LOCKD_NO_MEMORY;
	hold = status == LOCKD_OK ? lockd__cache_take(part, &asked) : NULL;
	if (status == LOCKD_OK && !hold) {
		request = acquire_new(part, &asked);
		status = request ? lockd__acquire_run(part, names[0], request, timeout_ms, NULL, &hold)
				 : LOCKD_NO_MEMORY;
	}
	if (status == LOCKD_OK)
		*ret = hold;
	lockd__session_leave(session);
	return status;
}

/* Completes a request that has not been submitted. */
static void finish_from_cache(struct lockd__request *request, struct lockd_hold *cached) {
	lockd__hold_free(request->as.acquire.hold);
	request->as.acquire.hold = cached;
	request->state = LOCKD__FINISHED;
	request->grant = (struct lockd_grant){cached->locks[0].token, cached->revision, request->number};
	lockd__session_note(request->session, request);
	lockd__request_call_back(cached->client, request);
}

enum lockd_status lockd_acquire_with_async(struct lockd_session *session, const struct lockd_with *with,
					   lockd_hold_fn *done, void *user, uint64_t *ret_sequence) {
	const char *names[LIMIT_NAMES_MAX];
	struct lockd__request *request = NULL;
	struct lockd_session *part = NULL;
	struct lockd_hold *cached = NULL;
	struct lockd_with asked;
	enum lockd_status status;

	if (!session || !read_with(with, &asked, names) || !done)
		return LOCKD_MISUSE;
	status = lockd__client_enter(session->client);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK && !(part = lockd__part_find(session, names[0])))
		status = LOCKD_NO_MEMORY;
	if (status == LOCKD_OK) {
		cached = lockd__cache_take(part, &asked);
		request = acquire_new(part, &asked);
		status = request ? LOCKD_OK : LOCKD_NO_MEMORY;
	}
	if (cached && !request)
		lockd__hold_release_in_background(cached);
	if (request) {
		request->hold_done = done;
		request->user = user;
		if (ret_sequence)
			*ret_sequence = request->number;
		if (cached)
			finish_from_cache(request, cached);
		else
			lockd__request_submit(session->client, request);
	}
	lockd__client_leave(session->client);
	return status;
}

/* ---- Holding ---------------------------------------------------------------------------------------------------- */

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

uint64_t lockd_hold_token(struct lockd_hold *hold, const char *name) {
	uint64_t token = 0;

	if (!hold || lockd__client_enter(hold->client) != LOCKD_OK)
		return 0;
	if (!name && !(name = hold->default_name))
		token = lock_at(hold, 0)->token;
	for (const struct lockd_hold *h = hold; h && name; h = h->next_stage)
		for (size_t i = 0; i < h->n && token == 0; i++)
			if (strcmp(h->locks[i].name, name) == 0)
				token = h->locks[i].token;
	lockd__client_leave(hold->client);
	return token;
}

uint64_t lockd_hold_age_ms(struct lockd_hold *hold) {
	/* The age counts from the grant of the last stage. */
	while (hold && hold->next_stage)
		hold = hold->next_stage;
	return hold ? (uint64_t)(lockd__clock_us() - hold->granted_us) / 1000 : 0;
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
	recall = lockd__session_status(hold->whole) == LOCKD_SESSION_EXPIRED ? LOCKD_TAKEN
									     : lockd__hold_get_recall(hold);
	lockd__client_leave(hold->client);
	return recall;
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

/* The caller may have timed out, and the hold may have been released. */
static void end_downgrade(struct lockd__request *request, enum lockd_status status) {
	struct lockd_hold *hold =
		lockd__hold_of(request->session, ((const Command__Downgrade *)request->command.body)->target);

	if (!hold)
		return;
	if (hold->downgrade == request)
		hold->downgrade = NULL;
	if (status != LOCKD_OK)
		return;
	if (!request->waiter)
		hold->unreported_from = hold->locks[0].token;
	hold->locks[0].token = request->grant.token;
	hold->keep = hold->alone = false;
}

static enum lockd_status downgrade(struct lockd_hold *hold, int timeout_ms) {
	struct lockd__request *request = hold->downgrade;
	struct lockd__waiter waiter = {0};

	/* An earlier call timed out. This one reports its result. */
	if (hold->unreported_from) {
		hold->unreported_from = 0;
		return LOCKD_OK;
	}
	if (request && !request->waiter) {
		request->waiter = &waiter;
		return lockd__waiter_wait(hold->client, &waiter, request,
					  lockd__clock_deadline_us(lockd__clock_us(), timeout_ms));
	}
	request = lockd__request_new_command(hold->session, hold->slot, lockd__command_downgrade(hold->sequence));
	if (!request)
		return LOCKD_NO_MEMORY;
	hold->in_doubt = true;
	if (!hold->downgrade)
		hold->downgrade = request;
	request->on_end = end_downgrade;
	return lockd__request_run(hold->session, request, timeout_ms);
}

enum lockd_status lockd_hold_share(struct lockd_hold *hold, int timeout_ms) {
	struct lockd_session *whole;
	enum lockd_status status;

	if (!hold || hold->n > 1 || hold->next_stage || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	whole = hold->whole;
	status = lockd__session_enter(whole);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(hold->session);
	if (status == LOCKD_OK || status == LOCKD_LIMIT)
		status = downgrade(hold, timeout_ms);
	lockd__session_leave(whole);
	return status;
}

/* Skips the holds of later stages, which the program never sees. */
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
