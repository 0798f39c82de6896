/* SPDX-License-Identifier: Apache-2.0 */
/* The calls that return detailed lock state (holders and waiters) and lock history. */
#include "client-lib/src/read/convert.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/pool.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"
#include "client-lib/src/rpc/page.h"

#include "api/text.h"

#include <lockd/groups.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CURSOR_ROWS_MAX = 4096 }; /* per page of lockd_look_next(), from all groups together */
enum { WAIT_ROWS_MAX = 16384 };  /* of lockd_look_waits(), from all groups together */

struct view_list {
	struct lockd_views list; /* must be first: the caller gets a pointer to it */
	struct lockd__pool pool;
	const struct lockd_view **rows;
	bool more; /* a reply was cut off */
};

/* ---- Rows ------------------------------------------------------------------------------------------------------- */

const char *lockd__convert_session(struct lockd__pool *pool, const Client__SessionId *id) {
	char *text = lockd__pool_alloc(pool, LOCKD__SESSION_ID_BYTES);

	if (!text)
		return "";
	if (id)
		(void)snprintf(text, LOCKD__SESSION_ID_BYTES, "%u.%u.%llu", id->epoch, id->group,
			       (unsigned long long)id->opened);
	return text;
}

static const char *const *texts_of(struct lockd__pool *pool, const ProtobufCBinaryData *texts, size_t n) {
	const char **copy = lockd__pool_alloc(pool, (n + 1) * sizeof *copy);

	for (size_t i = 0; copy && i < n; i++)
		copy[i] = lockd__pool_text(pool, &texts[i]);
	return copy;
}

static const struct lockd_person *person_of(struct lockd__pool *pool, const Client__Session *session, uint64_t token) {
	struct lockd_person *person = lockd__pool_alloc(pool, sizeof *person);

	if (!person)
		return NULL;
	*person = (struct lockd_person){
		.session = lockd__convert_session(pool, session->parent ? session->parent : session->id),
		.owner = lockd__pool_text(pool, &session->owner),
		.host = lockd__pool_text(pool, &session->host),
		.label = lockd__pool_text(pool, &session->label),
		.pid = session->pid,
		.ttl_ms = session->ttl_ms,
		.lease_ms = session->lease_ms,
		.ttl_version = session->ttl_version,
		.detached = session->detached,
		.barred = session->barred,
		.n_waits_for = session->n_waits_for,
		.waits_for = texts_of(pool, session->waits_for, session->n_waits_for),
		.value = lockd__pool_text(pool, &session->value),
		.principal = lockd__pool_text(pool, &session->principal),
		.held = session->held,
		.waiting = session->waiting,
		.token = session->token ? session->token : token,
		.waited_ms = session->waited_ms,
		.waited_is_minimum = session->waited_is_minimum,
		.connection_closed = session->connection_closed,
	};
	return person;
}

/* `token` applies to the sessions for which the node reports none. */
static const struct lockd_person *const *persons_of(struct lockd__pool *pool, Client__Session *const *sessions,
						    size_t n, uint64_t token) {
	const struct lockd_person **persons = lockd__pool_alloc(pool, (n + 1) * sizeof *persons);

	for (size_t i = 0; persons && i < n; i++)
		persons[i] = person_of(pool, sessions[i], token);
	return persons;
}

