/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/session.h"
#include "common/system/clock.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/to_json.h"
#include "gateways/http/base/usage.h"
#include "gateways/http/handlers/session_log.h"
#include "gateways/http/protocol/request.h"

#include <assert.h>
#include <bsd/sys/queue.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uthash.h>

enum {
	/* A session key is the instance's ID followed by a secret. Both are random and written in hexadecimal. */
	INSTANCE_BYTES = 4,
	SECRET_BYTES = 16,
	TICK_MS = 250,
};

enum hold_state { HOLD_WAITS, HOLD_HELD, HOLD_REFUSED };

/* An acquire request. It is freed once it is unlisted, no HTTP request waits on it, and the library has completed
 * it. */
struct hold {
	TAILQ_ENTRY(hold) next;
	struct http_session *session;
	char key[HOLD_KEY_BYTES_MAX + 1];
	json_t *names; /* in the order given by the client */
	char *value;   /* NULL: none */
	char limit[WEB_LIMIT_TEXT_BYTES];
	bool shared;
	uint32_t permits, of, delay_ms, hold_ms;
	enum hold_state state;
	enum lockd_status status; /* valid in HOLD_REFUSED */
	struct lockd_hold *held;  /* valid in HOLD_HELD */
	uint64_t sequence;
	bool listed;
	bool withdrawn;   /* the wait was cancelled because the client had stopped polling */
	bool timed_out;   /* it was dropped at give_up_ms */
	bool reported;    /* a response has contained the grant */
	bool downgrading; /* http_session_share() uses `held` without the mutex */
	LIST_HEAD(, hold_poll) polls;
	int64_t polled_ms;
	int64_t give_up_ms; /* INT64_MAX: the wait has no limit */
};

TAILQ_HEAD(hold_list, hold);

struct http_session {
	UT_hash_handle hh;
	char key[2 * (INSTANCE_BYTES + SECRET_BYTES) + 1];
	struct user *user; /* counted reference */
	struct lockd_session *handle;
	uint32_t ttl_ms;
	char host[LIMIT_HOST_BYTES_MAX], label[LIMIT_LABEL_BYTES_MAX + 1];
	unsigned pins;
	bool closing;
	int64_t last_request_ms;
	struct hold_list holds;
	unsigned n_holds, n_keys;

	/* After the client has stopped renewing: */
	LIST_ENTRY(http_session) next_expired;
	unsigned n_unconfirmed; /* releases with a lock-delay that the cluster has not confirmed */
	int64_t delayed_ms;     /* the end of the longest lock-delay */
};

/* The mutex protects all sessions and holds. It must not be held during a library call that waits for callbacks. */
static struct {
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	pthread_t thread;
	bool running;
	char instance[2 * INSTANCE_BYTES + 1];
	struct session_log log;
	struct http_session *table;
	LIST_HEAD(, http_session) expired; /* out of the table, but still open in the cluster */
} sessions = {.mutex = PTHREAD_MUTEX_INITIALIZER};

/* ---- Holds ------------------------------------------------------------------------------------------------------ */

static void hold_free(struct hold *hold) {
	json_decref(hold->names);
	free(hold->value);
	free(hold);
}

static void hold_free_if_unused(struct hold *hold) {
	if (!hold->listed && LIST_EMPTY(&hold->polls) && hold->state != HOLD_WAITS)
		hold_free(hold);
}

static void hold_wake(struct hold *hold) {
	struct hold_poll *poll;

	LIST_FOREACH (poll, &hold->polls, next)
		request_wake(poll->request);
}

static void hold_unlist(struct hold *hold) {
	TAILQ_REMOVE(&hold->session->holds, hold, next);
	hold->session->n_holds--;
	hold->listed = false;
}

