/* SPDX-License-Identifier: Apache-2.0 */
/* Describes a route and its fields. Requests are validated against this description, so a handler never sees a
 * missing, malformed or unknown field. */
#ifndef GATEWAYS_HTTP_PROTOCOL_ROUTE_SCHEMA_H
#define GATEWAYS_HTTP_PROTOCOL_ROUTE_SCHEMA_H

#include <stddef.h>
#include <stdint.h>

struct request;

enum field_kind {
	FIELD_TEXT,   /* min to max bytes of UTF-8 without control characters */
	FIELD_TEXTS,  /* min to max distinct strings of 1 to LIMIT_NAME_BYTES_MAX bytes; POST only */
	FIELD_LIST,   /* min to max elements, which the handler checks with request_check_entries(); POST only */
	FIELD_NUMBER, /* min to max */
	FIELD_ID,     /* fencing token or revision; a string of digits, because JavaScript would round it */
	FIELD_FLAG,   /* true or false */
};

struct field {
	const char *name;
	enum field_kind kind;
	bool required;
	int64_t min, max;
};

enum route_purpose {
	ROUTE_READ,  /* GET, fields in the query; changes nothing */
	ROUTE_WRITE, /* POST, fields in a JSON object; requires write access */
	ROUTE_BATCH, /* POST, fields in the query and JSON Lines in the body; requires write access */
};

/* Selects the thread that runs the handler, and the limit that applies. */
enum route_class {
	/* The handler runs on a worker thread and may block. It must not call request_suspend() or request_wake(). */
	ROUTE_BLOCKING,
	ROUTE_STREAM, /* runs like ROUTE_BLOCKING, and counts as an event stream until the response ends */
	/* The handler runs on the event thread and must not block; it waits with request_suspend(). The request counts
	 * as a waiter unless its field `wait_ms` is 0. A shutdown resumes it early. */
	ROUTE_LONG_POLL,
	/* For requests that renew or release a lock. They are never rejected because of load. */
	ROUTE_PRIORITY,          /* runs like ROUTE_LONG_POLL, but a shutdown waits for it */
	ROUTE_PRIORITY_BLOCKING, /* runs like ROUTE_BLOCKING, on separate threads */
	/* The handler runs on the event thread with the connection suspended, and request_wake() ends the request. */
	ROUTE_TUNNEL,
};

struct route {
	const char *path;
	enum route_purpose purpose;
	void (*answer)(struct request *request);
	const struct field *fields;
	size_t n_fields;
	enum route_class class;
};

#endif
