/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/client.h"
#include "api/slot.h"
#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/session/campaign.h"
#include "client-lib/src/session/campaign.h"
#include "client-lib/src/session/resumption.h"

#include "api/text.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <xxhash.h>

enum { AHEAD = 8 }; /* sessions whose memory is being fetched while those before them are seen to */
enum { RESUMPTION_CHECKS_PER_TTL = 4 };

static int lockd__session_compare(const struct lockd_session *a, const struct lockd_session *b) {
	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return (a->opened > b->opened) - (a->opened < b->opened);
}

RB_GENERATE(lockd__sessions, lockd_session, node, lockd__session_compare)

enum lockd_status lockd__session_enter(struct lockd_session *whole) {
	enum lockd_status status = lockd__client_enter_blocking(whole->client);

	if (status == LOCKD_OK)
		whole->callers++;
	return status;
}

void lockd__session_leave(struct lockd_session *whole) {
	whole->callers--;
	if (lockd__session_is_closed(whole))
		lockd__driver_signal(&whole->client->handle.left);
	lockd__client_leave_blocking(whole->client);
}

struct lockd__group *lockd__session_group(const struct lockd_session *session) {
	return lockd__group_find(session->client, session->group);
}

bool lockd__session_any(const struct lockd__group *group) {
	const struct lockd__roll *roll;

	TAILQ_FOREACH (roll, &group->client->rolls, link)
		if (roll->gone < roll->n && lockd__group_find(group->client, roll->group) == group)
			return true;
	return false;
}

/* ---- Outcomes --------------------------------------------------------------------------------------------------- */

struct lockd__outcome *lockd__session_outcome(const struct lockd_session *session, uint64_t number) {
	session = session->whole;
	return &session->outcomes[number % session->n_outcomes];
}

static bool grow_outcomes(struct lockd_session *session) {
	uint32_t n = session->n_outcomes ? 2 * session->n_outcomes : LOCKD__OUTCOMES_FIRST;
	struct lockd__outcome *outcomes = calloc(n, sizeof *outcomes);

	if (!outcomes)
		return false;
	/* All numbers so far are below n, and stay where they are. */
	if (session->n_outcomes)
		memcpy(outcomes, session->outcomes, session->n_outcomes * sizeof *outcomes);
	free(session->outcomes);
	session->outcomes = outcomes;
	session->n_outcomes = n;
	return true;
}

uint64_t lockd__session_number(struct lockd_session *session) {
	session = session->whole;
	if (session->next_number >= session->n_outcomes && session->n_outcomes < LOCKD__OUTCOMES &&
	    !grow_outcomes(session))
		return 0;
	return session->next_number++;
}

static uint32_t hash_of(const char *name) {
	return (uint32_t)XXH3_64bits(name, strlen(name));
}

void lockd__session_note(struct lockd_session *session, const struct lockd__request *request) {
	uint64_t token = request->kind == LOCKD__RELEASE ? request->as.release.token : 0;
	const struct lockd__granted *grant = lockd__grants_find(&session->grants, request->slot, token);

	*lockd__session_outcome(session, request->number) = (struct lockd__outcome){
		.number = request->number,
		.status = request->status,
		.name = request->kind == LOCKD__ACQUIRE ? hash_of(request->name) : 0,
		.grant = request->grant,
	};
	if (grant && grant->releasing && request->status != LOCKD_CLOSED)
		(void)lockd__grants_remove(&session->grants, request->slot, token);
	else if (request->kind == LOCKD__ACQUIRE && request->status == LOCKD_OK && !request->command.body)
		lockd__grant_begin(session, request);
}

void lockd__session_amend(struct lockd_session *whole, const struct lockd_grant *grant, enum lockd_status status) {
	struct lockd__outcome *outcome = lockd__session_outcome(whole, grant->sequence);

	if (outcome->number == grant->sequence)
		*outcome = (struct lockd__outcome){.number = grant->sequence, .status = status, .grant = *grant};
}