/* Releases or cancels the hold. If a grant overtakes the cancellation, on_done() releases it. */
static void hold_drop(struct hold *hold) {
	hold_unlist(hold);
	if (hold->state == HOLD_WAITS) {
		(void)lockd_cancel(hold->session->handle, hold->sequence);
	} else if (hold->state == HOLD_HELD) {
		(void)lockd_hold_release_async(hold->held, 0);
		hold->state = HOLD_REFUSED;
		hold->status = LOCKD_CANCELLED;
	}
	hold_wake(hold);
	hold_free_if_unused(hold);
}

static void on_done(void *user, enum lockd_status status, struct lockd_hold *held) {
	struct hold *hold = user;

	(void)pthread_mutex_lock(&sessions.mutex);
	hold->state = status == LOCKD_OK && hold->listed ? HOLD_HELD : HOLD_REFUSED;
	hold->status = status ? status : LOCKD_CANCELLED;
	hold->held = held;
	if (status == LOCKD_LIMIT)
		lockd_last_error(hold->session->user->client, hold->limit, sizeof hold->limit);
	if (status == LOCKD_OK && !hold->listed)
		(void)lockd_hold_release_async(held, 0);
	if (hold->withdrawn && hold->listed && hold->state == HOLD_REFUSED && LIST_EMPTY(&hold->polls))
		hold_unlist(hold);
	hold_wake(hold);
	hold_free_if_unused(hold);
	(void)pthread_mutex_unlock(&sessions.mutex);
}

/* Responses report recalls. Without a callback, the library would let the whole session expire after a revocation. */
static void on_recall(void *, struct lockd_hold *, enum lockd_recall) {}

static struct hold *find_hold(struct http_session *session, const char *key) {
	struct hold *hold;

	TAILQ_FOREACH (hold, &session->holds, next)
		if (!strcmp(hold->key, key))
			return hold;
	return NULL;
}

static json_t *names_document(const struct lockd_with *with) {
	json_t *names = json_array();

	for (size_t i = 0; i < with->n_names; i++)
		(void)json_array_append_new(names, json_string(with->names[i]));
	return names;
}

static enum lockd_status hold_new(struct http_session *session, char *key, const struct lockd_with *with,
				  struct hold **ret) {
	struct lockd_with watched = *with;
	enum lockd_status status;
	struct hold *hold;

	if (session->n_holds >= WEB_HOLDS_MAX) {
		limit_note_reached(&gateway_limits[USAGE_HOLDS], session->user, NULL);
		return LOCKD_LIMIT;
	}
	hold = calloc(1, sizeof *hold);
	if (!hold)
		return LOCKD_NO_MEMORY;
	/* Skip numbers that the client has chosen as keys. */
	while (!*key || (!*hold->key && find_hold(session, key)))
		(void)snprintf(key, HOLD_KEY_BYTES_MAX + 1, "%u", ++session->n_keys);
	(void)snprintf(hold->key, sizeof hold->key, "%s", key);
	hold->session = session;
	hold->names = names_document(with);
	hold->value = with->value ? strdup(with->value) : NULL;
	hold->shared = with->flags & LOCKD_SHARED;
	hold->permits = with->permits;
	hold->of = with->of;
	hold->delay_ms = with->delay_ms;
	hold->hold_ms = with->hold_ms;
	hold->give_up_ms = INT64_MAX;
	if (with->wait_ms > 0)
		hold->give_up_ms = clock_ms() + web_wait_limit_ms(with->wait_ms);
	watched.on_recall = on_recall;
	status = with->value && !hold->value
			 ? LOCKD_NO_MEMORY
			 : lockd_acquire_with_async(session->handle, &watched, on_done, hold, &hold->sequence);
	if (status) {
		hold_free(hold);
		return status;
	}
	TAILQ_INSERT_TAIL(&session->holds, hold, next);
	session->n_holds++;
	hold->listed = true;
	*ret = hold;
	return LOCKD_OK;
}