const struct lockd_view *lockd__convert_view(struct lockd__pool *pool, const Client__Lock *lock) {
	struct lockd_view *view = lockd__pool_alloc(pool, sizeof *view);
	const Record__Terms *terms = lock->terms;

	if (!view)
		return NULL;
	*view = (struct lockd_view){
		.name = lockd__pool_text(pool, &lock->name),
		.value = lockd__pool_text(pool, &lock->value),
		.token = lock->token,
		.held_ms = lock->held_ms,
		.held_is_minimum = lock->held_is_minimum,
		.grants = lock->grants > 0 ? lock->grants : lock->holder != NULL,
		.waiting = lock->waiting,
		.n_waiters = lock->n_waiters,
		.waiters = persons_of(pool, lock->waiters, lock->n_waiters, 0),
		.shared = terms && terms->of == UINT32_MAX,
		.kept = terms && terms->keep,
		.recalled = terms && terms->recalled,
		.taken = lock->taken,
		.of = terms && terms->of != UINT32_MAX ? terms->of : 0,
		.rest_ms = lock->rest_ms,
		.rest_left_ms = lock->rest_left_ms,
		.revision = lock->granted,
	};
	/* A reply has either a list of holders or only the first holder. */
	if (lock->n_holders > 0) {
		view->n_holders = lock->n_holders;
		view->holders = persons_of(pool, lock->holders, lock->n_holders, view->shared ? lock->token : 0);
	} else {
		view->n_holders = lock->holder != NULL;
		view->holders = persons_of(pool, &lock->holder, view->n_holders, lock->token);
	}
	return view;
}

/* ---- Locks ------------------------------------------------------------------------------------------------------ */

static enum lockd_status add(void *user, const Client__Reply *reply) {
	struct view_list *list = user;
	const struct lockd_view **rows = realloc(list->rows, (list->list.n + reply->n_locks + 1) * sizeof *rows);

	if (!rows)
		return LOCKD_NO_MEMORY;
	list->rows = rows;
	list->list.views = rows;
	list->more = list->more || reply->more;
	for (size_t i = 0; i < reply->n_locks; i++) {
		rows[list->list.n] = lockd__convert_view(&list->pool, reply->locks[i]);
		if (list->pool.failed)
			return LOCKD_NO_MEMORY;
		list->list.n++;
	}
	lockd__page_note(&list->list.answer, reply);
	return LOCKD_OK;
}

static int compare_names(const void *a, const void *b) {
	return strcmp((*(const struct lockd_view *const *)a)->name, (*(const struct lockd_view *const *)b)->name);
}

/* `before` describes earlier pages of the same list. */
static enum lockd_status fetch_views(struct lockd_client *client, struct lockd__page_locks asked,
				     struct lockd_answer before, int timeout_ms, struct lockd_views **ret) {
	struct view_list *list;
	enum lockd_status status;

	asked.deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	list = calloc(1, sizeof *list);
	if (list)
		list->list.answer = before;
	asked.resting = true;
	asked.add = add;
	asked.list = list;
	asked.answer = list ? &list->list.answer : NULL;
	status = list ? lockd__page_fetch_locks(client, &asked) : LOCKD_NO_MEMORY;
	if (status == LOCKD_OK && client->n_groups > 1 && list->list.n > 1 && !asked.waits)
		list->list.n = lockd__page_sort(list->rows, list->list.n, sizeof *list->rows, compare_names);
	lockd__client_leave_blocking(client);
	if (status == LOCKD_OK)
		*ret = &list->list;
	else if (list)
		lockd_views_free(&list->list);
	return status;
}

static enum lockd_status look(struct lockd_client *client, enum lockd__request_kind kind, const char *name,
			      const struct lockd_read *read, struct lockd__partial *partial, int timeout_ms,
			      struct lockd_views **ret) {
	const struct lockd__page_locks asked = {.kind = kind, .name = name, .read = read, .partial = partial};

	if (!client || !ret || !lockd__page_is_read(read) || timeout_ms < LOCKD_FOREVER ||
	    (name && strlen(name) > LIMIT_NAME_BYTES_MAX))
		return LOCKD_MISUSE;
	return fetch_views(client, asked, (struct lockd_answer){0}, timeout_ms, ret);
}

enum lockd_status lockd_look(struct lockd_client *client, const char *name, const struct lockd_read *read,
			     int timeout_ms, struct lockd_views **ret) {
	if (!text_is_lock_name(name))
		return LOCKD_MISUSE;
	return look(client, LOCKD__SHOW, name, read, NULL, timeout_ms, ret);
}

