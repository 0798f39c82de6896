/* SPDX-License-Identifier: Apache-2.0 */
/* Leases by name: what the simulator's lease seeds do not reach, such as access rules and malformed commands. */
#include "tests/unit/state/harness/replica.h"

#include "lockd/state/locks/timer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { QUEUE_TTL_MS = 10000, TTL_MS = 3600000, DELAY_MS = 5000 };

static const char ann[] = "user:ann", bob[] = "user:bob";
static struct replica replica;

static ProtobufCBinaryData text(const char *bytes) {
	return (ProtobufCBinaryData){strlen(bytes), (uint8_t *)bytes};
}

static Command__Lease *script_lease(struct script *script, Command__Lease__Action action, const char *name) {
	command__command__init(&script->command);
	command__lease__init(&script->body.lease);
	script->command.body_case = COMMAND__COMMAND__BODY_LEASE;
	script->command.lease = &script->body.lease;
	script->body.lease.action = action;
	script->body.lease.name = text(name);
	return &script->body.lease;
}

static void script_acquire_lease(struct script *script, const char *name, uint8_t id) {
	static uint8_t nonce[LIMIT_NONCE_BYTES];
	Command__Lease *lease = script_lease(script, COMMAND__LEASE__ACTION__ACQUIRE, name);

	memset(nonce, id, sizeof nonce);
	lease->nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	lease->ttl_ms = TTL_MS;
	lease->queue_ttl_ms = QUEUE_TTL_MS;
	lease->delay_ms = DELAY_MS;
	lease->wait = true;
}

static int run(struct script *script, const char *principal) {
	if (principal)
		script_sign(script, principal);
	return replica_request(&replica, script);
}

static int acquire(const char *principal, const char *name, uint8_t id) {
	struct script script;

	script_acquire_lease(&script, name, id);
	return run(&script, principal);
}

static int by_token(const char *principal, Command__Lease__Action action, const char *name) {
	struct script script;

	script_lease(&script, action, name)->token = replica_token(&replica, name);
	return run(&script, principal);
}

static void set_rule(const char *principal, uint32_t rights, uint32_t sessions) {
	struct script script;

	script_rule(&script, ann, "", principal, rights);
	script.rule.sessions = sessions;
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
}

static uint32_t holder_ttl_ms(const struct replica *of) {
	struct state_session session;

	assert_true(state_get_session(of->state, replica_holder(of, "lock"), &session));
	return session.ttl_ms;
}

static bool is_in_cooldown(void) {
	struct state_lock lock;

	return state_get_lock(replica.state, "lock", strlen("lock"), &lock) && lock.rest.rest_ms > 0;
}

static void test_named_lease__needs_version_10(void **test) {
	struct script script;
	uint8_t *bytes;
	size_t n;

	(void)test;
	replica_init(&replica);
	script_version(&script, replica.term, STATE_MACHINE_VERSION_NAMED_LEASES - 1);
	replica_apply(&replica, &script, 1);
	for (int is_signed = 0; is_signed < 2; is_signed++) {
		script_acquire_lease(&script, "lock", 1);
		if (is_signed)
			script_sign(&script, ann);
		bytes = script_pack(&script, 1, &n);
		assert_int_equal(state_apply(replica.state, replica.index + 1, replica.term, bytes, n,
					     &replica.outcomes, &replica.n),
				 -ENOTSUP);
		free(bytes);
	}
	replica_deinit(&replica);
}

static void test_named_lease__full_ttl_and_lock_delay_start_when_the_caller_is_told(void **test) {
	struct replica copy;

	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_OK);
	assert_int_equal(holder_ttl_ms(&replica), TTL_MS);
	assert_int_equal(acquire(NULL, "lock", 2), LOCKD_QUEUED);
	assert_int_equal(acquire(NULL, "lock", 3), LOCKD_QUEUED);
	assert_int_equal(by_token(NULL, COMMAND__LEASE__ACTION__RELEASE, "lock"), LOCKD_OK);

	replica_copy(&replica, REPLICA_CHOOSE_IDS, &copy);
	assert_int_equal(holder_ttl_ms(&copy), QUEUE_TTL_MS);
	replica_deinit(&copy);
	replica_expire(&replica, replica_holder(&replica, "lock"));
	assert_false(is_in_cooldown());

	assert_int_equal(acquire(NULL, "lock", 3), LOCKD_OK);
	assert_int_equal(holder_ttl_ms(&replica), TTL_MS);
	replica_expire(&replica, replica_holder(&replica, "lock"));
	assert_true(is_in_cooldown());
	assert_int_equal(state_get_counts(replica.state).sessions, 0);
	replica_deinit(&replica);
}

