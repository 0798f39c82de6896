/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the filter of a tunnel with a client's WebSocket stream. Only allowed requests may reach the node, they must
 * name the workload, and the buffers must stay bounded. The node sends each frame back. */
#include "tests/fuzz/random_message.h"
#include "tests/fuzz/target.h"

#include "api/client.pb-c.h"
#include "api/frame.h"
#include "gateways/http/tunnel/filter.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define HOST "10.0.0.1 [job]"

/* A frame without a body gets a denial, which is the largest response for each byte. */
enum { PART_BYTES = 97, GROWTH_MAX = 10, SLACK_BYTES = 256 };

static const char *take_token(struct filter *filter, const char *token) {
	(void)filter;
	REQUIRE(strlen(token) <= LIMIT_BEARER_TOKEN_BYTES_MAX);
	return *token % 2 ? NULL : "refused";
}

static void on_order(struct filter *filter, const Command__Order *order) {
	(void)filter, (void)order;
}

static void on_denied(struct filter *filter, const char *reason) {
	(void)filter, (void)reason;
}

static bool is_host(ProtobufCBinaryData host) {
	return host.len == strlen(HOST) && memcmp(host.data, HOST, host.len) == 0;
}

static bool is_harmless(const Client__Request *request) {
	for (unsigned i = 0; i < request->base.n_unknown_fields; i++)
		REQUIRE(request->base.unknown_fields[i].tag >= 110);
	switch (request->body_case) {
	case CLIENT__REQUEST__BODY__NOT_SET:
	case CLIENT__REQUEST__BODY_CHANGE_MEMBERS:
	case CLIENT__REQUEST__BODY_TRANSFER_LEADER:
	case CLIENT__REQUEST__BODY_BACKUP:
	case CLIENT__REQUEST__BODY_SET_RULE:
	case CLIENT__REQUEST__BODY_RULES:
	case CLIENT__REQUEST__BODY_ARRANGE:
	case CLIENT__REQUEST__BODY_RECOVER: return false;
	case CLIENT__REQUEST__BODY_ACCESS: return request->access->principal.len == 0;
	case CLIENT__REQUEST__BODY_OPEN: return is_host(request->open->host);
	case CLIENT__REQUEST__BODY_INHERIT: return !request->inherit->open || is_host(request->inherit->open->host);
	case CLIENT__REQUEST__BODY_LEASE:
		return request->lease->action != COMMAND__LEASE__ACTION__ACQUIRE || is_host(request->lease->host);
	default: return true;
	}
}

static void check_frames(const struct buffer *out) {
	struct frame frame;

	for (size_t at = 0, n; at < out->n; at += n) {
		Client__Request *request;

		REQUIRE(frame_parse(FRAME_CLIENT, out->bytes + at, out->n - at, LIMIT_FRAME_BYTES_MAX, &frame, &n) ==
			0);
		if (frame.type == FRAME_HELLO)
			continue;
		REQUIRE(frame.type == FRAME_REQUEST);
		request = client__request__unpack(NULL, frame.body_bytes, frame.body);
		/* protobuf-c accepts the field number 0 only in an overlong encoding, and packs it in the short one. The
		 * node refuses that request as malformed. */
		if (!request)
			continue;
		REQUIRE(is_harmless(request));
		client__request__free_unpacked(request, NULL);
	}
}

void target_run(const uint8_t *bytes, size_t n) {
	static const struct filter_hooks hooks = {take_token, on_order, on_denied};
	struct filter filter = {.hooks = &hooks, .host = HOST, .reader.is_server = true};
	const char *fault = NULL;
	struct arena arena;

	arena_init(&arena);
	for (size_t at = 0; at < n && !fault; at += PART_BYTES) {
		const size_t n_part = MIN(PART_BYTES, n - at), pending = filter.from_client.n + n_part;
		uint8_t *part = memcpy(malloc(n_part), bytes + at, n_part);

		fault = filter_take_client(&filter, &arena, part, n_part);
		free(part);
		check_frames(&filter.to_node);
		REQUIRE(filter.to_node.n + filter.to_client.n <= GROWTH_MAX * pending + SLACK_BYTES);
		REQUIRE(filter.from_client.n <= MIN(pending, FILTER_REQUEST_BYTES_MAX + 4));
		REQUIRE(filter.token.n <= LIMIT_BEARER_TOKEN_BYTES_MAX);
		REQUIRE(filter.to_node.n == 0 ||
			buffer_append(&filter.from_node, filter.to_node.bytes, filter.to_node.n));
		REQUIRE(!filter_take_node(&filter));
		REQUIRE(filter.from_node.n == 0);
		buffer_consume(&filter.to_node, filter.to_node.n, FILTER_BYTES_KEPT);
		buffer_consume(&filter.to_client, filter.to_client.n, FILTER_BYTES_KEPT);
	}
	filter_deinit(&filter);
	arena_deinit(&arena);
}

/* The mask is zero, so that a mutation of the stream is the same mutation of the request. */
size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const uint8_t mask[4];
	static const uint64_t small[] = {0, 1, 6, 7};
	const struct random_message_numbers numbers = {small, sizeof small / sizeof *small};
	uint8_t frame[1024], *body = frame + FRAME_HEADER_BYTES;
	size_t n_body = 0, cut, n;

	if (room < 2 * sizeof frame)
		return 0;
	for (uint64_t left = prng_range(prng, 1, 2); left > 0; left--)
		n_body += random_message_make_body(prng, &client__request__descriptor, &numbers, body + n_body, 500);
	frame_seal(FRAME_CLIENT, prng_chance(prng, 100000) ? FRAME_HELLO : FRAME_REQUEST, prng_next(prng), n_body,
		   frame);
	cut = prng_range(prng, 0, FRAME_HEADER_BYTES + n_body);
	n = websocket_write(WEBSOCKET_BINARY, frame, cut, mask, out);
	n += websocket_write(cut % 2 ? WEBSOCKET_TEXT : WEBSOCKET_PING, body, MIN(n_body, 20), mask, out + n);
	return n + websocket_write(WEBSOCKET_BINARY, frame + cut, FRAME_HEADER_BYTES + n_body - cut, mask, out + n);
}
