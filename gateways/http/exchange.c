/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/exchange.h"
#include "gateways/base/request_metrics.h"
#include "gateways/http/base/asset.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/cache/node_poller.h"
#include "gateways/http/handlers/lease.h"
#include "gateways/http/protocol/connections.h"
#include "gateways/http/protocol/origin_check.h"
#include "gateways/http/protocol/request.h"
#include "gateways/http/protocol/user_auth.h"
#include "gateways/http/route.h"
#include "gateways/http/scheduler.h"

#include <stdlib.h>
#include <string.h>

struct exchange {
	struct request *request;
	struct task task;
	const struct asset *asset;
	int64_t began_us;
	bool is_check; /* a load balancer's health check, which the request metrics omit */
	bool unread;   /* the response is sent without reading the body */
	bool drained;  /* the response sends the client to another gateway */
};

static void answer_asset(struct request *request, const struct asset *asset) {
	request->status = MHD_HTTP_OK;
	request->response = MHD_create_response_from_buffer((size_t)(asset->end - asset->begin), (void *)asset->begin,
							    MHD_RESPMEM_PERSISTENT);
	if (!request->response)
		return;
	(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_CONTENT_TYPE, asset->type);
	(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-cache");
}

static bool has_type(const struct request *request, const char *wanted) {
	const size_t n = strlen(wanted);
	const char *type =
		MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_TYPE);

	return type && !strncasecmp(type, wanted, n) && (!type[n] || type[n] == ';' || type[n] == ' ');
}

static bool admit_method(struct request *request, const char *method) {
	bool reads = !strcmp(method, MHD_HTTP_METHOD_GET) || !strcmp(method, MHD_HTTP_METHOD_HEAD);
	bool writes = request->route && request->route->purpose != ROUTE_READ;

	if (writes ? !strcmp(method, MHD_HTTP_METHOD_POST) : reads)
		return true;
	request_refuse(request, MHD_HTTP_METHOD_NOT_ALLOWED, NULL, "method not allowed: use %s for this path",
		       writes ? "POST" : "GET");
	if (request->response)
		(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_ALLOW, writes ? "POST" : "GET, HEAD");
	return false;
}

/* A draining gateway stays ready, because the load balancer may have no other. */
static void answer_readiness(struct request *request) {
	if (!request->web->stopping && node_poller_reaches_cluster())
		request_reply(request,
			      request->web->drain.began_ms ? json_pack("{s:b}", "draining", 1) : json_object());
	else
		request_fail_with(request, LOCKD_UNREACHABLE, NULL,
				  "lockd-web cannot reach the cluster or is shutting down; use another instance");
}

/* Runs the checks that need only the headers. */
static bool admit(struct exchange *exchange, const char *path, const char *method) {
	struct request *request = exchange->request;
	const char *why_not, *type;
	bool lines;

	/* Load balancers send no credentials and an arbitrary Host header. The response has no cluster data. */
	exchange->is_check = !strcmp(path, "/readyz");
	if (exchange->is_check)
		return admit_method(request, method);
	request->route = route_find(path);
	if (!origin_check(request))
		return false;
	/* Static files need no authentication: they contain no cluster data and provide the sign-in form. */
	exchange->asset = asset_find(path);
	if (!exchange->asset && !user_authenticate(request))
		return false;
	if (!exchange->asset && !request->route) {
		request_refuse(request, MHD_HTTP_NOT_FOUND, NULL,
			       "unknown path %s; see /v1/openapi.json for the valid paths", path);
		return false;
	}
	if (!admit_method(request, method))
		return false;
	if (!request->route || request->route->purpose == ROUTE_READ)
		return true;

	why_not = user_write_denial(request);
	if (why_not) {
		request_refuse(request, MHD_HTTP_FORBIDDEN, NULL, "%s", why_not);
		return false;
	}
	lines = request->route->purpose == ROUTE_BATCH;
	type = lines ? "application/jsonl" : "application/json";
	if (has_type(request, type) || (lines && has_type(request, "application/x-ndjson")))
		return true;
	request_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, NULL, "unsupported media type: send Content-Type: %s",
		       type);
	return false;
}

static void refuse_body(struct request *request) {
	request_refuse(request, MHD_HTTP_CONTENT_TOO_LARGE, NULL, "the body is too large: the maximum is %d bytes",
		       WEB_BODY_BYTES_MAX);
}

static bool announces_large_body(const struct request *request) {
	const char *length =
		MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_LENGTH);

	return length && strtoull(length, NULL, 10) > WEB_BODY_BYTES_MAX;
}