static struct state_session holder(void) {
	struct state_session session;

	assert_true(state_get_session(replica.state, replica_holder(&replica, "lock"), &session));
	return session;
}

static int send_as_call(Command__Lease__Action action, uint64_t call, bool deferred) {
	struct script script;

	script_acquire_lease(&script, "lock", 1);
	script.body.lease.action = action;
	script.body.lease.call = call;
	script.body.lease.deferred = deferred;
	return run(&script, NULL);
}

static int update(uint64_t ttl_version, uint32_t ttl_ms, const char *value) {
	struct script script;
	Command__Lease *lease = script_lease(&script, COMMAND__LEASE__ACTION__RENEW, "lock");

	lease->token = replica_token(&replica, "lock");
	lease->ttl_version = ttl_version;
	lease->ttl_ms = ttl_ms;
	lease->set_value = value != NULL;
	lease->value = text(value ? value : "");
	return run(&script, NULL);
}

static void test_named_lease__version_10_rejects_the_fields_of_version_11(void **test) {
	struct script script;
	uint8_t *bytes;
	size_t n;

	(void)test;
	replica_init(&replica);
	script_version(&script, replica.term, STATE_MACHINE_VERSION_NAMED_LEASES);
	replica_apply(&replica, &script, 1);
	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_OK);
	assert_int_equal(by_token(NULL, COMMAND__LEASE__ACTION__RENEW, "lock"), LOCKD_OK);
	assert_int_equal(holder().ttl_version, 0);
	script_lease(&script, COMMAND__LEASE__ACTION__RENEW, "lock")->ttl_version = 1;
	bytes = script_pack(&script, 1, &n);
	assert_int_equal(
		state_apply(replica.state, replica.index + 1, replica.term, bytes, n, &replica.outcomes, &replica.n),
		-ENOTSUP);
	free(bytes);
	replica_deinit(&replica);
}

static void test_named_lease__records_only_the_ttl_of_a_claimed_grant(void **test) {
	struct script script;

	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ACQUIRE, 7, true), LOCKD_OK);
	assert_true(holder().unclaimed);
	assert_int_equal(holder().ttl_ms, QUEUE_TTL_MS);
	script_acquire_lease(&script, "lock", 2);
	script.body.lease.wait = false;
	assert_int_equal(run(&script, NULL), LOCKD_HELD);
	assert_int_equal(state_get_group(replica.state)->longest_lease_ms, 0);

	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ACQUIRE, 7, false), LOCKD_OK);
	assert_int_equal(state_get_group(replica.state)->longest_lease_ms, TTL_MS);
	assert_int_equal(update(holder().ttl_version, 2 * TTL_MS, NULL), LOCKD_OK);
	assert_int_equal(state_get_group(replica.state)->longest_lease_ms, 2 * TTL_MS);
	replica_deinit(&replica);
}

static void test_named_lease__only_the_sole_claimant_can_abandon_it(void **test) {
	struct replica copy;

	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ACQUIRE, 7, false), LOCKD_OK);
	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ABANDON, 8, false), LOCKD_NOT_HOLDER);
	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ABANDON, 7, false), LOCKD_OK);
	assert_true(holder().unclaimed);
	assert_int_equal(holder().ttl_ms, QUEUE_TTL_MS);
	replica_copy(&replica, REPLICA_CHOOSE_IDS, &copy);
	replica_deinit(&copy);

	/* A delayed copy of the abandoned call claims nothing, but the caller's retry does. */
	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ACQUIRE, 7, false), LOCKD_CANCELLED);
	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ACQUIRE, 8, false), LOCKD_OK);
	assert_int_equal(holder().ttl_ms, TTL_MS);

	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ACQUIRE, 9, false), LOCKD_OK);
	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ABANDON, 8, false), LOCKD_NOT_HOLDER);
	assert_int_equal(send_as_call(COMMAND__LEASE__ACTION__ABANDON, 9, false), LOCKD_NOT_HOLDER);
	assert_int_equal(holder().ttl_ms, TTL_MS);
	replica_deinit(&replica);
}

