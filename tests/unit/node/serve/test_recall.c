/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/lock_request_senders.h"

static void expect_recall(struct cluster *cluster, node_connection connection, uint64_t id, uint64_t sequence) {
	Client__Event *event = cluster_take_event(cluster, connection, id);

	assert_non_null(event);
	assert_int_equal(event->kind, CLIENT__EVENT__KIND__RECALLED);
	assert_int_equal(event->sequence, sequence);
	client__event__free_unpacked(event, NULL);
}

static void test_recall__notifies_the_holder_of_a_cached_lock(void **unused) {
	Command__Take take = COMMAND__TAKE__INIT;
	struct cluster cluster;
	uint64_t keeper, other;

	(void)unused;
	keeper = lock_request_setup(&cluster, 1);
	other = cluster_open(&cluster, 1, 5, "other", 60000);
	take.keep = true;
	lock_request_acquire(&cluster, 1, 5, 1, keeper, 1, "lock", &take);
	lock_request_subscribe(&cluster, 1, 5, 2, keeper);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, 5, 1), LOCKD_OK);
	assert_int_equal(cluster_take_status(&cluster, 5, 2), LOCKD_OK);
	assert_null(cluster_take_event(&cluster, 5, 2));

	cluster_send_acquire(&cluster, 1, 5, 3, other, 1, "lock", 9000);
	cluster_settle(&cluster);
	expect_recall(&cluster, 5, 2, 1);
	lock_request_release(&cluster, 1, 5, 4, keeper, 2, 1, 0);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, 5, 3), LOCKD_OK);
	cluster_deinit(&cluster);
}

/* A recall is delivered even if it preceded the subscription or a leader change. */
static void test_recall__starts_with_outstanding_recalls(void **unused) {
	Command__Take take = COMMAND__TAKE__INIT;
	struct cluster cluster;
	uint32_t old, leader;
	uint64_t keeper;

	(void)unused;
	keeper = lock_request_setup(&cluster, 3);
	old = cluster_leader(&cluster);
	take.keep = true;
	lock_request_acquire(&cluster, old, 5, 1, keeper, 1, "lock", &take);
	cluster_send_acquire(&cluster, old, 5, 2, cluster_open(&cluster, old, 5, "other", 60000), 1, "lock", 60000);
	cluster_settle(&cluster);
	lock_request_subscribe(&cluster, old, 5, 3, keeper);
	cluster_settle(&cluster);
	expect_recall(&cluster, 5, 3, 1);

	assert_int_equal(cluster_take_status(&cluster, 5, 3), LOCKD_OK);
	cluster_node(&cluster, old)->cut = true;
	leader = cluster_await_leader(&cluster, old);
	assert_int_equal(cluster_take_status(&cluster, 5, 3), LOCKD_NOT_LEADER);
	cluster_hello(&cluster, leader, 6);
	lock_request_subscribe(&cluster, leader, 6, 1, keeper);
	cluster_settle(&cluster);
	expect_recall(&cluster, 6, 1, 1);
	cluster_deinit(&cluster);
}

static void test_recall__refuses_an_expired_session(void **unused) {
	struct cluster cluster;
	uint64_t session;

	(void)unused;
	session = lock_request_setup(&cluster, 1);
	lock_request_subscribe(&cluster, 1, 5, 1, session + 1);
	cluster_settle(&cluster);
	assert_int_equal(cluster_take_status(&cluster, 5, 1), LOCKD_SESSION_EXPIRED);
	cluster_deinit(&cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_recall__notifies_the_holder_of_a_cached_lock),
		cmocka_unit_test(test_recall__starts_with_outstanding_recalls),
		cmocka_unit_test(test_recall__refuses_an_expired_session),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
