/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/read.h"
#include "common/system/clock.h"
#include "common/views/lock_json.h"
#include "gateways/base/options.h"
#include "gateways/base/program.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/to_json.h"
#include "gateways/http/cache/lock_cache.h"
#include "gateways/http/cache/node_poller.h"
#include "gateways/http/cache/session_cache.h"
#include "gateways/http/handlers/file_warnings.h"
#include "gateways/http/protocol/request.h"
#include "gateways/http/protocol/user_auth.h"

#include <lockd/admin.h>
#include <lockd/groups.h>
#include <string.h>

enum {
	ROWS_DEFAULT = 50,
	WAITERS_IN_ROW = 3, /* /v1/lock returns the full queue */
	FRESH_MS = 200,     /* time budget for refreshing all rows */
	SEARCH_MS = 500,    /* time budget for finding a session among further holders and waiters */
};

void get_nodes(struct request *request) {
	json_t *document = node_poller_nodes(request->user);

	file_warnings_append(json_object_get(document, "warnings"), request->user->name);
	request_reply(request, document);
}

void get_terms(struct request *request) {
	request_reply(request, node_poller_terms(request_text(request, "name")));
}

void get_user(struct request *request) {
	const char *why_not = user_write_denial(request);

	request_reply(request, json_pack("{s:o, s:b, s:b, s:o, s:s, s:s*}", "name", to_json_text(request->user->name),
					 "has_visitors", users_configured(request->web->users), "may_act", !why_not,
					 "why_not", to_json_text(why_not), "version", gateway_version, "workload",
					 *request->sign_in.workload ? request->sign_in.workload : NULL));
}

void get_permissions(struct request *request) {
	const char *name = request_text(request, "name");
	struct lockd_decision *decision;
	enum lockd_status status = lockd_get_decision(request->user->client, nullptr, name ? name : "",
						      request->web->options->timeout_ms, &decision);

	if (status) {
		request_fail(request, status, nullptr);
		return;
	}
	request_reply(request, json_pack("{s:s, s:b, s:b, s:b}", "principal", decision->principal, "has_rules",
					 decision->ruled, "revoke", decision->rights & LOCKD_MAY_REVOKE, "admin",
					 decision->rights & LOCKD_MAY_ADMINISTER));
	lockd_decision_free(decision);
}

/* ---- Locks ------------------------------------------------------------------------------------------------------ */

/* Only the group's leader knows the remaining lease times. A stale read there avoids a quorum round trip. */
static struct lockd_read leader_read(const char *name) {
	return (struct lockd_read){.level = LOCKD_READ_STALE, .node = node_poller_leader(name)};
}

/* The cache can be several seconds old, so the row is read again if time allows. A lock that has since been released is
 * shown as free. Returns NULL if the access rules now hide the lock. */
static json_t *row_document(const struct request *request, const struct lock_row *row, int64_t left_ms) {
	const struct lockd_read read = leader_read(row->view.name);
	const struct lockd_view free_view = {.name = row->view.name, .value = ""};
	enum lockd_status status = LOCKD_UNREACHABLE;
	struct lockd_views *views = NULL;
	json_t *document;

	if (left_ms > 0 && read.node)
		status = lockd_look(request->user->client, row->view.name, &read, (int)left_ms, &views);
	if (status == LOCKD_DENIED)
		return NULL;
	if (status == LOCKD_OK)
		document = to_json_view(views->views[0], WAITERS_IN_ROW);
	else
		document = to_json_view(status == LOCKD_NOT_FOUND ? &free_view : &row->view, WAITERS_IN_ROW);
	lockd_views_free(views);
	(void)json_object_set_new(document, "heat", json_real((int)(row->heat * 100 + 0.5F) / 100.0));
	return document;
}

struct session_search {
	const struct request *request;
	const char *session;
	int64_t until_ms; /* 0 before the first read */
	bool incomplete;  /* the session may hold or wait for a lock that was not selected */
};

static bool is_among(const char *session, const struct lockd_person *const *participants, size_t n) {
	for (size_t i = 0; i < n; i++)
		if (!strcmp(participants[i]->session, session))
			return true;
	return false;
}