static void test_named_lease__delayed_update_does_not_undo_a_renewal(void **test) {
	uint64_t seen;

	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_OK);
	seen = holder().ttl_version;
	assert_int_equal(by_token(NULL, COMMAND__LEASE__ACTION__RENEW, "lock"), LOCKD_OK);
	assert_int_equal(update(seen, LIMIT_TTL_MS_MIN, NULL), LOCKD_MISMATCH);
	assert_int_equal(update(seen, 0, "old"), LOCKD_MISMATCH);
	assert_int_equal(holder().ttl_ms, TTL_MS);

	seen = holder().ttl_version;
	assert_int_equal(update(seen, LIMIT_TTL_MS_MIN, NULL), LOCKD_OK);
	assert_int_equal(update(seen, LIMIT_TTL_MS_MIN, NULL), LOCKD_OK);
	assert_int_equal(holder().ttl_ms, LIMIT_TTL_MS_MIN);
	assert_int_equal(update(holder().ttl_version, LIMIT_TTL_MS_MIN - 1, NULL), LOCKD_INVALID);
	replica_deinit(&replica);
}

static void test_named_lease__repeated_acquire_does_not_undo_an_update(void **test) {
	struct replica copy;

	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_OK);
	assert_int_equal(update(holder().ttl_version, LIMIT_TTL_MS_MIN, NULL), LOCKD_OK);
	replica_copy(&replica, REPLICA_CHOOSE_IDS, &copy);
	replica_deinit(&copy);
	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_OK);
	assert_int_equal(holder().ttl_ms, LIMIT_TTL_MS_MIN);
	replica_deinit(&replica);
}

static void test_named_lease__new_value_keeps_the_token(void **test) {
	const struct state_outcome *change;
	uint64_t token;

	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_OK);
	token = replica_token(&replica, "lock");
	assert_int_equal(update(holder().ttl_version, 0, "new"), LOCKD_OK);
	change = replica_only(&replica, STATE_CHANGED);
	assert_int_equal(change->token, token);
	assert_int_equal(change->value.n, strlen("new"));
	assert_memory_equal(change->value.bytes, "new", strlen("new"));
	assert_int_equal(holder().ttl_ms, TTL_MS);
	replica_deinit(&replica);
}

static void test_named_lease__is_separate_from_sessions(void **test) {
	state_session_id session;

	(void)test;
	replica_init_latest(&replica);
	session = replica_open(&replica, 1);
	assert_int_equal(replica_acquire(&replica, session, 1, "native", 0), LOCKD_OK);
	assert_int_equal(by_token(NULL, COMMAND__LEASE__ACTION__RENEW, "native"), LOCKD_NOT_HOLDER);
	assert_int_equal(by_token(NULL, COMMAND__LEASE__ACTION__RELEASE, "native"), LOCKD_NOT_HOLDER);

	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_OK);
	session = replica_holder(&replica, "lock");
	assert_int_equal(replica_acquire(&replica, session, 2, "other", 0), LOCKD_SESSION_EXPIRED);
	assert_int_equal(replica_close(&replica, session, 2), LOCKD_SESSION_EXPIRED);
	assert_int_equal(replica_holder(&replica, "lock"), session);
	replica_deinit(&replica);
}

static void test_named_lease__belongs_to_its_principal(void **test) {
	(void)test;
	replica_init_latest(&replica);
	set_rule(ann, STATE_MAY_ALL, 0);
	assert_int_equal(acquire(bob, "lock", 1), LOCKD_DENIED);
	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_DENIED);
	set_rule(bob, STATE_MAY_LOCK, 1);
	assert_int_equal(acquire(bob, "lock", 1), LOCKD_OK);
	assert_int_equal(acquire(bob, "lock", 1), LOCKD_OK);
	assert_int_equal(acquire(bob, "other", 2), LOCKD_LIMIT);

	assert_int_equal(acquire(ann, "lock", 1), LOCKD_DENIED);
	assert_int_equal(by_token(ann, COMMAND__LEASE__ACTION__RENEW, "lock"), LOCKD_DENIED);
	assert_int_equal(by_token(ann, COMMAND__LEASE__ACTION__RELEASE, "lock"), LOCKD_DENIED);
	assert_int_equal(by_token(NULL, COMMAND__LEASE__ACTION__RELEASE, "lock"), LOCKD_DENIED);

	set_rule(bob, STATE_MAY_SEE, 0);
	assert_int_equal(by_token(bob, COMMAND__LEASE__ACTION__RELEASE, "lock"), LOCKD_OK);
	replica_deinit(&replica);
}

