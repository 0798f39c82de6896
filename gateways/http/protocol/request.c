/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/request.h"
#include "common/system/clock.h"
#include "common/text/plain.h"
#include "gateways/base/refusal_log.h"
#include "gateways/http/cache/node_poller.h"
#include "gateways/http/protocol/client_address.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct request *request_new(struct web *web, struct MHD_Connection *connection) {
	struct request *request = calloc(1, sizeof *request);

	if (!request)
		return NULL;
	request->web = web;
	request->connection = connection;
	request->user = users_ref_anonymous(web->users);
	return request_ref(request);
}

struct request *request_new_in_batch(struct request *batch) {
	struct request *request = calloc(1, sizeof *request);

	if (!request)
		return NULL;
	request->web = batch->web;
	request->connection = batch->connection;
	request->user = batch->user; /* the batch has the reference */
	request->sign_in = batch->sign_in;
	request->batch = request_ref(batch);
	return request_ref(request);
}

struct request *request_ref(struct request *request) {
	request->refs++;
	return request;
}

void request_unref(struct request *request) {
	while (request && --request->refs == 0) {
		struct request *batch = request->batch;

		(void)limit_buffer(&gateway_limits[USAGE_BUFFERS], &request->buffered, NULL, 0);
		if (!batch)
			user_unref(request->user);
		json_decref(request->arguments);
		json_decref(request->document);
		free(request->body);
		free(request->state);
		free(request);
		request = batch;
	}
}

void request_suspend(struct request *request, int timeout_ms, void (*resume)(struct request *request)) {
	assert(!request->response);
	assert(!request->abandoned);
	request->resume = resume;
	request->resume_ms = clock_ms() + timeout_ms;
}

void request_wake(struct request *request) {
	if (request->batch) {
		request->woken = true;
		request = request->batch;
	}
	suspension_wake(&request->suspension);
}

void request_watch_connection(struct request *request) {
	suspension_watch(&request->suspension, request->connection);
}

bool request_is_disconnected(const struct request *request) {
	return request->batch ? request->batch->disconnected : suspension_is_disconnected(&request->suspension);
}

/* ---- Responses --------------------------------------------------------------------------------------------------- */

static void answer(struct request *request, unsigned http_status, json_t *document) {
	static const char no_memory[] = "{\"error\": {\"status\": \"NO_MEMORY\"}}\n";
	struct MHD_Response *response;
	char *text;

	assert(!request->response);
	if (request->batch) {
		request->status = http_status;
		request->document = document;
		return;
	}
	text = json_dumps(document, JSON_COMPACT | JSON_PRESERVE_ORDER);
	json_decref(document);
	if (text) {
		size_t n = strlen(text);

		text[n++] = '\n'; /* for terminal output; it replaces the terminator */
		response = MHD_create_response_from_buffer(n, text, MHD_RESPMEM_MUST_FREE);
		if (!response)
			free(text);
	} else {
		http_status = MHD_HTTP_INTERNAL_SERVER_ERROR;
		response = MHD_create_response_from_buffer(sizeof no_memory - 1, (void *)no_memory,
							   MHD_RESPMEM_PERSISTENT);
	}
	if (response) {
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	}
	if (response && http_status == MHD_HTTP_SERVICE_UNAVAILABLE)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
	request->status = http_status;
	request->response = response;
}

void request_reply(struct request *request, json_t *document) {
	answer(request, MHD_HTTP_OK, document);
}

void request_accept(struct request *request, json_t *document) {
	answer(request, MHD_HTTP_ACCEPTED, document);
}

void request_stream(struct request *request, struct MHD_Response *response, const char *content_type) {
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, content_type);
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	(void)MHD_add_response_header(response, "X-Accel-Buffering", "no"); /* nginx buffers responses by default */
	request->status = MHD_HTTP_OK;
	request->response = response;
}

