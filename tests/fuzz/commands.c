/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the application of a log entry. It must be rejected as a whole, or have the same effect on every replica. */
#include "tests/fuzz/target.h"

#include "api/command.pb-c.h"
#include "lockd/state/state.h"
#include "tests/fuzz/random_message.h"
#include "tests/invariants/invariants.h"

#include <errno.h>
#include <string.h>

enum { GROUP = 1, EPOCH = 1, TERM = 2, ENTRIES_BEFORE = 3 };

static int apply(struct state *state, const uint8_t *bytes, size_t n) {
	const struct state_outcome *outcomes;
	size_t n_outcomes;

	return state_apply(state, state_applied(state) + 1, TERM, bytes, n, &outcomes, &n_outcomes);
}

static void apply_one(struct state *state, Command__Command *command) {
	Command__Batch batch = COMMAND__BATCH__INIT;
	uint8_t packed[512];

	batch.n_commands = 1;
	batch.commands = &command;
	REQUIRE(command__batch__get_packed_size(&batch) <= sizeof packed);
	REQUIRE(apply(state, packed, command__batch__pack(&batch, packed)) == 0);
}

/* Returns a state at the latest state machine version, with two sessions that an entry can refer to. */
static struct state *begin(void) {
	struct state *state = state_new(&(struct state_config){.group = GROUP, .epoch = EPOCH});
	Command__Version version = COMMAND__VERSION__INIT;
	Command__Open open = COMMAND__OPEN__INIT;
	Command__Command command = COMMAND__COMMAND__INIT;
	uint8_t nonce[16];

	version.term = TERM;
	version.version = STATE_MACHINE_VERSION_MAX;
	command.body_case = COMMAND__COMMAND__BODY_VERSION;
	command.version = &version;
	apply_one(state, &command);
	open.nonce = (ProtobufCBinaryData){.len = sizeof nonce, .data = nonce};
	open.ttl_ms = 10000;
	command.body_case = COMMAND__COMMAND__BODY_OPEN;
	command.open = &open;
	for (int i = 1; i < ENTRIES_BEFORE; i++) {
		memset(nonce, i, sizeof nonce);
		apply_one(state, &command);
	}
	return state;
}

void target_run(const uint8_t *bytes, size_t n) {
	struct state *state = begin(), *other = begin();
	struct state_hash before = state_get_hash(state), after, same;
	int r = apply(state, bytes, n);

	REQUIRE(r == 0 || r == -EBADMSG || r == -ENOTSUP);
	REQUIRE(apply(other, bytes, n) == r);
	after = state_get_hash(state);
	same = r == 0 ? state_get_hash(other) : before;
	REQUIRE(after.low == same.low && after.high == same.high);
	state_check(state);
	/* The resulting state must also stay consistent under a further entry. */
	if (r == 0 && apply(state, bytes, n) == 0)
		state_check(state);
	state_free(state);
	state_free(other);
}

/* ---- What a leader proposes ------------------------------------------------------------------------------------- */

static size_t make_command(struct prng *prng, uint64_t sequence, uint8_t *out, size_t room) {
	static const uint64_t revisions[] = {2 << 16, 3 << 16, 4 << 16, (4 << 16) + 1, (4 << 16) + 2, TERM};
	static const struct random_message_numbers numbers = {.numbers = revisions,
							      .n = sizeof revisions / sizeof *revisions};
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__SessionId session = COMMAND__SESSION_ID__INIT;
	size_t n;

	session.epoch = EPOCH;
	session.group = GROUP;
	session.opened = revisions[prng_range(prng, 0, 1)];
	if (prng_chance(prng, 800000)) {
		command.session = &session;
		command.sequence = sequence;
		command.floor = 1;
	}
	n = command__command__pack(&command, out);
	return n + random_message_make_body(prng, &command__command__descriptor, &numbers, out + n, room - n);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	uint64_t commands = prng_range(prng, 1, 12);
	uint8_t command[1000];
	size_t n = 0, bytes;

	/* Encode each command as in a batch: the field's tag, a two-byte length, then the command. */
	for (uint64_t i = 1; i <= commands && room - n > sizeof command + 3; i++) {
		bytes = make_command(prng, i, command, sizeof command);
		out[n++] = 1 << 3 | 2;
		out[n++] = (uint8_t)(bytes | 128);
		out[n++] = (uint8_t)(bytes >> 7);
		memcpy(out + n, command, bytes);
		n += bytes;
	}
	return n;
}
