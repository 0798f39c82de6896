/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the splitting of a byte stream into frames. The first input byte selects client or peer framing. */
#include "tests/fuzz/target.h"

#include "api/frame.h"
#include "api/limits.h"

#include <stdlib.h>
#include <string.h>

/* Encoding the parsed frame again must produce the same bytes. */
static void require_same(enum frame_kind kind, const struct frame *frame, const uint8_t *bytes, size_t taken) {
	uint8_t *again = malloc(taken);

	REQUIRE(taken == frame_bytes(kind, frame->body_bytes));
	REQUIRE(frame->body == bytes + FRAME_HEADER_BYTES);
	memcpy(again + FRAME_HEADER_BYTES, frame->body, frame->body_bytes);
	frame_seal(kind, frame->type, frame->id, frame->body_bytes, again);
	REQUIRE(memcmp(again, bytes, taken) == 0);
	free(again);
}

void target_run(const uint8_t *bytes, size_t n) {
	enum frame_kind kind = n > 0 && bytes[0] % 2 ? FRAME_PEER : FRAME_CLIENT;
	size_t at = n > 0, taken, unused;
	struct frame frame, none;
	int r;

	while ((r = frame_parse(kind, bytes + at, n - at, LIMIT_FRAME_BYTES_MAX_UNGREETED, &frame, &taken)) == 0) {
		REQUIRE(taken <= n - at);
		require_same(kind, &frame, bytes + at, taken);
		REQUIRE(frame_parse(kind, bytes + at, taken - 1, LIMIT_FRAME_BYTES_MAX_UNGREETED, &none, &unused) ==
			FRAME_INCOMPLETE);
		at += taken;
	}
	REQUIRE(r == FRAME_INCOMPLETE || frame_error_text(r) != NULL);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	size_t body_bytes = prng_range(prng, 0, 40), n = 1;

	if (room < 1 + frame_bytes(FRAME_PEER, body_bytes))
		return 0;
	out[0] = (uint8_t)prng_range(prng, 0, 1);
	for (uint64_t left = prng_range(prng, 1, 3); left > 0 && room - n >= frame_bytes(FRAME_PEER, body_bytes);
	     left--) {
		memset(out + n + FRAME_HEADER_BYTES, (int)left, body_bytes);
		frame_seal(out[0] ? FRAME_PEER : FRAME_CLIENT, (uint8_t)prng_range(prng, 1, 36), prng_next(prng),
			   body_bytes, out + n);
		n += frame_bytes(out[0] ? FRAME_PEER : FRAME_CLIENT, body_bytes);
	}
	return n;
}