/* A repeated request may omit the value and the times, but it must ask for the same locks in the same mode. */
static bool is_repetition(const struct hold *hold, const struct lockd_with *with) {
	json_t *names = names_document(with);
	bool same_names = json_equal(names, hold->names);

	json_decref(names);
	return same_names && hold->shared == !!(with->flags & LOCKD_SHARED) && hold->permits == with->permits &&
	       hold->of == with->of && (!with->delay_ms || with->delay_ms == hold->delay_ms) &&
	       (!with->hold_ms || with->hold_ms == hold->hold_ms) &&
	       (!with->value || !strcmp(with->value, hold->value ? hold->value : ""));
}

enum lockd_status http_session_acquire(struct http_session *session, const struct lockd_with *with,
				       struct hold_poll *poll) {
	enum lockd_status status;
	struct hold *hold;

	(void)pthread_mutex_lock(&sessions.mutex);
	hold = *poll->key ? find_hold(session, poll->key) : NULL;
	if (session->closing)
		status = LOCKD_SESSION_EXPIRED;
	else if (hold)
		status = is_repetition(hold, with) ? LOCKD_OK : LOCKD_MISMATCH;
	else
		status = hold_new(session, poll->key, with, &hold);
	if (status == LOCKD_LIMIT && session->n_holds >= WEB_HOLDS_MAX)
		(void)snprintf(poll->request->limit, sizeof poll->request->limit,
			       "the session has reached lockd-web's limit of %d holds; release one", WEB_HOLDS_MAX);
	if (!status) {
		int64_t left_ms = hold->give_up_ms - clock_ms();

		poll->session = session;
		poll->hold = hold;
		poll->wait_ms =
			session->ttl_ms / 4 < WEB_ACQUIRE_MS_MAX ? (int)session->ttl_ms / 4 : WEB_ACQUIRE_MS_MAX;
		if (left_ms < poll->wait_ms)
			poll->wait_ms = left_ms > 0 ? (int)left_ms : 1;
		LIST_INSERT_HEAD(&hold->polls, poll, next);
		if (hold->state != HOLD_WAITS)
			request_wake(poll->request);
	}
	(void)pthread_mutex_unlock(&sessions.mutex);
	return status;
}

/* The client must start no work under such a grant. The signal of a loss is final, whereas an HTTP session can recover
 * from jeopardy, so only the first response depends on it. */
static bool hold_is_ending(const struct hold *hold) {
	if (hold->state != HOLD_HELD)
		return false;
	return hold->reported ? lockd_hold_recall(hold->held) != 0 : lockd_hold_signal(hold->held) != LOCKD_SIGNAL_NONE;
}

enum lockd_status http_session_end_poll(struct hold_poll *poll) {
	struct http_session *session = poll->session;
	struct hold *hold = poll->hold;
	enum lockd_status status;
	bool is_ending;

	(void)pthread_mutex_lock(&sessions.mutex);
	hold->polled_ms = clock_ms();
	if (!session->closing && hold->listed && hold->state == HOLD_WAITS && hold->polled_ms >= hold->give_up_ms) {
		hold->timed_out = true;
		hold_drop(hold);
	}
	/* A client that knows the grant may be working already, so only that client can release it. */
	is_ending = !session->closing && hold_is_ending(hold);
	if (is_ending && !hold->reported && !hold->downgrading)
		hold_drop(hold);
	LIST_REMOVE(poll, next);
	if (session->closing || session->user->replaced)
		status = LOCKD_SESSION_EXPIRED;
	else if (is_ending)
		status = http_session_lease_ms(session) > 0 ? LOCKD_RECALLED : LOCKD_SESSION_EXPIRED;
	else if (!hold->listed)
		status = hold->timed_out ? LOCKD_WAIT_EXPIRED : LOCKD_CANCELLED;
	else if (hold->state == HOLD_WAITS || (hold->state == HOLD_REFUSED && hold->withdrawn))
		status = LOCKD_QUEUED; /* after a withdrawal, the client's next request joins the queue again */
	else
		status = hold->state == HOLD_HELD ? LOCKD_OK : hold->status;
	memcpy(poll->request->limit, hold->limit, sizeof hold->limit);
	if (hold->listed && hold->state == HOLD_REFUSED && LIST_EMPTY(&hold->polls))
		hold_unlist(hold);
	hold_free_if_unused(hold);
	(void)pthread_mutex_unlock(&sessions.mutex);
	return status;
}

