/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

#include <string.h>

struct three {
	struct replica replica;
	state_session_id a, b, c;
};

static void three_init(struct three *three) {
	replica_init_latest(&three->replica);
	three->a = replica_open(&three->replica, 1);
	three->b = replica_open(&three->replica, 2);
	three->c = replica_open(&three->replica, 3);
}

/* Requests one lock and waits for up to `wait_ms`. */
static int take(struct replica *replica, state_session_id session, uint64_t sequence, const char *name,
		uint32_t permits, uint32_t of, uint32_t wait_ms) {
	struct script script;

	script_take(&script, session, sequence, wait_ms);
	script_part(&script, name, permits, of);
	return replica_request(replica, &script);
}

static int take_shared(struct replica *replica, state_session_id session, uint64_t sequence, const char *name,
		       uint32_t wait_ms) {
	return take(replica, session, sequence, name, 1, STATE_OF_MANY, wait_ms);
}

static int give(struct replica *replica, state_session_id session, uint64_t sequence, uint64_t target) {
	struct script script;

	script_give(&script, session, sequence, target, 0);
	return replica_request(replica, &script);
}

static uint64_t token_of(const struct replica *replica, state_session_id session, const char *name) {
	struct state_grant grant = {0};

	while (state_next_held(replica->state, session, grant.sequence, grant.name, &grant)) {
		if (grant.name.n == strlen(name) && memcmp(grant.name.bytes, name, grant.name.n) == 0)
			return grant.token;
	}
	return 0;
}

static void test_multi_lock__shared_locks_stand_beside_each_other(void **test) {
	struct three t;

	(void)test;
	three_init(&t);
	assert_int_equal(take_shared(&t.replica, t.a, 1, "lock", 0), LOCKD_OK);
	assert_int_equal(take_shared(&t.replica, t.b, 1, "lock", 0), LOCKD_OK);
	assert_int_equal(token_of(&t.replica, t.a, "lock"), token_of(&t.replica, t.b, "lock"));
	assert_int_equal(replica_acquire(&t.replica, t.c, 1, "lock", 0), LOCKD_HELD);
	/* Later shared requests do not overtake an exclusive waiter. */
	assert_int_equal(replica_acquire(&t.replica, t.c, 2, "lock", 900), LOCKD_QUEUED);
	assert_int_equal(take_shared(&t.replica, t.a, 2, "lock", 0), LOCKD_HELD);
	assert_int_equal(give(&t.replica, t.a, 3, 1), LOCKD_OK);
	assert_int_equal(replica_holder(&t.replica, "lock"), t.b);
	assert_int_equal(give(&t.replica, t.b, 2, 1), LOCKD_OK);
	replica_resolved(&t.replica, t.c, 2, LOCKD_OK);
	replica_deinit(&t.replica);
}

static void test_multi_lock__permits_are_counted(void **test) {
	struct three t;

	(void)test;
	three_init(&t);
	assert_int_equal(take(&t.replica, t.a, 1, "pool", 2, 3, 0), LOCKD_OK);
	assert_int_equal(take(&t.replica, t.b, 1, "pool", 2, 3, 0), LOCKD_HELD);
	assert_int_equal(take(&t.replica, t.b, 2, "pool", 1, 3, 0), LOCKD_OK);
	assert_int_not_equal(token_of(&t.replica, t.a, "pool"), token_of(&t.replica, t.b, "pool"));
	/* A request with a different semaphore size waits until the lock is free. */
	assert_int_equal(take(&t.replica, t.c, 1, "pool", 1, 9, 900), LOCKD_QUEUED);
	assert_int_equal(give(&t.replica, t.a, 2, 1), LOCKD_OK);
	assert_int_equal(replica_count(&t.replica, STATE_RESOLVED), 0);
	assert_int_equal(give(&t.replica, t.b, 3, 2), LOCKD_OK);
	replica_resolved(&t.replica, t.c, 1, LOCKD_OK);
	replica_deinit(&t.replica);
}

