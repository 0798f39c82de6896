/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

/* Waits for the lock unless that would deadlock. */
static int wait_for(struct replica *replica, state_session_id session, uint64_t sequence, const char *name) {
	struct script script;

	script_take(&script, session, sequence, STATE_WAIT_FOREVER);
	script_part(&script, name, 0, 0);
	script.body.take.decline_circle = true;
	return replica_request(replica, &script);
}

static void test_deadlock__is_refused_however_long_it_is(void **test) {
	const char *const names[] = {"0", "1", "2", "3", "4"};
	enum { N = sizeof(names) / sizeof(*names) };
	state_session_id sessions[N];
	struct replica replica;

	(void)test;
	replica_init_latest(&replica);
	for (int i = 0; i < N; i++) {
		sessions[i] = replica_open(&replica, (uint8_t)(i + 1));
		assert_int_equal(replica_acquire(&replica, sessions[i], 1, names[i], 0), LOCKD_OK);
	}
	for (int i = 0; i + 1 < N; i++)
		assert_int_equal(wait_for(&replica, sessions[i], 2, names[i + 1]), LOCKD_QUEUED);
	assert_int_equal(wait_for(&replica, sessions[N - 1], 2, names[0]), LOCKD_DEADLOCK);
	/* A wait that closes no cycle is queued normally. */
	assert_int_equal(wait_for(&replica, replica_open(&replica, N + 1), 1, names[0]), LOCKD_QUEUED);
	replica_deinit(&replica);
}

static void test_deadlock__of_one_is_one(void **test) {
	struct replica replica;
	state_session_id session;

	(void)test;
	replica_init_latest(&replica);
	session = replica_open(&replica, 1);
	assert_int_equal(replica_acquire(&replica, session, 1, "lock", 0), LOCKD_OK);
	assert_int_equal(wait_for(&replica, session, 2, "lock"), LOCKD_DEADLOCK);
	replica_deinit(&replica);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_deadlock__is_refused_however_long_it_is),
		cmocka_unit_test(test_deadlock__of_one_is_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