/* The body of a GET or a rejected request is discarded. libmicrohttpd cannot respond in the middle of a body. */
static void take_piece(struct request *request, const char *piece, size_t n) {
	char *body;

	if (request->response || !request->route || request->route->purpose == ROUTE_READ)
		return;
	if (n > WEB_BODY_BYTES_MAX - request->n_body) {
		refuse_body(request);
		return;
	}
	if (!limit_buffer(&gateway_limits[USAGE_BUFFERS], &request->buffered, request->user, request->n_body + n)) {
		request_fail_with(request, LOCKD_BUSY, NULL,
				  "lockd-web is overloaded: too many large bodies; retry later");
		return;
	}
	body = realloc(request->body, request->n_body + n);
	if (!body) {
		request_fail(request, LOCKD_NO_MEMORY, NULL);
		return;
	}
	memcpy(body + request->n_body, piece, n);
	request->body = body;
	request->n_body += n;
}

/* A drain moves the requests that clients repeat regularly. Those of a session need this gateway. */
static bool can_move(const struct route *route) {
	return route->purpose == ROUTE_BATCH || route->answer == post_lease_acquire ||
	       route->answer == post_lease_renew;
}

/* Returns whether the request needs its handler. Otherwise it has a response. */
static bool prepare(struct exchange *exchange) {
	struct request *request = exchange->request;

	if (request->response)
		return false;
	if (exchange->is_check) {
		answer_readiness(request);
		return false;
	}
	if (exchange->asset) {
		answer_asset(request, exchange->asset);
		return false;
	}
	exchange->drained = can_move(request->route) && !drain_admits(request);
	if (exchange->drained)
		return false;
	return request->route->purpose == ROUTE_WRITE ? request_take_body(request, request->body, request->n_body)
						      : request_take_query(request);
}

/* Forbids external resources, inline code and framing, so that injected markup could not run. */
static void add_headers(struct MHD_Response *response) {
	static const char *const headers[][2] = {
		{"Content-Security-Policy",
		 "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
		 "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"},
		{"X-Content-Type-Options", "nosniff"},
		{"X-Frame-Options", "DENY"},
		{"Referrer-Policy", "no-referrer"},
		{"Cross-Origin-Resource-Policy", "same-origin"},
		{"Cross-Origin-Opener-Policy", "same-origin"},
	};

	for (size_t i = 0; i < sizeof headers / sizeof *headers; i++)
		(void)MHD_add_response_header(response, headers[i][0], headers[i][1]);
}

static void count(const struct exchange *exchange) {
	const struct route *route = exchange->request->route;
	char code[16];

	(void)snprintf(code, sizeof code, "%u", exchange->request->status);
	request_metrics_add(route ? route->path : "other", exchange->request->caller_left ? "499" : code,
			    exchange->began_us);
}

static enum MHD_Result respond(const struct exchange *exchange) {
	const struct request *request = exchange->request;

	if (!request->response)
		return MHD_NO;
	if (!exchange->is_check)
		count(exchange);
	add_headers(request->response);
	if (request->web->stopping || exchange->drained || user_needs_handshake(request))
		(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_CONNECTION, "close");
	return MHD_queue_response(request->connection, request->status, request->response);
}

static enum MHD_Result begin(struct web *web, struct MHD_Connection *connection, const char *path, const char *method,
			     void **state) {
	struct exchange *exchange = calloc(1, sizeof *exchange);
	struct request *request = exchange ? request_new(web, connection) : NULL;

	if (!request) {
		free(exchange);
		return MHD_NO;
	}
	*state = exchange;
	exchange->request = request;
	exchange->began_us = request_metrics_now_us();
	request->head = !strcmp(method, MHD_HTTP_METHOD_HEAD);
	exchange->unread = announces_large_body(request);
	if (admit(exchange, path, method) && exchange->unread)
		refuse_body(request);
	connections_set_idle(connection, request->user); /* marks it as recently used */
	return exchange->unread ? respond(exchange) : MHD_YES;
}

enum MHD_Result exchange_continue(void *user, struct MHD_Connection *connection, const char *path, const char *method,
				  const char *, const char *piece, size_t *n, void **state) {
	struct exchange *exchange = *state;

	if (!exchange)
		return begin(user, connection, path, method, state);
	if (*n > 0) {
		take_piece(exchange->request, piece, *n);
		*n = 0;
		return MHD_YES;
	}
	if ((exchange->task.request || prepare(exchange)) && !scheduler_run(&exchange->task, exchange->request))
		return MHD_YES;
	return respond(exchange);
}

void exchange_end(void *, struct MHD_Connection *connection, void **state, enum MHD_RequestTerminationCode code) {
	struct exchange *exchange = *state;

	if (!exchange)
		return;
	scheduler_end(&exchange->task);
	if (code != MHD_REQUEST_TERMINATED_COMPLETED_OK && exchange->request->on_unsent)
		exchange->request->on_unsent(exchange->request);
	connections_set_idle(connection, exchange->request->user);
	if (exchange->unread)
		connections_linger(connection);
	if (exchange->request->response)
		MHD_destroy_response(exchange->request->response);
	request_unref(exchange->request);
	free(exchange);
	*state = NULL;
}
