/* SPDX-License-Identifier: Apache-2.0 */
/* WebSocket framing. The vectors are from sections 1.3 and 5.7 of RFC 6455, and section 10 of RFC 4648. */
#include "api/websocket.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define MASKED_HELLO "\x85\x37\xfa\x21\x3d\x7f\x9f\x4d\x51\x58"
#define EXPECT(is_server, bytes, expected) expect(is_server, bytes, sizeof(bytes) - 1, expected)

/* Reads the input in parts of each size. A message appears as "PAYLOAD<OPCODE>", and a malformed frame as "!". */
static void expect(bool is_server, const char *input, size_t n, const char *expected) {
	for (size_t step = 1; step <= n; step++) {
		struct websocket_reader reader = {.is_server = is_server};
		uint8_t copy[256], *bytes = memcpy(copy, input, n);
		struct websocket_piece piece;
		char text[256] = "", *end = text;
		int r = 0;

		for (size_t at = 0; at < n && r == 0; at += step)
			for (size_t left = step < n - at ? step : n - at;
			     (r = websocket_read(&reader, &bytes, &left, &piece)) > 0;)
				end += snprintf(end, sizeof text - (size_t)(end - text),
						piece.is_last ? "%.*s<%d>" : "%.*s", (int)piece.n, piece.bytes,
						piece.opcode);
		if (r < 0)
			*end = '!';
		assert_string_equal(text, expected);
	}
}

static void test_websocket__refuses_malformed_frames(void **state) {
	(void)state;
	EXPECT(true, "\x81\x00", "!");           /* a client must mask */
	EXPECT(false, "\x81" MASKED_HELLO, "!"); /* a server must not */
	EXPECT(false, "\xc1\x00", "!");          /* reserved bits */
	EXPECT(false, "\x91\x00", "!");
	EXPECT(false, "\x83\x00", "!"); /* reserved opcodes */
	EXPECT(false, "\x8b\x00", "!");
	EXPECT(false, "\x09\x00", "!");           /* a fragmented control frame */
	EXPECT(false, "\x80\x00", "!");           /* a continuation of nothing */
	EXPECT(false, "\x01\x01x\x82\x00", "x!"); /* a message within a message */
	EXPECT(false, "\x89\x7e\x00\x7e", "!");   /* a ping of 126 bytes */
}

static void test_websocket__reads_the_vectors(void **state) {
	(void)state;
	EXPECT(false, "\x81\x05Hello", "Hello<1>");
	EXPECT(true, "\x81" MASKED_HELLO, "Hello<1>");
	EXPECT(false, "\x01\x03Hel\x80\x02lo", "Hello<1>");
	EXPECT(false, "\x89\x05Hello", "Hello<9>");
	EXPECT(true, "\x8a" MASKED_HELLO, "Hello<10>");
}

static void test_websocket__reads_control_frames_between_fragments(void **state) {
	(void)state;
	EXPECT(false, "\x02\x01x\x89\x01p\x00\x00\x00\x01y\x80\x00\x81\x00\x88\x00", "xp<9>y<2><1><8>");
}

static void test_websocket__reads_the_longest_control_frame(void **state) {
	char frame[128], expected[sizeof frame + 4];

	(void)state;
	(void)snprintf(frame, sizeof frame, "\x89\x7d%125s", "p");
	(void)snprintf(expected, sizeof expected, "%125s<9>", "p");
	EXPECT(false, frame, expected);
}

static void test_websocket__writes_the_shortest_length(void **state) {
	static const struct {
		size_t n, n_header;
		const char *header;
	} rows[] = {
		{0, 2, "\x82\x00"},           {125, 2, "\x82\x7d"},           {126, 4, "\x82\x7e\x00\x7e"},
		{256, 4, "\x82\x7e\x01\x00"}, {65535, 4, "\x82\x7e\xff\xff"}, {65536, 10, "\x82\x7f\0\0\0\0\0\1\0\0"}};
	static uint8_t payload[65536], out[sizeof payload + WEBSOCKET_HEADER_BYTES_MAX];

	(void)state;
	assert_int_equal(websocket_write(WEBSOCKET_TEXT, "Hello", 5, "\x37\xfa\x21\x3d", out), 11);
	assert_memory_equal(out, "\x81" MASKED_HELLO, 11);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		size_t n = websocket_write(WEBSOCKET_BINARY, payload, rows[i].n, NULL, out);
		struct websocket_piece piece;

		assert_int_equal(n, rows[i].n_header + rows[i].n);
		assert_memory_equal(out, rows[i].header, rows[i].n_header);
		assert_int_equal(websocket_read(&(struct websocket_reader){0}, &(uint8_t *){out}, &n, &piece), 1);
		assert_int_equal(piece.n, rows[i].n);
		assert_true(piece.is_last);
	}
}

static void test_websocket__computes_the_handshake(void **state) {
	static const char *const encoded[] = {"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
	char text[WEBSOCKET_ACCEPT_BYTES + 1];

	(void)state;
	for (size_t n = 0; n < sizeof encoded / sizeof *encoded; n++) {
		websocket_base64("foobar", n, text);
		assert_string_equal(text, encoded[n]);
	}
	websocket_accept("dGhlIHNhbXBsZSBub25jZQ==", text);
	assert_string_equal(text, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_websocket__refuses_malformed_frames),
		cmocka_unit_test(test_websocket__reads_the_vectors),
		cmocka_unit_test(test_websocket__reads_control_frames_between_fragments),
		cmocka_unit_test(test_websocket__reads_the_longest_control_frame),
		cmocka_unit_test(test_websocket__writes_the_shortest_length),
		cmocka_unit_test(test_websocket__computes_the_handshake),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
