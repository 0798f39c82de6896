/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { BATCH = 1024, FAR = 1000 };

static struct replica replica;
static state_session_id holder, session;

static void begin(void) {
	replica_init_latest(&replica);
	holder = replica_open(&replica, 1);
	session = replica_open(&replica, 2);
	assert_int_equal(replica_acquire(&replica, holder, 1, "lock", 0), LOCKD_OK);
}

/* Request 1 is outstanding, and all others before `sequence` are finished or parked. */
static void script_parked(struct script *script, uint64_t sequence, const char *name) {
	script_acquire(script, session, sequence, name, STATE_WAIT_FOREVER, "value");
	script->command.park = true;
	script->command.floor = 1;
	script->command.window_start = sequence;
}

static int acquire(uint64_t sequence, const char *name, uint64_t acknowledged) {
	struct script script;

	script_parked(&script, sequence, name);
	script.command.acknowledged = acknowledged;
	replica_apply(&replica, &script, 1);
	return replica_only(&replica, STATE_ANSWERED)->status;
}

/* Parks the requests 1 to n. If `expire` is set, their waits then time out. */
static void park_many(uint64_t n, bool expire) {
	static struct script scripts[BATCH];

	for (uint64_t first = 1; first <= n; first += BATCH) {
		for (size_t i = 0; i < BATCH; i++)
			script_parked(&scripts[i], first + i, "lock");
		replica_apply(&replica, scripts, BATCH);
		assert_int_equal(replica_count(&replica, STATE_RESOLVED), 0);
		if (!expire)
			continue;
		for (size_t i = 0; i < BATCH; i++)
			script_timer(&scripts[i], replica.term, session, first + i);
		replica_apply(&replica, scripts, BATCH);
	}
}

static void test_parking__needs_version_10(void **test) {
	struct script script;
	uint8_t *bytes;
	size_t n;

	(void)test;
	replica_init(&replica);
	session = replica_open(&replica, 1);
	script_parked(&script, 1, "lock");
	bytes = script_pack(&script, 1, &n);
	assert_int_equal(
		state_apply(replica.state, replica.index + 1, replica.term, bytes, n, &replica.outcomes, &replica.n),
		-ENOTSUP);
	free(bytes);
	replica_deinit(&replica);
}

static void test_parking__floor_passes_only_a_parked_waiter(void **test) {
	(void)test;
	begin();
	assert_int_equal(replica_acquire(&replica, session, 1, "lock", STATE_WAIT_FOREVER), LOCKD_QUEUED);
	assert_int_equal(acquire(2, "lock", 0), LOCKD_QUEUED);
	assert_int_equal(acquire(FAR, "free", 0), LOCKD_WINDOW);
	assert_int_equal(acquire(1, "lock", 0), LOCKD_QUEUED);
	assert_true(replica_only(&replica, STATE_ANSWERED)->parked);
	assert_int_equal(acquire(FAR + 1, "free", 0), LOCKD_OK);
	assert_int_equal(replica_cancel(&replica, session, FAR + 2, 2), LOCKD_OK);
	(void)replica_resolved(&replica, session, 2, LOCKD_CANCELLED);
	replica_deinit(&replica);
}

static void test_parking__result_survives_a_snapshot_until_the_client_has_it(void **test) {
	struct replica copy;

	(void)test;
	begin();
	assert_int_equal(acquire(1, "lock", 0), LOCKD_QUEUED);
	assert_int_equal(acquire(2, "lock", 0), LOCKD_QUEUED);
	assert_int_equal(replica_close(&replica, holder, 2), LOCKD_OK);
	assert_int_equal(acquire(FAR, "free", 0), LOCKD_OK);
	replica_copy(&replica, REPLICA_CHOOSE_IDS, &copy);
	replica_deinit(&replica);
	replica = copy;
	assert_int_equal(acquire(1, "lock", 0), LOCKD_OK);
	assert_int_equal(replica_only(&replica, STATE_ANSWERED)->token, replica_token(&replica, "lock"));
	replica.floor = FAR;
	assert_int_equal(replica_acquire(&replica, session, FAR + 1, "other", 0), LOCKD_OK);
	assert_int_equal(acquire(1, "lock", 0), LOCKD_STALE);
	assert_int_equal(acquire(2, "lock", 2), LOCKD_QUEUED);
	replica_deinit(&replica);
}

static void test_parking__acknowledged_request_never_runs_again(void **test) {
	(void)test;
	begin();
	assert_int_equal(acquire(1, "lock", 0), LOCKD_QUEUED);
	assert_int_equal(acquire(2, "lock", 0), LOCKD_QUEUED);
	replica_timer(&replica, session, 2);
	assert_int_equal(acquire(1, "lock", 2), LOCKD_QUEUED);
	assert_int_equal(acquire(2, "lock", 0), LOCKD_WAIT_EXPIRED);
	assert_int_equal(acquire(3, "free", 0), LOCKD_OK);
	assert_int_equal(acquire(2, "lock", 0), LOCKD_STALE);
	replica_deinit(&replica);
}

static void test_parking__waiters_are_limited(void **test) {
	const uint64_t next = LIMIT_WAITERS_PER_SESSION + 1;

	(void)test;
	begin();
	park_many(LIMIT_WAITERS_PER_SESSION, false);
	(void)acquire(next, "lock", 0);
	assert_false(replica_only(&replica, STATE_ANSWERED)->parked);
	assert_non_null(strstr(replica_resolved(&replica, session, next, LOCKD_LIMIT)->limit, "waiters per session"));
	assert_int_equal(acquire(next, "lock", 0), LOCKD_LIMIT);
	assert_int_equal(acquire(next + 1, "free", 0), LOCKD_OK);
	assert_int_equal(replica_close(&replica, session, next + 2), LOCKD_OK);
	replica_deinit(&replica);
}

static void test_parking__unacknowledged_results_are_limited(void **test) {
	const uint64_t next = LIMIT_PARKED_PER_SESSION + 1;

	(void)test;
	begin();
	park_many(LIMIT_PARKED_PER_SESSION, true);
	(void)acquire(next, "lock", 0);
	assert_non_null(strstr(replica_resolved(&replica, session, next, LOCKD_LIMIT)->limit, "waiters per session"));
	assert_int_equal(acquire(next + 1, "lock", 7), LOCKD_QUEUED);
	assert_true(replica_only(&replica, STATE_ANSWERED)->parked);
	replica_deinit(&replica);
}

static void test_parking__close_needs_no_room_in_the_window(void **test) {
	(void)test;
	begin();
	assert_int_equal(replica_acquire(&replica, session, 1, "lock", STATE_WAIT_FOREVER), LOCKD_QUEUED);
	assert_int_equal(replica_close(&replica, session, FAR), LOCKD_OK);
	replica_deinit(&replica);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_parking__needs_version_10),
		cmocka_unit_test(test_parking__floor_passes_only_a_parked_waiter),
		cmocka_unit_test(test_parking__result_survives_a_snapshot_until_the_client_has_it),
		cmocka_unit_test(test_parking__acknowledged_request_never_runs_again),
		cmocka_unit_test(test_parking__waiters_are_limited),
		cmocka_unit_test(test_parking__unacknowledged_results_are_limited),
		cmocka_unit_test(test_parking__close_needs_no_room_in_the_window),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
