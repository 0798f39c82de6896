/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/lease.h"
#include "gateways/base/options.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/to_json.h"
#include "gateways/http/handlers/acquire_failure.h"
#include "gateways/http/handlers/lease_list.h"
#include "gateways/http/handlers/size_check.h"
#include "gateways/http/protocol/client_address.h"
#include "gateways/http/protocol/request.h"

#include <limits.h>
#include <lockd/lease.h>
#include <stdlib.h>

/* The library reports a result by the timeout of its call, so a suspended request needs no timeout of its own. */
enum { UNTIL_WOKEN = INT_MAX };

enum { TRY_PATIENCE_MS = 500 };

enum call_state { CALL_PENDING, CALL_FINISHED, CALL_ABANDONED };

struct call {
	_Atomic enum call_state state;
	enum lockd_status status; /* valid in CALL_FINISHED, like `lease` and `ttl_version` */
	struct lockd_lease lease;
	uint64_t ttl_version;
	uint64_t number; /* of an acquire, for lockd_lease_cancel() and lockd_lease_abandon() */
};

static void ignore_result(void *, enum lockd_status, const struct lockd_lease *) {}

/* Gives up a grant that the client was not told of. With a request ID, the client can still find the grant by repeating
 * the request, and may have done so already. If the cluster cannot be reached, the lease expires. */
static void give_up_grant(struct request *request) {
	const struct call *call = request->state;
	const char *name = request_text(request, "name"), *id = request_text(request, "request_id");

	if (call->status != LOCKD_OK)
		return;
	if (id)
		(void)lockd_lease_abandon(request->user->client, name, id, call->number);
	else
		(void)lockd_lease_release_async(request->user->client, name, call->lease.token, 0,
						request->web->options->timeout_ms, ignore_result, NULL);
}

static void on_done(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	struct request *request = user;
	struct call *call = request->state;

	if (status == LOCKD_LIMIT)
		lockd_last_error(request->user->client, request->limit, sizeof request->limit);
	call->status = status;
	call->lease = *lease;
	call->ttl_version = lockd_lease_ttl_version(lease);
	if (atomic_exchange(&call->state, CALL_FINISHED) == CALL_ABANDONED)
		give_up_grant(request);
	request_wake(request);
	request_unref(request);
}

/* Returns NULL after setting an error response. Otherwise the caller must call await_result(). */
static struct call *call_new(struct request *request) {
	request->state = calloc(1, sizeof(struct call));
	if (request->state)
		(void)request_ref(request);
	else
		request_fail(request, LOCKD_NO_MEMORY, NULL);
	return request->state;
}

/* `status` is the result of starting the library call. */
static void await_result(struct request *request, enum lockd_status status, void (*finish)(struct request *request)) {
	if (status == LOCKD_OK) {
		request_suspend(request, UNTIL_WOKEN, finish);
		return;
	}
	if (status == LOCKD_MISUSE && request_text(request, "token") && request_id(request, "token") == 0)
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "token",
			       "token must not be 0; use the fencing token that the acquire returned");
	else
		request_fail(request, status, NULL);
	request_unref(request);
}

/* `mode` is NULL for a renewal. */
static void reply_lease(struct request *request, const char *mode) {
	const struct call *call = request->state;
	const struct lockd_lease *lease = &call->lease;

	request_reply(request,
		      json_pack("{s:b, s:o, s:o, s:I, s:I, s:I, s:b, s:s*}", "held", 1, "token",
				to_json_id(lease->token), "revision", to_json_id(lease->revision), "lease_ms",
				(json_int_t)lease->lease_ms, "ttl_ms", (json_int_t)lease->ttl_ms, "ttl_version",
				(json_int_t)call->ttl_version, "recalled", lease->recalled, "mode", mode));
}

/* ---- Acquire ----------------------------------------------------------------------------------------------------- */

static const char *mode_of(const struct request *request) {
	if (request_flag(request, "shared"))
		return "shared";
	return request_number(request, "of", 0) > 0 ? "semaphore" : "exclusive";
}

/* Returns false after setting an error response. */
static bool check_mode(struct request *request, const struct lockd_lease_request *acquire) {
	const bool shared = acquire->flags & LOCKD_SHARED;

	if (acquire->permits > acquire->of || (acquire->of > 0 && acquire->permits == 0))
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "permits",
			       "'permits' and 'of' must be given together, and 'permits' must not exceed 'of'");
	else if (shared && acquire->of > 0)
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "shared",
			       "'shared' cannot be combined with 'permits' and 'of'; choose one mode");
	else if (shared && !acquire->request_id)
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "request_id",
			       "request_id is missing; shared holders have the same token, so send a random "
			       "request_id here and with each renewal and release");
	else
		return true;
	return false;
}

