/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/lock_cache.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <string.h>

static int compare_name(const struct lockd_hold *a, const struct lockd_hold *b) {
	return strcmp(a->locks[0].name, b->locks[0].name);
}

RB_GENERATE_INTERNAL(lockd__kept, lockd_hold, by_name, compare_name, __attribute__((unused)) static)

void lockd__cache_insert(struct lockd_hold *hold) {
	struct lockd_session *session = hold->session;

	TAILQ_INSERT_TAIL(&session->kept, hold, link);
	RB_INSERT(lockd__kept, &session->kept_names, hold);
	session->n_kept++;
	hold->idle = true;
}

void lockd__cache_remove(struct lockd_hold *hold) {
	struct lockd_session *session = hold->session;

	TAILQ_REMOVE(&session->kept, hold, link);
	RB_REMOVE(lockd__kept, &session->kept_names, hold);
	session->n_kept--;
	hold->idle = false;
}

/* The next span of tokens is requested this early, because one thread can use a whole span in about one round trip. */
enum { USED_BEFORE_DRAW = LIMIT_TOKENS_PER_KEEP / 16 };

void lockd__holds_give_back(struct lockd_session *session) {
	while (!TAILQ_EMPTY(&session->kept))
		lockd__hold_release_in_background(TAILQ_FIRST(&session->kept));
}

void lockd__holds_expire(struct lockd_session *session) {
	while (!TAILQ_EMPTY(&session->kept))
		lockd__hold_free(TAILQ_FIRST(&session->kept));
}

int64_t lockd__holds_tick(struct lockd_session *session, int64_t now_us) {
	struct lockd_hold *hold;

	while ((hold = TAILQ_FIRST(&session->kept)) && hold->idle_us + LOCKD__KEPT_US_MAX <= now_us)
		lockd__hold_release_in_background(hold);
	return hold ? hold->idle_us + LOCKD__KEPT_US_MAX : LOCKD__NEVER;
}

/* While the session itself is waiting for the lock, the cluster must see the release. */
static bool is_asked_for(const struct lockd_session *session, const char *name) {
	const struct lockd__request *request;

	TAILQ_FOREACH (request, &session->requests, member)
		if (request->kind == LOCKD__ACQUIRE && strcmp(request->name, name) == 0)
			return true;
	return false;
}

bool lockd__cache_accepts(const struct lockd_hold *hold) {
	return hold->keep && !hold->in_doubt && !hold->locks[0].released && !hold->wanted && !hold->taken &&
	       hold->session->state == LOCKD_SAFE && !is_asked_for(hold->session, hold->locks[0].name);
}

void lockd__cache_keep(struct lockd_hold *hold, int64_t now_us) {
	struct lockd_session *session = hold->session;

	TAILQ_REMOVE(&session->holds, hold, link);
	hold->idle_us = now_us;
	hold->nowait = false;
	hold->first = NULL;
	lockd__cache_insert(hold);
	if (session->n_kept > LOCKD__KEPT_MAX)
		lockd__hold_release_in_background(TAILQ_FIRST(&session->kept));
	else if (session->n_kept == 1 && session->client->session_check_us > now_us + LOCKD__KEPT_US_MAX)
		session->client->session_check_us = now_us + LOCKD__KEPT_US_MAX;
}

static struct lockd_hold *find(struct lockd_session *session, const char *name) {
	struct lockd_hold *hold = RB_ROOT(&session->kept_names);
	int order;

	while (hold && (order = strcmp(name, hold->locks[0].name)) != 0)
		hold = order < 0 ? RB_LEFT(hold, by_name) : RB_RIGHT(hold, by_name);
	return hold;
}

void lockd__cache_stop(struct lockd_session *session, const char *name) {
	struct lockd_hold *hold = find(session, name);

	if (hold)
		lockd__hold_release_in_background(hold);
	TAILQ_FOREACH (hold, &session->holds, link)
		if (hold->keep && strcmp(hold->locks[0].name, name) == 0)
			hold->in_doubt = true;
}

static void end_draw(struct lockd__request *request, enum lockd_status status) {
	const Command__Draw *draw = (const Command__Draw *)request->command.body;
	struct lockd_hold *hold = lockd__hold_of(request->session, draw->target);
	uint64_t token = request->grant.token;

	if (!hold)
		return;
	hold->ranges_requested--;
	/* Tokens must increase, so a span that arrives after a later one is discarded. */
	if (status == LOCKD_OK && hold->n_token_ranges < LOCKD__TOKEN_RANGES_MAX &&
	    token > (hold->n_token_ranges > 0 ? hold->token_ranges[hold->n_token_ranges - 1] : hold->last))
		hold->token_ranges[hold->n_token_ranges++] = token;
}