/* A message can be invalid UTF-8 if it quotes a header or path, or was truncated. */
static json_t *message_document(char *message) {
	json_t *document = json_string(message);

	for (char *c = message; !document && *c; c++)
		if (*c & 0x80)
			*c = '?';
	return document ? document : json_string(message);
}

static void refuse(struct request *request, unsigned http_status, enum lockd_status status, const char *field,
		   char *message) {
	static const char *const outcomes[] = {[LOCKD_OUTCOME_DONE] = "DONE",
					       [LOCKD_OUTCOME_NOT_DONE] = "NOT_DONE",
					       [LOCKD_OUTCOME_UNKNOWN] = "UNKNOWN"};

	/* The node logs the denial too, but knows only the user. */
	if (status == LOCKD_DENIED && *request->sign_in.workload)
		refusal_log_write("denied", client_peer(request->connection), request->sign_in.workload,
				  lockd_status_text(status));
	answer(request, http_status,
	       json_pack("{s:{s:s, s:s, s:o, s:o}}", "error", "status", lockd_status_name(status), "outcome",
			 outcomes[lockd_status_outcome(status)], "field", field ? json_string(field) : json_null(),
			 "message", message_document(message)));
}

void request_refuse(struct request *request, unsigned http_status, const char *field, const char *format, ...) {
	char message[1024];
	const int n = request->entry ? snprintf(message, sizeof message, "entry %zu: ", request->entry) : 0;
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(message + n, sizeof message - (size_t)n, format, arguments);
	va_end(arguments);
	refuse(request, http_status, LOCKD_MISUSE, field, message);
}

static unsigned http_status_of(enum lockd_status status) {
	switch (status) {
	case LOCKD_NOT_FOUND:
	case LOCKD_SESSION_EXPIRED: return MHD_HTTP_NOT_FOUND;
	case LOCKD_HELD:
	case LOCKD_WAIT_EXPIRED:
	case LOCKD_CANCELLED:
	case LOCKD_NOT_HOLDER:
	case LOCKD_MISMATCH:
	case LOCKD_COOLDOWN:
	case LOCKD_DEADLOCK:
	case LOCKD_RECALLED: return MHD_HTTP_CONFLICT;
	case LOCKD_DENIED:
	case LOCKD_LOCKED_OUT: return MHD_HTTP_FORBIDDEN;
	case LOCKD_INVALID:
	case LOCKD_MISUSE: return MHD_HTTP_BAD_REQUEST;
	case LOCKD_LIMIT:
	case LOCKD_BUSY:
	case LOCKD_UNREACHABLE:
	case LOCKD_NOT_LEADER:
	case LOCKD_LEADER_CHANGED:
	case LOCKD_MOVED:
	case LOCKD_INCOMPLETE:
	case LOCKD_DISK_FULL:
	case LOCKD_CLOSED:
	case LOCKD_TOO_OLD: return MHD_HTTP_SERVICE_UNAVAILABLE;
	case LOCKD_DEADLINE: return MHD_HTTP_GATEWAY_TIMEOUT;
	default: return MHD_HTTP_INTERNAL_SERVER_ERROR;
	}
}