static void test_multi_lock__several_are_held_together_or_not_at_all(void **test) {
	struct script script;
	struct three t;

	(void)test;
	three_init(&t);
	assert_int_equal(replica_acquire(&t.replica, t.a, 1, "b", 0), LOCKD_OK);
	script_take(&script, t.b, 1, 0);
	script_part(&script, "a", 0, 0);
	script_part(&script, "b", 0, 0);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_HELD);
	assert_int_equal(replica_holder(&t.replica, "a"), 0);

	script_take(&script, t.b, 2, 900);
	script_part(&script, "a", 0, 0);
	script_part(&script, "b", 0, 0);
	script_part(&script, "c", 0, 0);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_QUEUED);
	assert_int_equal(replica_holder(&t.replica, "a"), t.b);
	assert_int_equal(replica_holder(&t.replica, "c"), 0);
	assert_int_equal(replica_release(&t.replica, t.a, 2, "b", replica_token(&t.replica, "b")), LOCKD_OK);
	replica_resolved(&t.replica, t.b, 2, LOCKD_OK);
	assert_int_equal(replica_holder(&t.replica, "c"), t.b);

	/* When the wait times out, the locks acquired so far are released. */
	script_take(&script, t.c, 1, 900);
	script_part(&script, "0", 0, 0);
	script_part(&script, "c", 0, 0);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_QUEUED);
	replica_timer(&t.replica, t.c, 1);
	replica_resolved(&t.replica, t.c, 1, LOCKD_WAIT_EXPIRED);
	assert_int_equal(replica_holder(&t.replica, "0"), 0);
	replica_deinit(&t.replica);
}

static void test_multi_lock__what_is_kept_is_asked_for(void **test) {
	struct script script;
	struct three t;

	(void)test;
	three_init(&t);
	script_take(&script, t.a, 1, 0);
	script_part(&script, "lock", 0, 0);
	script.body.take.keep = true;
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	/* A try-lock waits for the holder to respond to the recall. */
	assert_int_equal(replica_acquire(&t.replica, t.b, 1, "lock", 0), LOCKD_QUEUED);
	assert_int_equal(replica_only(&t.replica, STATE_WANTED)->session, t.a);
	/* The holder responds that it is using the lock. */
	script_use(&script, t.a, 2, 1);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	replica_resolved(&t.replica, t.b, 1, LOCKD_HELD);
	assert_int_equal(replica_acquire(&t.replica, t.b, 2, "lock", 0), LOCKD_HELD);
	replica_deinit(&t.replica);
}

static void test_multi_lock__try_lock_of_several_names_recalls_cached_locks(void **test) {
	struct script script;
	struct three t;

	(void)test;
	three_init(&t);
	script_take(&script, t.a, 1, 0);
	script_part(&script, "a", 0, 0);
	script.body.take.keep = true;
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	/* A recall is useless while another of the names is held. */
	assert_int_equal(replica_acquire(&t.replica, t.c, 1, "b", 0), LOCKD_OK);
	for (uint64_t sequence = 1; sequence <= 2; sequence++) {
		script_take(&script, t.b, sequence, 0);
		script_part(&script, "a", 0, 0);
		script_part(&script, sequence == 1 ? "b" : "c", 0, 0);
		assert_int_equal(replica_request(&t.replica, &script), LOCKD_HELD);
		assert_int_equal(replica_count(&t.replica, STATE_WANTED), sequence - 1);
		assert_int_equal(replica_only(&t.replica, STATE_ANSWERED)->recalled, sequence - 1);
	}
	replica_deinit(&t.replica);
}

