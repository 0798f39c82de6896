/* SPDX-License-Identifier: Apache-2.0 */
/* Connections that carry only reads and status requests. Node 1 leads, and time is virtual. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SEEDS = 12, TIMEOUT_MS = 2000, POLL_MS = 250 };

static struct lockd_client *client;

static bool is_proxied(uint32_t node) {
	return lockd__node_find(&client->transport, node)->connection->toward;
}

/* Returns the number of nodes that respond. */
static unsigned poll_nodes(void) {
	struct lockd_node_list *list = NULL;
	unsigned n = 0;

	if (lockd_nodes(client, TIMEOUT_MS, &list) != LOCKD_OK)
		return 0;
	for (size_t i = 0; i < list->n; i++)
		n += list->nodes[i].status == LOCKD_OK;
	lockd_node_list_free(list);
	return n;
}

static void poll_repeatedly(int times) {
	for (int i = 0; i < times; i++) {
		(void)poll_nodes();
		virtual_run(client, POLL_MS);
	}
}

/* Node 0 stands for any. */
static enum lockd_status read_from(uint32_t node, int timeout_ms) {
	const struct lockd_read read = {.level = LOCKD_READ_STALE, .node = node};
	struct lockd_lock_list *list = NULL;
	enum lockd_status status = lockd_list(client, "", &read, timeout_ms, &list);

	lockd_lock_list_free(list);
	return status;
}

static void begin(unsigned seed) {
	client = virtual_begin_direct(seed);
	assert_int_equal(poll_nodes(), 3);
}

/* The last direct attempt may have failed only because the node had not started yet. */
static void test_follower_links__a_restarted_node_does_not_stay_proxied(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < SEEDS; seed++) {
		begin(seed);
		virtual_cluster.states[3] = VIRTUAL_STOPPED;
		virtual_run(client, 3000);
		virtual_cluster.states[3] = VIRTUAL_UP;
		virtual_cluster.unreachable[3] = true;
		assert_int_equal(poll_nodes(), 3);
		assert_true(is_proxied(3));
		virtual_cluster.unreachable[3] = false;
		virtual_run(client, 300);
		assert_false(is_proxied(3));
		lockd_close(client);
	}
}

/* Returns the node that proxies the connection to node 3. */
static uint32_t begin_proxied(unsigned seed) {
	client = virtual_begin_direct(seed);
	virtual_cluster.unreachable[3] = true;
	assert_int_equal(poll_nodes(), 3);
	assert_true(is_proxied(3));
	return virtual_cluster.proxy_requests[1] > 0 ? 1 : 2;
}

static void test_follower_links__a_pending_read_moves_to_the_direct_connection(void **unused) {
	(void)unused;
	virtual_cluster.states[begin_proxied(1)] = VIRTUAL_VANISHED;
	virtual_cluster.unreachable[3] = false;
	assert_int_equal(read_from(3, 20000), LOCKD_OK);
	assert_int_equal(virtual_cluster.last_reader, 3);
	assert_false(is_proxied(3));
	lockd_close(client);
}

static void test_follower_links__another_proxy_replaces_one_that_hangs(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < SEEDS; seed++) {
		virtual_cluster.states[begin_proxied(seed)] = VIRTUAL_VANISHED;
		poll_repeatedly(2);
		assert_int_equal(poll_nodes(), 2);
		lockd_close(client);
	}
}

static void test_follower_links__polls_replace_a_silent_connection(void **unused) {
	(void)unused;
	begin(1);
	virtual_silence(3);
	poll_repeatedly(2);
	assert_int_equal(poll_nodes(), 3);
	lockd_close(client);
}

static void test_follower_links__reads_from_one_node_replace_a_silent_connection(void **unused) {
	(void)unused;
	begin(1);
	virtual_silence(3);
	for (int i = 0; i < 2; i++)
		assert_int_equal(read_from(3, TIMEOUT_MS), LOCKD_DEADLINE);
	assert_int_equal(read_from(3, TIMEOUT_MS), LOCKD_OK);
	lockd_close(client);
}

static void test_follower_links__reads_from_any_node_avoid_one_that_hangs(void **unused) {
	unsigned delayed = 0;

	(void)unused;
	begin(1);
	virtual_cluster.states[3] = VIRTUAL_VANISHED;
	for (int i = 0; i < 20; i++) {
		int64_t begun_us = lockd__clock_us();

		assert_int_equal(read_from(0, TIMEOUT_MS), LOCKD_OK);
		delayed += lockd__clock_us() - begun_us > 100000;
	}
	assert_int_equal(delayed, 2);
	lockd_close(client);
}

static void test_follower_links__short_timeouts_keep_a_working_connection(void **unused) {
	int64_t connected_us;

	(void)unused;
	begin(1);
	connected_us = lockd__node_find(&client->transport, 3)->connection->phase_us;
	for (int i = 0; i < 10; i++) {
		virtual_cluster.unreachable[3] = true;
		for (int k = 0; k < 8; k++)
			assert_int_equal(read_from(3, 100), LOCKD_DEADLINE);
		virtual_cluster.unreachable[3] = false;
		assert_int_equal(read_from(3, 100), LOCKD_OK);
	}
	assert_int_equal(lockd__node_find(&client->transport, 3)->connection->phase_us, connected_us);
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_follower_links__a_restarted_node_does_not_stay_proxied),
		cmocka_unit_test(test_follower_links__a_pending_read_moves_to_the_direct_connection),
		cmocka_unit_test(test_follower_links__another_proxy_replaces_one_that_hangs),
		cmocka_unit_test(test_follower_links__polls_replace_a_silent_connection),
		cmocka_unit_test(test_follower_links__reads_from_one_node_replace_a_silent_connection),
		cmocka_unit_test(test_follower_links__reads_from_any_node_avoid_one_that_hangs),
		cmocka_unit_test(test_follower_links__short_timeouts_keep_a_working_connection),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