static void test_named_lease__ends_when_its_waiter_is_denied(void **test) {
	(void)test;
	replica_init_latest(&replica);
	set_rule(ann, STATE_MAY_ALL, 0);
	set_rule(bob, STATE_MAY_LOCK, 0);
	assert_int_equal(acquire(ann, "lock", 1), LOCKD_OK);
	assert_int_equal(acquire(bob, "lock", 2), LOCKD_QUEUED);
	set_rule(bob, STATE_MAY_SEE, 0);
	assert_int_equal(by_token(ann, COMMAND__LEASE__ACTION__RELEASE, "lock"), LOCKD_OK);
	assert_int_equal(replica_only(&replica, STATE_RESOLVED)->status, LOCKD_DENIED);
	assert_int_equal(state_get_counts(replica.state).sessions, 0);
	replica_deinit(&replica);
}

static void test_named_lease__is_not_renewable_after_a_forced_recovery(void **test) {
	struct state_session session;

	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(acquire(NULL, "lock", 1), LOCKD_OK);
	state_raise_epoch(replica.state, REPLICA_EPOCH + 1);
	assert_true(state_get_session(replica.state, replica_holder(&replica, "lock"), &session));
	assert_false(session.renewable);
	assert_int_equal(by_token(NULL, COMMAND__LEASE__ACTION__RELEASE, "lock"), LOCKD_OK);
	replica_deinit(&replica);
}

static void test_named_lease__malformed_commands_change_nothing(void **test) {
	struct script script;

	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(acquire(NULL, "{slot}a", 1), LOCKD_OK);
	assert_int_equal(acquire(NULL, "{slot}b", 1), LOCKD_MISMATCH);
	assert_int_equal(acquire(NULL, "", 2), LOCKD_INVALID);
	script_acquire_lease(&script, "lock", 2);
	script.body.lease.nonce.len--;
	assert_int_equal(run(&script, NULL), LOCKD_INVALID);
	script_acquire_lease(&script, "lock", 2);
	script.body.lease.queue_ttl_ms = 0;
	assert_int_equal(run(&script, NULL), LOCKD_INVALID);
	assert_int_equal(state_get_counts(replica.state).sessions, 1);
	replica_deinit(&replica);
}

static int acquire_permits(const char *principal, uint8_t id, uint32_t permits, uint32_t of) {
	struct script script;

	script_acquire_lease(&script, "lock", id);
	script.body.lease.permits = permits;
	script.body.lease.of = of;
	return run(&script, principal);
}

static int by_holder(const char *principal, Command__Lease__Action action, uint8_t id) {
	uint8_t nonce[LIMIT_NONCE_BYTES];
	struct script script;

	memset(nonce, id, sizeof nonce);
	script_lease(&script, action, "lock")->token = replica_token(&replica, "lock");
	script.body.lease.holder = (ProtobufCBinaryData){sizeof nonce, nonce};
	return run(&script, principal);
}

static void test_named_lease__version_11_rejects_the_fields_of_version_12(void **test) {
	struct script script;
	uint8_t *bytes;
	size_t n;

	(void)test;
	replica_init(&replica);
	script_version(&script, replica.term, STATE_MACHINE_VERSION_UPDATES);
	replica_apply(&replica, &script, 1);
	for (int has_holder = 0; has_holder < 2; has_holder++) {
		script_acquire_lease(&script, "lock", 1);
		if (has_holder)
			script.body.lease.holder = script.body.lease.nonce;
		else
			script.body.lease.of = 2;
		bytes = script_pack(&script, 1, &n);
		assert_int_equal(state_apply(replica.state, replica.index + 1, replica.term, bytes, n,
					     &replica.outcomes, &replica.n),
				 -ENOTSUP);
		free(bytes);
	}
	replica_deinit(&replica);
}

