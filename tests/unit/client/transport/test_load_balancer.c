/* SPDX-License-Identifier: Apache-2.0 */
/* A client whose only usable address is a load balancer keeps its session. Each test runs with many seeds, half of them
 * with three groups. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>

enum { SEEDS = 30, ROUNDS = 6, ELECTION_MS = 300, SHORT_TTL_MS = 3000, DEFAULT_TTL_MS = 10000 };

static struct lockd_client *client;
static struct lockd_session *session;
static unsigned seed;

static void begin(uint32_t ttl_ms) {
	const struct lockd_session_options options = {.ttl_ms = ttl_ms};
	struct lockd_grant grant;
	char name[16];

	client = virtual_begin(seed);
	virtual_cluster.n_groups = seed % 2 ? 3 : 1;
	virtual_cluster.advertises_balancer = seed % 3 == 0;
	for (uint32_t i = 0; i < virtual_cluster.n_groups; i++)
		virtual_cluster.leaders[i] = 1 + virtual_random(VIRTUAL_NODES);
	assert_int_equal(lockd_session_open(client, &options, 5000, &session), LOCKD_OK);
	for (int i = 0; i < 10; i++) { /* enough names to use every group */
		(void)snprintf(name, sizeof name, "lock%d", i);
		assert_int_equal(lockd_acquire(session, name, NULL, LOCKD_TRY, 5000, &grant), LOCKD_OK);
	}
}

static void run_and_check(uint32_t ttl_ms) {
	virtual_run(client, (int)(ttl_ms + virtual_random(ttl_ms)));
	if (lockd_session_get_state(session) == LOCKD_EXPIRED)
		fail_msg("seed %u: the session expired", seed);
}

static uint32_t other_node(uint32_t node) {
	return 1 + (node + virtual_random(VIRTUAL_NODES - 1)) % VIRTUAL_NODES;
}

static void replace_leader(uint32_t node) {
	for (uint32_t i = 0; i < virtual_cluster.n_groups; i++)
		if (virtual_cluster.leaders[i] == node)
			virtual_cluster.leaders[i] = other_node(node);
}

static void transfer_repeatedly(int idle_ms, uint32_t ttl_ms) {
	for (seed = 0; seed < SEEDS; seed++) {
		begin(ttl_ms);
		virtual_cluster.idle_ms = idle_ms;
		for (int i = 0; i < ROUNDS; i++) {
			replace_leader(virtual_cluster.leaders[0]);
			run_and_check(ttl_ms);
		}
		lockd_close(client);
	}
}

static void test_load_balancer__follows_leader_transfers(void **test) {
	(void)test;
	transfer_repeatedly(0, SHORT_TTL_MS);
}

static void test_load_balancer__survives_the_closing_of_idle_connections(void **test) {
	(void)test;
	transfer_repeatedly(1500, SHORT_TTL_MS);
	transfer_repeatedly(2000, DEFAULT_TTL_MS); /* the leader's connection is also closed between keep-alives */
}

/* Each node fails in turn. The balancer stops picking it after `ejection_ms`; 0: never. */
static void fail_repeatedly(enum virtual_state failure, int ejection_ms, uint32_t ttl_ms) {
	for (seed = 0; seed < SEEDS; seed++) {
		begin(ttl_ms);
		for (uint32_t i = 0; i < ROUNDS; i++) {
			uint32_t node = 1 + i % VIRTUAL_NODES;

			virtual_cluster.states[node] = failure;
			virtual_run(client, ELECTION_MS);
			replace_leader(node);
			virtual_run(client, ejection_ms);
			virtual_cluster.ejected[node] = ejection_ms > 0;
			run_and_check(ttl_ms);
			virtual_cluster.states[node] = VIRTUAL_UP;
			virtual_cluster.ejected[node] = false;
			run_and_check(ttl_ms);
		}
		lockd_close(client);
	}
}

static void test_load_balancer__survives_a_rolling_restart(void **test) {
	(void)test;
	fail_repeatedly(VIRTUAL_STOPPED, 300, SHORT_TTL_MS);
	fail_repeatedly(VIRTUAL_STOPPED, 0, DEFAULT_TTL_MS);
}

static void test_load_balancer__abandons_a_node_that_vanishes(void **test) {
	(void)test;
	fail_repeatedly(VIRTUAL_VANISHED, 3000, DEFAULT_TTL_MS);
}