/* The outcomes only serve as an index of the plain grants by name. */
void lockd__session_find_grant(struct lockd_session *whole, const char *name, struct lockd_grant *ret) {
	uint32_t hash = hash_of(name), slot = lockd_slot_of(name);

	for (const struct lockd__outcome *past = whole->outcomes; past < whole->outcomes + whole->n_outcomes; past++) {
		if (past->status != LOCKD_OK || past->name != hash)
			continue;
		for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part)) {
			const struct lockd__granted *grant = lockd__grants_find(&part->grants, slot, past->grant.token);

			if (!grant || grant->releasing || strcmp(grant->name, name) != 0)
				continue;
			ret->token = grant->token;
			ret->revision = past->grant.revision;
			return;
		}
	}
	lockd__hold_find_grant(whole, name, ret);
}

/* ---- The lease -------------------------------------------------------------------------------------------------- */

static bool is_used(const struct lockd_session *session) {
	return session == session->whole || session->granted || !TAILQ_EMPTY(&session->requests);
}

/* The program holds nothing more than the lease that ends first among those that it uses. */
int64_t lockd__session_lease_us(const struct lockd_session *whole) {
	const struct lockd_session *part;
	int64_t lease_us = whole->lease_us;

	TAILQ_FOREACH (part, &whole->parts, part)
		if (part->granted && part->lease_us < lease_us)
			lease_us = part->lease_us;
	return lease_us;
}

/* As bad as the worst part that the program uses. One that is over counts through the whole, which has ended with it. */
static enum lockd_session_state state_of_all(const struct lockd_session *whole) {
	enum lockd_session_state state = whole->state;
	const struct lockd_session *part;

	TAILQ_FOREACH (part, &whole->parts, part)
		if (part->state == LOCKD_JEOPARDY && state == LOCKD_SAFE && part->granted)
			state = LOCKD_JEOPARDY;
	return state;
}

static void tell(struct lockd_session *whole) {
	enum lockd_session_state state = state_of_all(whole);
	struct lockd_client *client = whole->client;

	if (whole->run.call && whole->run.call->options.progress)
		lockd__campaign_wake(whole->run.call);
	if (state == whole->told || lockd__session_is_closed(whole) || whole->awaited)
		return;
	whole->told = state;
	if (!whole->on_state)
		return;
	if (whole->n_changes == 0)
		TAILQ_INSERT_TAIL(&client->changed, whole, changed);
	else if (whole->n_changes == LOCKD__CHANGES)
		whole->n_changes--;
	whole->changes[whole->n_changes++] = state;
	lockd__client_due(client);
}

void lockd__session_granted(struct lockd_session *session) {
	session->granted = true;
	if (session->state == LOCKD_JEOPARDY)
		tell(session->whole);
}

static void change_state(struct lockd_session *session, enum lockd_session_state state) {
	session->state = state;
	tell(session->whole);
}

static int64_t jeopardy_us(const struct lockd_session *session) {
	return session->good_us + lockd__keepalive_interval_us(session->ttl_ms) + (int64_t)session->ttl_ms * 1000 / 3;
}

static void lapse(struct lockd_session *session);

/* With a part that the program uses all is lost, and with the whole each part. */
static void end_lease(struct lockd_session *session) {
	struct lockd_session *whole = session->whole, *part;
	bool used = is_used(session);

	session->state = LOCKD_EXPIRED;
	if (used)
		lockd__loss_record(session, lockd__clock_us());
	lockd__roll_strike(session);
	if (used && whole->state != LOCKD_EXPIRED)
		lapse(whole);
	tell(whole);
	lockd__signals_update_session(session);
	if (session != whole)
		return;
	TAILQ_FOREACH (part, &whole->parts, part)
		if (part->state != LOCKD_EXPIRED)
			lapse(part);
}

/* The lease has run out by our clock. The cluster may know of the session for another TTL, and longer if it stood still:
 * until then it must not grant a lock to somebody who has been told that there will be none, nor keep what the program has
 * released. What the session holds is left to the program, which may still be at work, and is given back when that releases
 * it or closes the session. */
static void lapse(struct lockd_session *session) {
	end_lease(session);
	lockd__requests_withdraw(session->client, session, LOCKD_SESSION_EXPIRED);
	lockd__holds_give_back(session);
}

void lockd__session_give_up(struct lockd_session *session) {
	if (session->state != LOCKD_EXPIRED)
		lapse(session);
}

void lockd__session_abandon(struct lockd_session *whole) {
	if (whole->state == LOCKD_EXPIRED)
		return;
	whole->abandoned = true;
	whole->client->session_check_us = 0;
	lockd__client_kick(whole->client);
}

