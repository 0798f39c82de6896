/* SPDX-License-Identifier: Apache-2.0 */
/* How the client retries a request that a leader has refused. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/admin.h>
#include <lockd/groups.h>
#include <lockd/lease.h>

enum { TOKEN = 1, TIMEOUT_MS = 5000 };

static void ignore_result(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	(void)user;
	(void)status;
	(void)lease;
}

/* The refused request follows its slot to a group that has no request in flight. If the window of that group shrank to
 * its number of requests, the client would never send to it again. */
static void test_reply_dispatch__busy_after_a_move_leaves_the_new_group_usable(void **unused) {
	struct lockd_client *client = virtual_begin(0);

	(void)unused;
	virtual_cluster.n_groups = 2;
	virtual_cluster.leaders[1] = virtual_cluster.leaders[0];
	assert_int_equal(lockd_lease_release(client, "lock", TOKEN, 0, TIMEOUT_MS), LOCKD_OK);

	/* BUSY shrinks a window only if it has several requests. */
	for (int i = 0; i < 2; i++)
		assert_int_equal(lockd_lease_release_async(client, "lock", TOKEN, 0, TIMEOUT_MS, ignore_result, NULL),
				 LOCKD_OK);
	virtual_cluster.moved_slot = lockd_slot_of("lock");
	virtual_cluster.moved_to = lockd_group_of(client, "lock") == 1 ? 2 : 1;
	virtual_cluster.refusals = 1;
	virtual_run(client, 100);
	assert_int_equal(virtual_cluster.refusals, 0);
	assert_int_equal(lockd_group_of(client, "lock"), virtual_cluster.moved_to);

	assert_int_equal(lockd_lease_release(client, "lock", TOKEN, 0, TIMEOUT_MS), LOCKD_OK);
	lockd_close(client);
}

static bool deny(const Client__Request *request, Client__Reply *reply) {
	(void)request;
	reply->status = LOCKD_DENIED;
	return true;
}

static bool lose_result_then_deny(const Client__Request *request, Client__Reply *reply) {
	(void)request;
	reply->status = LOCKD_LEADER_CHANGED;
	virtual_cluster.answer_lease = deny;
	return true;
}

/* An owner without the permission can release its lease, but only once. DENIED would claim that the call had no effect. */
static void test_reply_dispatch__a_denied_retransmission_has_an_unknown_outcome(void **unused) {
	struct lockd_client *client = virtual_begin(0);

	(void)unused;
	virtual_cluster.answer_lease = lose_result_then_deny;
	assert_int_equal(lockd_lease_release(client, "lock", TOKEN, 0, TIMEOUT_MS), LOCKD_DEADLINE);
	assert_int_equal(lockd_lease_release(client, "lock", TOKEN, 0, TIMEOUT_MS), LOCKD_DENIED);
	lockd_close(client);
}

static enum lockd_status lose_one_result_then_deny_twice(void) {
	static unsigned replies;

	return replies++ % 3 == 0 ? LOCKD_LEADER_CHANGED : LOCKD_DENIED;
}

static void test_reply_dispatch__a_resent_admin_operation_has_an_unknown_outcome(void **unused) {
	const struct lockd_order revocation = {
		.size = sizeof revocation, .kind = LOCKD_ORDER_REVOKE, .name = "lock", .token = TOKEN};
	const struct lockd_member_change change = {.kind = LOCKD_MEMBER_SAME, .node = 1, .set_priority = 1};
	struct lockd_client *client = virtual_begin(0);

	(void)unused;
	virtual_cluster.answer_command = lose_one_result_then_deny_twice;
	assert_int_equal(lockd_give_order(client, &revocation, TIMEOUT_MS), LOCKD_DEADLINE);
	assert_int_equal(lockd_give_order(client, &revocation, TIMEOUT_MS), LOCKD_DENIED);
	assert_int_equal(lockd_change_members(client, &change, 1, TIMEOUT_MS), LOCKD_DEADLINE);
	assert_int_equal(lockd_change_members(client, &change, 1, TIMEOUT_MS), LOCKD_DENIED);
	lockd_close(client);
}

static bool refuse_with_cause(const Client__Request *request, Client__Reply *reply) {
	(void)request;
	reply->status = LOCKD_BUSY;
	reply->text = (ProtobufCBinaryData){sizeof "restarted" - 1, (uint8_t *)"restarted"};
	return true;
}

static void test_reply_dispatch__busy_with_a_cause_is_not_called_an_overload(void **unused) {
	struct lockd_client *client = virtual_begin_direct(0);
	char error[200];

	(void)unused;
	virtual_cluster.answer_lease = refuse_with_cause;
	assert_int_not_equal(lockd_lease_release(client, "lock", TOKEN, 0, TIMEOUT_MS), LOCKD_OK);
	lockd_last_error(client, error, sizeof error);
	assert_string_equal(error, "restarted");
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_reply_dispatch__busy_after_a_move_leaves_the_new_group_usable),
		cmocka_unit_test(test_reply_dispatch__a_denied_retransmission_has_an_unknown_outcome),
		cmocka_unit_test(test_reply_dispatch__a_resent_admin_operation_has_an_unknown_outcome),
		cmocka_unit_test(test_reply_dispatch__busy_with_a_cause_is_not_called_an_overload),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