void request_fail(struct request *request, enum lockd_status status, const char *field) {
	char message[1024], why[512] = "";
	const json_t *first = json_array_get(json_object_get(request->arguments, "leases"), 0);
	const char *name = json_string_value(json_object_get(first ? first : request->arguments, "name"));
	const char *outage = NULL;

	/* The library's text consists of the status text and the groups that lack the change. */
	if (status == LOCKD_INCOMPLETE) {
		lockd_last_error(request->user->client, message, sizeof message);
		refuse(request, http_status_of(status), status, NULL, message);
		return;
	}
	if (status == LOCKD_LIMIT)
		(void)snprintf(why, sizeof why, "too many requests are pending; retry later");
	/* For other statuses, lockd_last_error() could describe an unrelated earlier failure. */
	if (status == LOCKD_UNREACHABLE || status == LOCKD_DEADLINE || status == LOCKD_PROTOCOL ||
	    status == LOCKD_WRONG_CLUSTER || status == LOCKD_INVALID)
		lockd_last_error(request->user->client, why, sizeof why);
	if (status == LOCKD_DENIED && *request->sign_in.workload)
		(void)snprintf(why, sizeof why,
			       "as user %s; a lease or wait from before a change of the pattern belongs to "
			       "the previous user",
			       request->user->name);
	if (status == LOCKD_DEADLINE && request->user->removed && !request->user->replaced)
		(void)snprintf(why, sizeof why, "the user was removed from the gateway's user file, or has changed");
	if ((status == LOCKD_UNREACHABLE || status == LOCKD_DEADLINE) && name)
		outage = node_poller_outage(name);
	(void)snprintf(message, sizeof message, "%s%s%s%s%s%s", outage ? outage : "", outage ? "; " : "",
		       lockd_status_text(status), *why ? " (" : "", why, *why ? ")" : "");
	refuse(request, http_status_of(status), status, field,
	       status == LOCKD_LIMIT && *request->limit ? request->limit : message);
}

void request_fail_with(struct request *request, enum lockd_status status, const char *field, const char *format, ...) {
	char message[1024];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(message, sizeof message, format, arguments);
	va_end(arguments);
	refuse(request, http_status_of(status), status, field, message);
}

/* ---- Fields ----------------------------------------------------------------------------------------------------- */

static bool wrong(struct request *request, const char *field, const char *what) {
	request_refuse(request, MHD_HTTP_BAD_REQUEST, field, "%s %s", field, what);
	return false;
}

static bool check_text(struct request *request, const char *name, const json_t *value, int64_t min, int64_t max) {
	const char *text = json_string_value(value);
	size_t n = json_string_length(value);

	if (!text)
		return wrong(request, name, "must be a string");
	if ((int64_t)n < min)
		return wrong(request, name, "must not be empty");
	if ((int64_t)n > max) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, name,
			       "%s is too long: %zu bytes; the maximum is %" PRId64, name, n, max);
		return false;
	}
	return !has_control(text) || wrong(request, name, "must not contain control characters");
}

static bool check_texts(struct request *request, const struct field *field, const json_t *value) {
	size_t n = json_array_size(value), bytes = 0;

	if (!json_is_array(value) || (int64_t)n < field->min || (int64_t)n > field->max) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, field->name,
			       "%s must be an array of %" PRId64 " to %" PRId64 " strings", field->name, field->min,
			       field->max);
		return false;
	}
	for (size_t i = 0; i < n; i++) {
		const json_t *text = json_array_get(value, i);

		if (!check_text(request, field->name, text, 1, LIMIT_NAME_BYTES_MAX))
			return false;
		for (size_t j = 0; j < i; j++)
			if (json_equal(text, json_array_get(value, j)))
				return wrong(request, field->name, "must not contain the same name twice");
		bytes += json_string_length(text);
	}
	if (bytes <= LIMIT_NAMES_BYTES_MAX)
		return true;
	request_refuse(request, MHD_HTTP_BAD_REQUEST, field->name,
		       "%s are too long together: %zu bytes; the maximum is %d", field->name, bytes,
		       LIMIT_NAMES_BYTES_MAX);
	return false;
}