int64_t lockd__session_update(struct lockd_session *session, int64_t now_us) {
	int64_t safe_to_us;

	/* A guest holds its locks before it has an id. */
	if (session->state == LOCKD_EXPIRED || (session->opened == 0 && !session->granted))
		return LOCKD__NEVER;
	if (now_us >= session->lease_us && !session->abandoned && is_used(session) &&
	    lockd__resumption_is_allowed(session->whole)) {
		change_state(session, LOCKD_JEOPARDY);
		return now_us + (int64_t)session->ttl_ms * 1000 / RESUMPTION_CHECKS_PER_TTL;
	}
	if (now_us >= session->lease_us || session->abandoned) {
		lapse(session);
		return LOCKD__NEVER;
	}
	if (session->state == LOCKD_JEOPARDY)
		return session->lease_us;
	safe_to_us = jeopardy_us(session);
	if (now_us >= safe_to_us) {
		change_state(session, LOCKD_JEOPARDY);
		return session->lease_us;
	}
	return safe_to_us < session->lease_us ? safe_to_us : session->lease_us;
}

static void update_all(struct lockd_session *whole, int64_t now_us) {
	struct lockd_session *part;

	(void)lockd__session_update(whole, now_us);
	TAILQ_FOREACH (part, &whole->parts, part)
		(void)lockd__session_update(part, now_us);
}

enum lockd_status lockd__session_status(struct lockd_session *session) {
	update_all(session->whole, lockd__clock_us());
	if (lockd__session_is_closed(session))
		return LOCKD_CLOSED;
	if (session->whole->state == LOCKD_EXPIRED)
		return LOCKD_SESSION_EXPIRED;
	return session->client->requests < LOCKD__REQUESTS_MAX ? LOCKD_OK : lockd__requests_refuse(session->client);
}

/* The tick that visits all sessions comes in time for this one; at once, it would cost as much for every session that
 * is opened as there are sessions. */
static void look_again(struct lockd_session *session) {
	int64_t check_us = lockd__session_update(session, lockd__clock_us());

	session->client->session_check_us = MIN(session->client->session_check_us, check_us);
}

static int64_t update_roll(const struct lockd__roll *roll, int64_t now_us) {
	int64_t next_us = LOCKD__NEVER, check_us;

	for (uint32_t i = 0; i < roll->n; i++) {
		if (i + AHEAD < roll->n)
			__builtin_prefetch(roll->places[i + AHEAD].session);
		if (!roll->places[i].session)
			continue;
		check_us = lockd__session_update(roll->places[i].session, now_us);
		next_us = MIN(next_us, check_us);
		if (roll->places[i].session && roll->places[i].session->n_kept > 0) {
			check_us = lockd__holds_tick(roll->places[i].session, now_us);
			next_us = MIN(next_us, check_us);
		}
	}
	return next_us;
}

int64_t lockd__session_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__roll *roll;
	int64_t next_us = LOCKD__NEVER, check_us;

	if (now_us < client->session_check_us)
		return client->session_check_us;
	TAILQ_FOREACH (roll, &client->rolls, link) {
		check_us = update_roll(roll, now_us);
		next_us = MIN(next_us, check_us);
	}
	client->session_check_us = next_us;
	return next_us;
}

static void lease_from(struct lockd_session *session, int64_t sent_us, int64_t lease_us) {
	session->good_us = MAX(session->good_us, sent_us);
	session->lease_us = MAX(session->lease_us, lease_us);
}

/* false: no session has this id, or another one of ours has it, so the answer makes no sense; or out of memory. */
static bool enrol(struct lockd_client *client, struct lockd_session *session) {
	if (session->opened == 0 || RB_INSERT(lockd__sessions, &client->sessions, session))
		return false;
	if (lockd__roll_join(client, session) == 0)
		return true;
	RB_REMOVE(lockd__sessions, &client->sessions, session);
	return false;
}

void lockd__session_withdraw(struct lockd_session *session) {
	if (session->opened)
		RB_REMOVE(lockd__sessions, &session->client->sessions, session);
	if (session->roll)
		lockd__roll_leave(session->client, session);
	session->opened = 0;
}

