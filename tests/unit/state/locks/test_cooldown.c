/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

#include <string.h>

struct two {
	struct replica replica;
	state_session_id a, b;
};

static void two_init(struct two *two) {
	replica_init_latest(&two->replica);
	two->a = replica_open(&two->replica, 1);
	two->b = replica_open(&two->replica, 2);
}

static struct state_rest rest_of(const struct replica *replica, const char *name) {
	struct state_lock lock = {0};

	(void)state_get_lock(replica->state, name, strlen(name), &lock);
	return lock.rest;
}

static void rested(struct replica *replica, state_revision began, uint32_t sixteenths) {
	struct script script;

	script_rested(&script, replica->term, "job", began, sixteenths);
	replica_apply(replica, &script, 1);
}

/* Session a acquires the lock and releases it with a cooldown of `rest_ms`. */
static void put_to_rest(struct two *t, uint32_t rest_ms) {
	struct script script;

	assert_int_equal(replica_acquire(&t->replica, t->a, 1, "job", 0), LOCKD_OK);
	script_give(&script, t->a, 2, 1, rest_ms);
	assert_int_equal(replica_request(&t->replica, &script), LOCKD_OK);
	assert_int_equal(replica_only(&t->replica, STATE_RESTS)->wait_ms, rest_ms);
}

static void test_cooldown__nobody_is_granted_the_lock_until_it_is_over(void **test) {
	struct two t;
	state_revision began;

	(void)test;
	two_init(&t);
	put_to_rest(&t, 1600);
	began = rest_of(&t.replica, "job").began;
	assert_int_equal(replica_acquire(&t.replica, t.b, 1, "job", 0), LOCKD_HELD);
	assert_int_equal(replica_acquire(&t.replica, t.b, 2, "job", 900), LOCKD_QUEUED);
	rested(&t.replica, began, 15);
	assert_int_equal(replica_count(&t.replica, STATE_RESOLVED), 0);
	/* Progress that is reported for a different cooldown has no effect. */
	rested(&t.replica, began + 1, 16);
	assert_int_equal(replica_count(&t.replica, STATE_RESOLVED), 0);
	rested(&t.replica, began, 16);
	replica_resolved(&t.replica, t.b, 2, LOCKD_OK);
	replica_deinit(&t.replica);
}

static void test_cooldown__who_does_not_want_to_wait_for_it_is_told(void **test) {
	struct script script;
	struct two t;

	(void)test;
	two_init(&t);
	assert_int_equal(replica_acquire(&t.replica, t.a, 1, "job", 0), LOCKD_OK);
	script_take(&script, t.b, 1, STATE_WAIT_FOREVER);
	script_part(&script, "job", 0, 0);
	script.body.take.decline_rest = true;
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_QUEUED);
	script_give(&script, t.a, 2, 1, 5000);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	replica_resolved(&t.replica, t.b, 1, LOCKD_RESTING);
	script_take(&script, t.b, 2, STATE_WAIT_FOREVER);
	script_part(&script, "job", 0, 0);
	script.body.take.decline_rest = true;
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_RESTING);
	replica_deinit(&t.replica);
}

static void test_cooldown__begins_when_a_session_is_lost(void **test) {
	struct script script;
	struct two t;

	(void)test;
	two_init(&t);
	script_take(&script, t.a, 1, 0);
	script_part(&script, "job", 0, 0);
	script.body.take.delay_ms = 700;
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	replica_expire(&t.replica, t.a);
	assert_int_equal(rest_of(&t.replica, "job").rest_ms, 700);
	script_order(&script, COMMAND__ORDER__KIND__WAKE, "job", 0, 0);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_NOT_FOUND);
	assert_int_equal(replica_acquire(&t.replica, t.b, 1, "job", 0), LOCKD_OK);
	replica_deinit(&t.replica);
}

static void test_cooldown__outlives_a_restart(void **test) {
	struct replica copy;
	struct two t;

	(void)test;
	two_init(&t);
	put_to_rest(&t, 1600);
	rested(&t.replica, rest_of(&t.replica, "job").began, 7);
	replica_copy(&t.replica, REPLICA_KEEP_IDS, &copy);
	assert_int_equal(rest_of(&copy, "job").sixteenths, 7);
	assert_int_equal(replica_acquire(&copy, t.b, 1, "job", 0), LOCKD_HELD);
	replica_deinit(&copy);
	replica_deinit(&t.replica);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_cooldown__nobody_is_granted_the_lock_until_it_is_over),
		cmocka_unit_test(test_cooldown__who_does_not_want_to_wait_for_it_is_told),
		cmocka_unit_test(test_cooldown__begins_when_a_session_is_lost),
		cmocka_unit_test(test_cooldown__outlives_a_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
