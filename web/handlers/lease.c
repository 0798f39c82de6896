/* SPDX-License-Identifier: Apache-2.0 */
#include "web/handlers/lease.h"
#include "web/base/limits.h"
#include "web/base/options.h"
#include "web/base/to_json.h"
#include "web/http/request.h"

#include <limits.h>
#include <lockd/lease.h>
#include <stdlib.h>

/* The library reports a result by the timeout of its call, so a suspended request needs no timeout of its own. */
enum { UNTIL_WOKEN = INT_MAX };

enum call_state { CALL_PENDING, CALL_FINISHED, CALL_ABANDONED };

struct call {
	_Atomic enum call_state state;
	enum lockd_status status; /* valid in CALL_FINISHED, like `lease` */
	struct lockd_lease lease;
	uint64_t number; /* of an acquire, for lockd_lease_cancel() */
};

static void ignore_result(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	(void)user;
	(void)status;
	(void)lease;
}

/* Releases a grant whose token no client can learn any more. With a request ID, the client can still find the grant by
 * repeating the request, and may have done so already. If the release fails, the lease expires. */
static void release_undelivered(struct request *request) {
	const struct call *call = request->state;

	if (call->status == LOCKD_OK && !request_text(request, "request_id"))
		(void)lockd_lease_release_async(request->user->client, request_text(request, "name"), call->lease.token,
						0, request->web->options->timeout_ms, ignore_result, NULL);
}

static void on_done(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	struct request *request = user;
	struct call *call = request->state;

	call->status = status;
	call->lease = *lease;
	if (atomic_exchange(&call->state, CALL_FINISHED) == CALL_ABANDONED)
		release_undelivered(request);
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

static void reply_lease(struct request *request, const struct lockd_lease *lease) {
	request_reply(request,
		      json_pack("{s:b, s:o, s:o, s:I, s:I, s:b}", "held", 1, "token", to_json_id(lease->token),
				"revision", to_json_id(lease->revision), "lease_ms", (json_int_t)lease->lease_ms,
				"ttl_ms", (json_int_t)lease->ttl_ms, "recalled", lease->recalled));
}

/* ---- Acquire ----------------------------------------------------------------------------------------------------- */

static bool waits(const struct request *request) {
	return request_number(request, "wait_ms", WEB_ACQUIRE_MS_MAX) != LOCKD_TRY;
}

static void abandon_acquire(struct request *request) {
	struct call *call = request->state;

	if (atomic_exchange(&call->state, CALL_ABANDONED) == CALL_FINISHED)
		release_undelivered(request);
	else
		(void)lockd_lease_cancel(request->user->client, call->number);
	request_fail_with(request, LOCKD_DEADLINE, NULL,
			  "the acquire was cancelled because the client closed the connection; "
			  "keep the connection open until the response arrives");
}

static void finish_acquire(struct request *request) {
	struct call *call = request->state;

	if (request->abandoned || (waits(request) && request_is_disconnected(request))) {
		abandon_acquire(request);
	} else if (call->state == CALL_PENDING) {
		/* A shutdown has resumed the request. It waits for a try-lock, but not for a long poll. */
		if (waits(request))
			(void)lockd_lease_cancel(request->user->client, call->number);
		request_suspend(request, UNTIL_WOKEN, finish_acquire);
	} else if (call->status == LOCKD_OK) {
		reply_lease(request, &call->lease);
	} else if (call->status == LOCKD_QUEUED) {
		request_accept(request, json_pack("{s:b}", "held", 0));
	} else if (call->status == LOCKD_DEADLINE && request->web->stopping) {
		request_fail_with(request, call->status, NULL,
				  "lockd-web is shutting down; repeat the request through another instance");
	} else if (call->status == LOCKD_RECALLED) {
		request_fail_with(request, call->status, NULL,
				  "the lease that was granted for this request_id was revoked; try again with a new "
				  "request_id");
	} else {
		request_fail(request, call->status, NULL);
	}
}

void post_lease_acquire(struct request *request) {
	const struct lockd_lease_request acquire = {
		.size = sizeof acquire,
		.name = request_text(request, "name"),
		.value = request_text(request, "value"),
		.label = request_text(request, "label"),
		.request_id = request_text(request, "request_id"),
		.ttl_ms = (uint32_t)request_number(request, "ttl_ms", 0),
		.wait_ms = (int)request_number(request, "wait_ms", WEB_ACQUIRE_MS_MAX),
		.flags = LOCKD_LEASE_RELAYED | (request_flag(request, "unless_resting") ? LOCKD_UNLESS_RESTING : 0),
		.delay_ms = (uint32_t)request_number(request, "delay_ms", 0),
		.hold_ms = (uint32_t)request_number(request, "hold_ms", 0),
	};
	const int timeout_ms = acquire.wait_ms + request->web->options->timeout_ms;
	struct call *call = call_new(request);
	enum lockd_status status;

	if (!call)
		return;
	if (waits(request))
		request_watch_connection(request);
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
			"this token does not match a current lease on the lock; the lease may have expired or "
			"been released");
	else if (status == LOCKD_RECALLED)
		request_fail_with(request, status, "token",
				  "the lease was revoked; stop using the lock and release it");
	else if (status)
		request_fail(request, status, NULL);
	return status == LOCKD_OK;
}

static void finish_renew(struct request *request) {
	const struct call *call = request->state;

	if (has_succeeded(request))
		reply_lease(request, &call->lease);
}

void post_lease_renew(struct request *request) {
	enum lockd_status status;

	if (!call_new(request))
		return;
	status = lockd_lease_renew_async(request->user->client, request_text(request, "name"),
					 request_id(request, "token"), request->web->options->timeout_ms, on_done,
					 request);
	await_result(request, status, finish_renew);
}

static void finish_release(struct request *request) {
	if (has_succeeded(request))
		request_reply(request, json_object());
}

void post_lease_release(struct request *request) {
	enum lockd_status status;

	if (!call_new(request))
		return;
	status = lockd_lease_release_async(
		request->user->client, request_text(request, "name"), request_id(request, "token"),
		(uint32_t)request_number(request, "rest_ms", 0), request->web->options->timeout_ms, on_done, request);
	await_result(request, status, finish_release);
}