/* The hold must be in HOLD_HELD. It is dropped if the release has started. */
static enum lockd_status hold_release(struct hold *hold, uint32_t cooldown_ms, lockd_grant_fn *done, void *user) {
	enum lockd_status status = lockd_hold_release_async_with(hold->held, cooldown_ms, done, user);

	if (status)
		return status;
	hold->state = HOLD_REFUSED;
	hold->status = LOCKD_CANCELLED;
	hold_drop(hold);
	return LOCKD_OK;
}

enum lockd_status http_session_release(struct http_session *session, const char *key, uint32_t cooldown_ms,
				       lockd_grant_fn *done, void *user) {
	enum lockd_status status = LOCKD_NOT_HOLDER;
	struct hold *hold;

	(void)pthread_mutex_lock(&sessions.mutex);
	hold = find_hold(session, key);
	if (hold && hold->downgrading) {
		status = LOCKD_BUSY;
	} else if (hold && hold->state == HOLD_HELD) {
		status = hold_release(hold, cooldown_ms, done, user);
		status = status ? status : LOCKD_QUEUED;
	} else if (hold) {
		status = hold->state == HOLD_WAITS ? LOCKD_OK : LOCKD_NOT_HOLDER;
		hold_drop(hold);
	}
	(void)pthread_mutex_unlock(&sessions.mutex);
	return status;
}

enum lockd_status http_session_share(struct http_session *session, const char *key, int timeout_ms) {
	enum lockd_status status;
	struct hold *hold;

	(void)pthread_mutex_lock(&sessions.mutex);
	hold = find_hold(session, key);
	if (!hold || hold->state != HOLD_HELD) {
		status = LOCKD_NOT_HOLDER;
	} else if (hold->downgrading) {
		status = LOCKD_BUSY;
	} else {
		const bool was_shared = hold->shared;

		hold->downgrading = hold->shared = true;
		(void)pthread_mutex_unlock(&sessions.mutex);
		status = lockd_hold_share(hold->held, timeout_ms);
		(void)pthread_mutex_lock(&sessions.mutex);
		hold->downgrading = false;
		if (lockd_status_outcome(status) == LOCKD_OUTCOME_NOT_DONE)
			hold->shared = was_shared;
	}
	(void)pthread_mutex_unlock(&sessions.mutex);
	return status;
}

enum lockd_status http_session_set_value(struct http_session *session, const char *key, const char *value,
					 int timeout_ms) {
	enum lockd_status status = LOCKD_OK;
	uint64_t tokens[LIMIT_NAMES_MAX];
	json_t *names = NULL;
	struct hold *hold;
	size_t n = 0;

	/* Another request may release the hold during the calls, so they work on a copy. */
	(void)pthread_mutex_lock(&sessions.mutex);
	hold = find_hold(session, key);
	if (!hold || hold->state != HOLD_HELD)
		status = LOCKD_NOT_HOLDER;
	else if (!(names = json_deep_copy(hold->names)))
		status = LOCKD_NO_MEMORY;
	for (; !status && n < json_array_size(names); n++)
		tokens[n] = lockd_hold_token(hold->held, json_string_value(json_array_get(names, n)));
	(void)pthread_mutex_unlock(&sessions.mutex);

	for (size_t i = 0; i < n && !status; i++)
		status = lockd_set_value(session->handle, json_string_value(json_array_get(names, i)), tokens[i], value,
					 timeout_ms);
	json_decref(names);
	return status;
}

/* ---- JSON -------------------------------------------------------------------------------------------------------- */

