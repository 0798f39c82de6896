/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the parsing, encoding and validation of the HELLO message between nodes. */
#include "tests/fuzz/target.h"

#include "api/peer.pb-c.h"
#include "lockd/peers/hello.h"
#include "tests/fuzz/random_message.h"

#include <lockd/status.h>
#include <string.h>

static const struct hello own = {
	.protocol_min = 1,
	.protocol_max = 1,
	.incarnation = {.bytes = {1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}},
	.epoch = 1,
	.node = 1,
	.store = {.bytes = {1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}},
};

static const struct raft_configuration members = {
	.n = 2,
	.members = {{.node = 1,
		     .roles = RAFT_ROLE_VOTER,
		     .store = {.bytes = {1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}}},
		    {.node = 2,
		     .roles = RAFT_ROLE_VOTER,
		     .store = {.bytes = {2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2}}}},
};

/* A refusal must have a reason, NUL-terminated within its buffer. */
static void judge(const struct hello *hello, bool blank, enum hello_standing standing) {
	const struct hello_view view = {
		.members = blank ? NULL : &members, .listed = true, .standing = standing, .leader = 2};
	struct hello_verdict verdict = {0};
	struct hello us = own;

	us.blank = blank;
	hello_judge(&us, hello, &view, &verdict);
	REQUIRE(memchr(verdict.text, '\0', sizeof verdict.text));
	REQUIRE((verdict.status == LOCKD_OK) == (verdict.text[0] == '\0'));
}

void target_run(const uint8_t *bytes, size_t n) {
	uint8_t packed[HELLO_BYTES_MAX], again[HELLO_BYTES_MAX];
	struct hello hello, reread;
	struct arena arena;
	size_t packed_n;

	arena_init(&arena);
	if (hello_unpack(bytes, n, &arena, &hello) == 0) {
		packed_n = hello_pack(&hello, packed);
		REQUIRE(hello_unpack(packed, packed_n, &arena, &reread) == 0);
		REQUIRE(hello_pack(&reread, again) == packed_n);
		REQUIRE(memcmp(packed, again, packed_n) == 0);
		for (int standing = HELLO_LOST; standing <= HELLO_LEADS; standing++) {
			judge(&hello, false, (enum hello_standing)standing);
			judge(&hello, true, (enum hello_standing)standing);
		}
	}
	arena_deinit(&arena);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const struct random_message_numbers numbers;

	return random_message_make(prng, &peer__hello__descriptor, &numbers, out, room);
}
