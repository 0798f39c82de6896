/* SPDX-License-Identifier: Apache-2.0 */
/* An HTTP request: field validation, field access and the response. */
#ifndef GATEWAYS_HTTP_PROTOCOL_REQUEST_H
#define GATEWAYS_HTTP_PROTOCOL_REQUEST_H

#include "gateways/http/base/limits.h"
#include "gateways/http/base/usage.h"
#include "gateways/http/protocol/route_schema.h"
#include "gateways/http/protocol/suspension.h"
#include "gateways/http/protocol/web.h"

#include <jansson.h>
#include <microhttpd.h>

#ifndef MHD_HTTP_CONTENT_TOO_LARGE /* Older versions of libmicrohttpd use another name. */
#define MHD_HTTP_CONTENT_TOO_LARGE 413
#endif

struct request {
	struct web *web;
	struct MHD_Connection *connection; /* valid only in the handler and its `resume` function */
	const struct route *route;
	struct user *user; /* counted reference; the request uses this user's client handle */
	struct sign_in sign_in;
	json_t *arguments; /* checked against the route's fields */
	size_t entry;      /* of a list that is being checked, counted from 1; 0: none */
	bool head;         /* the method is HEAD */
	char *body;
	size_t n_body;
	struct limit_buffer buffered; /* the body, or the buffers of a tunnel */

	unsigned status;
	bool caller_left; /* the status reports only that the caller has given up, so the metrics count it as 499 */
	struct MHD_Response *response;
	char limit[WEB_LIMIT_TEXT_BYTES]; /* the message for LIMIT; empty if the library has not started the call */

	void *state;    /* for the handler; passed to free() with the last reference */
	bool abandoned; /* the connection was closed, so the response will not be sent */
	/* Optional. Called on the event thread if the connection ends before the whole response has been written. */
	void (*on_unsent)(struct request *request);

	_Atomic uint32_t conflicting_size; /* the result of size_check_run(), or 0 */
	struct request *next_in_size_check;

	atomic_uint refs;
	struct suspension suspension;
	void (*resume)(struct request *request);
	int64_t resume_ms;

	/* For a line of a batch, whose connection and suspension it shares: */
	struct request *batch; /* counted reference */
	json_t *document;      /* takes the place of `response`; NULL if out of memory */
	atomic_bool woken;
	/* For a batch: the latest result of request_is_disconnected(), which saves each line a system call. */
	bool disconnected;
};

/* Returns a request of the anonymous user with one reference, or NULL if out of memory. */
struct request *request_new(struct web *web, struct MHD_Connection *connection);
/* Likewise, for a line of a batch, with the user of the batch. */
struct request *request_new_in_batch(struct request *batch);

/* ---- Waiting without a thread ------------------------------------------------------------------------------------ */

/* A handler of class ROUTE_LONG_POLL or ROUTE_PRIORITY waits for an asynchronous library call like this:
 *
 *   handler:   allocates request->state, starts the call with request_ref(request), and calls request_suspend()
 *   callback:  stores the result in request->state, then calls request_wake() and request_unref()
 *   resume:    responds with the result, or with a timeout if there is none yet
 *
 * After a timeout, the callback can run during or after `resume`, so the result needs an atomic flag or a mutex. */

/* Postpones the response. `resume` is called exactly once, on the event thread, after request_wake() or timeout_ms. It
 * must respond or, unless request->abandoned is set, call request_suspend() again. */
void request_suspend(struct request *request, int timeout_ms, void (*resume)(struct request *request));
/* Thread-safe. It may be called before request_suspend(), and has no effect after the response. */
void request_wake(struct request *request);
/* Also resumes the request soon after the client has closed the connection. Call it before request_suspend(). */
void request_watch_connection(struct request *request);
/* Returns whether the client has closed a watched connection. */
bool request_is_disconnected(const struct request *request);
/* Thread-safe. A reference keeps `state`, `user` and `arguments` valid after the response. */
struct request *request_ref(struct request *request);
void request_unref(struct request *request);

/* ---- Fields ------------------------------------------------------------------------------------------------------ */

/* These parse and validate the fields. They return false after setting an error response. */
bool request_take_query(struct request *request);
bool request_take_body(struct request *request, const char *body, size_t n);
bool request_take_object(struct request *request, json_t *object); /* takes the reference */
bool request_check_entries(struct request *request, const char *name, const struct field *fields, size_t n_fields);

/* For an absent field, these return NULL, `otherwise`, 0 and false respectively. */
const char *request_text(const struct request *request, const char *name);
int64_t request_number(const struct request *request, const char *name, int64_t otherwise);
uint64_t request_id(const struct request *request, const char *name);
bool request_flag(const struct request *request, const char *name);

/* ---- Responses: exactly one per request -------------------------------------------------------------------------- */

/* Responds with status 200 and takes the reference. A NULL document (out of memory) gives status 500. */
void request_reply(struct request *request, json_t *document);
/* Like request_reply(), with status 202. */
void request_accept(struct request *request, json_t *document);
/* Responds with status 200 and a body that proxies must not buffer. Takes the response. */
void request_stream(struct request *request, struct MHD_Response *response, const char *content_type);
/* Responds with a client library error. `field` names the field concerned, or is NULL. */
void request_fail(struct request *request, enum lockd_status status, const char *field);
/* Like request_fail(), with a specific message. */
void request_fail_with(struct request *request, enum lockd_status status, const char *field, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
/* Rejects a request that was not sent to the cluster. */
void request_refuse(struct request *request, unsigned http_status, const char *field, const char *format, ...)
	__attribute__((format(printf, 4, 5)));

#endif