static json_t *hold_document(struct hold *hold) {
	static const char *const recalls[] = {[LOCKD_WANTED] = "wanted", [LOCKD_TAKEN] = "taken"};
	json_t *locks = json_array();
	const char *name;
	int recall = lockd_hold_recall(hold->held);

	hold->reported = true;
	for (size_t i = 0; (name = lockd_hold_name(hold->held, i)); i++)
		(void)json_array_append_new(locks, json_pack("{s:o, s:o}", "name", to_json_text(name), "token",
							     to_json_id(lockd_hold_token(hold->held, name))));
	return json_pack("{s:s, s:b, s:o, s:o, s:I, s:o}", "hold", hold->key, "held", 1, "locks", locks, "revision",
			 to_json_id(lockd_hold_revision(hold->held)), "age_ms",
			 (json_int_t)lockd_hold_age_ms(hold->held), "recall",
			 recall ? json_string(recalls[recall]) : json_null());
}

int64_t http_session_lease_ms(struct http_session *session) {
	return lockd_session_remaining_ms(session->handle);
}

json_t *http_session_document(struct http_session *session) {
	json_t *holds = json_array();
	struct hold *hold;

	(void)pthread_mutex_lock(&sessions.mutex);
	TAILQ_FOREACH (hold, &session->holds, next)
		if (hold->state == HOLD_HELD)
			(void)json_array_append_new(holds, hold_document(hold));
	(void)pthread_mutex_unlock(&sessions.mutex);
	return json_pack("{s:s, s:o, s:I, s:I, s:b, s:o}", "session", session->key, "id",
			 to_json_text(lockd_session_id(session->handle)), "ttl_ms", (json_int_t)session->ttl_ms,
			 "lease_ms", (json_int_t)http_session_lease_ms(session), "jeopardy",
			 lockd_session_get_state(session->handle) != LOCKD_SAFE, "holds", holds);
}

json_t *http_session_hold_document(struct http_session *session, const char *key) {
	json_t *document = NULL;
	struct hold *hold;

	(void)pthread_mutex_lock(&sessions.mutex);
	hold = find_hold(session, key);
	if (hold && hold->state == HOLD_HELD)
		document = hold_document(hold);
	(void)pthread_mutex_unlock(&sessions.mutex);
	if (document)
		(void)json_object_set_new(document, "lease_ms", json_integer(http_session_lease_ms(session)));
	return document;
}

/* ---- Sessions ---------------------------------------------------------------------------------------------------- */

/* Writes `n` random bytes in hexadecimal. */
static bool write_random(char *text, size_t n) {
	unsigned char random[SECRET_BYTES];

	assert(n <= sizeof random);
	if (getentropy(random, n) < 0)
		return false;
	for (size_t i = 0; i < n; i++)
		(void)snprintf(text + 2 * i, 3, "%02x", random[i]);
	return true;
}

bool http_sessions_issued(const char *key) {
	return !strncmp(key, sessions.instance, strlen(sessions.instance));
}

enum lockd_status http_session_add(struct user *user, struct lockd_session *handle, const char *host, const char *label,
				   struct http_session **ret) {
	struct http_session *session = calloc(1, sizeof *session);

	if (!session || !write_random(stpcpy(session->key, sessions.instance), SECRET_BYTES)) {
		free(session);
		return LOCKD_NO_MEMORY;
	}
	session->user = user;
	session->handle = handle;
	session->ttl_ms = lockd_session_ttl_ms(handle);
	(void)snprintf(session->host, sizeof session->host, "%s", host ? host : "");
	(void)snprintf(session->label, sizeof session->label, "%s", label ? label : "");
	session->pins = 1;
	TAILQ_INIT(&session->holds);

	(void)pthread_mutex_lock(&sessions.mutex);
	if (!limit_take(&gateway_limits[USAGE_SESSIONS], user)) {
		(void)pthread_mutex_unlock(&sessions.mutex);
		free(session);
		return LOCKD_LIMIT;
	}
	HASH_ADD_STR(sessions.table, key, session);
	(void)user_ref(user);
	(void)pthread_mutex_unlock(&sessions.mutex);
	*ret = session;
	return LOCKD_OK;
}

struct http_session *http_session_find(const struct user *user, const char *key) {
	struct http_session *session;

