/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/write.h"
#include "api/permits.h"
#include "api/text.h"
#include "gateways/base/options.h"
#include "gateways/http/base/to_json.h"
#include "gateways/http/handlers/acquire_failure.h"
#include "gateways/http/handlers/session.h"
#include "gateways/http/protocol/audit_log.h"
#include "gateways/http/protocol/client_address.h"
#include "gateways/http/protocol/request.h"

#include <lockd/admin.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- Sessions ---------------------------------------------------------------------------------------------------- */

/* Returns NULL after setting an error response. */
static struct http_session *find_session(struct request *request) {
	const char *key = request_text(request, "session");
	struct http_session *session = http_session_find(request->user, key);

	if (!session && http_sessions_issued(key))
		request_fail(request, LOCKD_SESSION_EXPIRED, "session");
	else if (!session)
		request_fail_with(request, LOCKD_NOT_FOUND, "session",
				  "this lockd-web instance does not know the session, which may still hold locks; "
				  "send the request to the instance that opened the session, or open a new session "
				  "if that instance has restarted");
	return session;
}

/* Never returns NULL, with which the session would get the gateway's pid, and all local clients would look like one
 * process. */
static const char *session_host(const struct request *request, char text[LIMIT_HOST_BYTES_MAX]) {
	if (client_address(request->connection, request->sign_in.workload, text))
		return text;
	return gethostname(text, LIMIT_HOST_BYTES_MAX) == 0 && text_is_valid(text, strlen(text)) ? text : "localhost";
}

void post_open(struct request *request) {
	uint32_t ttl_ms = (uint32_t)request_number(request, "ttl_ms", 0);
	const struct lockd_session_options options = {.ttl_ms = ttl_ms, .label = request_text(request, "label")};
	char text[LIMIT_HOST_BYTES_MAX];
	const char *host = session_host(request, text);
	struct lockd_session *handle;
	enum lockd_status status = lockd_session_open_for(request->user->client, &options, host,
							  request->web->options->timeout_ms, &handle);
	struct http_session *session;

	if (status) {
		/* After a blocking call, lockd_last_error() could describe another request. */
		(void)snprintf(request->limit, sizeof request->limit,
			       "the user's quota of sessions is reached, or the cluster's limit if 'lockctl rule ls' "
			       "shows no quota; close a session, or raise the quota");
		request_fail(request, status, NULL);
		return;
	}
	status = http_session_add(request->user, handle, host, options.label, &session);
	if (status) {
		(void)lockd_session_close(handle, 0);
		(void)snprintf(request->limit, sizeof request->limit, "lockd-web has too many sessions; close one");
		request_fail(request, status, NULL);
		return;
	}
	request_reply(request, http_session_document(session));
	http_session_unpin(session);
}

void post_renew(struct request *request) {
	struct http_session *session = find_session(request);

	if (!session)
		return;
	request_reply(request, http_session_document(session));
	http_session_unpin(session);
}

void post_close(struct request *request) {
	struct http_session *session = find_session(request);
	enum lockd_status status;

	if (!session)
		return;
	status = http_session_close(session, request->web->options->timeout_ms);
	if (status)
		request_fail(request, status, "session");
	else
		request_reply(request, json_object());
}

/* ---- Locks ------------------------------------------------------------------------------------------------------- */

/* Reads the field `name` or `names`. Returns the number of names, or 0 after setting an error response. */
static size_t read_names(struct request *request, const char *names[LIMIT_NAMES_MAX]) {
	const json_t *list = json_object_get(request->arguments, "names");

	names[0] = request_text(request, "name");
	if (!names[0] == !list) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "name", "specify either 'name' or 'names', but not both");
		return 0;
	}
	for (size_t i = 0; i < json_array_size(list); i++)
		names[i] = json_string_value(json_array_get(list, i));
	return list ? json_array_size(list) : 1;
}

static unsigned read_flags(const struct request *request) {
	return (request_flag(request, "shared") ? LOCKD_SHARED : 0) |
	       (request_flag(request, "unless_cooldown") ? LOCKD_UNLESS_COOLDOWN : 0) |
	       (request_flag(request, "unless_deadlock") ? LOCKD_UNLESS_DEADLOCK : 0);
}

