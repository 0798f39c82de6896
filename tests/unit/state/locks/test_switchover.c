/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { A, B, C, D, SPARE, SESSIONS };

static struct replica replica;
static state_session_id sessions[SESSIONS];
static uint64_t token; /* of A */

static int campaign(int session, uint64_t sequence, const char *value) {
	struct script script;

	script_acquire(&script, sessions[session], sequence, "lock", STATE_WAIT_FOREVER, value);
	return replica_request(&replica, &script);
}

/* A holds the lock, and B, C and D wait. */
static int setup(void **test) {
	(void)test;
	replica_init_latest(&replica);
	for (int i = A; i < SESSIONS; i++)
		sessions[i] = replica_open(&replica, (uint8_t)(i + 1));
	for (int i = A; i <= D; i++)
		assert_int_equal(campaign(i, 1, (char[]){(char)('a' + i), '\0'}), i == A ? LOCKD_OK : LOCKD_QUEUED);
	token = replica_token(&replica, "lock");
	return 0;
}

static int teardown(void **test) {
	(void)test;
	replica_deinit(&replica);
	return 0;
}

static void script_switchover(struct script *script, const char *value) {
	script_order(script, COMMAND__ORDER__KIND__SWITCHOVER, "lock", token, 0);
	script->body.order.value = (ProtobufCBinaryData){strlen(value), (uint8_t *)value};
}

static int switch_to(const char *value) {
	struct script script;

	script_switchover(&script, value);
	return replica_request(&replica, &script);
}

static void expect_no_effect(const char *value, int status) {
	struct state_hash before = state_get_hash(replica.state);

	assert_int_equal(switch_to(value), status);
	assert_hash_equal(state_get_hash(replica.state), before);
}

/* Returns the first letter of each waiter's value. */
static const char *queue_of(const struct replica *from) {
	static char letters[SESSIONS + 1];
	struct state_seat waiter = {0};
	size_t n = 0;

	while (n < SESSIONS && state_next_waiter(from->state, "lock", 4, waiter.enqueued, &waiter))
		letters[n++] = (char)waiter.value.bytes[0];
	letters[n] = '\0';
	return letters;
}

static void expect_successor(int session) {
	assert_int_equal(replica_release(&replica, sessions[A], 2, "lock", token), LOCKD_OK);
	assert_int_equal(replica_holder(&replica, "lock"), sessions[session]);
}

static void test_switchover__refuses_an_absent_or_ambiguous_target_and_a_stale_token(void **test) {
	(void)test;
	expect_no_effect("e", LOCKD_NOT_FOUND);
	assert_int_equal(campaign(SPARE, 1, "c"), LOCKD_QUEUED);
	expect_no_effect("c", LOCKD_MISMATCH);
	token--;
	expect_no_effect("d", LOCKD_NOT_HOLDER);
}

static void test_switchover__refuses_shared_locks_semaphores_and_multi_lock_waiters(void **test) {
	static const uint32_t sizes[] = {STATE_OF_MANY, 2, 0};
	struct script script;

	(void)test;
	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
		char value[] = {(char)('e' + i), '\0'};

		script_take(&script, sessions[SPARE], i + 1, STATE_WAIT_FOREVER);
		script.body.take.value = (ProtobufCBinaryData){1, (uint8_t *)value};
		script_part(&script, "lock", sizes[i] > 0, sizes[i]);
		if (sizes[i] == 0)
			script_part(&script, "other", 0, 0);
		assert_int_equal(replica_request(&replica, &script), LOCKD_QUEUED);
		expect_no_effect(value, LOCKD_INVALID);
	}
	script_downgrade(&script, sessions[A], 2, 1);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	token = replica_token(&replica, "lock");
	expect_no_effect("c", LOCKD_INVALID);
}

static void test_switchover__needs_the_break_permission(void **test) {
	struct script script;

	(void)test;
	script_rule(&script, "user:root", "", "user:root", STATE_MAY_ADMINISTER);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	expect_no_effect("c", LOCKD_DENIED);
	script_rule(&script, "user:root", "lock", "anybody", STATE_MAY_BREAK);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(switch_to("c"), LOCKD_OK);
}

