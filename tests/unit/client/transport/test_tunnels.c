/* SPDX-License-Identifier: Apache-2.0 */
/* Tunnels through gateways, and the handshakes that each recovery costs. Node 1 leads, and time is virtual. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sys/param.h>

enum { SEEDS = 60, MARGIN_MS = 2000, TIMEOUT_MS = 10000, STEP_MS = 20 };

static struct lockd_client *client;
static struct lockd_session *session;
static unsigned seed;

static const struct lockd__connection *connection_to(uint32_t node) {
	return lockd__node_find(&client->transport, node)->connection;
}

static size_t gateway_of(uint32_t node) {
	return (size_t)(connection_to(node)->front - client->transport.paths);
}

/* The holder has the least spare time that P17 covers. Odd seeds are 200 ms away. */
static void begin(unsigned n_gateways) {
	client = virtual_begin_tunnels(seed, n_gateways);
	virtual_cluster.round_trip_ms = seed % 2 ? 200 : 0;
	assert_int_equal(lockd_session_open(client, NULL, TIMEOUT_MS, &session), LOCKD_OK);
	assert_int_equal(lockd_session_set_margin(session, MARGIN_MS), LOCKD_OK);
	virtual_run(client, 4000 + (int)virtual_random(2000));
	assert_true(connection_to(2) && connection_to(3));
	virtual_cluster.handshakes = 0;
}

static void expect_no_stop(int duration_ms) {
	for (int ms = 0; ms < duration_ms; ms += STEP_MS) {
		virtual_run(client, STEP_MS);
		if (session->lease_us - lockd__clock_us() <= (int64_t)MARGIN_MS * 1000)
			fail_msg("seed %u: the holder must stop after %d ms", seed, ms);
	}
}

/* Counts until the next renewal, which a disturbance that has just begun delays. */
static void expect_recovery(unsigned handshakes_max) {
	for (const int64_t lease_us = session->lease_us; session->lease_us == lease_us;)
		expect_no_stop(STEP_MS);
	if (virtual_cluster.handshakes > handshakes_max)
		fail_msg("seed %u: the recovery takes %u handshakes", seed, virtual_cluster.handshakes);
	expect_no_stop(10000);
	lockd_close(client);
}

static void test_tunnels__a_short_command_opens_one(void **unused) {
	(void)unused;
	client = virtual_begin_tunnels(0, 1);
	assert_int_equal(lockd_session_open(client, NULL, TIMEOUT_MS, &session), LOCKD_OK);
	virtual_run(client, 900);
	assert_int_equal(virtual_cluster.attempts, 1);
	lockd_close(client);
}

static void test_tunnels__the_failure_of_a_gateway_costs_one_handshake(void **unused) {
	static const enum virtual_state faults[] = {VIRTUAL_STOPPED, VIRTUAL_VANISHED, VIRTUAL_FROZEN,
						    VIRTUAL_ISOLATED};

	(void)unused;
	for (seed = 0; seed < 4 * SEEDS; seed++) {
		begin(2);
		virtual_cluster.gateways[gateway_of(1)] = faults[seed / 2 % 4];
		expect_recovery(1);
	}
}

static void test_tunnels__a_broken_link_to_the_leader_costs_two(void **unused) {
	(void)unused;
	for (seed = 0; seed < 2 * SEEDS; seed++) {
		begin(1 + seed / 2 % 2);
		virtual_cluster.unreachable[1] = true;
		expect_recovery(2);
	}
}

/* A distant holder keeps 0.5 s for a busy machine. */
static void test_tunnels__a_link_that_passes_only_greetings_is_left_early(void **unused) {
	(void)unused;
	for (seed = 1; seed < SEEDS; seed += 2) {
		begin(1);
		virtual_cluster.greets_only[1] = true;
		for (int ms = 0; ms < 6000; ms += STEP_MS) {
			virtual_run(client, STEP_MS);
			assert_in_range(session->lease_us - lockd__clock_us(), (MARGIN_MS + 500) * 1000, INT64_MAX);
		}
		lockd_close(client);
	}
}

/* The gateway would connect a request for any node to the leader again. */
static void test_tunnels__a_follower_is_a_proxy_before_its_own_tunnel_is_open(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin_tunnels(seed, 1);
		virtual_cluster.spread_ms = 4000;
		virtual_cluster.round_trip_ms = seed % 2 ? 200 : 0;
		assert_int_equal(lockd_session_open(client, NULL, TIMEOUT_MS, &session), LOCKD_OK);
		assert_int_equal(lockd_session_set_margin(session, MARGIN_MS), LOCKD_OK);
		virtual_run(client, (int)virtual_random(2000));
		assert_true(!connection_to(2) && !connection_to(3));
		*(seed / 2 % 2 ? &virtual_cluster.connects_only[1] : &virtual_cluster.greets_only[1]) = true;
		expect_recovery(6);
	}
}

