/* SPDX-License-Identifier: Apache-2.0 */
/* Session handover: the leader promises time only to the client whose session cannot be inherited. */
#include "tests/unit/node/harness/two_group_cluster.h"

#include "api/slot.h"

enum { TTL_MS = 10000, LINGER_MS = 60000 };

static struct test_session predecessor;

static int start(void **unused) {
	(void)unused;
	two_groups_begin();
	assert_int_equal(open_session(1, TTL_MS, 0, &predecessor), LOCKD_OK);
	assert_int_equal(acquire(&predecessor, name_in(1, 0), NULL, (Command__Take){0}), LOCKD_OK);
	enable_handover(&predecessor, LINGER_MS);
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	two_groups_end();
	return 0;
}

static void advance_ms(raft_usec ms) {
	cluster_advance(&cluster, ms * CLUSTER_MS);
}

/* Each successor has one nonce. */
static int inherit_as(uint8_t successor) {
	Command__Inherit inherit = COMMAND__INHERIT__INIT;
	Command__Open open = COMMAND__OPEN__INIT;
	uint8_t nonce[LIMIT_NONCE_BYTES] = {[LIMIT_NONCE_BYTES - 1] = successor};

	slot_mark_nonce(nonce);
	open.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	open.ttl_ms = TTL_MS;
	inherit.open = &open;
	inherit.from = predecessor.id;
	inherit.secret = cluster_bytes("s");
	inherit.scope = COMMAND__INHERIT__SCOPE__SESSION;
	return send_request(1, &(Client__Request){.body_case = CLIENT__REQUEST__BODY_INHERIT, .inherit = &inherit});
}

static void test_successor__expired_predecessor_is_not_renewed(void **unused) {
	(void)unused;
	assert_int_equal(renew_session(&predecessor), LOCKD_OK);
	advance_ms(TTL_MS + 1);
	assert_int_equal(renew_session(&predecessor), LOCKD_SESSION_EXPIRED);
	cluster_restart(&cluster, leader_of(1));
	advance_ms(TTL_MS);
	assert_int_equal(renew_session(&predecessor), LOCKD_SESSION_EXPIRED);
	assert_int_equal(inherit_as(1), LOCKD_OK);
}

/* The first reply was lost, so the client counts from its second request. */
static void test_successor__retry_gets_the_whole_ttl(void **unused) {
	(void)unused;
	detach(&predecessor);
	assert_int_equal(inherit_as(1), LOCKD_OK);
	advance_ms(TTL_MS - 100);
	assert_int_equal(inherit_as(1), LOCKD_OK);
	assert_int_equal(reply->ttl_ms, TTL_MS);
	advance_ms(TTL_MS - 1);
	assert_int_equal(inherit_as(2), LOCKD_HELD);
	advance_ms(2);
	assert_int_equal(inherit_as(2), LOCKD_OK);
}

static void test_successor__retry_after_its_expiry_is_refused(void **unused) {
	(void)unused;
	detach(&predecessor);
	assert_int_equal(inherit_as(1), LOCKD_OK);
	advance_ms(TTL_MS + 1);
	assert_int_equal(inherit_as(1), LOCKD_SESSION_EXPIRED);
	assert_int_equal(inherit_as(2), LOCKD_OK);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_successor__expired_predecessor_is_not_renewed, start, halt),
		cmocka_unit_test_setup_teardown(test_successor__retry_gets_the_whole_ttl, start, halt),
		cmocka_unit_test_setup_teardown(test_successor__retry_after_its_expiry_is_refused, start, halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