/* Gives the lock its next fencing token. Returns false if none is left. */
static bool advance(struct lockd_hold *hold) {
	struct lockd__held *lock = &hold->locks[0];

	if (lock->token < hold->last) {
		lock->token++;
	} else {
		if (hold->n_token_ranges == 0)
			return false;
		lock->token = hold->token_ranges[0];
		hold->last = lock->token + LIMIT_TOKENS_PER_KEEP - 1;
		memmove(hold->token_ranges, hold->token_ranges + 1,
			--hold->n_token_ranges * sizeof *hold->token_ranges);
	}
	while (hold->last - lock->token < LIMIT_TOKENS_PER_KEEP - USED_BEFORE_DRAW &&
	       hold->n_token_ranges + hold->ranges_requested < hold->ranges_target &&
	       lockd__request_submit_own_with(hold->session, hold->slot, lockd__command_draw(hold->sequence), end_draw))
		hold->ranges_requested++;
	return true;
}

/* Returns the cached lock if it has no tokens left and more have been requested. */
static struct lockd_hold *find_dry(struct lockd_session *session, const struct lockd_with *with) {
	struct lockd_hold *hold = with->n_names == 1 ? find(session, with->names[0]) : NULL;

	return hold && hold->locks[0].token == hold->last && hold->n_token_ranges == 0 && hold->ranges_requested > 0
		       ? hold
		       : NULL;
}

/* Waiting is faster than releasing the lock and acquiring it again. More spans are requested in advance afterwards. */
enum lockd_status lockd__cache_await_tokens(struct lockd_session *session, const struct lockd_with *with,
					    int *timeout_ms) {
	struct lockd_hold *hold = find_dry(session, with);
	enum lockd_status status = LOCKD_OK;
	int64_t deadline_us, left_us;

	if (!hold)
		return LOCKD_OK;
	deadline_us = lockd__clock_deadline_us(lockd__clock_us(), *timeout_ms);
	hold->ranges_target =
		2 * hold->ranges_target < LOCKD__TOKEN_RANGES_MAX ? 2 * hold->ranges_target : LOCKD__TOKEN_RANGES_MAX;
	session->whole->resolving++;
	while (status == LOCKD_OK && find_dry(session, with) && lockd__clock_us() < deadline_us) {
		lockd__driver_wait(session->client, &session->whole->resolved, deadline_us);
		status = lockd__session_status(session);
	}
	session->whole->resolving--;
	lockd__driver_signal(&session->client->handle.left);
	if (*timeout_ms != LOCKD_FOREVER) {
		left_us = deadline_us - lockd__clock_us();
		*timeout_ms = left_us > 0 ? (int)(left_us / 1000) : 0;
	}
	return status;
}

/* The cluster would take the session's own cached locks for held ones, and report a deadlock. */
static void release_cached(struct lockd_session *whole, const struct lockd_with *with) {
	struct lockd_hold *hold;

	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		for (size_t i = 0; i < with->n_names && part->n_kept > 0; i++)
			if ((hold = find(part, with->names[i])))
				lockd__hold_release_in_background(hold);
}

struct lockd_hold *lockd__cache_take(struct lockd_session *session, const struct lockd_with *with) {
	struct lockd_hold *hold = with->n_names == 1 ? find(session, with->names[0]) : NULL;
	const char *value = with->value ? with->value : "";

	if (with->n_names > 1)
		release_cached(session->whole, with);
	if (!hold)
		return NULL;
	if (!(with->flags & LOCKD_CACHE) || with->flags & LOCKD_SHARED || with->of > 1 || with->delay_ms > 0 ||
	    with->hold_ms > 0 || strcmp(hold->value, value) != 0 || session->state != LOCKD_SAFE ||
	    session->renewal_blocked || is_asked_for(session, with->names[0]) || !advance(hold)) {
		lockd__hold_release_in_background(hold);
		return NULL;
	}
	lockd__cache_remove(hold);
	TAILQ_INSERT_TAIL(&session->holds, hold, link);
	hold->granted_us = hold->idle_us;
	hold->on_recall = with->on_recall;
	hold->user = with->user;
	return hold;
}
