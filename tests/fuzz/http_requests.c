/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes what lockd-web parses itself: the Host and Origin headers, and the fields of a query or JSON body. The input's
 * words are the path, the two headers, and then the body or the query's names and values. This file replaces the
 * functions with which libmicrohttpd would supply them. */
#include "tests/fuzz/words.h"

#include "api/text.h"
#include "gateways/http/base/options.h"
#include "gateways/http/protocol/origin_check.h"
#include "gateways/http/protocol/request.h"
#include "gateways/http/route.h"

#include <string.h>

enum { WORD_PATH, WORD_HOST, WORD_ORIGIN, WORD_FIELDS };

struct MHD_Connection {
	struct words words;
};

/* An empty word stands for an absent header. */
const char *MHD_lookup_connection_value(struct MHD_Connection *connection, enum MHD_ValueKind kind, const char *key) {
	const char *value = connection->words.at[strcmp(key, MHD_HTTP_HEADER_HOST) == 0 ? WORD_HOST : WORD_ORIGIN];

	(void)kind;
	return *value ? value : NULL;
}

int MHD_get_connection_values(struct MHD_Connection *connection, enum MHD_ValueKind kind, MHD_KeyValueIterator iterator,
			      void *iterator_cls) {
	int n = 0;

	for (int i = WORD_FIELDS; i < connection->words.n; i += 2) {
		const char *name = connection->words.at[i], *value = connection->words.at[i + 1];

		n++;
		if (iterator(iterator_cls, kind, name, value) == MHD_NO)
			break;
	}
	return n;
}

const union MHD_ConnectionInfo *MHD_get_connection_info(struct MHD_Connection *connection,
							enum MHD_ConnectionInfoType info_type, ...) {
	static const union MHD_ConnectionInfo no_socket = {.connect_fd = -1};

	(void)connection;
	(void)info_type;
	return &no_socket;
}

/* The handlers rely on these properties of an accepted field. */
static void check_field(const struct request *request, const struct field *field) {
	const json_t *value = json_object_get(request->arguments, field->name);
	const char *text = request_text(request, field->name);
	int64_t size = field->min;

	if (!value) {
		REQUIRE(!field->required);
		return;
	}
	if (field->kind == FIELD_TEXT) {
		REQUIRE(text && text_is_valid(text, json_string_length(value)));
		size = (int64_t)strlen(text);
	} else if (field->kind == FIELD_TEXTS) {
		REQUIRE(json_is_array(value));
		size = (int64_t)json_array_size(value);
	} else if (field->kind == FIELD_NUMBER) {
		REQUIRE(json_is_integer(value));
		size = json_integer_value(value);
	} else if (field->kind == FIELD_ID) {
		REQUIRE(text && *text && !text[strspn(text, "0123456789")]);
	}
	REQUIRE(size >= field->min && size <= field->max);
}

static void check_request(struct MHD_Connection *connection, const struct route *route) {
	static const struct web_options options = {.hosts = {"locks.example"}, .n_hosts = 1};
	const char *body = connection->words.at[WORD_FIELDS];
	struct web web = {.options = &options.common};
	struct request request = {.web = &web, .connection = connection, .route = route};
	bool accepted = origin_check(&request);

	if (accepted && route->purpose == ROUTE_WRITE)
		accepted = request_take_body(&request, body, body ? strlen(body) : 0);
	else if (accepted)
		accepted = request_take_query(&request);

	REQUIRE(accepted == !request.response);
	if (accepted) {
		for (size_t i = 0; i < route->n_fields; i++)
			check_field(&request, &route->fields[i]);
	} else {
		REQUIRE(request.status == MHD_HTTP_BAD_REQUEST || request.status == MHD_HTTP_FORBIDDEN);
		MHD_destroy_response(request.response);
	}
	json_decref(request.arguments);
}

void target_run(const uint8_t *bytes, size_t n) {
	struct MHD_Connection connection = {0};
	const struct route *route;

	words_split(&connection.words, bytes, n);
	route = connection.words.n >= WORD_FIELDS ? route_find(connection.words.at[WORD_PATH]) : NULL;
	if (route)
		check_request(&connection, route);
	words_free(&connection.words);
}

/* Returns a value in the field's range, or just outside it. */
static json_t *make_value(struct prng *prng, const struct field *field) {
	const json_int_t numbers[] = {field->min - 1, field->min, field->min, field->max, field->max, field->max + 1};

	switch (field->kind) {
	case FIELD_TEXTS: return json_pack("[s, s]", "a", prng_chance(prng, 200000) ? "a" : "b");
	case FIELD_NUMBER: return json_integer(PICK(prng, numbers));
	case FIELD_ID: return json_string("268808602758676481");
	case FIELD_FLAG: return json_true();
	default: return json_string(words_value(prng));
	}
}

static size_t print_value(uint8_t *out, size_t room, const json_t *value) {
	char text[1024] = "";

	if (json_is_string(value))
		return words_print(out, room, "%s", json_string_value(value));
	(void)json_dumpb(value, text, sizeof text - 1, JSON_ENCODE_ANY);
	return words_print(out, room, "%s", text);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const char *const paths[] = {"/v1/locks",   "/v1/history", "/v1/observe",     "/v1/lease/acquire",
					    "/v1/acquire", "/v1/break",   "/v1/lease/renew", "/v1/open"};
	static const char *const hosts[] = {"127.0.0.1:7680", "[::1]:80", "localhost", "locks.example", "other:1"};
	const struct route *route = route_find(PICK(prng, paths));
	const char *host = PICK(prng, hosts), *name;
	json_t *fields = json_object(), *value;
	size_t n = words_print(out, room, "%s%c%s", route->path, 0, host);

	n += prng_chance(prng, 300000) ? words_print(out + n, room - n, "http://%s", host)
				       : words_print(out + n, room - n, "%s", "");
	for (size_t i = 0; i < route->n_fields; i++)
		if (route->fields[i].required || prng_chance(prng, 300000))
			(void)json_object_set_new(fields, route->fields[i].name, make_value(prng, &route->fields[i]));
	if (route->purpose == ROUTE_WRITE) {
		n += print_value(out + n, room - n, fields);
	} else {
		json_object_foreach(fields, name, value) {
			n += words_print(out + n, room - n, "%s", name);
			n += print_value(out + n, room - n, value);
		}
	}
	json_decref(fields);
	return n;
}
