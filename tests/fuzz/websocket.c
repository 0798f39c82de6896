/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the WebSocket reader. The result must not depend on how the input is split. */
#include "tests/fuzz/target.h"
#include "tests/fuzz/words.h"

#include "api/websocket.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* Each payload byte with its opcode, the end of each message, and a malformed frame. */
struct transcript {
	uint16_t *items;
	size_t n;
};

enum { END = 0x1000, MALFORMED = 0x2000 };

static void record(struct transcript *transcript, const struct websocket_piece *piece) {
	REQUIRE(piece->opcode == WEBSOCKET_TEXT || piece->opcode == WEBSOCKET_BINARY ||
		(piece->opcode >= WEBSOCKET_CLOSE && piece->opcode <= WEBSOCKET_PONG && piece->is_last &&
		 piece->n <= WEBSOCKET_CONTROL_BYTES_MAX));
	for (size_t i = 0; i < piece->n; i++)
		transcript->items[transcript->n++] = (uint16_t)(piece->opcode << 8 | piece->bytes[i]);
	if (piece->is_last)
		transcript->items[transcript->n++] = (uint16_t)(END | piece->opcode << 8);
}

/* Each part has its own allocation, so that a sanitizer detects a read past its end. */
static struct transcript read_in_parts(bool is_server, const uint8_t *bytes, size_t n, size_t step) {
	struct transcript transcript = {calloc(n + 1, sizeof *transcript.items), 0};
	struct websocket_reader reader = {.is_server = is_server};
	struct websocket_piece piece;
	int r = 0;

	for (size_t at = 0; at < n && r == 0; at += step) {
		size_t left = MIN(step, n - at);
		uint8_t *part = memcpy(malloc(left), bytes + at, left), *next = part;

		while ((r = websocket_read(&reader, &next, &left, &piece)) > 0)
			record(&transcript, &piece);
		REQUIRE(r < 0 || left == 0);
		free(part);
	}
	if (r < 0)
		transcript.items[transcript.n++] = MALFORMED;
	return transcript;
}

void target_run(const uint8_t *bytes, size_t n) {
	const bool is_server = n > 1 && bytes[1] & 0x80; /* so that the first frame fits the role */
	const struct transcript whole = read_in_parts(is_server, bytes, n, n);

	for (size_t step = 1; step < 200; step = 6 * step + 1) {
		const struct transcript split = read_in_parts(is_server, bytes, n, step);

		REQUIRE(split.n == whole.n);
		REQUIRE(memcmp(split.items, whole.items, whole.n * sizeof *whole.items) == 0);
		free(split.items);
	}
	free(whole.items);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const enum websocket_opcode opcodes[] = {WEBSOCKET_TEXT, WEBSOCKET_BINARY, WEBSOCKET_CLOSE,
							WEBSOCKET_PING, WEBSOCKET_PONG};
	static const size_t sizes[] = {0, 1, 5, 30, 125, 126, 300};
	const uint64_t key = prng_next(prng), *mask = key % 2 ? &key : NULL;
	uint8_t payload[300];
	size_t n = 0;

	for (size_t i = 0; i < sizeof payload; i++)
		payload[i] = (uint8_t)prng_next(prng);
	for (int i = 0; i < 3 && room - n >= 3 * (sizeof payload + WEBSOCKET_HEADER_BYTES_MAX); i++) {
		const enum websocket_opcode opcode = PICK(prng, opcodes);
		uint8_t *first = out + n;

		n += websocket_write(opcode, payload, PICK(prng, sizes), mask, first);
		if (opcode >= WEBSOCKET_CLOSE || prng_chance(prng, 500000))
			continue;
		*first &= 0x7f; /* a fragment */
		n += websocket_write(WEBSOCKET_PING, payload, 3, mask, out + n);
		n += websocket_write(WEBSOCKET_CONTINUATION, payload, PICK(prng, sizes), mask, out + n);
	}
	return n;
}
