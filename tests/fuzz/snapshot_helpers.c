/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/fuzz/snapshot_helpers.h"

#include "api/bytes.h"
#include "api/command.pb-c.h"
#include "api/limits.h"
#include "lockd/state/state.h"
#include "tests/fuzz/target.h"
#include "tests/invariants/invariants.h"

#include <stdlib.h>

enum { GROUP = 1, EPOCH = 1, INDEX = 100, TERM = 5 };

static struct state *state_begin(void) {
	return state_new(&(struct state_config){.group = GROUP, .epoch = EPOCH});
}

static void apply(struct state *state, Command__Command *command) {
	Command__Batch batch = COMMAND__BATCH__INIT;
	const struct state_outcome *outcomes;
	uint8_t packed[1024];
	size_t n;

	batch.n_commands = 1;
	batch.commands = &command;
	REQUIRE(command__batch__get_packed_size(&batch) <= sizeof packed);
	REQUIRE(state_apply(state, state_applied(state) + 1, TERM, packed, command__batch__pack(&batch, packed),
			    &outcomes, &n) == 0);
}

/* ---- Restoring -------------------------------------------------------------------------------------------------- */

static bool restore(struct state *state, const uint8_t *run, size_t n) {
	struct state_cut cut = {.index = INDEX, .term = TERM, .machine_version = STATE_MACHINE_VERSION_MAX};
	state_row_id id;
	uint32_t bytes;

	for (size_t at = 0; at < n; at += bytes) {
		bytes = n - at < 4 ? UINT32_MAX : bytes_get_u32(run + at);
		at += 4;
		if (at > n || bytes > n - at || state_restore(state, 0, run + at, bytes, &id) < 0)
			return false;
		cut.rows++;
	}
	/* Use the correct hash, because the author of a crafted file can compute it too. */
	cut.hash = state_get_hash(state);
	return state_restored(state, &cut) == 0;
}

static void end_sessions(struct state *state) {
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__Expire expire = COMMAND__EXPIRE__INIT;
	struct state_session session;

	expire.term = TERM;
	expire.n_opened = 1;
	expire.opened = &session.id;
	command.body_case = COMMAND__COMMAND__BODY_EXPIRE;
	command.expire = &expire;
	for (session.id = 0; state_next_session(state, session.id, &session);)
		apply(state, &command);
	state_check(state);
}

void rows_take(const uint8_t *run, size_t n) {
	struct state *state = state_begin();

	if (restore(state, run, n)) {
		state_check(state);
		end_sessions(state);
	}
	state_free(state);
}

/* ---- Generating ------------------------------------------------------------------------------------------------- */

static void raise_version(struct state *state) {
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__Version version = COMMAND__VERSION__INIT;

	version.term = TERM;
	version.version = STATE_MACHINE_VERSION_MAX;
	command.body_case = COMMAND__COMMAND__BODY_VERSION;
	command.version = &version;
	apply(state, &command);
}

static state_session_id open_session(struct state *state, int number) {
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__Open open = COMMAND__OPEN__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES];

	memset(nonce, number, sizeof nonce);
	open.nonce = (ProtobufCBinaryData){.len = sizeof nonce, .data = nonce};
	open.ttl_ms = 10000;
	command.body_case = COMMAND__COMMAND__BODY_OPEN;
	command.open = &open;
	apply(state, &command);
	return state_applied(state) << 16; /* the revision of the OPEN */
}

/* Requests random exclusive, semaphore, cached or multiple locks. Some requests are granted, and some wait. */
static void take(struct prng *prng, struct state *state, state_session_id id, uint64_t sequence) {
	static const char *const names[] = {"a", "b", "c", "jobs/nightly"};
	Command__Command command = COMMAND__COMMAND__INIT;
	Command__SessionId session = COMMAND__SESSION_ID__INIT;
	Command__Take take = COMMAND__TAKE__INIT;
	Command__Part parts[2] = {COMMAND__PART__INIT, COMMAND__PART__INIT}, *list[] = {&parts[0], &parts[1]};
	uint64_t first = prng_range(prng, 0, 2);

	session.epoch = EPOCH;
	session.group = GROUP;
	session.opened = id;
	command.session = &session;
	command.sequence = sequence;
	command.floor = 1;
	for (size_t i = 0; i < 2; i++) {
		parts[i].name =
			(ProtobufCBinaryData){.len = strlen(names[first + i]), .data = (uint8_t *)names[first + i]};
		parts[i].of = prng_chance(prng, 500000) ? 0 : 3;
		parts[i].permits = parts[i].of ? 1 : 0;
	}
	take.n_parts = prng_range(prng, 1, 2);
	take.parts = list;
	take.wait_ms = prng_chance(prng, 800000) ? 10000 : 0;
	take.keep = take.n_parts == 1 && parts[0].of == 0 && prng_chance(prng, 300000);
	take.delay_ms = prng_chance(prng, 300000) ? 1000 : 0;
	command.body_case = COMMAND__COMMAND__BODY_TAKE;
	command.take = &take;
	apply(state, &command);
}

static int compare_ids(const void *a, const void *b) {
	const struct state_row *x = a, *y = b;

	return (x->id > y->id) - (x->id < y->id);
}

static size_t write_rows(struct state *state, uint8_t *out, size_t room, uint64_t *ret_rows) {
	const struct state_row *rows;
	struct state_row *sorted;
	struct state_cut cut;
	size_t n_rows, n = 0;

	state_cut(state, &cut);
	while (!state_copy(state, LIMIT_CHECKPOINT_ROWS_PER_TURN))
		;
	rows = state_cut_rows(state, &n_rows);
	sorted = malloc((n_rows + 1) * sizeof *sorted);
	memcpy(sorted, rows, n_rows * sizeof *sorted);
	qsort(sorted, n_rows, sizeof *sorted, compare_ids);
	for (size_t i = 0; i < n_rows && n + 4 + sorted[i].n <= room; i++) {
		if (!sorted[i].record)
			continue;
		bytes_put_u32(out + n, (uint32_t)sorted[i].n);
		memcpy(out + n + 4, sorted[i].record, sorted[i].n);
		n += 4 + sorted[i].n;
		++*ret_rows;
	}
	free(sorted);
	state_cut_done(state);
	return n;
}

size_t rows_make(struct prng *prng, uint8_t *out, size_t room, uint64_t *ret_rows) {
	struct state *state = state_begin();
	uint64_t sessions = prng_range(prng, 1, 3);
	state_session_id id;
	size_t n;

	raise_version(state);
	for (uint64_t i = 1; i <= sessions; i++) {
		id = open_session(state, (int)i);
		for (uint64_t sequence = 1; sequence <= prng_range(prng, 1, 4); sequence++)
			take(prng, state, id, sequence);
	}
	*ret_rows = 0;
	n = write_rows(state, out, room, ret_rows);
	state_free(state);
	return n;
}