static bool has_session(void *user, const char *name) {
	struct session_search *search = user;
	const struct lockd_read read = leader_read(name);
	const int64_t now_ms = clock_ms();
	enum lockd_status status = LOCKD_DEADLINE;
	const struct lockd_view *view;
	struct lockd_views *views;
	bool found;

	if (!search->until_ms)
		search->until_ms = now_ms + SEARCH_MS;
	if (now_ms < search->until_ms)
		status = lockd_look(search->request->user->client, name, &read, (int)(search->until_ms - now_ms),
				    &views);
	if (status) {
		search->incomplete |= status != LOCKD_NOT_FOUND && status != LOCKD_DENIED;
		return false;
	}
	view = views->views[0];
	found = is_among(search->session, view->holders, view->n_holders) ||
		is_among(search->session, view->waiters, view->n_waiters);
	search->incomplete |= !found && (view->n_holders < view->grants || view->n_waiters < view->waiting);
	lockd_views_free(views);
	return found;
}

/* Returns BUSY if the cached list turns out to be older than the access rules. */
static enum lockd_status query_locks(const struct request *request, struct lock_page *page, json_t **ret_rows) {
	enum lockd_status status = lock_viewer_query(request->user->data, page);
	int64_t until_ms = page->n_rows <= WEB_ROWS_FRESH_MAX ? clock_ms() + FRESH_MS : 0;
	json_t *rows = json_array();

	for (size_t i = 0; !status && i < page->n_rows; i++) {
		json_t *row = row_document(request, &page->rows[i], until_ms - clock_ms());

		if (row) {
			(void)json_array_append_new(rows, row);
		} else {
			lock_cache_invalidate();
			status = LOCKD_BUSY;
		}
	}
	if (status) {
		json_decref(rows);
		lock_page_clear(page);
	} else {
		*ret_rows = rows;
	}
	return status;
}

static bool parse_order(struct request *request, enum lock_order *ret) {
	static const char *const names[] = {
		[LOCK_ORDER_HOT] = "hot", [LOCK_ORDER_NAME] = "name", [LOCK_ORDER_OLDEST] = "held"};
	const char *order = request_text(request, "order");

	*ret = LOCK_ORDER_HOT;
	for (size_t i = 0; order && i < sizeof names / sizeof *names; i++)
		if (!strcmp(order, names[i])) {
			*ret = (enum lock_order)i;
			return true;
		}
	if (order)
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "order", "'order' must be 'hot', 'name' or 'held'");
	return !order;
}

static json_t *groups_document(uint64_t set) {
	json_t *groups = json_array();

	for (unsigned i = 0; i < LOCKD_GROUPS_MAX; i++)
		if (set >> i & 1)
			(void)json_array_append_new(groups, json_integer(i + 1));
	return groups;
}

void get_locks(struct request *request) {
	struct session_search search = {.request = request, .session = request_text(request, "session")};
	struct lock_page page = {.prefix = request_text(request, "prefix"),
				 .find = request_text(request, "find"),
				 .session = search.session,
				 .has_session = has_session,
				 .user = &search,
				 .partial = request_flag(request, "partial"),
				 .offset = (size_t)request_number(request, "offset", 0),
				 .limit = (size_t)request_number(request, "limit", ROWS_DEFAULT)};
	enum lockd_status status;
	json_t *rows = NULL;

	if (!parse_order(request, &page.order))
		return;
	status = query_locks(request, &page, &rows);
	if (status == LOCKD_BUSY) /* the rules have changed */
		status = query_locks(request, &page, &rows);
	if (status)
		request_fail(request, status, NULL);
	else
		request_reply(request,
			      json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:b}", "total",
					(json_int_t)page.total, "held", (json_int_t)page.locks, "in_cooldown",
					(json_int_t)page.in_cooldown, "grants", (json_int_t)page.grants, "offset",
					(json_int_t)page.offset, "age_ms", (json_int_t)page.age_ms, "answer",
					to_json_answer(&page.answer), "locks", rows, "missing_groups",
					groups_document(page.missing), "incomplete", search.incomplete));
	lock_page_clear(&page);
}

void get_lock(struct request *request) {
	struct lockd_views *views;
	enum lockd_status status = lockd_look(request->user->client, request_text(request, "name"), NULL,
					      request->web->options->timeout_ms, &views);
	json_t *document;

	if (status) {
		request_fail(request, status, status == LOCKD_NOT_FOUND ? "name" : NULL);
		return;
	}
	document = to_json_view(views->views[0], SIZE_MAX);
	(void)json_object_set_new(document, "answer", to_json_answer(&views->answer));
	if (request_flag(request, "waits")) {
		struct wait_graph graph;

		wait_graph_init(&graph, request->user->client, views->views[0], request->web->options->timeout_ms);
		(void)json_object_update_new(document, lock_json_waits(&graph, UNKNOWN_LEASE_NULL));
		wait_graph_deinit(&graph);
	}
	lockd_views_free(views);
	request_reply(request, document);
}