static bool check_field(struct request *request, const struct field *field, const json_t *value) {
	uint64_t id;

	switch (field->kind) {
	case FIELD_TEXT: return check_text(request, field->name, value, field->min, field->max);
	case FIELD_TEXTS: return check_texts(request, field, value);
	case FIELD_LIST:
		if ((int64_t)json_array_size(value) >= field->min && (int64_t)json_array_size(value) <= field->max)
			return true;
		request_refuse(request, MHD_HTTP_BAD_REQUEST, field->name,
			       "%s must be an array of %" PRId64 " to %" PRId64 " objects", field->name, field->min,
			       field->max);
		return false;
	case FIELD_FLAG: return json_is_boolean(value) || wrong(request, field->name, "must be true or false");
	case FIELD_ID:
		return parse_number(json_string_value(value), 0, UINT64_MAX, &id) ||
		       wrong(request, field->name, "must be a string of digits, as returned by the API");
	case FIELD_NUMBER:
		if (json_is_integer(value) && json_integer_value(value) >= field->min &&
		    json_integer_value(value) <= field->max)
			return true;
		request_refuse(request, MHD_HTTP_BAD_REQUEST, field->name,
			       "%s must be an integer from %" PRId64 " to %" PRId64, field->name, field->min,
			       field->max);
		return false;
	}
	return false;
}

static const struct {
	const char *older, *standard;
} field_aliases[] = {
	{"rest_ms", "cooldown_ms"},
	{"unless_resting", "unless_cooldown"},
};

static const struct field *find_field(const struct route *route, const char *name) {
	for (size_t i = 0; i < route->n_fields; i++)
		if (!strcmp(route->fields[i].name, name))
			return &route->fields[i];
	return NULL;
}

static bool refuse_unknown(struct request *request, const struct route *route, const char *name) {
	char allowed[512] = "";
	size_t used = 0;

	for (size_t i = 0; i < route->n_fields && used < sizeof allowed; i++)
		used += (size_t)snprintf(allowed + used, sizeof allowed - used, "%s%s", used ? ", " : "",
					 route->fields[i].name);
	request_refuse(request, MHD_HTTP_BAD_REQUEST, name, "unknown field %s for %s; valid fields: %s", name,
		       route->path, *allowed ? allowed : "none");
	return false;
}

static bool check_object(struct request *request, const struct route *route, json_t *object) {
	const char *name;
	json_t *value;

	json_object_foreach(object, name, value) {
		const struct field *field = find_field(route, name);

		if (!field)
			return refuse_unknown(request, route, name);
		if (!check_field(request, field, value))
			return false;
	}
	for (size_t i = 0; i < route->n_fields; i++) {
		const struct field *field = &route->fields[i];

		if (field->required && !json_object_get(object, field->name))
			return wrong(request, field->name, "is missing");
	}
	return true;
}

/* ---- Query ------------------------------------------------------------------------------------------------------ */

/* Converts a query parameter to its JSON type. An invalid value stays a string and fails validation later. */
static json_t *typed(const struct field *field, const char *text) {
	uint64_t number;

	if (field && field->kind == FIELD_NUMBER && parse_number(text, 0, INT64_MAX, &number))
		return json_integer((json_int_t)number);
	if (field && field->kind == FIELD_FLAG && (!strcmp(text, "true") || !strcmp(text, "false")))
		return json_boolean(*text == 't');
	return json_string(text);
}

static enum MHD_Result take_argument(void *user, enum MHD_ValueKind, const char *name, const char *text) {
	struct request *request = user;
	json_t *value;

	if (!text)
		text = "";
	value = typed(find_field(request->route, name), text);
	if (json_object_get(request->arguments, name)) {
		json_decref(value);
		(void)wrong(request, name, "is given twice");
		return MHD_NO;
	}
	/* jansson rejects invalid UTF-8, into which server.c turns a zero byte. */
	if (json_object_set_new(request->arguments, name, value) == 0)
		return MHD_YES;
	request_refuse(request, MHD_HTTP_BAD_REQUEST, NULL, "the query is not valid UTF-8, or contains a zero byte");
	return MHD_NO;
}

bool request_take_query(struct request *request) {
	request->arguments = json_object();
	(void)MHD_get_connection_values(request->connection, MHD_GET_ARGUMENT_KIND, take_argument, request);
	return !request->response && check_object(request, request->route, request->arguments);
}

/* ---- Body ------------------------------------------------------------------------------------------------------- */