bool lockd__session_begin(struct lockd_session *session, const Client__Reply *reply, int64_t sent_us,
			  uint32_t drift_ppm) {
	struct lockd_client *client = session->client;
	int64_t now_us = lockd__clock_us(), lease_us, due_us;

	if (reply->ttl_ms && !reply->barred)
		session->ttl_ms = reply->ttl_ms;
	due_us = sent_us + lockd__keepalive_interval_us(session->ttl_ms);
	lease_us = lockd__clock_lease_us(sent_us, reply->barred ? reply->ttl_ms : session->ttl_ms, drift_ppm);
	/* The lookup of a revoked session is no renewal. A node up to 0.7.0 reports time that the next leader can deny. */
	if (reply->barred && session->lease_us > 0)
		lease_us = session->lease_us;
	if (lease_us <= now_us)
		return false;
	session->epoch = reply->session->epoch;
	session->group = reply->session->group;
	session->opened = reply->session->opened;
	(void)snprintf(session->id, sizeof session->id, "%u.%u.%llu", session->epoch, session->group,
		       (unsigned long long)session->opened);
	lease_from(session, sent_us, lease_us);
	if (!enrol(client, session)) {
		session->opened = 0;
		return false;
	}
	if (reply->next_sequence > 0)
		session->window.next_sequence = reply->next_sequence;
	session->window.parking = reply->parking;
	session->client_hash = reply->client_hash;
	if (reply->n_held > 0) {
		/* The subscription lists the rest, and retries the holds for which memory was short. */
		session->attention.inheriting = !lockd__holds_inherit(session, reply) || reply->more;
		lockd__recall_subscribe(session);
	}
	if (session->state == LOCKD_JEOPARDY)
		change_state(session, LOCKD_SAFE);
	look_again(session);
	if (session->roll->due_us > due_us)
		lockd__keepalive_due(client, session->roll, due_us);
	lockd__client_kick(client);
	return true;
}

void lockd__session_renew(struct lockd_session *session, int64_t sent_us, int64_t lease_us, int64_t now_us) {
	/* An answer that comes behind the end of the lease is too late: the holder may have been told to stop. */
	(void)lockd__session_update(session, now_us);
	if (session->state == LOCKD_EXPIRED)
		return;
	lockd__loss_record(session, now_us);
	session->renewal_blocked = false;
	lease_from(session, sent_us, lease_us);
	if (session->state != LOCKD_JEOPARDY)
		return;
	if (now_us < jeopardy_us(session))
		change_state(session, LOCKD_SAFE);
	look_again(session);
}

void lockd__session_expire(struct lockd_session *session) {
	struct lockd__request *request;

	session->ended = true;
	if (session->state != LOCKD_EXPIRED)
		end_lease(session);
	lockd__holds_expire(session);
	while ((request = TAILQ_FIRST(&session->requests)))
		lockd__request_finish(session->client, request, LOCKD_SESSION_EXPIRED, 0, 0);
}

/* ---- Life ------------------------------------------------------------------------------------------------------- */

struct lockd_session *lockd__session_new(struct lockd_client *client, const struct lockd_session_options *options) {
	struct lockd_session *session = lockd__driver_prepare_callbacks(client) ? calloc(1, sizeof *session) : NULL;

	if (!session)
		return NULL;
	session->client = client;
	session->whole = session;
	session->slot = LOCKD__NO_SLOT;
	TAILQ_INIT(&session->parts);
	session->ttl_ms = options->ttl_ms ? options->ttl_ms : LOCKD__TTL_MS_DEFAULT;
	session->default_ttl = options->ttl_ms == 0;
	session->on_state = options->on_state;
	session->user = options->user;
	session->next_number = 1;
	TAILQ_INIT(&session->requests);
	lockd__window_init(&session->window);
	TAILQ_INIT(&session->blocked[0]);
	TAILQ_INIT(&session->blocked[1]);
	TAILQ_INIT(&session->nowait.releases);
	TAILQ_INIT(&session->holds);
	TAILQ_INIT(&session->kept);
	session->label = strdup(options->label ? options->label : "");
	if (!session->label) {
		free(session);
		return NULL;
	}
	return session;
}