	(void)pthread_mutex_lock(&sessions.mutex);
	HASH_FIND_STR(sessions.table, key, session);
	if (session && (session->user != user || session->closing || lockd_session_remaining_ms(session->handle) == 0))
		session = NULL;
	if (session)
		session->pins++;
	(void)pthread_mutex_unlock(&sessions.mutex);
	return session;
}

void http_session_unpin(struct http_session *session) {
	(void)pthread_mutex_lock(&sessions.mutex);
	assert(session->pins > 0);
	session->pins--;
	session->last_request_ms = clock_ms();
	if (session->closing)
		(void)pthread_cond_broadcast(&sessions.changed);
	(void)pthread_mutex_unlock(&sessions.mutex);
}

/* Call after the library has closed the session and freed its hold handles. */
static void drop_holds(struct http_session *session) {
	struct hold *hold;

	while ((hold = TAILQ_FIRST(&session->holds))) {
		hold_unlist(hold);
		hold->state = HOLD_REFUSED;
		hold_free_if_unused(hold);
	}
}

/* The session must be out of the table and not in use by another request. */
static enum lockd_status http_session_free(struct http_session *session, int timeout_ms) {
	enum lockd_status status = lockd_session_close(session->handle, timeout_ms); /* completes pending acquires */

	drop_holds(session);
	user_unref(session->user);
	free(session);
	return status;
}

enum lockd_status http_session_close(struct http_session *session, int timeout_ms) {
	struct hold *hold;

	(void)pthread_mutex_lock(&sessions.mutex);
	if (session->closing) { /* another request is closing it */
		(void)pthread_mutex_unlock(&sessions.mutex);
		http_session_unpin(session);
		return LOCKD_SESSION_EXPIRED;
	}
	session->closing = true;
	HASH_DEL(sessions.table, session);
	limit_release(&gateway_limits[USAGE_SESSIONS], session->user);
	TAILQ_FOREACH (hold, &session->holds, next)
		hold_wake(hold);
	while (session->pins > 1)
		(void)pthread_cond_wait(&sessions.changed, &sessions.mutex);
	(void)pthread_mutex_unlock(&sessions.mutex);
	return http_session_free(session, timeout_ms);
}

/* ---- Expiry ------------------------------------------------------------------------------------------------------ */

/* Ends the acquires that the client has not polled for one TTL, unless they are granted. The client can learn of a
 * grant from a renewal, or from any read or event stream of any instance, so a grant that overtakes the cancellation is
 * kept as well. The acquires of a removed user end at once. */
static void end_abandoned(struct http_session *session, int64_t now_ms) {
	struct hold *hold, *following;

	TAILQ_FOREACH_SAFE (hold, &session->holds, next, following) {
		if (!session->user->removed &&
		    (!LIST_EMPTY(&hold->polls) || now_ms - hold->polled_ms <= session->ttl_ms))
			continue;
		if (hold->state == HOLD_REFUSED) {
			hold_drop(hold);
		} else if (hold->state == HOLD_WAITS && !hold->withdrawn) {
			hold->withdrawn = true;
			(void)lockd_cancel(session->handle, hold->sequence);
		}
	}
}

static void on_delay_started(void *user, enum lockd_status status, const struct lockd_grant *) {
	struct http_session *session = user;

	(void)pthread_mutex_lock(&sessions.mutex);
	if (status == LOCKD_OK || status == LOCKD_NOT_HOLDER)
		session->n_unconfirmed--;
	(void)pthread_mutex_unlock(&sessions.mutex);
}

static void log_expiry(const struct http_session *session, int64_t now_ms) {
	struct session_expiry expiry = {.handle = session->handle,
					.owner = session->user->name,
					.host = session->host,
					.label = session->label,
					.renewed_ms = session->last_request_ms};
	const struct hold *hold;
	const char *name;

	TAILQ_FOREACH (hold, &session->holds, next) {
		for (size_t i = 0; hold->state == HOLD_HELD && (name = lockd_hold_name(hold->held, i)); i++) {
			if (expiry.locks == 0)
				expiry.token = lockd_hold_token(hold->held, name);
			if (expiry.locks < SESSION_LOG_NAMES_MAX)
				expiry.names[expiry.locks] = name;
			expiry.locks++;
		}
	}
	if (expiry.locks > 0)
		session_log_write(&sessions.log, &expiry, now_ms);
}