/* No packet of before or during the outage is repeated in time. */
static void test_tunnels__an_outage_of_3_s_costs_one_handshake(void **unused) {
	(void)unused;
	for (seed = 0; seed < 2 * SEEDS; seed++) {
		begin(1);
		virtual_cluster.gateways[0] = VIRTUAL_VANISHED;
		expect_no_stop(3000);
		for (uint32_t node = 0; node <= VIRTUAL_NODES; node++)
			virtual_silence(node);
		virtual_cluster.gateways[0] = VIRTUAL_UP;
		expect_recovery(1);
	}
}

static void test_tunnels__a_crashed_leader_is_rarely_dialled_during_the_election(void **unused) {
	unsigned handshakes = 0;

	(void)unused;
	for (seed = 0; seed < 2 * SEEDS; seed += 2) {
		begin(1);
		virtual_cluster.states[1] = VIRTUAL_STOPPED;
		expect_no_stop(400);
		handshakes += virtual_cluster.handshakes;
		lockd_close(client);
	}
	assert_in_range(handshakes, 1, 2 * SEEDS);
}

/* Each dial costs the gateway a handshake, although the node is down. */
static void test_tunnels__a_crowd_rarely_dials_a_node_that_it_does_not_need(void **unused) {
	unsigned handshakes = 0;

	(void)unused;
	for (seed = 0; seed < 2 * SEEDS; seed += 2) {
		begin(2);
		virtual_cluster.spread_ms = 6000;
		virtual_run(client, 0);
		virtual_cluster.states[3] = VIRTUAL_STOPPED;
		virtual_run(client, 30000);
		handshakes += virtual_cluster.handshakes;
		virtual_cluster.states[3] = VIRTUAL_UP;
		virtual_run(client, 60000);
		assert_non_null(connection_to(3));
		lockd_close(client);
	}
	assert_in_range(handshakes, 1, SEEDS);
}

/* A node reports only the clients that it has, and a gateway's crash takes them all. */
static void test_tunnels__a_crowd_stays_a_crowd_after_a_crash(void **unused) {
	(void)unused;
	seed = 0;
	begin(2);
	virtual_cluster.spread_ms = 6000;
	virtual_run(client, 0);
	virtual_cluster.gateways[gateway_of(1)] = VIRTUAL_STOPPED;
	virtual_cluster.spread_ms = 0;
	expect_no_stop(6000);
	assert_int_equal(client->transport.spread_us, 6000000);
	assert_int_equal(virtual_cluster.handshakes, 1);
	lockd_close(client);
}

static void test_tunnels__a_node_that_is_down_does_not_change_the_gateway(void **unused) {
	size_t stopped;

	(void)unused;
	seed = 0;
	begin(2);
	stopped = gateway_of(1);
	virtual_cluster.gateways[stopped] = VIRTUAL_STOPPED;
	expect_no_stop(4000);
	virtual_cluster.gateway_dials[stopped] = 0;
	virtual_cluster.states[3] = VIRTUAL_STOPPED;
	expect_no_stop(20000);
	assert_int_equal(virtual_cluster.gateway_dials[stopped], 0);
	lockd_close(client);
}

/* A tunnel that returns to a draining gateway ends when that exits, together with all others that did so. */
static void test_tunnels__return_to_the_first_gateway_in_a_rolling_restart(void **unused) {
	size_t first;

	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(2);
		first = gateway_of(1);
		for (int i = 0; i < 4; i++) {
			lockd__connection_fail(lockd__leader_connection(&client->groups[0]), "the gateway stops");
			expect_no_stop(4000);
			assert_int_equal(gateway_of(1), (first + 1 + (size_t)i) % 2);
		}
		lockd_close(client);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tunnels__a_short_command_opens_one),
		cmocka_unit_test(test_tunnels__the_failure_of_a_gateway_costs_one_handshake),
		cmocka_unit_test(test_tunnels__a_broken_link_to_the_leader_costs_two),
		cmocka_unit_test(test_tunnels__a_link_that_passes_only_greetings_is_left_early),
		cmocka_unit_test(test_tunnels__a_follower_is_a_proxy_before_its_own_tunnel_is_open),
		cmocka_unit_test(test_tunnels__an_outage_of_3_s_costs_one_handshake),
		cmocka_unit_test(test_tunnels__a_crashed_leader_is_rarely_dialled_during_the_election),
		cmocka_unit_test(test_tunnels__a_crowd_rarely_dials_a_node_that_it_does_not_need),
		cmocka_unit_test(test_tunnels__a_crowd_stays_a_crowd_after_a_crash),
		cmocka_unit_test(test_tunnels__a_node_that_is_down_does_not_change_the_gateway),
		cmocka_unit_test(test_tunnels__return_to_the_first_gateway_in_a_rolling_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