void lockd__session_free(struct lockd_session *session) {
	struct lockd_client *client = session->client;

	while (!TAILQ_EMPTY(&session->parts))
		lockd__session_free(TAILQ_FIRST(&session->parts));
	if (session->whole != session)
		TAILQ_REMOVE(&session->whole->parts, session, part);
	assert(TAILQ_EMPTY(&session->requests));
	assert(session->resolving == 0 && session->callbacks == 0);
	lockd__holds_free(session);
	lockd__attend_end(session);
	if (session->on_recall)
		lockd__notices_discard(session);
	lockd__session_withdraw(session);
	if (session->slot != LOCKD__NO_SLOT)
		TAILQ_REMOVE(&client->guests, session, among_guests);
	if (session->n_changes > 0)
		TAILQ_REMOVE(&client->changed, session, changed);
	if (session->detach.le_prev)
		LIST_REMOVE(session, detach);
	lockd__grants_deinit(&session->grants);
	lockd__window_deinit(&session->window);
	free(session->leavings);
	free(session->cooldowns);
	free(session->farewell);
	free(session->entrust.body);
	free(session->label);
	free(session->host);
	free(session->outcomes);
	free(session);
}

void lockd__session_forget_part(struct lockd_session *part) {
	struct lockd_session *whole = part->whole;

	lockd__session_free(part);
	tell(whole);
}

void lockd__session_handed_over(struct lockd_session *session, enum lockd_status status) {
	if (status != LOCKD_OK) {
		lockd__session_free(session);
		return;
	}
	session->awaited = false;
	tell(session);
}

bool lockd__session_is_label(const char *label) {
	return text_fits(label, LIMIT_LABEL_BYTES_MAX);
}

/* A blocking open, on its thread's stack. */
struct open_wait {
	struct lockd__waiter waiter;
	struct lockd__request *request; /* valid until the waiter is done */
	struct lockd_session *session;
};

/* As after a timeout, a session that the cluster has opened holds nothing and expires. */
static void unwind_open(void *arg) {
	struct open_wait *wait = arg;
	struct lockd_client *client = wait->session->client;

	(void)lockd__waiter_wait(client, &wait->waiter, wait->request, 0);
	while (client->running == wait->session)
		lockd__driver_wait(client, &client->handle.left, LOCKD__NEVER);
	lockd__session_free(wait->session);
	lockd__client_leave_blocking(client);
}

/* The command is an Inherit, or none. */
static enum lockd_status session_open(struct lockd_client *client, struct lockd_session *session,
				      struct lockd__command command, int64_t deadline_us) {
	struct lockd__request *request =
		lockd__request_new(client, session, command.body ? LOCKD__INHERIT : LOCKD__OPEN, NULL, NULL);
	struct open_wait wait = {.request = request, .session = session};
	const struct lockd__cancellation cancellation = {.unwind = unwind_open, .arg = &wait};

	if (!request) {
		free(command.body);
		return LOCKD_NO_MEMORY;
	}
	request->command = command;
	if (!command.body)
		return lockd__request_run_cancellable(client, request, &wait.waiter, deadline_us, &cancellation);
	request->waiter = &wait.waiter;
	lockd__request_submit(client, request);
	return lockd__waiter_wait(client, &wait.waiter, request, deadline_us);
}

/* Idle sessions count towards the quota of an access rule. The leader checks an OPEN against its applied
 * state, so their CLOSE requests must be confirmed first. */
static enum lockd_status open_within_quota(struct lockd_client *client, struct lockd_session *session,
					   int64_t deadline_us) {
	bool had_idle = lockd__idle_sessions_any(client);
	enum lockd_status status = session_open(client, session, (struct lockd__command){0}, deadline_us);
	int64_t drain_us = lockd__clock_us() + LOCKD__NOWAIT_DRAIN_US;

	if (status != LOCKD_LIMIT || (!had_idle && !lockd__idle_sessions_any(client)))
		return status;
	lockd__idle_sessions_close(client);
	lockd__nowait_drain(client, drain_us < deadline_us ? drain_us : deadline_us);
	if (client->handle.closing)
		return LOCKD_CLOSED;
	return session_open(client, session, (struct lockd__command){0}, deadline_us);
}

