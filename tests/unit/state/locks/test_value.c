/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

#include <string.h>

static int set_value(struct replica *replica, state_session_id session, uint64_t sequence, uint64_t token,
		     const char *value) {
	struct script script;

	script_set_value(&script, session, sequence, "lock", token, value);
	return replica_request(replica, &script);
}

static struct state_lock lock_with_value(const struct replica *replica, const char *value) {
	struct state_lock lock;

	assert_true(state_get_lock(replica->state, "lock", 4, &lock));
	assert_int_equal(lock.value.n, strlen(value));
	if (lock.value.n > 0)
		assert_memory_equal(lock.value.bytes, value, lock.value.n);
	return lock;
}

static void test_value__changes_once_and_only_for_the_holder(void **test) {
	struct replica replica;
	state_session_id holder, other;
	uint64_t token;

	(void)test;
	replica_init_latest(&replica);
	holder = replica_open(&replica, 1);
	other = replica_open(&replica, 2);
	assert_int_equal(replica_acquire(&replica, holder, 1, "lock", 0), LOCKD_OK);
	token = replica_token(&replica, "lock");
	assert_int_equal(set_value(&replica, other, 1, token, "other"), LOCKD_NOT_HOLDER);
	assert_int_equal(set_value(&replica, holder, 2, token + 1, "other"), LOCKD_NOT_HOLDER);

	assert_int_equal(set_value(&replica, holder, 3, token, "one"), LOCKD_OK);
	assert_int_equal(replica_only(&replica, STATE_CHANGED)->token, token);
	assert_int_equal(set_value(&replica, holder, 4, token, "one"), LOCKD_OK);
	assert_int_equal(replica_count(&replica, STATE_CHANGED), 0);

	assert_int_equal(set_value(&replica, holder, 5, token, "two"), LOCKD_OK);
	assert_int_equal(set_value(&replica, holder, 3, token, "one"), LOCKD_OK);
	assert_int_equal(lock_with_value(&replica, "two").token, token);
	replica_deinit(&replica);
}

/* A restored node has no history, so only this revision shows that an observer has missed a change. */
static void test_value__a_checkpoint_keeps_the_revision_of_the_change(void **test) {
	struct replica replica, copy;
	struct state_lock lock;
	state_session_id holder;

	(void)test;
	replica_init_latest(&replica);
	holder = replica_open(&replica, 1);
	assert_int_equal(replica_acquire(&replica, holder, 1, "lock", 0), LOCKD_OK);
	assert_int_equal(set_value(&replica, holder, 2, replica_token(&replica, "lock"), "one"), LOCKD_OK);
	assert_int_equal(set_value(&replica, holder, 3, replica_token(&replica, "lock"), ""), LOCKD_OK);
	lock = lock_with_value(&replica, "");
	assert_true(lock.value_changed > lock.granted);
	replica_copy(&replica, REPLICA_KEEP_IDS, &copy);
	assert_int_equal(lock_with_value(&copy, "").value_changed, lock.value_changed);
	replica_deinit(&copy);
	replica_deinit(&replica);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_value__changes_once_and_only_for_the_holder),
		cmocka_unit_test(test_value__a_checkpoint_keeps_the_revision_of_the_change),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