static void test_multi_lock__tokens_of_a_kept_lock_are_its_own(void **test) {
	struct script script;
	struct three t;
	uint64_t first;

	(void)test;
	three_init(&t);
	script_take(&script, t.a, 1, 0);
	script_part(&script, "lock", 0, 0);
	script.body.take.keep = true;
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	first = replica_token(&t.replica, "lock");
	script_draw(&script, t.a, 2, 1);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	assert_int_equal(replica_token(&t.replica, "lock"), first + LIMIT_TOKENS_PER_KEEP + 1024);
	assert_int_equal(give(&t.replica, t.a, 3, 1), LOCKD_OK);
	assert_int_equal(replica_acquire(&t.replica, t.b, 1, "lock", 0), LOCKD_OK);
	assert_int_equal(replica_token(&t.replica, "lock"), first + UINT64_C(2) * (LIMIT_TOKENS_PER_KEEP + 1024));
	/* A lock that is not cached has no token range to extend. */
	script_draw(&script, t.b, 2, 1);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_NOT_HOLDER);
	replica_deinit(&t.replica);
}

static void test_multi_lock__downgrade_lets_others_in_under_a_new_token(void **test) {
	struct script script;
	struct three t;
	uint64_t alone;

	(void)test;
	three_init(&t);
	assert_int_equal(replica_acquire(&t.replica, t.a, 1, "lock", 0), LOCKD_OK);
	alone = replica_token(&t.replica, "lock");
	assert_int_equal(take_shared(&t.replica, t.b, 1, "lock", 900), LOCKD_QUEUED);
	script_downgrade(&script, t.a, 2, 1);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	replica_resolved(&t.replica, t.b, 1, LOCKD_OK);
	assert_true(token_of(&t.replica, t.a, "lock") > alone);
	assert_int_equal(token_of(&t.replica, t.a, "lock"), token_of(&t.replica, t.b, "lock"));
	script_downgrade(&script, t.a, 3, 1);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_NOT_HOLDER);
	replica_deinit(&t.replica);
}

/* There are more waiters than one command may grant. The leader is notified, and its SETTLE command grants the rest. */
static void test_multi_lock__a_crowd_comes_in_portions(void **test) {
	struct replica replica;
	struct script script;
	state_session_id first;

	(void)test;
	replica_init_latest(&replica);
	first = replica_open(&replica, 1);
	assert_int_equal(replica_acquire(&replica, first, 1, "lock", 0), LOCKD_OK);
	for (uint64_t i = 0; i < LIMIT_GRANTS_PER_COMMAND + 60; i += 60) {
		state_session_id session = replica_open(&replica, (uint8_t)(2 + i / 60));
		for (uint64_t sequence = 1; sequence <= 60; sequence++)
			assert_int_equal(take_shared(&replica, session, sequence, "lock", 900), LOCKD_QUEUED);
	}
	assert_int_equal(replica_release(&replica, first, 2, "lock", replica_token(&replica, "lock")), LOCKD_OK);
	assert_int_equal(replica_count(&replica, STATE_RESOLVED), LIMIT_GRANTS_PER_COMMAND + 1);
	replica_only(&replica, STATE_CROWDED);
	script_settle(&script, replica.term, "lock");
	replica_apply(&replica, &script, 1);
	assert_true(replica_count(&replica, STATE_RESOLVED) > 0);
	assert_int_equal(state_get_counts(replica.state).seats, 0);
	replica_deinit(&replica);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_multi_lock__shared_locks_stand_beside_each_other),
		cmocka_unit_test(test_multi_lock__permits_are_counted),
		cmocka_unit_test(test_multi_lock__several_are_held_together_or_not_at_all),
		cmocka_unit_test(test_multi_lock__what_is_kept_is_asked_for),
		cmocka_unit_test(test_multi_lock__try_lock_of_several_names_recalls_cached_locks),
		cmocka_unit_test(test_multi_lock__tokens_of_a_kept_lock_are_its_own),
		cmocka_unit_test(test_multi_lock__downgrade_lets_others_in_under_a_new_token),
		cmocka_unit_test(test_multi_lock__a_crowd_comes_in_portions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
