/* SPDX-License-Identifier: Apache-2.0 */
/* Which requests pass a tunnel, and what the filter changes in them. */
#include "api/client.pb-c.h"
#include "api/frame.h"
#include "gateways/http/tunnel/filter.h"

#include <lockd/status.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define HOST "10.0.0.1 [job]"
#define PASSES(body) passes(body, sizeof(body) - 1)

enum { ID = 7 };

static struct filter filter;
static struct arena arena;
static const Client__Request *forwarded; /* in the arena */
static unsigned n_orders, n_denials;

static const char *take_token(struct filter *unused, const char *token) {
	(void)unused;
	return strcmp(token, "good") == 0 ? NULL : "bad";
}

static void on_order(struct filter *unused, const Command__Order *order) {
	(void)unused, (void)order;
	n_orders++;
}

static void on_denied(struct filter *unused, const char *reason) {
	(void)unused, (void)reason;
	n_denials++;
}

static int set_up(void **state) {
	static const struct filter_hooks hooks = {take_token, on_order, on_denied};

	(void)state;
	filter = (struct filter){.hooks = &hooks, .host = HOST, .reader.is_server = true};
	n_orders = n_denials = 0;
	arena_init(&arena);
	return 0;
}

static int tear_down(void **state) {
	(void)state;
	filter_deinit(&filter);
	arena_deinit(&arena);
	return 0;
}

static const char *send_message(enum websocket_opcode opcode, const void *payload, size_t n) {
	static uint8_t bytes[2 * FILTER_REQUEST_BYTES_MAX];

	filter.to_client.n = filter.to_node.n = 0;
	return filter_take_client(&filter, &arena, bytes, websocket_write(opcode, payload, n, "mask", bytes));
}

static const char *send_frame(uint8_t type, const void *body, size_t n) {
	uint8_t frame[64];

	memcpy(frame + FRAME_HEADER_BYTES, body, n);
	frame_seal(FRAME_CLIENT, type, ID, n, frame);
	filter.from_client.n = 0;
	return send_message(WEBSOCKET_BINARY, frame, FRAME_HEADER_BYTES + n);
}

static void expect_output(const char *bytes) {
	assert_int_equal(filter.to_client.n, strlen(bytes));
	assert_memory_equal(filter.to_client.bytes, bytes, strlen(bytes));
}

/* The request must either reach the node, or get a denial with its ID. */
static bool passes(const void *body, size_t n) {
	const unsigned before = n_denials;
	struct frame frame;
	bool has_passed;

	assert_null(send_frame(FRAME_REQUEST, body, n));
	has_passed = filter.to_node.n > 0;
	assert_int_equal(filter.to_client.n == 0, has_passed);
	assert_int_equal(n_denials - before, !has_passed);
	assert_int_equal(frame_parse(FRAME_CLIENT, has_passed ? filter.to_node.bytes : filter.to_client.bytes + 2,
				     has_passed ? filter.to_node.n : filter.to_client.n - 2, 1024, &frame, &n),
			 0);
	assert_int_equal(frame.id, ID);
	assert_int_equal(frame.type, has_passed ? FRAME_REQUEST : FRAME_REPLY);
	assert_int_equal(arena_reset(&arena, frame.body_bytes), 0);
	if (has_passed)
		forwarded = client__request__unpack(&arena.allocator, frame.body_bytes, frame.body);
	else
		assert_int_equal(client__reply__unpack(&arena.allocator, frame.body_bytes, frame.body)->status,
				 LOCKD_DENIED);
	return has_passed;
}

static void test_filter__lists_every_kind_of_request(void **state) {
	static const char allowed[] =
		" open keep_alive close acquire cancel release list show sessions status observe unobserve "
		"take give downgrade draw use entrust detach inherit order attend watch history access groups lease set_value ";
	static const char denied[] = " change_members transfer_leader backup set_rule rules arrange recover ";

	(void)state;
	for (unsigned i = 0; i < client__request__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &client__request__descriptor.fields[i];
		const uint8_t empty_body[] = {(uint8_t)(field->id << 3 | 0x82), (uint8_t)(field->id >> 4), 0};
		char word[64];

		(void)snprintf(word, sizeof word, " %s ", field->name);
		if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF &&
		    !strstr(passes(empty_body, 3) ? allowed : denied, word))
			fail_msg("the decision on%sis not the listed one", word);
	}
	assert_int_equal(n_denials, 7);
	assert_int_equal(n_orders, 1);
}

static void test_filter__denies_what_it_does_not_know(void **state) {
	(void)state;
	assert_false(PASSES(""));
	assert_false(PASSES("\x92\x03\x00"));             /* field 50 */
	assert_false(PASSES("\xba\x01\x00\xea\x06\x00")); /* Status, and field 109 */
	assert_false(PASSES("\xc2\x0c\x00"));             /* field 200 */
	assert_true(PASSES("\xba\x01\x00\xc2\x0c\x00"));  /* Status, and that option */
	assert_int_equal(forwarded->base.n_unknown_fields, 1);
	assert_true(PASSES("\xb2\x02\x02\x08\x06")); /* the last kind of Order */
	assert_false(PASSES("\xb2\x02\x02\x08\x07"));
	assert_false(PASSES("\xb2\x02\x0b\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"));
	assert_false(PASSES("\xe2\x02\x03\x0a\x01x")); /* the Access of another principal */
}

static void test_filter__forwards_only_the_body_that_it_has_checked(void **state) {
	(void)state;
	assert_false(PASSES("\xba\x01\x00\xe2\x01\x00")); /* Status, then Backup */
	assert_true(PASSES("\xe2\x01\x00\xba\x01\x00"));
	assert_int_equal(filter.to_node.n, FRAME_HEADER_BYTES + 3);
	assert_int_equal(forwarded->body_case, CLIENT__REQUEST__BODY_STATUS);
}

