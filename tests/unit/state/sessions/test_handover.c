/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/state/harness/replica.h"

#include <sha2.h>
#include <string.h>

struct two {
	struct replica replica;
	state_session_id a, b;
	uint8_t digest[SHA256_DIGEST_LENGTH], nonce[16];
};

/* Session a holds a lock for which b waits, and has enabled handover with the secret "secret". */
static void two_init(struct two *two) {
	struct script script;
	SHA2_CTX context;

	SHA256Init(&context);
	SHA256Update(&context, (const uint8_t *)"secret", 6);
	SHA256Final(two->digest, &context);
	memset(two->nonce, 9, sizeof(two->nonce));
	replica_init_latest(&two->replica);
	two->a = replica_open(&two->replica, 1);
	two->b = replica_open(&two->replica, 2);
	assert_int_equal(replica_acquire(&two->replica, two->a, 5, "lock", 0), LOCKD_OK);
	assert_int_equal(replica_acquire(&two->replica, two->b, 1, "lock", 900), LOCKD_QUEUED);
	script_entrust(&script, two->a, 6, two->digest, 8000);
	assert_int_equal(replica_request(&two->replica, &script), LOCKD_OK);
}

static int inherit(struct two *two, const char *secret) {
	struct script script;

	script_inherit(&script, two->nonce, two->a, secret);
	return replica_request(&two->replica, &script);
}

static void linger(struct two *two, uint32_t quarters) {
	struct script script;

	script_linger(&script, two->replica.term, two->a, quarters);
	replica_apply(&two->replica, &script, 1);
}

static void test_handover__takes_over_once_the_lease_is_over(void **test) {
	struct state_session session;
	struct two t;
	uint64_t token;
	state_session_id heir;

	(void)test;
	two_init(&t);
	token = replica_token(&t.replica, "lock");
	assert_int_equal(inherit(&t, "secret"), LOCKD_HELD);
	replica_expire(&t.replica, t.a);
	assert_int_equal(replica_only(&t.replica, STATE_DETACHED)->wait_ms, 8000);
	assert_int_equal(inherit(&t, "guess"), LOCKD_NOT_HOLDER);
	assert_int_equal(inherit(&t, "secret"), LOCKD_OK);
	heir = replica_only(&t.replica, STATE_OPENED)->session;
	assert_int_equal(replica_holder(&t.replica, "lock"), heir);
	assert_int_equal(replica_token(&t.replica, "lock"), token);
	assert_false(state_get_session(t.replica.state, t.a, &session));
	assert_true(state_get_session(t.replica.state, heir, &session));
	assert_int_equal(session.floor, 6);
	/* A retry, as after a lost reply, returns the same session. */
	assert_int_equal(inherit(&t, "secret"), LOCKD_OK);
	assert_int_equal(replica_only(&t.replica, STATE_ANSWERED)->session, heir);
	replica_deinit(&t.replica);
}

static void test_handover__that_does_not_come_leaves_the_lock_to_others(void **test) {
	struct two t;

	(void)test;
	two_init(&t);
	replica_expire(&t.replica, t.a);
	linger(&t, 3);
	assert_int_equal(replica_holder(&t.replica, "lock"), t.a);
	linger(&t, 4);
	replica_resolved(&t.replica, t.b, 1, LOCKD_OK);
	assert_int_equal(inherit(&t, "secret"), LOCKD_SESSION_EXPIRED);
	replica_deinit(&t.replica);
}

/* The leader may have proposed these Late and Expire commands before it knew that the session was detached. */
static void test_handover__keeps_its_time_whatever_was_said_of_the_lease(void **test) {
	struct state_session session;
	struct script script;
	uint32_t quarters = 3;
	struct two t;

	(void)test;
	two_init(&t);
	script_detach(&script, t.a, 7);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	script_late(&script, t.replica.term, &t.a, &quarters, 1);
	replica_apply(&t.replica, &script, 1);
	replica_expire(&t.replica, t.a);
	assert_true(state_get_session(t.replica.state, t.a, &session));
	assert_int_equal(session.quarters, 0);
	assert_int_equal(inherit(&t, "secret"), LOCKD_OK);
	replica_deinit(&t.replica);
}

static void test_handover__gets_nothing_of_an_evicted_session(void **test) {
	struct script script;
	struct two t;

	(void)test;
	two_init(&t);
	script_order(&script, COMMAND__ORDER__KIND__EVICT, "", 0, t.a);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	replica_expire(&t.replica, t.a);
	replica_resolved(&t.replica, t.b, 1, LOCKD_OK);
	replica_deinit(&t.replica);
}