static void reply_hold(struct request *request, struct http_session *session, const char *key) {
	json_t *document = http_session_hold_document(session, key);

	if (document)
		request_reply(request, document);
	else
		request_fail(request, LOCKD_NOT_HOLDER, "hold"); /* released by a concurrent request */
}

static void finish_acquire(struct request *request) {
	struct hold_poll *poll = request->state;
	enum lockd_status status = http_session_end_poll(poll);

	if (status == LOCKD_OK)
		reply_hold(request, poll->session, poll->key);
	else if (status == LOCKD_QUEUED)
		request_accept(request, json_pack("{s:s, s:b, s:I}", "hold", poll->key, "held", 0, "lease_ms",
						  (json_int_t)http_session_lease_ms(poll->session)));
	else if (status == LOCKD_CANCELLED)
		request_fail_with(request, status, NULL,
				  "the hold was released, or an operator has revoked its grant or ended the session; "
				  "if the session's lease_ms keeps falling, open a new session");
	else if (status == LOCKD_RECALLED)
		request_fail_with(request, status, "hold",
				  "the grant is recalled, revoked or about to expire; release the hold if an earlier "
				  "response has listed it, and try again");
	else
		fail_acquire(request, status);
	http_session_unpin(poll->session);
}

void post_acquire(struct request *request) {
	const char *names[LIMIT_NAMES_MAX], *chosen = request_text(request, "hold");
	struct lockd_with with = {
		.size = sizeof with,
		.names = names,
		.n_names = read_names(request, names),
		.value = request_text(request, "value"),
		.wait_ms = (int)request_number(request, "wait_ms", LOCKD_FOREVER),
		.flags = read_flags(request),
		.permits = (uint32_t)request_number(request, "permits", 0),
		.of = (uint32_t)request_number(request, "of", 0),
		.delay_ms = (uint32_t)request_number(request, "delay_ms", 0),
		.hold_ms = (uint32_t)request_number(request, "hold_ms", 0),
	};
	struct http_session *session;
	struct hold_poll *poll;
	enum lockd_status status;

	if (with.n_names == 0)
		return;
	if (with.permits > with.of || (with.of > 0 && with.permits == 0)) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "permits",
			       "'permits' and 'of' must be given together, and 'permits' must not exceed 'of'");
		return;
	}
	if (with.flags & LOCKD_SHARED && permits_limit_holders(with.permits, with.of)) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "shared",
			       "'shared' cannot be combined with 'permits' and 'of'; choose one mode");
		return;
	}
	request->state = poll = calloc(1, sizeof *poll);
	if (!poll) {
		request_fail(request, LOCKD_NO_MEMORY, NULL);
		return;
	}
	session = find_session(request);
	if (!session)
		return;
	poll->request = request;
	(void)snprintf(poll->key, sizeof poll->key, "%s", chosen ? chosen : "");
	status = http_session_acquire(session, &with, poll);
	if (status == LOCKD_OK) {
		request_suspend(request, poll->wait_ms, finish_acquire);
		return;
	}
	if (status == LOCKD_MISMATCH)
		request_fail_with(request, status, "hold",
				  "the key in 'hold' is already used by a request with different names, mode or "
				  "options; release that request's locks first, or choose another key");
	else
		request_fail(request, status, NULL);
	http_session_unpin(session);
}

struct release {
	struct http_session *session;
	_Atomic enum lockd_status status; /* DEADLINE until there is a result */
};

static void on_released(void *user, enum lockd_status status, const struct lockd_grant *) {
	struct request *request = user;
	struct release *release = request->state;

	release->status = status;
	request_wake(request);
	request_unref(request);
}

static void finish_release(struct request *request) {
	struct release *release = request->state;
	enum lockd_status status = release->status;

	if (status == LOCKD_NOT_HOLDER)
		request_fail_with(request, status, "hold",
				  "the session has no hold with this key; the hold was already released or revoked");
	else if (status)
		request_fail(request, status, "hold");
	else
		request_reply(request,
			      json_pack("{s:I}", "lease_ms", (json_int_t)http_session_lease_ms(release->session)));
	http_session_unpin(release->session);
}