enum lockd_status lockd_look_below(struct lockd_client *client, const char *prefix, const struct lockd_read *read,
				   int timeout_ms, struct lockd_views **ret) {
	return look(client, LOCKD__LIST, prefix, read, NULL, timeout_ms, ret);
}

enum lockd_status lockd_look_below_partial(struct lockd_client *client, const char *prefix,
					   const struct lockd_read *read, int wait_ms, int timeout_ms,
					   struct lockd_views **ret, uint64_t *ret_missing) {
	struct lockd__partial partial = {.wait_until_us = lockd__clock_deadline_us(lockd__clock_us(), wait_ms)};
	enum lockd_status status;

	if (!ret_missing || wait_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = look(client, LOCKD__LIST, prefix, read, &partial, timeout_ms, ret);
	if (status == LOCKD_OK)
		*ret_missing = partial.missing;
	return status;
}

static_assert(sizeof((struct lockd_cursor *)0)->after == LIMIT_NAME_BYTES_MAX + 1, "a cursor can hold any name");

enum lockd_status lockd_look_next(struct lockd_client *client, struct lockd_cursor *cursor, int timeout_ms,
				  struct lockd_views **ret) {
	struct lockd__partial partial = {.wait_until_us = LOCKD__NEVER};
	struct lockd__page_range range = {.limit = CURSOR_ROWS_MAX};
	struct lockd__page_locks asked = {.kind = LOCKD__LIST, .partial = &partial, .range = &range};
	struct lockd_views *views;
	enum lockd_status status;

	if (!client || !ret || !LOCKD__IS_SUPPORTED(cursor, sizeof *cursor) || !lockd__page_is_read(cursor->read) ||
	    timeout_ms < LOCKD_FOREVER || !memchr(cursor->after, '\0', sizeof cursor->after) ||
	    (cursor->prefix && strlen(cursor->prefix) > LIMIT_NAME_BYTES_MAX))
		return LOCKD_MISUSE;
	asked.name = cursor->prefix;
	asked.read = cursor->read;
	range.after = cursor->after;
	range.skipped = cursor->missing;
	if (cursor->limit > 0 && cursor->limit < range.limit)
		range.limit = cursor->limit;
	status = fetch_views(client, asked, cursor->answer, timeout_ms, &views);
	if (status != LOCKD_OK)
		return status;

	/* Beyond `last`, the locks of at least one group are absent. The next page reads these names again. */
	while (range.last[0] && views->n > 0 && strcmp(views->views[views->n - 1]->name, range.last) > 0)
		views->n--;
	cursor->done = !range.last[0];
	cursor->missing |= partial.missing;
	cursor->answer = views->answer;
	if (!cursor->done)
		memcpy(cursor->after, range.last, sizeof cursor->after);
	*ret = views;
	return LOCKD_OK;
}

enum lockd_status lockd_look_waits(struct lockd_client *client, int timeout_ms, struct lockd_views **ret,
				   int *ret_incomplete) {
	const int wait_ms = timeout_ms > 0 ? timeout_ms / 2 : timeout_ms;
	struct lockd__partial partial = {.wait_until_us = lockd__clock_deadline_us(lockd__clock_us(), wait_ms)};
	struct lockd__page_range range = {.after = "", .limit = WAIT_ROWS_MAX};
	const struct lockd__page_locks asked = {
		.kind = LOCKD__LIST, .waits = true, .partial = &partial, .range = &range};
	enum lockd_status status;

	if (!client || !ret || !ret_incomplete || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = fetch_views(client, asked, (struct lockd_answer){0}, timeout_ms, ret);
	if (status == LOCKD_OK)
		*ret_incomplete = partial.missing || ((const struct view_list *)*ret)->more;
	return status;
}

void lockd_views_free(struct lockd_views *views) {
	struct view_list *whole = (struct view_list *)views;

	if (!whole)
		return;
	lockd__pool_deinit(&whole->pool);
	free(whole->rows);
	free(whole);
}

/* ---- History ---------------------------------------------------------------------------------------------------- */

struct history {
	struct lockd_history history; /* must be first: the caller gets a pointer to it */
	struct lockd__pool pool;
};

void lockd__convert_news(struct lockd__pool *pool, const Client__Event *event, struct lockd_news *ret) {
	const Client__Session *holder = event->holder;

	*ret = (struct lockd_news){
		.kind = (int)event->kind,
		.name = lockd__pool_text(pool, &event->name),
		.value = lockd__pool_text(pool, &event->value),
		.token = event->token,
		.session = lockd__convert_session(pool, !holder          ? NULL
							: holder->parent ? holder->parent
									 : holder->id),
		.owner = holder ? lockd__pool_text(pool, &holder->owner) : "",
		.host = holder ? lockd__pool_text(pool, &holder->host) : "",
		.pid = holder ? holder->pid : 0,
		.label = holder ? lockd__pool_text(pool, &holder->label) : "",
		.age_ms = event->age_ms,
		.age_is_minimum = event->age_is_minimum,
		.cause = lockd__pool_text(pool, &event->cause),
		.revoked = event->seized,
		.time_ms = event->name.len > 0 ? lockd__clock_wall_ms() - event->age_ms : 0,
		.resume = "",
	};
}

static_assert((int)LOCKD_NEWS_GAP == (int)CLIENT__EVENT__KIND__GAP, "kinds are those of the wire");
static_assert((int)LOCKD_NEWS_GRANTED == (int)CLIENT__EVENT__KIND__GRANTED, "kinds are those of the wire");
static_assert((int)LOCKD_NEWS_WOKEN == (int)CLIENT__EVENT__KIND__WOKEN, "kinds are those of the wire");

static enum lockd_status fill_history(struct history *whole, const Client__Reply *reply) {
	struct lockd_news *rows = lockd__pool_alloc(&whole->pool, (reply->n_events + 1) * sizeof *rows);
	const struct lockd_news **pointers = lockd__pool_alloc(&whole->pool, (reply->n_events + 1) * sizeof *pointers);

	for (size_t i = 0; rows && pointers && i < reply->n_events; i++) {
		lockd__convert_news(&whole->pool, reply->events[i], &rows[i]);
		pointers[i] = &rows[i];
	}
	whole->history = (struct lockd_history){
		.n = reply->n_events, .news = pointers, .more = reply->more, .node = reply->node_id};
	whole->history.incomplete = reply->revision > 0;
	return whole->pool.failed ? LOCKD_NO_MEMORY : LOCKD_OK;
}

static enum lockd_status fetch_history(struct lockd_client *client, const char *name, uint32_t limit,
				       int64_t deadline_us, struct history *whole) {
	struct lockd__page page;
	enum lockd_status status =
		lockd__page_query(client, name, lockd__command_history(name, limit), deadline_us, &page);

	if (status == LOCKD_OK)
		status = fill_history(whole, page.reply);
	lockd__page_deinit(&page);
	return status;
}

enum lockd_status lockd_get_history(struct lockd_client *client, const char *name, size_t max, int timeout_ms,
				    struct lockd_history **ret) {
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
	struct history *whole;
	enum lockd_status status;

	if (!client || !ret || !text_is_lock_name(name) || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = lockd__client_enter_blocking(client);
	if (status != LOCKD_OK)
		return status;
	whole = calloc(1, sizeof *whole);
	status = whole ? fetch_history(client, name, max < UINT32_MAX ? (uint32_t)max : 0, deadline_us, whole)
		       : LOCKD_NO_MEMORY;
	lockd__client_leave_blocking(client);
	if (status == LOCKD_OK)
		*ret = &whole->history;
	else if (whole)
		lockd_history_free(&whole->history);
	return status;
}

void lockd_history_free(struct lockd_history *history) {
	struct history *whole = (struct history *)history;

	if (!whole)
		return;
	lockd__pool_deinit(&whole->pool);
	free(whole);
}
