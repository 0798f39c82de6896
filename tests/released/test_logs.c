/* SPDX-License-Identifier: Apache-2.0 */
/* Replays recorded logs of every state machine version, and compares the state hash after each entry.
 *
 * The build extracts logs/VERSION.tar.xz into LOGS/VERSION. Each log has commands of that version, and may go on to a
 * later one. Its first line is `GROUP EPOCH`. Each further line is an entry with commands:
 * `INDEX TERM LOW_HALF_OF_HASH LENGTH BYTES`, with the hash and the bytes in hexadecimal. */
#include "tests/invariants/invariants.h"
#include "tests/unit/state/harness/replica.h"

#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* NOLINTBEGIN(bugprone-unchecked-string-to-number-conversion): a number that is read wrongly changes the hash. */

/* Returns false at the end of the log. */
static bool replay_entry(struct state *state, FILE *log, const char *path) {
	const struct state_outcome *outcomes;
	uint64_t index, term, hash;
	size_t n, n_outcomes;
	uint8_t *bytes;
	int fields = fscanf(log, "%" SCNu64 " %" SCNu64 " %" SCNx64 " %zu ", &index, &term, &hash, &n);

	if (fields == EOF)
		return false;
	assert_int_equal(fields, 4);
	bytes = test_malloc(n);
	for (size_t i = 0; i < n; i++)
		assert_int_equal(fscanf(log, "%2hhx", &bytes[i]), 1);
	while (state_applied(state) + 1 < index)
		state_skip(state, state_applied(state) + 1, term);
	if (state_apply(state, index, term, bytes, n, &outcomes, &n_outcomes) < 0)
		fail_msg("entry %" PRIu64 " of %s is refused", index, path);
	if (state_get_hash(state).low != hash)
		fail_msg("entry %" PRIu64 " of %s leads to another state", index, path);
	test_free(bytes);
	return true;
}

/* Returns the number of entries that were applied under `version`. */
static size_t replay(const char *path, uint32_t version) {
	FILE *log = fopen(path, "re");
	struct state_config config = {0};
	struct state *state;
	size_t n = 0;

	assert_non_null(log);
	assert_int_equal(fscanf(log, "%" SCNu32 " %" SCNu32, &config.group, &config.epoch), 2);
	state = state_new(&config);
	assert_non_null(state);
	while (replay_entry(state, log, path))
		n += state_get_version(state).current == version;
	state_check(state);
	state_free(state);
	assert_int_equal(fclose(log), 0);
	return n;
}

/* NOLINTEND(bugprone-unchecked-string-to-number-conversion) */

static void test_logs__of_every_version_replay_to_their_hashes(void **unused) {
	(void)unused;
	for (uint32_t version = 1; version <= STATE_MACHINE_VERSION_MAX; version++) {
		char pattern[sizeof LOGS + 32];
		glob_t logs;

		(void)snprintf(pattern, sizeof pattern, LOGS "/%" PRIu32 "/*.log", version);
		if (glob(pattern, 0, NULL, &logs) != 0)
			fail_msg("version %" PRIu32 " has no log; see DEVELOPING.md for how to record one", version);
		for (size_t i = 0; i < logs.gl_pathc; i++)
			assert_in_range(replay(logs.gl_pathv[i], version), 50, SIZE_MAX);
		globfree(&logs);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_logs__of_every_version_replay_to_their_hashes)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