/* Each attempt has its own nonce. */
static void script_attempt(struct two *two, struct script *script, Command__Inherit__Scope scope) {
	two->nonce[0]++;
	script_inherit(script, two->nonce, two->a, "secret");
	script->body.inherit.scope = scope;
}

static int attempt(struct two *two) {
	struct script script;

	script_attempt(two, &script, COMMAND__INHERIT__SCOPE__SESSION);
	return replica_request(&two->replica, &script);
}

static void confirm(struct two *two, state_session_id session, uint64_t sequence) {
	struct script script;

	script_entrust(&script, session, sequence, two->digest, 0);
	script.command.entrust->digest.len = 0;
	script.command.entrust->confirm = true;
	assert_int_equal(replica_request(&two->replica, &script), LOCKD_OK);
}

static void test_handover__can_be_repeated_until_it_is_confirmed(void **test) {
	state_session_id successor;
	struct two t;

	(void)test;
	two_init(&t);
	confirm(&t, t.a, 7); /* has no effect on a secret that the program has set */
	for (int i = 0; i < 3; i++) {
		assert_int_equal(attempt(&t), LOCKD_HELD);
		replica_expire(&t.replica, replica_holder(&t.replica, "lock"));
		assert_int_equal(replica_only(&t.replica, STATE_DETACHED)->wait_ms, 8000);
		assert_int_equal(attempt(&t), LOCKD_OK);
		successor = replica_only(&t.replica, STATE_OPENED)->session;
		assert_int_equal(replica_holder(&t.replica, "lock"), successor);
	}
	confirm(&t, successor, 6);
	assert_int_equal(attempt(&t), LOCKD_NOT_FOUND);
	replica_expire(&t.replica, successor);
	assert_int_equal(replica_holder(&t.replica, "lock"), t.b);
	replica_deinit(&t.replica);
}

static int attempt_subsession(struct two *two, state_session_id parent, uint32_t inherited) {
	struct script script;

	script_attempt(two, &script, COMMAND__INHERIT__SCOPE__SUBSESSION);
	script.heir.parent = parent;
	script.body.inherit.inherited = inherited;
	return replica_request(&two->replica, &script);
}

static void test_handover__finds_subsessions(void **test) {
	state_session_id subsession;
	struct script script;
	struct two t;

	(void)test;
	two_init(&t);
	assert_int_equal(attempt_subsession(&t, t.b, 0), LOCKD_NOT_FOUND);
	script_open(&script, t.nonce, 10000);
	script.body.open.parent = t.a;
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	subsession = replica_only(&t.replica, STATE_OPENED)->session;
	assert_int_equal(replica_acquire(&t.replica, subsession, 1, "other", 0), LOCKD_OK);
	script_entrust(&script, subsession, 2, t.digest, 8000);
	assert_int_equal(replica_request(&t.replica, &script), LOCKD_OK);
	assert_int_equal(attempt_subsession(&t, t.b, 0), LOCKD_HELD);
	replica_expire(&t.replica, subsession);
	assert_int_equal(attempt_subsession(&t, t.b, 0), LOCKD_OK);
	assert_int_equal(attempt_subsession(&t, t.b, 1), LOCKD_NOT_FOUND);

	/* A client that missed the reply must wait, and so must another client. */
	assert_int_equal(attempt_subsession(&t, t.b, 0), LOCKD_HELD);
	assert_int_equal(attempt_subsession(&t, t.b + 1, 1), LOCKD_HELD);
	replica_expire(&t.replica, replica_holder(&t.replica, "other"));
	assert_int_equal(attempt_subsession(&t, t.b + 1, 0), LOCKD_OK);
	assert_int_equal(replica_holder(&t.replica, "other"), replica_only(&t.replica, STATE_OPENED)->session);
	replica_deinit(&t.replica);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_handover__takes_over_once_the_lease_is_over),
		cmocka_unit_test(test_handover__that_does_not_come_leaves_the_lock_to_others),
		cmocka_unit_test(test_handover__keeps_its_time_whatever_was_said_of_the_lease),
		cmocka_unit_test(test_handover__gets_nothing_of_an_evicted_session),
		cmocka_unit_test(test_handover__can_be_repeated_until_it_is_confirmed),
		cmocka_unit_test(test_handover__finds_subsessions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