static unsigned acquire_flags(const struct request *request) {
	return LOCKD_LEASE_RELAYED | (request_flag(request, "unless_cooldown") ? LOCKD_UNLESS_COOLDOWN : 0) |
	       (request_flag(request, "shared") ? LOCKD_SHARED : 0) |
	       (request_number(request, "of", 0) > 0 ? LOCKD_LEASE_SEMAPHORE : 0);
}

static bool waits(const struct request *request) {
	return request_number(request, "wait_ms", WEB_ACQUIRE_MS_MAX) != LOCKD_TRY;
}

/* Some clients close their sending side after the request, which looks like a closed connection. A try-lock serves them
 * unless it has taken long enough for a caller to give up. */
static bool caller_has_left(const struct request *request) {
	return request_is_disconnected(request) &&
	       (waits(request) || suspension_silent_ms(&request->suspension) >= TRY_PATIENCE_MS);
}

static void fail_disconnected(struct request *request) {
	request->caller_left = true;
	request_fail_with(request, LOCKD_DEADLINE, NULL,
			  "the acquire was cancelled because the client closed the connection; "
			  "keep the connection open until the response arrives");
}

static void abandon_acquire(struct request *request) {
	struct call *call = request->state;

	if (atomic_exchange(&call->state, CALL_ABANDONED) == CALL_FINISHED)
		give_up_grant(request);
	else
		(void)lockd_lease_cancel(request->user->client, call->number);
	fail_disconnected(request);
}

static void reply_queued(struct request *request) {
	char conflict[SIZE_CONFLICT_BYTES];

	request_accept(request, json_pack("{s:b, s:s*}", "held", 0, "warning", size_check_conflict(request, conflict)));
}

static void finish_acquire(struct request *request) {
	struct call *call = request->state;

	if (request->abandoned || caller_has_left(request)) {
		abandon_acquire(request);
	} else if (call->state == CALL_PENDING) {
		/* A shutdown or a disconnection has resumed the request. Only a try-lock continues. */
		if (waits(request))
			(void)lockd_lease_cancel(request->user->client, call->number);
		request_suspend(request, request_is_disconnected(request) ? TRY_PATIENCE_MS / 2 : UNTIL_WOKEN,
				finish_acquire);
	} else if (call->status == LOCKD_OK) {
		reply_lease(request, mode_of(request));
		if (request->status == MHD_HTTP_OK)
			request->on_unsent = give_up_grant;
		else
			give_up_grant(request); /* out of memory */
	} else if (call->status == LOCKD_QUEUED) {
		size_check_run(request, reply_queued);
	} else if (call->status == LOCKD_DEADLINE && request->web->stopping) {
		request_fail_with(request, call->status, NULL,
				  "lockd-web is shutting down; repeat the request through another instance");
	} else if (call->status == LOCKD_CANCELLED) {
		request_fail_with(
			request, call->status, NULL,
			"the request was withdrawn or removed from the queue; to try again, use a new request_id");
	} else if (call->status == LOCKD_RECALLED) {
		request_fail_with(request, call->status, NULL,
				  "the lease was recalled or revoked before the acquire returned it; release it, and "
				  "try again with a new request_id");
	} else if (call->status == LOCKD_MISMATCH) {
		request_fail_with(request, call->status, "request_id",
				  "this request_id holds or waits for the lock in another mode; repeat that request "
				  "unchanged, or use a new request_id");
	} else {
		fail_acquire(request, call->status);
	}
}

/* A wait also ends on time if the cluster does not respond. */
static int acquire_timeout_ms(const struct request *request, int wait_ms) {
	int timeout_ms = wait_ms + request->web->options->timeout_ms;
	int limit_ms = (int)web_wait_limit_ms(wait_ms);

	return wait_ms == LOCKD_TRY || timeout_ms < limit_ms ? timeout_ms : limit_ms;
}

void post_lease_acquire(struct request *request) {
	char address[LIMIT_HOST_BYTES_MAX];
	const struct lockd_lease_request acquire = {
		.size = sizeof acquire,
		.name = request_text(request, "name"),
		.value = request_text(request, "value"),
		.label = request_text(request, "label"),
		.request_id = request_text(request, "request_id"),
		.ttl_ms = (uint32_t)request_number(request, "ttl_ms", 0),
		.wait_ms = (int)request_number(request, "wait_ms", WEB_ACQUIRE_MS_MAX),
		.flags = acquire_flags(request),
		.delay_ms = (uint32_t)request_number(request, "delay_ms", 0),
		.hold_ms = (uint32_t)request_number(request, "hold_ms", 0),
		.host = client_address(request->connection, request->sign_in.workload, address),
		.permits = (uint32_t)request_number(request, "permits", 0),
		.of = (uint32_t)request_number(request, "of", 0),
	};
	const int timeout_ms = acquire_timeout_ms(request, acquire.wait_ms);
	struct call *call;
	enum lockd_status status;

	if (!check_mode(request, &acquire))
		return;
	request_watch_connection(request);
	if (caller_has_left(request)) {
		fail_disconnected(request);
		return;
	}
	call = call_new(request);
	if (!call)
		return;
	status =
		lockd_lease_acquire_async(request->user->client, &acquire, timeout_ms, on_done, request, &call->number);
	await_result(request, status, finish_acquire);
}