static void test_load_balancer__finds_the_leader_from_an_isolated_node(void **test) {
	(void)test;
	fail_repeatedly(VIRTUAL_ISOLATED, 3000, DEFAULT_TTL_MS);
}

/* Such a node cannot name the members, so only a new connection to the balancer leads to them. */
static void test_load_balancer__leaves_a_node_that_has_not_joined(void **test) {
	(void)test;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.states[3] = VIRTUAL_BLANK;
		assert_int_equal(lockd_session_open(client, NULL, 5000, &session), LOCKD_OK);
		lockd_close(client);
	}
}

static void test_load_balancer__reads_from_the_requested_node(void **test) {
	struct lockd_lock_list *list;

	(void)test;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(DEFAULT_TTL_MS);
		for (int i = 0; i < 5 * ROUNDS; i++) {
			const struct lockd_read read = {.node = 1 + virtual_random(VIRTUAL_NODES)};

			virtual_cut(client);
			assert_int_equal(lockd_list(client, NULL, &read, 5000, &list), LOCKD_OK);
			assert_int_equal(virtual_cluster.last_reader, read.node);
			lockd_lock_list_free(list);
			virtual_run(client, 1000);
		}
		lockd_close(client);
	}
}

static void balance_only_to(uint32_t backend) {
	for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.ejected[node] = node != backend;
}

/* Only a failure of the proxy during a dial may end that dial, even if the timers run before the driver begins it. */
static void test_load_balancer__is_a_proxy_after_an_earlier_failure(void **test) {
	(void)test;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.dial_delay_ms = 20;
		balance_only_to(1);
		assert_int_equal(lockd_session_open(client, NULL, 5000, &session), LOCKD_OK);
		balance_only_to(2);
		virtual_cluster.leaders[0] = 2;
		run_and_check(DEFAULT_TTL_MS);

		/* The balancer's own connection fails. It stays closed, because it would lead to a connected node. */
		virtual_cluster.states[1] = VIRTUAL_STOPPED;
		run_and_check(DEFAULT_TTL_MS);

		virtual_cluster.leaders[0] = 3;
		run_and_check(DEFAULT_TTL_MS);
		lockd_close(client);
	}
}

static void test_load_balancer__settles_after_many_reconnections(void **test) {
	(void)test;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(DEFAULT_TTL_MS);
		for (int i = 0; i < 50; i++) {
			virtual_cut(client);
			virtual_run(client, 1000);
		}
		run_and_check(DEFAULT_TTL_MS);
		assert_int_equal(client->transport.n_nodes, VIRTUAL_NODES);
		assert_in_range(client->transport.n_paths, 1, 1 + VIRTUAL_NODES);
		virtual_cluster.dials = 0;
		run_and_check(DEFAULT_TTL_MS);
		assert_int_equal(virtual_cluster.dials, 0);
		lockd_close(client);
	}
}

/* No keep-alive timer is running that would notice the missing reply. */
static void test_load_balancer__abandons_a_silent_leader_without_a_session(void **test) {
	struct lockd_lock_list *list;

	(void)test;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		assert_int_equal(lockd_list(client, NULL, NULL, 5000, &list), LOCKD_OK);
		lockd_lock_list_free(list);
		virtual_run(client, 1000);
		virtual_cluster.states[1] = VIRTUAL_VANISHED;
		virtual_cluster.ejected[1] = true;
		replace_leader(1);
		assert_int_equal(lockd_list(client, NULL, NULL, 3500, &list), LOCKD_OK);
		lockd_lock_list_free(list);
		lockd_close(client);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_load_balancer__follows_leader_transfers),
		cmocka_unit_test(test_load_balancer__survives_the_closing_of_idle_connections),
		cmocka_unit_test(test_load_balancer__survives_a_rolling_restart),
		cmocka_unit_test(test_load_balancer__abandons_a_node_that_vanishes),
		cmocka_unit_test(test_load_balancer__finds_the_leader_from_an_isolated_node),
		cmocka_unit_test(test_load_balancer__abandons_a_silent_leader_without_a_session),
		cmocka_unit_test(test_load_balancer__leaves_a_node_that_has_not_joined),
		cmocka_unit_test(test_load_balancer__reads_from_the_requested_node),
		cmocka_unit_test(test_load_balancer__is_a_proxy_after_an_earlier_failure),
		cmocka_unit_test(test_load_balancer__settles_after_many_reconnections),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