enum lockd_status lockd__session_open(struct lockd_client *client, const struct lockd_session_options *options,
				      const char *host, struct lockd__command command, int64_t deadline_us,
				      struct lockd_session **ret) {
	static const struct lockd_session_options none = {0};
	struct lockd_session *session;
	enum lockd_status status;

	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK) {
		free(command.body);
		return status;
	}
	session = lockd__session_new(client, options ? options : &none);
	status = LOCKD_NO_MEMORY;
	if (session && host)
		session->host = strdup(host);
	if (session && (!host || session->host)) {
		session->awaited = command.body != NULL;
		status = command.body ? session_open(client, session, command, deadline_us)
				      : open_within_quota(client, session, deadline_us);
	} else {
		free(command.body);
	}
	if (status == LOCKD_OK)
		*ret = session;
	else if (session)
		lockd__session_free(session);
	lockd__client_leave_blocking(client);
	return status;
}

enum lockd_status lockd_session_open_async(struct lockd_client *client, const struct lockd_session_options *options,
					   lockd_session_done_fn *done, void *user) {
	static const struct lockd_session_options none = {0};
	struct lockd__request *request;
	struct lockd_session *session;
	enum lockd_status status;

	if (!client || !done || (options && !lockd__session_is_label(options->label)))
		return LOCKD_MISUSE;
	status = lockd__client_enter(client);
	if (status != LOCKD_OK)
		return status;
	if (client->requests >= LOCKD__REQUESTS_MAX) {
		status = lockd__requests_refuse(client);
		lockd__client_leave(client);
		return status;
	}
	session = lockd__session_new(client, options ? options : &none);
	request = session ? lockd__request_new(client, session, LOCKD__OPEN, NULL, NULL) : NULL;
	if (request) {
		session->awaited = true;
		request->session_done = done;
		request->user = user;
		lockd__timeout_start(client, request);
		lockd__request_submit(client, request);
	} else if (session) {
		lockd__session_free(session);
	}
	lockd__client_leave(client);
	return request ? LOCKD_OK : LOCKD_NO_MEMORY;
}

enum lockd_status lockd_session_open_for(struct lockd_client *client, const struct lockd_session_options *options,
					 const char *host, int timeout_ms, struct lockd_session **ret) {
	if (!client || !ret || timeout_ms < LOCKD_FOREVER || (options && !lockd__session_is_label(options->label)) ||
	    !text_fits(host, LIMIT_HOST_BYTES_MAX))
		return LOCKD_MISUSE;
	return lockd__session_open(client, options, host, (struct lockd__command){0},
				   lockd__clock_deadline_us(lockd__clock_us(), timeout_ms), ret);
}

enum lockd_status lockd_session_open(struct lockd_client *client, const struct lockd_session_options *options,
				     int timeout_ms, struct lockd_session **ret) {
	return lockd_session_open_for(client, options, NULL, timeout_ms, ret);
}

uint64_t lockd__session_read_id(const char *id) {
	const char *dot = id ? strrchr(id, '.') : NULL;
	char *end;
	uint64_t opened;

	if (!dot)
		return 0;
	opened = strtoull(dot + 1, &end, 10);
	return *end ? 0 : opened;
}

uint32_t lockd__session_read_group(const char *id) {
	const char *dot = id ? strchr(id, '.') : NULL;

	return dot ? (uint32_t)strtoul(dot + 1, NULL, 10) : 0;
}

/* Ends what a part still has under way, so that the floor of CLOSE lies above all of it. */
static void stop(struct lockd_session *session, bool closes_nowait) {
	const struct lockd__request *release = lockd__nowait_last(session);
	struct lockd__request *request;

	session->closing = true;
	session->closes_nowait = closes_nowait;
	session->reserves = session->whole->detaching && !lockd__part_must_close(session);
	session->nowait_slot = release ? release->slot : LOCKD__NO_SLOT;
	lockd__signals_update_session(session);
	/* An outstanding request may have acquired a lock, so the result of closing this sub-session matters. A migrated
	 * session exists in the cluster before the client has looked it up. */
	if ((session->opened > 0 || session->slot != LOCKD__NO_SLOT) && !TAILQ_EMPTY(&session->requests))
		session->granted = true;
	session->leavings = lockd__leavings_new(session);
	if (!lockd__cooldown_releases_save(session))
		session->whole->left_to_expire = true;
	lockd__roll_strike(session);
	while ((request = TAILQ_FIRST(&session->requests)))
		lockd__request_finish(session->client, request, LOCKD_CLOSED, 0, 0);
	/* What is kept goes back with the session, and by no request of its own. */
	lockd__holds_expire(session);
}

