/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

struct two {
	struct replica replica;
	state_session_id a, b;
};

static void two_init(struct two *two) {
	replica_init_latest(&two->replica);
	two->a = replica_open(&two->replica, 1);
	two->b = replica_open(&two->replica, 2);
	assert_int_equal(replica_acquire(&two->replica, two->a, 1, "lock", 0), LOCKD_OK);
}

static int order(struct replica *replica, Command__Order__Kind kind, uint64_t token, state_session_id session) {
	struct script script;

	script_order(&script, kind, "lock", token, session);
	return replica_request(replica, &script);
}

static bool is_renewable(const struct replica *replica, state_session_id id) {
	struct state_session session;

	assert_true(state_get_session(replica->state, id, &session));
	return session.renewable;
}

static void test_admin_operation__break_takes_the_grant_that_it_names(void **test) {
	struct two t;
	uint64_t token;

	(void)test;
	two_init(&t);
	token = replica_token(&t.replica, "lock");
	assert_int_equal(replica_acquire(&t.replica, t.b, 1, "lock", 900), LOCKD_QUEUED);
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__BREAK, token + 1, 0), LOCKD_NOT_HOLDER);
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__BREAK, token, 0), LOCKD_OK);
	assert_int_equal(replica_only(&t.replica, STATE_TAKEN)->session, t.a);
	replica_resolved(&t.replica, t.b, 1, LOCKD_OK);
	/* A retry does not affect a later holder. */
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__BREAK, token, 0), LOCKD_NOT_HOLDER);
	assert_int_equal(replica_holder(&t.replica, "lock"), t.b);
	replica_deinit(&t.replica);
}

static void test_admin_operation__a_seized_lock_is_given_back_or_its_session_ends(void **test) {
	struct two t;
	uint64_t token;

	(void)test;
	two_init(&t);
	token = replica_token(&t.replica, "lock");
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__RECALL, token, 0), LOCKD_OK);
	assert_true(is_renewable(&t.replica, t.a));
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__SEIZE, token, 0), LOCKD_OK);
	assert_false(is_renewable(&t.replica, t.a));
	assert_int_equal(replica_release(&t.replica, t.a, 2, "lock", token), LOCKD_OK);
	assert_true(is_renewable(&t.replica, t.a));
	replica_deinit(&t.replica);
}

static void test_admin_operation__sessions_are_evicted_or_ended(void **test) {
	struct two t;

	(void)test;
	two_init(&t);
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__EVICT, 0, t.a), LOCKD_OK);
	assert_false(is_renewable(&t.replica, t.a));
	assert_int_equal(replica_holder(&t.replica, "lock"), t.a);
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__END, 0, t.a), LOCKD_OK);
	assert_int_equal(replica_holder(&t.replica, "lock"), 0);
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__END, 0, t.a), LOCKD_SESSION_EXPIRED);
	replica_deinit(&t.replica);
}

static void test_admin_operation__ended_session_leaves_its_queues(void **test) {
	state_session_id behind;
	struct script script;
	struct two t;

	(void)test;
	two_init(&t);
	behind = replica_open(&t.replica, 3);
	assert_int_equal(replica_acquire(&t.replica, t.b, 1, "kept", 0), LOCKD_OK);
	script_take(&script, t.b, 2, 900);
	script_part(&script, "first", 0, 0);
	script_part(&script, "lock", 0, 0);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_QUEUED);
	assert_int_equal(replica_acquire(&t.replica, behind, 1, "first", 900), LOCKD_QUEUED);
	assert_int_equal(replica_acquire(&t.replica, behind, 2, "lock", 900), LOCKD_QUEUED);

	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__EVICT, 0, t.b), LOCKD_OK);
	replica_resolved(&t.replica, t.b, 2, LOCKD_CANCELLED);
	assert_int_equal(replica_holder(&t.replica, "first"), behind);
	assert_int_equal(replica_holder(&t.replica, "kept"), t.b);
	/* It joins no queue again, and takes no free lock. */
	assert_int_equal(replica_acquire(&t.replica, t.b, 3, "lock", 900), LOCKD_CANCELLED);
	assert_int_equal(replica_acquire(&t.replica, t.b, 4, "free", 0), LOCKD_CANCELLED);
	assert_int_equal(order(&t.replica, COMMAND__ORDER__KIND__END, 0, t.a), LOCKD_OK);
	assert_int_equal(replica_holder(&t.replica, "lock"), behind);
	replica_deinit(&t.replica);
}

static void test_admin_operation__a_time_that_is_over_asks_back(void **test) {
	struct script script;
	struct two t;

	(void)test;
	two_init(&t);
	script_take(&script, t.b, 1, 0);
	script_part(&script, "other", 0, 0);
	script.body.take.hold_ms = 800;
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	assert_int_equal(replica_only(&t.replica, STATE_BOUNDED)->wait_ms, 800);
	script_overdue(&script, t.replica.term, t.b, 1);
	replica_apply(&t.replica, &script, 1);
	assert_int_equal(replica_only(&t.replica, STATE_WANTED)->session, t.b);
	assert_true(is_renewable(&t.replica, t.b));
	replica_deinit(&t.replica);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_admin_operation__break_takes_the_grant_that_it_names),
		cmocka_unit_test(test_admin_operation__a_seized_lock_is_given_back_or_its_session_ends),
		cmocka_unit_test(test_admin_operation__sessions_are_evicted_or_ended),
		cmocka_unit_test(test_admin_operation__ended_session_leaves_its_queues),
		cmocka_unit_test(test_admin_operation__a_time_that_is_over_asks_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