/* ---- Renew and release ------------------------------------------------------------------------------------------- */

/* Returns false after setting an error response. */
static bool has_succeeded(struct request *request) {
	const struct call *call = request->state;
	enum lockd_status status = call->state == CALL_FINISHED ? call->status : LOCKD_DEADLINE;

	if (status == LOCKD_NOT_HOLDER)
		request_fail_with(
			request, status, "token",
			"this token %s a current lease on the lock; the lease may have expired or been released "
			"or revoked by another process, and 'lockctl history' shows which",
			request_text(request, "request_id") ? "and request_id do not match" : "does not match");
	else if (status == LOCKD_RECALLED)
		request_fail_with(request, status, "token",
				  "the lease was revoked; stop using the lock and release it");
	else if (status == LOCKD_MISMATCH)
		request_fail_with(
			request, status, "ttl_version",
			"ttl_version is outdated, so the lease was neither changed nor renewed; renew it without "
			"ttl_ms and value, then repeat this request with the ttl_version of that response");
	else if (status)
		request_fail(request, status, NULL);
	return status == LOCKD_OK;
}

static void finish_renew(struct request *request) {
	if (has_succeeded(request))
		reply_lease(request, NULL);
}

void post_lease_renew(struct request *request) {
	const int64_t version = request_number(request, "ttl_version", -1);
	struct lockd_lease_change change = {
		.size = sizeof change,
		.name = request_text(request, "name"),
		.token = request_id(request, "token"),
		.value = request_text(request, "value"),
		.ttl_ms = (uint32_t)request_number(request, "ttl_ms", 0),
		.flags = request_flag(request, "keep_alive") ? LOCKD_LEASE_KEEP_ALIVE : 0,
		.request_id = request_text(request, "request_id"),
	};
	const bool updates = change.value || change.ttl_ms > 0;
	const int timeout_ms = request->web->options->timeout_ms;
	enum lockd_status status;

	if (json_object_get(request->arguments, "leases")) {
		lease_list_renew(request);
		return;
	}
	if (!change.name || !request_text(request, "token")) {
		const char *missing = change.name ? "token" : "name";

		request_refuse(request, MHD_HTTP_BAD_REQUEST, missing, "%s is missing", missing);
		return;
	}
	if (updates && version < 0) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "ttl_version",
			       "ttl_version is missing; to change ttl_ms or value, send the ttl_version of the latest "
			       "acquire or renewal");
		return;
	}
	if (updates && request_flag(request, "keep_alive")) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "keep_alive",
			       "a change of ttl_ms or value is always written to disk; omit keep_alive");
		return;
	}
	if (!call_new(request))
		return;
	/* With 0, the library would read the current version, and a delayed request could undo a later one. A client has
	 * 0 from a cluster that was too old for updates, so it gets TOO_OLD or MISMATCH. */
	if (updates)
		change.ttl_version = version > 0 ? (uint64_t)version : UINT64_MAX;
	status = lockd_lease_update_async(request->user->client, &change, timeout_ms, on_done, request);
	await_result(request, status, finish_renew);
}

static void finish_release(struct request *request) {
	if (has_succeeded(request))
		request_reply(request, json_object());
}

void post_lease_release(struct request *request) {
	struct lockd_client *client = request->user->client;
	const bool has_token = request_text(request, "token") != NULL;
	const struct lockd_lease_change release = {
		.size = sizeof release,
		.name = request_text(request, "name"),
		.token = has_token ? request_id(request, "token") : 0,
		.flags = LOCKD_LEASE_RELEASE,
		.cooldown_ms = (uint32_t)request_number(request, "cooldown_ms", 0),
		.request_id = request_text(request, "request_id"),
	};
	const int timeout_ms = request->web->options->timeout_ms;
	enum lockd_status status;

	if (!has_token && !release.request_id) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, "token",
			       "token is missing; send the lease's token or the request_id of the acquire");
		return;
	}
	if (!call_new(request))
		return;
	if (has_token)
		status = lockd_lease_update_async(client, &release, timeout_ms, on_done, request);
	else
		status = lockd_lease_withdraw_async(client, release.name, release.request_id, release.cooldown_ms,
						    timeout_ms, on_done, request);
	await_result(request, status, finish_release);
}