static void expect_host(ProtobufCBinaryData host) {
	assert_int_equal(host.len, strlen(HOST));
	assert_memory_equal(host.data, HOST, host.len);
}

static void test_filter__replaces_the_claimed_host(void **state) {
	(void)state;
	assert_true(PASSES("\x52\x05\x22\x01x\x28\x09"));
	expect_host(forwarded->open->host);
	assert_int_equal(forwarded->open->pid, 9);
	assert_true(PASSES("\xaa\x02\x05\x0a\x03\x22\x01x"));
	expect_host(forwarded->inherit->open->host);
	assert_true(PASSES("\x82\x03\x03\x42\x01x"));
	expect_host(forwarded->lease->host);
	assert_true(PASSES("\x82\x03\x02\x08\x01")); /* a renewal has none */
	assert_int_equal(forwarded->lease->host.len, 0);
}

static void test_filter__ends_the_tunnel_for_malformed_input(void **state) {
	(void)state;
	assert_null(send_frame(FRAME_HELLO, "", 0));
	assert_int_equal(filter.to_node.n, FRAME_HEADER_BYTES);
	assert_string_equal(send_frame(FRAME_REQUEST, "\xff", 1), "a request is malformed");
	assert_string_equal(send_frame(FRAME_PEER_MESSAGE, "", 0), "a frame is no request");
	assert_int_equal(filter.to_node.n, 0);
	filter.from_client.n = 0;
	assert_null(send_message(WEBSOCKET_BINARY, "\x00\xc0\x00\x00", 4)); /* the longest frame */
	filter.from_client.n = 0;
	assert_string_equal(send_message(WEBSOCKET_BINARY, "\x01\xc0\x00\x00", 4), frame_error_text(FRAME_TOO_LONG));
	assert_non_null(send_message(WEBSOCKET_CLOSE, "", 0));
	assert_string_equal(send_message(WEBSOCKET_CONTINUATION, "", 0), "a WebSocket frame is malformed");
}

/* Any other request has at most a value, the names of one acquire, and short texts. */
static void test_filter__passes_the_longest_request_of_the_library(void **) {
	static uint64_t sessions[LIMIT_SESSIONS_PER_KEEP_ALIVE];
	static uint8_t frame[FRAME_HEADER_BYTES + 11 * LIMIT_SESSIONS_PER_KEEP_ALIVE];
	Client__KeepAlive keep_alive = CLIENT__KEEP_ALIVE__INIT;
	Client__Request request = CLIENT__REQUEST__INIT;
	size_t n;

	memset(sessions, 0xff, sizeof sessions);
	keep_alive.epoch = keep_alive.group = request.group = request.stay = UINT32_MAX;
	keep_alive.sessions = sessions;
	keep_alive.n_sessions = LIMIT_SESSIONS_PER_KEEP_ALIVE;
	request.body_case = CLIENT__REQUEST__BODY_KEEP_ALIVE;
	request.keep_alive = &keep_alive;
	n = client__request__pack(&request, frame + FRAME_HEADER_BYTES);
	assert_in_range(n, 2 * (LIMIT_NAMES_BYTES_MAX + LIMIT_VALUE_BYTES_MAX), FILTER_REQUEST_BYTES_MAX - 4096);
	frame_seal(FRAME_CLIENT, FRAME_REQUEST, ID, n, frame);
	assert_null(send_message(WEBSOCKET_BINARY, frame, FRAME_HEADER_BYTES + n));
	assert_int_equal(filter.to_node.n, FRAME_HEADER_BYTES + n);
}

static void test_filter__answers_tokens_and_pings_itself(void **state) {
	static const char longest[LIMIT_BEARER_TOKEN_BYTES_MAX + 1];

	(void)state;
	assert_null(send_message(WEBSOCKET_TEXT, longest, sizeof longest - 1));
	expect_output("\x81\003bad");
	assert_null(send_message(WEBSOCKET_TEXT, "good", 4));
	expect_output("\x81\010accepted");
	assert_int_equal(filter.to_node.n, 0);
	assert_null(send_message(WEBSOCKET_PING, "p", 1));
	expect_output("\x8a\x01p");
	assert_string_equal(send_message(WEBSOCKET_TEXT, longest, sizeof longest), "a token exceeds 16 KiB");
}

static void test_filter__passes_whole_replies_and_reports_denials(void **state) {
	uint8_t frame[FRAME_HEADER_BYTES + 2] = {[FRAME_HEADER_BYTES] = 0x08, LOCKD_DENIED};

	(void)state;
	frame_seal(FRAME_CLIENT, FRAME_REPLY, ID, 2, frame);
	for (size_t i = 0; i < sizeof frame; i++) {
		assert_int_equal(filter.to_client.n, 0);
		assert_true(buffer_append(&filter.from_node, frame + i, 1));
		assert_null(filter_take_node(&filter));
	}
	assert_int_equal(filter.to_client.n, 2 + sizeof frame);
	assert_memory_equal(filter.to_client.bytes + 2, frame, sizeof frame);
	assert_int_equal(n_denials, 1);
	assert_true(buffer_append(&filter.from_node, "\x01\x00\x10\x00", 4));
	assert_non_null(filter_take_node(&filter));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_filter__lists_every_kind_of_request, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_filter__denies_what_it_does_not_know, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_filter__forwards_only_the_body_that_it_has_checked, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_filter__replaces_the_claimed_host, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_filter__ends_the_tunnel_for_malformed_input, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_filter__passes_the_longest_request_of_the_library, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_filter__answers_tokens_and_pings_itself, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_filter__passes_whole_replies_and_reports_denials, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