void post_release(struct request *request) {
	struct release *release = request->state = calloc(1, sizeof *release);
	enum lockd_status status;

	if (!release) {
		request_fail(request, LOCKD_NO_MEMORY, NULL);
		return;
	}
	release->session = find_session(request);
	if (!release->session)
		return;
	release->status = LOCKD_DEADLINE;
	status = http_session_release(release->session, request_text(request, "hold"),
				      (uint32_t)request_number(request, "cooldown_ms", 0), on_released,
				      request_ref(request));
	if (status == LOCKD_QUEUED) {
		request_suspend(request, request->web->options->timeout_ms, finish_release);
		return;
	}
	release->status = status;
	finish_release(request);
	request_unref(request);
}

/* Responds to a change of a hold, and unpins the session. */
static void finish_change(struct request *request, struct http_session *session, enum lockd_status status) {
	if (status)
		request_fail(request, status, "hold");
	else
		reply_hold(request, session, request_text(request, "hold"));
	http_session_unpin(session);
}

void post_share(struct request *request) {
	const int timeout_ms = request->web->options->timeout_ms;
	struct http_session *session = find_session(request);

	if (session)
		finish_change(request, session, http_session_share(session, request_text(request, "hold"), timeout_ms));
}

void post_value(struct request *request) {
	const char *key = request_text(request, "hold"), *value = request_text(request, "value");
	const int timeout_ms = request->web->options->timeout_ms;
	struct http_session *session = find_session(request);

	if (session)
		finish_change(request, session, http_session_set_value(session, key, value, timeout_ms));
}

/* ---- Admin operations -------------------------------------------------------------------------------------------- */

static void run_admin_operation(struct request *request, enum lockd_order_kind kind) {
	const struct lockd_order order = {.size = sizeof order,
					  .kind = kind,
					  .name = request_text(request, "name"),
					  .token = request_id(request, "token"),
					  .session = request_text(request, "id")};
	enum lockd_status status = lockd_give_order(request->user->client, &order, request->web->options->timeout_ms);
	const char *field = order.session ? "id" : order.token ? "token" : "name";
	const char *target = order.session ? order.session : order.name;

	if (lockd_status_outcome(status) != LOCKD_OUTCOME_NOT_DONE)
		audit_log_write(request, order.session ? "session" : "lock", target, strlen(target), order.token,
				lockd_status_name(status));
	if (status == LOCKD_OK)
		request_reply(request, json_object());
	else if (status == LOCKD_NOT_HOLDER)
		request_fail_with(request, status, field,
				  "no current holder of the lock has this token; the lock was released or has a new "
				  "holder, so read /v1/lock for its current token");
	else if (status == LOCKD_NOT_FOUND)
		request_fail_with(request, status, field, "the lock is not in cooldown");
	else if (status == LOCKD_SESSION_EXPIRED && order.session)
		request_fail_with(request, status, field,
				  "no open session has this ID; /v1/sessions lists the open sessions");
	else if (status == LOCKD_MISUSE && order.session)
		request_fail_with(request, status, field, "id is not a session ID; use an id from /v1/sessions");
	else if (status == LOCKD_MISUSE && kind != LOCKD_ORDER_WAKE && order.token == 0)
		request_fail_with(request, status, "token",
				  "token must not be 0; use the holder's token from /v1/lock");
	else
		request_fail(request, status, field);
}

void post_recall(struct request *request) {
	run_admin_operation(request, LOCKD_ORDER_RECALL);
}

void post_break(struct request *request) {
	run_admin_operation(request, request_flag(request, "now") ? LOCKD_ORDER_REVOKE_NOW : LOCKD_ORDER_REVOKE);
}

void post_wake(struct request *request) {
	run_admin_operation(request, LOCKD_ORDER_WAKE);
}

void post_end_session(struct request *request) {
	run_admin_operation(request, request_flag(request, "now") ? LOCKD_ORDER_END : LOCKD_ORDER_EVICT);
}