static void test_switchover__needs_version_13(void **test) {
	struct script script;

	(void)test;
	replica_deinit(&replica);
	replica_init(&replica);
	script_version(&script, replica.term, STATE_MACHINE_VERSION_LEASE_MODES);
	replica_apply(&replica, &script, 1);
	for (int has_principal = 0; has_principal < 2; has_principal++) {
		uint8_t *bytes;
		size_t n;

		script_switchover(&script, "c");
		if (has_principal)
			script_sign(&script, "user:root");
		bytes = script_pack(&script, 1, &n);
		assert_int_equal(state_apply(replica.state, replica.index + 1, replica.term, bytes, n,
					     &replica.outcomes, &replica.n),
				 -ENOTSUP);
		free(bytes);
	}
}

static void test_switchover__serves_the_target_first_and_can_be_repeated(void **test) {
	(void)test;
	assert_int_equal(switch_to("c"), LOCKD_OK);
	assert_int_equal(replica_only(&replica, STATE_WANTED)->session, sessions[A]);
	assert_string_equal(queue_of(&replica), "cbd");
	expect_no_effect("c", LOCKD_OK);
	expect_successor(C);
	expect_no_effect("c", LOCKD_OK);
	assert_string_equal(queue_of(&replica), "bd");
}

static void test_switchover__to_the_holder_succeeds_unless_it_is_recalled(void **test) {
	(void)test;
	expect_no_effect("a", LOCKD_OK);
	assert_int_equal(switch_to("c"), LOCKD_OK);
	expect_no_effect("a", LOCKD_NOT_FOUND);
}

static void test_switchover__replaces_an_earlier_one_and_ends_with_its_target(void **test) {
	(void)test;
	assert_int_equal(switch_to("c"), LOCKD_OK);
	assert_int_equal(switch_to("d"), LOCKD_OK);
	assert_string_equal(queue_of(&replica), "dbc");
	replica_expire(&replica, sessions[D]);
	assert_int_equal(campaign(SPARE, 1, "d"), LOCKD_QUEUED);
	expect_successor(B);
}

static void test_switchover__respects_a_cooldown(void **test) {
	struct script script;

	(void)test;
	script_give(&script, sessions[A], 2, 1, 60000);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(switch_to("d"), LOCKD_OK);
	assert_int_equal(replica_token(&replica, "lock"), 0);
	script_order(&script, COMMAND__ORDER__KIND__WAKE, "lock", 0, 0);
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(replica_holder(&replica, "lock"), sessions[D]);
}

static void test_switchover__survives_a_restart_and_a_snapshot(void **test) {
	struct replica restarted, follower;

	(void)test;
	assert_int_equal(switch_to("d"), LOCKD_OK);
	replica_copy(&replica, REPLICA_CHOOSE_IDS, &follower);
	replica_copy(&replica, REPLICA_KEEP_IDS, &restarted);
	assert_string_equal(queue_of(&restarted), "dbc");
	assert_hash_equal(state_get_hash(restarted.state), state_get_hash(replica.state));
	assert_string_equal(queue_of(&follower), "dbc");
	assert_hash_equal(state_get_hash(follower.state), state_get_hash(replica.state));
	replica_deinit(&follower);
	replica_deinit(&restarted);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_switchover__refuses_an_absent_or_ambiguous_target_and_a_stale_token, setup, teardown),
		cmocka_unit_test_setup_teardown(test_switchover__refuses_shared_locks_semaphores_and_multi_lock_waiters,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_switchover__needs_the_break_permission, setup, teardown),
		cmocka_unit_test_setup_teardown(test_switchover__needs_version_13, setup, teardown),
		cmocka_unit_test_setup_teardown(test_switchover__serves_the_target_first_and_can_be_repeated, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_switchover__to_the_holder_succeeds_unless_it_is_recalled, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_switchover__replaces_an_earlier_one_and_ends_with_its_target,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_switchover__respects_a_cooldown, setup, teardown),
		cmocka_unit_test_setup_teardown(test_switchover__survives_a_restart_and_a_snapshot, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