void get_history(struct request *request) {
	struct lockd_history *history;
	enum lockd_status status = lockd_get_history(request->user->client, request_text(request, "name"),
						     (size_t)request_number(request, "count", ROWS_DEFAULT),
						     request->web->options->timeout_ms, &history);
	json_t *events;

	if (status) {
		request_fail(request, status, NULL);
		return;
	}
	events = json_array();
	for (size_t i = 0; i < history->n; i++)
		(void)json_array_append_new(events, lock_json_event(history->news[i]));
	request_reply(request, json_pack("{s:I, s:b, s:b, s:o}", "node", (json_int_t)history->node, "more",
					 history->more, "incomplete", history->incomplete, "events", events));
	lockd_history_free(history);
}

static bool is_led_by(const struct lockd_views *views, const char *value) {
	const struct lockd_view *view = views ? views->views[0] : NULL;

	return view && view->n_holders > 0 && view->value && !strcmp(view->value, value);
}

/* The holder of the lock is the leader. An election without a leader is not an error. */
void get_election(struct request *request) {
	const char *name = request_text(request, "name"), *expected = request_text(request, "leader");
	json_t *leader = json_null(), *candidates;
	struct lockd_views *views = NULL;
	enum lockd_status status =
		lockd_look(request->user->client, name, NULL, request->web->options->timeout_ms, &views);

	if (status && status != LOCKD_NOT_FOUND) {
		request_fail(request, status, NULL);
		return;
	}
	if (expected && !is_led_by(views, expected)) {
		lockd_views_free(views);
		request_fail_with(request, LOCKD_NOT_HOLDER, "leader",
				  "the election has no leader, or the leader's value differs from the 'leader' "
				  "parameter");
		return;
	}
	if (views && views->views[0]->n_holders > 0) {
		leader = lock_json_participant(views->views[0]->holders[0], UNKNOWN_LEASE_NULL);
		(void)json_object_set_new(leader, "value", to_json_text(views->views[0]->value));
		(void)json_object_set_new(leader, "token", to_json_id(views->views[0]->token));
	}
	candidates = json_array();
	for (size_t i = 0; views && i < views->views[0]->n_waiters; i++)
		(void)json_array_append_new(candidates,
					    lock_json_participant(views->views[0]->waiters[i], UNKNOWN_LEASE_NULL));
	lockd_views_free(views);
	request_reply(request, json_pack("{s:s, s:o, s:o}", "name", name, "leader", leader, "candidates", candidates));
}

/* ---- Sessions --------------------------------------------------------------------------------------------------- */

static bool session_has(const struct lockd_session_info *session, const char *word) {
	return !word || !*word || strcasestr(session->owner, word) || strcasestr(session->host, word) ||
	       strcasestr(session->label, word) || strcasestr(session->id, word);
}

static json_t *sessions_document(struct request *request, const struct session_snapshot *snapshot) {
	int64_t offset = request_number(request, "offset", 0), limit = request_number(request, "limit", ROWS_DEFAULT);
	const char *find = request_text(request, "find");
	const struct lockd_session_list *list = snapshot->list;
	json_t *sessions = json_array();
	int64_t total = 0;

	for (size_t i = 0; i < list->n; i++) {
		if (!session_has(&list->sessions[i], find))
			continue;
		if (total >= offset && total - offset < limit)
			(void)json_array_append_new(sessions, to_json_session(&list->sessions[i]));
		total++;
	}
	return json_pack("{s:I, s:I, s:o, s:o, s:o, s:I}", "total", (json_int_t)total, "offset", (json_int_t)offset,
			 "answer", to_json_answer(&list->answer), "sessions", sessions, "missing_groups",
			 groups_document(snapshot->missing), "age_ms", (json_int_t)(clock_ms() - snapshot->began_ms));
}

void get_sessions(struct request *request) {
	struct session_snapshot *snapshot = NULL;
	enum lockd_status status =
		session_cache_get(request->user->client, request->web->options->timeout_ms, &snapshot);

	if (!status && snapshot->missing && !request_flag(request, "partial"))
		status = LOCKD_UNREACHABLE;
	if (status)
		request_fail(request, status, NULL);
	else
		request_reply(request, sessions_document(request, snapshot));
	session_snapshot_unref(snapshot);
}