/* Whatever the result, the cluster is told as soon as it can be reached. */
static void begin_farewell(struct lockd_session *session, struct lockd__farewell *farewell) {
	struct lockd_client *client = session->client;
	struct lockd__request *request;

	*farewell = (struct lockd__farewell){.waiter = {.call = session->whole->run.call, .wake = lockd__campaign_wake}};
	(void)lockd__session_update(session, lockd__clock_us());
	if (session->ended || (session->slot == LOCKD__NO_SLOT ? session->opened == 0 : !session->leavings)) {
		farewell->status = session->ended ? LOCKD_SESSION_EXPIRED : LOCKD_OK;
		return;
	}
	request = lockd__request_new(client, NULL, session->reserves ? LOCKD__DETACH : LOCKD__CLOSE, NULL, NULL);
	if (!request) {
		farewell->status = LOCKD_NO_MEMORY;
		return;
	}
	request->as.close.epoch = session->epoch;
	request->group = session->group;
	request->as.close.opened = session->opened;
	request->as.close.lease_us = session->lease_us;
	request->sequence = session->window.next_sequence;
	request->waiter = &farewell->waiter;
	request->as.close.leavings = session->leavings;
	session->leavings = NULL;
	if (session->slot != LOCKD__NO_SLOT)
		(void)lockd__leavings_next(client, request);
	request->as.close.cooldowns = session->cooldowns;
	session->cooldowns = NULL;
	lockd__cooldown_releases_select(request);
	if (session->closes_nowait)
		lockd__nowait_add(client, request, session->nowait_slot);
	farewell->request = request;
	lockd__request_submit(client, request);
}

static enum lockd_status end_farewell(struct lockd_session *session, struct lockd__farewell *farewell,
				      int64_t deadline_us) {
	enum lockd_status status;

	if (!farewell->request)
		return farewell->status;
	/* Nobody waits longer than there is something to lose. */
	deadline_us = MIN(deadline_us, session->lease_us);
	status = lockd__waiter_wait(session->client, &farewell->waiter, farewell->request, deadline_us);
	if (status != LOCKD_OK && status != LOCKD_CLOSED && lockd__clock_us() >= session->lease_us)
		status = LOCKD_SESSION_EXPIRED;
	*farewell = (struct lockd__farewell){.status = status};
	return status;
}

/* Another thread may still rely on the remaining time that it has read before the session was abandoned. */
static bool must_outlast_close(struct lockd_session *whole) {
	for (struct lockd_session *part = whole; part && whole->abandoned; part = lockd__part_next(whole, part))
		if (lockd__clock_us() < part->lease_us && (lockd__holds_any(part) || lockd__grants_any(&part->grants)))
			return true;
	return false;
}

static void begin_close(struct lockd_session *whole, struct lockd__farewell *farewell, bool closes_nowait) {
	struct lockd_session *part;
	bool outlasts;

	for (part = whole; part; part = lockd__part_next(whole, part))
		stop(part, closes_nowait);
	outlasts = must_outlast_close(whole);
	for (part = whole; part; part = lockd__part_next(whole, part)) {
		struct lockd__farewell *own = part == whole ? farewell : part->farewell;

		if (outlasts)
			*own = (struct lockd__farewell){.status = LOCKD_SESSION_EXPIRED};
		else
			begin_farewell(part, own);
	}
}

void lockd__session_begin_close(struct lockd_session *whole, struct lockd__farewell *farewell) {
	begin_close(whole, farewell, whole->nowait.n > 0);
}

bool lockd__session_awaits_close(struct lockd_session *whole, const struct lockd__farewell *farewell) {
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part)) {
		const struct lockd__farewell *own = part == whole ? farewell : part->farewell;

		if (own->request && !own->waiter.done)
			return true;
	}
	return false;
}