/* Many JSON encoders write null for an unset field, and 10000.0 for a computed integer. */
static void normalize_field(json_t *object, const struct field *field) {
	const json_t *value = json_object_get(object, field->name);
	double number = json_real_value(value);

	if (json_is_null(value))
		(void)json_object_del(object, field->name);
	else if (field->kind == FIELD_NUMBER && json_is_real(value) && number >= (double)field->min &&
		 number <= (double)field->max && number == (double)(json_int_t)number)
		(void)json_object_set_new(object, field->name, json_integer((json_int_t)number));
}

/* Moves the field `older` to its standard name. Returns false after setting an error response, which names the field
 * that the client has sent. */
static bool resolve_alias(struct request *request, const char *older, const char *standard) {
	const struct field *field;
	struct field alias;
	json_t *value, *other;

	if (!json_object_get(request->arguments, older) || !(field = find_field(request->route, standard)))
		return true;
	alias = *field;
	alias.name = older;
	normalize_field(request->arguments, &alias);
	value = json_object_get(request->arguments, older);
	other = json_object_get(request->arguments, standard);
	if (!value)
		return true;
	if (!check_field(request, &alias, value))
		return false;
	if (other && !json_equal(other, value)) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, older,
			       "%s is the older name of %s; send only one of them", older, standard);
		return false;
	}
	if (json_object_set(request->arguments, standard, value) < 0) {
		request_fail(request, LOCKD_NO_MEMORY, NULL);
		return false;
	}
	(void)json_object_del(request->arguments, older);
	return true;
}

bool request_take_object(struct request *request, json_t *object) {
	request->arguments = object;
	if (!json_is_object(request->arguments)) {
		request_refuse(request, MHD_HTTP_BAD_REQUEST, NULL, "the body must be a JSON object");
		return false;
	}
	for (size_t i = 0; i < request->route->n_fields; i++)
		normalize_field(request->arguments, &request->route->fields[i]);
	for (size_t i = 0; i < sizeof field_aliases / sizeof *field_aliases; i++)
		if (!resolve_alias(request, field_aliases[i].older, field_aliases[i].standard))
			return false;
	return check_object(request, request->route, request->arguments);
}

bool request_check_entries(struct request *request, const char *name, const struct field *fields, size_t n_fields) {
	const struct route schema = {.path = name, .fields = fields, .n_fields = n_fields};
	json_t *entry;
	size_t index;

	json_array_foreach(json_object_get(request->arguments, name), index, entry) {
		request->entry = index + 1;
		if (!json_is_object(entry))
			return wrong(request, name, "must contain only objects");
		for (size_t i = 0; i < n_fields; i++)
			normalize_field(entry, &fields[i]);
		if (!check_object(request, &schema, entry))
			return false;
	}
	request->entry = 0;
	return true;
}

bool request_take_body(struct request *request, const char *body, size_t n) {
	json_error_t error;
	json_t *object = json_loadb(body ? body : "", n, JSON_REJECT_DUPLICATES, &error);

	if (object)
		return request_take_object(request, object);
	request_refuse(request, MHD_HTTP_BAD_REQUEST, NULL, "the body is not valid JSON: line %d, column %d: %s",
		       error.line, error.column, error.text);
	return false;
}

const char *request_text(const struct request *request, const char *name) {
	return json_string_value(json_object_get(request->arguments, name));
}

int64_t request_number(const struct request *request, const char *name, int64_t otherwise) {
	const json_t *value = json_object_get(request->arguments, name);

	return value ? json_integer_value(value) : otherwise;
}

uint64_t request_id(const struct request *request, const char *name) {
	uint64_t id = 0;

	(void)parse_number(request_text(request, name), 0, UINT64_MAX, &id);
	return id;
}

bool request_flag(const struct request *request, const char *name) {
	return json_is_true(json_object_get(request->arguments, name));
}
