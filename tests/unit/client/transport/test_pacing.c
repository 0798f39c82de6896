/* SPDX-License-Identifier: Apache-2.0 */
/* The work that a fleet's recovery causes, in virtual time. The bounds are per client, and hold at both sizes. */
#include "tests/unit/client/harness/virtual_fleet.h"

#include "client-lib/src/client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SMALL = 150, LARGE = 600, ELECTION_MS = 800 };

static void interrupt_network(void) {
	fleet.offline = true;
	fleet_run(3000);
	fleet.offline = false;
	fleet_run(8000);
}

/* The clients ask node 3 first, because it has greeted them first. */
static void elect_node_3(void) {
	fleet_run(ELECTION_MS / 2);
	fleet_elect(0);
	fleet_run(ELECTION_MS / 2);
	fleet_elect(3);
	fleet_run(8000);
}

static void kill_leader(void) {
	fleet.down[1] = true;
	elect_node_3();
}

static void freeze_leader(void) {
	fleet.frozen[1] = true;
	elect_node_3();
}

static void check_linear(void (*disturb)(void), struct fleet_work per_100_clients) {
	for (unsigned n = SMALL; n <= LARGE; n += LARGE - SMALL) {
		fleet_begin(n, 0, true);
		disturb();
		assert_int_equal(fleet.lost, 0);
		assert_in_range(100 * fleet.work.dials / n, 0, per_100_clients.dials);
		assert_in_range(100 * fleet.work.handshakes / n, 0, per_100_clients.handshakes);
		assert_in_range(100 * fleet.work.questions / n, 0, per_100_clients.questions);
		fleet_end();
	}
}

static void test_pacing__an_outage_costs_few_handshakes(void **unused) {
	(void)unused;
	check_linear(interrupt_network, (struct fleet_work){.dials = 25, .handshakes = 25, .questions = 900});
}

static void test_pacing__a_crash_of_the_leader_costs_few_questions_and_dials(void **unused) {
	(void)unused;
	check_linear(kill_leader, (struct fleet_work){.dials = 700, .handshakes = 0, .questions = 400});
}

static void test_pacing__a_frozen_leader_costs_no_handshake(void **unused) {
	(void)unused;
	check_linear(freeze_leader, (struct fleet_work){.dials = 0, .handshakes = 0, .questions = 100});
}

static void test_pacing__a_thousand_forgotten_clients_have_time_for_their_handshakes(void **unused) {
	(void)unused;
	fleet_begin(100, 0, true);
	fleet_forget();
	fleet_run(10000);
	assert_in_range(fleet.least_left_us, 1900 * 1000, INT64_MAX); /* the margin is 1 s */
	assert_in_range(fleet.work.handshakes, 300, 340);
	fleet_end();
}

/* The control: the model is slow enough for the same disturbances to cost locks. */
static void test_pacing__without_it_an_outage_or_a_crash_overloads_the_nodes(void **unused) {
	(void)unused;
	fleet_begin(LARGE, 0, false);
	interrupt_network();
	assert_int_not_equal(fleet.lost, 0);
	fleet_end();

	fleet_begin(LARGE, 0, false);
	kill_leader();
	assert_true(fleet.work.dials > 7 * LARGE);
	assert_true(fleet.work.questions > 4 * LARGE);
	fleet_end();
}

static void restart(uint32_t node) {
	fleet.down[node] = true;
	fleet_run(1000);
	fleet.down[node] = false;
}

static int spread_ms(void) {
	return (int)(fleet.clients[0]->transport.spread_us / 1000);
}

static void test_pacing__a_restarted_node_gets_each_client_once_at_a_steady_rate(void **unused) {
	(void)unused;
	for (unsigned n = SMALL; n <= LARGE; n += LARGE - SMALL) {
		fleet_begin(n, 0, true);
		restart(3);
		fleet_run(2000);
		assert_in_range(fleet_count_connected(3, 0, n), 25, 75);
		fleet_run(spread_ms());
		assert_int_equal(fleet_count_connected(3, 0, n), n);
		assert_int_equal(fleet.work.handshakes, n);
		assert_int_equal(fleet.lost, 0);
		fleet_end();
	}
}

static void test_pacing__holders_reach_a_restarted_leader_before_idle_clients(void **unused) {
	enum { HOLDERS = 10, IDLE = 290 };
	struct lockd_session *session;

	(void)unused;
	fleet_begin(HOLDERS, IDLE, true);
	restart(3);
	fleet_elect(3);
	fleet_run(500);
	assert_int_equal(fleet_count_connected(3, 0, HOLDERS), HOLDERS);
	assert_in_range(fleet_count_connected(3, HOLDERS, HOLDERS + IDLE), 0, 5);

	/* An idle client connects as soon as it is used, and otherwise in the end. */
	assert_int_equal(fleet_count_connected(3, HOLDERS, HOLDERS + 1), 0);
	assert_int_equal(lockd_session_open(fleet.clients[HOLDERS], NULL, 500, &session), LOCKD_OK);
	fleet_run(25 * spread_ms());
	assert_int_equal(fleet_count_connected(3, 0, HOLDERS + IDLE), HOLDERS + IDLE);
	assert_int_equal(fleet.lost, 0);
	fleet_end();
}

static void test_pacing__renewed_certificates_replace_the_connections_gradually(void **unused) {
	struct lockd__connection *connection;

	(void)unused;
	fleet_begin(LARGE, 0, true);
	for (unsigned i = 0; i < LARGE; i++)
		TAILQ_FOREACH (connection, &fleet.clients[i]->transport.connections, link)
			lockd__connection_renew(connection);
	fleet_run(2000);
	assert_in_range(fleet.work.handshakes, 10, 75);
	fleet_run(4 * spread_ms());
	assert_int_equal(fleet.work.handshakes, FLEET_NODES * LARGE);
	assert_int_equal(fleet.lost, 0);
	fleet_end();
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_pacing__an_outage_costs_few_handshakes),
		cmocka_unit_test(test_pacing__a_crash_of_the_leader_costs_few_questions_and_dials),
		cmocka_unit_test(test_pacing__a_frozen_leader_costs_no_handshake),
		cmocka_unit_test(test_pacing__a_thousand_forgotten_clients_have_time_for_their_handshakes),
		cmocka_unit_test(test_pacing__without_it_an_outage_or_a_crash_overloads_the_nodes),
		cmocka_unit_test(test_pacing__a_restarted_node_gets_each_client_once_at_a_steady_rate),
		cmocka_unit_test(test_pacing__holders_reach_a_restarted_leader_before_idle_clients),
		cmocka_unit_test(test_pacing__renewed_certificates_replace_the_connections_gradually),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