/* Returns the first failure of a sub-session, in their order. */
enum lockd_status lockd__session_end_close(struct lockd_session *whole, struct lockd__farewell *farewell,
					   int64_t deadline_us) {
	enum lockd_status status = end_farewell(whole, farewell, deadline_us), other;
	struct lockd_session *part;

	TAILQ_FOREACH (part, &whole->parts, part) {
		other = end_farewell(part, part->farewell, deadline_us);
		/* It does not matter that one was over in which nothing was granted. */
		if (status == LOCKD_OK && (other != LOCKD_SESSION_EXPIRED || part->granted))
			status = other;
	}
	return status == LOCKD_OK && whole->left_to_expire ? LOCKD_SESSION_EXPIRED : status;
}

/* Of its requests, that are due or run. */
static bool has_callbacks(struct lockd_session *whole) {
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		if (part->callbacks > 0)
			return true;
	return false;
}

bool lockd__session_is_in_use(struct lockd_session *whole) {
	return whole->client->running == whole || whole->callers > 0 || has_callbacks(whole);
}

void lockd__session_await_callers(struct lockd_session *whole) {
	struct lockd_client *client = whole->client;

	while (lockd__session_is_in_use(whole)) {
		lockd__driver_signal(&whole->resolved);
		if (client->polled && !client->handle.calling && has_callbacks(whole))
			lockd__callbacks_complete(client, whole);
		else
			lockd__driver_wait(client, &client->handle.left, LOCKD__NEVER);
	}
}

static enum lockd_status close_with(struct lockd_session *session, bool detaches, int timeout_ms) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	struct lockd_client *client = session->client;
	enum lockd_status status = timeout_ms < LOCKD_FOREVER ? LOCKD_MISUSE : lockd__client_enter_blocking(client);

	if (status != LOCKD_OK)
		return status;
	if (session->run.call)
		status = LOCKD_MISUSE;
	else if (detaches)
		status = lockd__detach_prepare(session, deadline_us);
	if (status == LOCKD_OK) {
		struct lockd__farewell farewell;

		lockd__session_begin_close(session, &farewell);
		status = lockd__session_end_close(session, &farewell, deadline_us);
		lockd__session_await_callers(session);
		lockd__session_free(session);
	}
	lockd__client_leave_blocking(client);
	return status;
}

void lockd__session_discard(struct lockd_session *whole) {
	struct lockd__farewell farewell;

	begin_close(whole, &farewell, true);
	(void)lockd__session_end_close(whole, &farewell, 0); /* the requests continue in the background */
	lockd__session_free(whole);
}

enum lockd_status lockd_session_close(struct lockd_session *session, int timeout_ms) {
	return session ? close_with(session, false, timeout_ms) : LOCKD_OK;
}

enum lockd_status lockd_session_detach(struct lockd_session *session, int timeout_ms) {
	return session ? close_with(session, true, timeout_ms) : LOCKD_OK;
}

/* ---- Queries ---------------------------------------------------------------------------------------------------- */

enum lockd_session_state lockd_session_get_state(struct lockd_session *session) {
	enum lockd_session_state state;

	if (!session || lockd__client_enter(session->client) != LOCKD_OK)
		return LOCKD_EXPIRED;
	lockd__holds_report_unwatched(session);
	update_all(session, lockd__clock_us());
	state = state_of_all(session);
	lockd__client_leave(session->client);
	return state;
}

int64_t lockd_session_remaining_ms(struct lockd_session *session) {
	int64_t now_us, remaining_ms = 0;

	if (!session || lockd__client_enter(session->client) != LOCKD_OK)
		return 0;
	now_us = lockd__clock_us();
	lockd__holds_report_unwatched(session);
	update_all(session, now_us);
	session->run.reads_remaining = true;
	if (session->state != LOCKD_EXPIRED && lockd__session_lease_us(session) > now_us)
		remaining_ms = (lockd__session_lease_us(session) - now_us) / 1000;
	lockd__client_leave(session->client);
	return remaining_ms;
}

void lockd_session_abandon(struct lockd_session *session) {
	if (!session || lockd__client_enter(session->client) != LOCKD_OK)
		return;
	lockd__session_abandon(session);
	update_all(session, lockd__clock_us());
	lockd__client_leave(session->client);
}

uint32_t lockd_session_ttl_ms(struct lockd_session *session) {
	return session ? session->ttl_ms : 0;
}

const char *lockd_session_id(struct lockd_session *session) {
	return session ? session->id : "";
}