/* The cluster applies no lock-delay when a session is closed. Each hold that has one is therefore released first, with
 * a cooldown of the same length. The session is closed once the cluster has confirmed that, or the delays are over. */
static void expire(struct http_session *session, int64_t now_ms) {
	struct hold *hold, *following;

	log_expiry(session, now_ms);
	HASH_DEL(sessions.table, session);
	limit_release(&gateway_limits[USAGE_SESSIONS], session->user);
	LIST_INSERT_HEAD(&sessions.expired, session, next_expired);
	TAILQ_FOREACH_SAFE (hold, &session->holds, next, following) {
		if (hold->state != HOLD_HELD || hold->delay_ms == 0) {
			hold_drop(hold);
			continue;
		}
		session->n_unconfirmed++;
		if (session->delayed_ms < now_ms + hold->delay_ms)
			session->delayed_ms = now_ms + hold->delay_ms;
		(void)hold_release(hold, hold->delay_ms, on_delay_started, session); /* a failure stays unconfirmed */
	}
}

/* Only this thread changes the list of expired sessions, so it can unlock the mutex while it iterates. */
static void close_expired(int64_t now_ms) {
	struct http_session *session, *next;

	LIST_FOREACH_SAFE(session, &sessions.expired, next_expired, next) {
		if (session->n_unconfirmed > 0 && now_ms < session->delayed_ms)
			continue;
		LIST_REMOVE(session, next_expired);
		(void)pthread_mutex_unlock(&sessions.mutex);
		(void)http_session_free(session, 0); /* the library sends the close in the background */
		(void)pthread_mutex_lock(&sessions.mutex);
	}
}

static void *run(void *) {
	(void)pthread_mutex_lock(&sessions.mutex);
	while (sessions.running) {
		struct http_session *session, *next;
		int64_t now_ms = clock_ms();

		HASH_ITER (hh, sessions.table, session, next) {
			/* A removed user can still rely on the last lease that was reported for its locks. */
			const bool is_unused = session->user->removed && session->n_holds == 0;

			if (session->pins == 0 && (is_unused || now_ms - session->last_request_ms > session->ttl_ms))
				expire(session, now_ms);
			else
				end_abandoned(session, now_ms);
		}
		close_expired(now_ms);
		session_log_advance(&sessions.log, now_ms);
		while (sessions.running && clock_wait(&sessions.changed, &sessions.mutex, now_ms + TICK_MS))
			;
	}
	(void)pthread_mutex_unlock(&sessions.mutex);
	return NULL;
}

bool http_sessions_start(void) {
	if (!write_random(sessions.instance, INSTANCE_BYTES))
		return false;
	clock_cond_init(&sessions.changed);
	sessions.running = true;
	if (pthread_create(&sessions.thread, NULL, run, NULL) != 0)
		sessions.running = false;
	return sessions.running;
}

void http_sessions_stop(void) {
	if (!sessions.running)
		return;
	(void)pthread_mutex_lock(&sessions.mutex);
	sessions.running = false;
	(void)pthread_cond_broadcast(&sessions.changed);
	(void)pthread_mutex_unlock(&sessions.mutex);
	(void)pthread_join(sessions.thread, NULL);
	session_log_advance(&sessions.log, INT64_MAX);
}

void http_sessions_free(void) {
	struct http_session *session, *next;

	HASH_ITER (hh, sessions.table, session, next) {
		assert(session->pins == 0);
		HASH_DEL(sessions.table, session);
		drop_holds(session);
		free(session);
	}
	while ((session = LIST_FIRST(&sessions.expired))) {
		LIST_REMOVE(session, next_expired);
		drop_holds(session);
		free(session);
	}
}