static void test_named_lease__shared_token_gives_no_right_over_other_holders(void **test) {
	struct replica copy;

	(void)test;
	replica_init_latest(&replica);
	set_rule(ann, STATE_MAY_ALL, 0);
	set_rule(bob, STATE_MAY_LOCK, 0);
	assert_int_equal(acquire_permits(ann, 1, 1, STATE_OF_MANY), LOCKD_OK);
	assert_int_equal(acquire_permits(bob, 2, 1, STATE_OF_MANY), LOCKD_OK);
	replica_copy(&replica, REPLICA_CHOOSE_IDS, &copy);
	replica_deinit(&copy);
	assert_int_equal(by_token(ann, COMMAND__LEASE__ACTION__RELEASE, "lock"), LOCKD_NOT_HOLDER);
	assert_int_equal(by_holder(bob, COMMAND__LEASE__ACTION__RELEASE, 1), LOCKD_DENIED);
	assert_int_equal(by_holder(bob, COMMAND__LEASE__ACTION__RELEASE, 2), LOCKD_OK);
	assert_int_equal(by_holder(ann, COMMAND__LEASE__ACTION__RENEW, 1), LOCKD_OK);
	replica_deinit(&replica);
}

static void test_named_lease__permits_that_fit_do_not_count_as_a_waiter(void **test) {
	struct script script;

	(void)test;
	replica_init_latest(&replica);
	script_rule(&script, ann, "", ann, STATE_MAY_ALL);
	script.rule.waiters = 1;
	assert_int_equal(replica_request(&replica, &script), LOCKD_OK);
	assert_int_equal(acquire(ann, "other", 8), LOCKD_OK);
	assert_int_equal(acquire(ann, "other", 9), LOCKD_QUEUED);
	assert_int_equal(acquire_permits(ann, 1, 1, 2), LOCKD_OK);
	assert_int_equal(acquire_permits(ann, 2, 1, 2), LOCKD_OK);
	assert_int_equal(acquire_permits(ann, 3, 1, 2), LOCKD_LIMIT);
	replica_deinit(&replica);
}

static void test_named_lease__permits_keep_their_value_and_have_a_lock_delay(void **test) {
	(void)test;
	replica_init_latest(&replica);
	assert_int_equal(acquire_permits(NULL, 1, 3, 2), LOCKD_INVALID);
	assert_int_equal(acquire_permits(NULL, 1, 1, 2), LOCKD_OK);
	assert_int_equal(update(holder().ttl_version, 0, "new"), LOCKD_INVALID);
	assert_int_equal(acquire_permits(NULL, 2, 1, 2), LOCKD_OK);
	replica_expire(&replica, replica_holder(&replica, "lock"));
	assert_true(is_in_cooldown());
	assert_int_equal(by_token(NULL, COMMAND__LEASE__ACTION__RENEW, "lock"), LOCKD_OK);
	assert_int_equal(acquire_permits(NULL, 3, 1, 2), LOCKD_QUEUED);
	assert_int_equal(acquire_permits(NULL, 3, 2, 2), LOCKD_MISMATCH);
	replica_deinit(&replica);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_named_lease__needs_version_10),
		cmocka_unit_test(test_named_lease__full_ttl_and_lock_delay_start_when_the_caller_is_told),
		cmocka_unit_test(test_named_lease__version_10_rejects_the_fields_of_version_11),
		cmocka_unit_test(test_named_lease__records_only_the_ttl_of_a_claimed_grant),
		cmocka_unit_test(test_named_lease__only_the_sole_claimant_can_abandon_it),
		cmocka_unit_test(test_named_lease__delayed_update_does_not_undo_a_renewal),
		cmocka_unit_test(test_named_lease__repeated_acquire_does_not_undo_an_update),
		cmocka_unit_test(test_named_lease__new_value_keeps_the_token),
		cmocka_unit_test(test_named_lease__is_separate_from_sessions),
		cmocka_unit_test(test_named_lease__belongs_to_its_principal),
		cmocka_unit_test(test_named_lease__ends_when_its_waiter_is_denied),
		cmocka_unit_test(test_named_lease__is_not_renewable_after_a_forced_recovery),
		cmocka_unit_test(test_named_lease__malformed_commands_change_nothing),
		cmocka_unit_test(test_named_lease__version_11_rejects_the_fields_of_version_12),
		cmocka_unit_test(test_named_lease__shared_token_gives_no_right_over_other_holders),
		cmocka_unit_test(test_named_lease__permits_that_fit_do_not_count_as_a_waiter),
		cmocka_unit_test(test_named_lease__permits_keep_their_value_and_have_a_lock_delay),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
