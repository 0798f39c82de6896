/* SPDX-License-Identifier: Apache-2.0 */
/* Parallel attempts on several paths. Node 1 leads, and time is virtual. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <lockd/lease.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sys/param.h>

enum { SEEDS = 120, MARGIN_MS = 2000, TIMEOUT_MS = 10000, STEP_MS = 20, TOKEN = 7 };

static struct lockd_client *client;
static struct lockd_session *session;
static unsigned seed;

/* The holder has the least spare time that P17 covers. The seed selects the crowd, the distance and the renewal's phase. */
static void begin(struct lockd_client *new_client) {
	static const uint32_t spreads_ms[] = {0, 4000, 6000};

	client = new_client;
	virtual_cluster.spread_ms = spreads_ms[seed % 3];
	virtual_cluster.round_trip_ms = seed % 2 ? 200 : 0;
	assert_int_equal(lockd_session_open(client, NULL, TIMEOUT_MS, &session), LOCKD_OK);
	assert_int_equal(lockd_session_set_margin(session, MARGIN_MS), LOCKD_OK);
	virtual_run(client, 4000 + (int)virtual_random(2000));
}

static void expect_no_stop(int duration_ms) {
	for (int ms = 0; ms < duration_ms; ms += STEP_MS) {
		virtual_run(client, STEP_MS);
		if (session->lease_us - lockd__clock_us() <= MARGIN_MS * 1000)
			fail_msg("seed %u: the holder must stop after %d ms", seed, ms);
	}
}

static bool is_proxied(void) {
	const struct lockd__connection *connection = lockd__node_find(&client->transport, 1)->connection;

	return connection && connection->toward;
}

static unsigned count_racers(void) {
	const struct lockd__connection *connection;
	unsigned n = 0;

	TAILQ_FOREACH (connection, &client->transport.connections, link)
		n += connection->race != NULL;
	return n;
}

static void test_race__leaves_a_link_that_passes_only_handshakes_until_it_is_repaired(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		bool *fault = seed / 6 % 2 ? &virtual_cluster.greets_only[1] : &virtual_cluster.connects_only[1];

		begin(virtual_begin_all(seed));
		*fault = true;
		expect_no_stop(6000);
		for (int i = 0; i < 100; i++) {
			assert_true(is_proxied());
			assert_int_equal(count_racers(), 0);
			expect_no_stop(100);
		}
		*fault = false;
		expect_no_stop(10000);
		assert_false(is_proxied());
		lockd_close(client);
	}
}

/* With 40% loss in each direction, 64% of the round trips fail. */
static void test_race__leaves_a_link_with_heavy_packet_loss(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed));
		virtual_cluster.loss_percent[1] = 64;
		expect_no_stop(30000);
		lockd_close(client);
	}
}

/* News that keeps arriving stands for the late replies of a lossy link. */
static void test_race__leaves_a_link_that_delivers_input_but_no_replies(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed));
		virtual_cluster.greets_only[1] = true;
		for (int i = 0; i < 20; i++) {
			if (!is_proxied())
				virtual_send_news(1, 1, virtual_cluster.term);
			expect_no_stop(300);
		}
		assert_true(is_proxied());
		lockd_close(client);
	}
}

static void test_race__leaves_a_link_that_passes_only_status_replies_after_a_silence(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed));
		virtual_silence(1);
		virtual_cluster.drops_renewals[1] = true;
		expect_no_stop(6000);
		lockd_close(client);
	}
}

/* A firewall has forgotten the idle connections earlier, so the silence looks like an outage. */
static void test_race__leaves_a_link_that_passes_only_greetings_after_a_silence_of_all(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed += 3) {
		begin(virtual_begin_all(seed));
		virtual_cluster.handshake_round_trips = 1;
		virtual_silence(2);
		virtual_silence(3);
		virtual_cluster.greets_only[1] = true;
		expect_no_stop(6000);
		lockd_close(client);
	}
}

static void test_race__does_not_wait_for_a_distant_deadline(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		const int64_t limit_us = seed % 2 ? 4000000 : 2400000;
		int64_t began_us;

		client = virtual_begin_all(seed);
		virtual_cluster.spread_ms = seed % 2 ? 0 : 30000;
		virtual_run(client, 1000);
		*(seed % 2 ? &virtual_cluster.connects_only[1] : &virtual_cluster.greets_only[1]) = true;
		began_us = lockd__clock_us();
		assert_int_equal(lockd_lease_release(client, "a", TOKEN, 0, 60000), LOCKD_OK);
		assert_in_range(lockd__clock_us() - began_us, 0, limit_us);
		lockd_close(client);
	}
}

/* The election takes 0.8 s, and the balancer picks the failed node for 2 s. */
static void test_race__passes_a_failed_node_behind_a_balancer(void **unused) {
	(void)unused;
	for (seed = 0; seed < 4 * SEEDS; seed++) {
		const uint32_t node = 1 + seed / 12 % 2;

		begin(virtual_begin(seed));
		virtual_cluster.states[node] = seed / 6 % 2 ? VIRTUAL_FROZEN : VIRTUAL_VANISHED;
		expect_no_stop(800);
		virtual_cluster.leaders[0] = node == 1 ? 3 : 1;
		expect_no_stop(1200);
		virtual_cluster.ejected[node] = true;
		expect_no_stop(6000);
		lockd_close(client);
	}
}

static void test_race__passes_a_frozen_node_in_any_crowd(void **unused) {
	(void)unused;
	client = virtual_begin(0);
	virtual_cluster.spread_ms = 60000;
	assert_int_equal(lockd_session_open(client, NULL, TIMEOUT_MS, &session), LOCKD_OK);
	virtual_cluster.states[1] = VIRTUAL_FROZEN;
	virtual_cluster.ejected[1] = true;
	virtual_cluster.picks_of_node_1 = 5;
	virtual_cluster.leaders[0] = 2;
	virtual_cut(client);
	assert_int_equal(lockd_lease_release(client, "a", TOKEN, 0, 4500), LOCKD_OK);
	lockd_close(client);
}

/* The second group's leader is connected through the balancer, and names node 1 as leader of the first. */
static void test_race__spends_no_turn_on_an_address_that_a_balancer_hides(void **unused) {
	const struct lockd__connection *connection;
	const struct lockd__node *second;
	unsigned n_racers = 0;

	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.n_groups = 2;
		virtual_cluster.leaders[1] = 2;
		begin(client);
		for (char name[] = "a"; name[0] < 'i'; name[0]++)
			assert_int_equal(lockd_lease_release(client, name, TOKEN, 0, TIMEOUT_MS), LOCKD_OK);
		virtual_cluster.states[1] = VIRTUAL_FROZEN;
		virtual_cluster.picks_of_node_1 = 4;
		for (int ms = 0; ms < 6000; ms += STEP_MS) {
			virtual_run(client, STEP_MS);
			second = lockd__node_find(&client->transport, 2);
			if (!second->connection || !second->connection->toward)
				continue;
			TAILQ_FOREACH (connection, &client->transport.connections, link)
				if (connection->race)
					assert_ptr_not_equal(connection->path, second->path);
			n_racers += count_racers();
		}
		lockd_close(client);
	}
	assert_true(n_racers > 0);
}

static void test_race__passes_a_frozen_node_with_the_first_connection(void **unused) {
	(void)unused;
	for (seed = 0; seed < 4; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.states[1] = VIRTUAL_FROZEN;
		virtual_cluster.ejected[1] = true;
		virtual_cluster.picks_of_node_1 = 1 + seed % 2;
		virtual_cluster.leaders[0] = 2;
		assert_int_equal(lockd_session_open(client, NULL, 5000, &session), LOCKD_OK);
		lockd_close(client);
	}
}

/* No connection of before or during the outage recovers, as when TCP's retransmissions come too late. */
static void test_race__reconnects_soon_after_an_outage(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(seed / 6 % 2 ? virtual_begin(seed) : virtual_begin_all(seed));
		for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
			virtual_cluster.unreachable[node] = true;
		expect_no_stop(3000);
		for (uint32_t node = 0; node <= VIRTUAL_NODES; node++) {
			virtual_silence(node);
			virtual_cluster.unreachable[node] = false;
		}
		expect_no_stop(6000);
		lockd_close(client);
	}
}

static void begin_behind_a_distant_balancer(void) {
	client = virtual_begin(seed);
	virtual_cluster.round_trip_ms = 200;
	virtual_cluster.handshake_round_trips = 1;
	assert_int_equal(lockd_session_open(client, NULL, TIMEOUT_MS, &session), LOCKD_OK);
	assert_int_equal(lockd_session_set_margin(session, MARGIN_MS), LOCKD_OK);
	virtual_run(client, 4000 + (int)virtual_random(2000));
	virtual_cluster.outage_end_us = lockd__clock_us() + 3000 * 1000;
}

static void test_race__a_distant_holder_survives_an_outage_of_3_s_behind_a_balancer(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin_behind_a_distant_balancer();
		expect_no_stop(9000);
		lockd_close(client);
	}
}

static void test_race__a_distant_try_lock_survives_an_outage_of_3_s_behind_a_balancer(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin_behind_a_distant_balancer();
		if (lockd_acquire(session, "a", NULL, LOCKD_TRY, 4500, &(struct lockd_grant){}) != LOCKD_OK)
			fail_msg("seed %u: the try-lock fails", seed);
		lockd_close(client);
	}
}

static unsigned executions;

static bool grant(const Client__Request *request, Client__Reply *reply) {
	static Client__Held held = CLIENT__HELD__INIT, *list = &held;

	(void)request;
	executions++;
	held.token = TOKEN;
	reply->held = &list;
	reply->n_held = 1;
	reply->ttl_ms = 10000;
	return true;
}

static void test_race__sends_a_request_on_one_path_and_counts_its_lease_from_there(void **unused) {
	struct lockd_lease lease;
	int64_t began_us;

	(void)unused;
	client = virtual_begin_all(1);
	virtual_cluster.round_trip_ms = 200;
	virtual_cluster.answer_lease = grant;
	virtual_cluster.greets_only[1] = true;
	executions = 0;
	began_us = lockd__clock_us();
	assert_int_equal(lockd_lease_keep_alive(client, "a", TOKEN, 4500, &lease), LOCKD_OK);
	assert_int_equal(executions, 1);
	assert_true(began_us + lease.lease_ms * 1000 <=
		    lockd__clock_lease_us(lockd__clock_us() - 200000, 10000, 100000));
	lockd_close(client);
}

static void test_race__lasts_until_a_gateway_has_renewed_its_lease(void **unused) {
	struct lockd_lease lease;

	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin_all(seed);
		virtual_cluster.round_trip_ms = seed % 2 ? 200 : 0;
		virtual_cluster.answer_lease = grant;
		assert_int_equal(lockd_lease_keep_alive(client, "a", TOKEN, 4500, &lease), LOCKD_OK);
		virtual_silence(1);
		virtual_cluster.drops_renewals[1] = true;
		assert_int_equal(lockd_lease_keep_alive(client, "a", TOKEN, 4500, &lease), LOCKD_OK);
		lockd_close(client);
	}
}

static void ignore_lease(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	(void)user;
	(void)status;
	(void)lease;
}

/* lockd-redis sends such requests all the time. */
static void test_race__leaves_a_silent_link_despite_requests_that_take_effect_once(void **unused) {
	const struct lockd_lease_request request = {.size = sizeof request, .name = "a", .flags = LOCKD_LEASE_ONCE};

	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed));
		virtual_cluster.greets_only[1] = true;
		for (int i = 0; i < 60; i++) {
			assert_int_equal(
				lockd_lease_acquire_async(client, &request, TIMEOUT_MS, ignore_lease, NULL, NULL),
				LOCKD_OK);
			expect_no_stop(100);
		}
		lockd_close(client);
	}
}

/* A gateway has no session, so no late keep-alive makes it leave the link. */
static void test_race__renews_a_lease_despite_requests_that_take_effect_once(void **unused) {
	const struct lockd_lease_request request = {.size = sizeof request, .name = "b", .flags = LOCKD_LEASE_ONCE};
	struct lockd_lease lease;

	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin_all(seed);
		virtual_cluster.answer_lease = grant;
		assert_int_equal(lockd_lease_keep_alive(client, "a", TOKEN, 4500, &lease), LOCKD_OK);
		virtual_cluster.greets_only[1] = true;
		assert_int_equal(lockd_lease_acquire_async(client, &request, TIMEOUT_MS, ignore_lease, NULL, NULL),
				 LOCKD_OK);
		assert_int_equal(lockd_lease_keep_alive(client, "a", TOKEN, 4500, &lease), LOCKD_OK);
		lockd_close(client);
	}
}

static void test_race__leaves_a_lossy_link_despite_requests_that_take_effect_once(void **unused) {
	const struct lockd_lease_request request = {.size = sizeof request, .name = "a", .flags = LOCKD_LEASE_ONCE};

	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed));
		virtual_cluster.greets_only[1] = true;
		for (int i = 0; i < 20; i++) {
			assert_int_equal(
				lockd_lease_acquire_async(client, &request, TIMEOUT_MS, ignore_lease, NULL, NULL),
				LOCKD_OK);
			if (!is_proxied())
				virtual_send_news(1, 1, virtual_cluster.term);
			expect_no_stop(300);
		}
		lockd_close(client);
	}
}

/* The balancer's endpoint and the leader's each have their own attempt and four racers. Only a small cluster lets them
 * replace a racer every second. The search for a leader can ask once for each other node. */
static void test_race__adds_few_attempts_while_all_nodes_are_too_busy_to_answer(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin(seed));
		for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
			virtual_cluster.states[node] = VIRTUAL_FROZEN;
		virtual_cluster.dials = 0;
		virtual_run(client, 6000); /* the first attempt begins after 1.5 s, and times out 5 s later */
		assert_in_range(virtual_cluster.dials, 2, 2 + 2 * (seed % 3 ? 1 + 4 : 1 + 4 + 4));
		assert_in_range(count_racers(), 0, 2 * 4);
		lockd_close(client);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_race__leaves_a_link_that_passes_only_handshakes_until_it_is_repaired),
		cmocka_unit_test(test_race__leaves_a_link_with_heavy_packet_loss),
		cmocka_unit_test(test_race__leaves_a_link_that_delivers_input_but_no_replies),
		cmocka_unit_test(test_race__leaves_a_link_that_passes_only_status_replies_after_a_silence),
		cmocka_unit_test(test_race__leaves_a_link_that_passes_only_greetings_after_a_silence_of_all),
		cmocka_unit_test(test_race__does_not_wait_for_a_distant_deadline),
		cmocka_unit_test(test_race__passes_a_failed_node_behind_a_balancer),
		cmocka_unit_test(test_race__passes_a_frozen_node_in_any_crowd),
		cmocka_unit_test(test_race__spends_no_turn_on_an_address_that_a_balancer_hides),
		cmocka_unit_test(test_race__passes_a_frozen_node_with_the_first_connection),
		cmocka_unit_test(test_race__reconnects_soon_after_an_outage),
		cmocka_unit_test(test_race__a_distant_holder_survives_an_outage_of_3_s_behind_a_balancer),
		cmocka_unit_test(test_race__a_distant_try_lock_survives_an_outage_of_3_s_behind_a_balancer),
		cmocka_unit_test(test_race__sends_a_request_on_one_path_and_counts_its_lease_from_there),
		cmocka_unit_test(test_race__lasts_until_a_gateway_has_renewed_its_lease),
		cmocka_unit_test(test_race__leaves_a_silent_link_despite_requests_that_take_effect_once),
		cmocka_unit_test(test_race__renews_a_lease_despite_requests_that_take_effect_once),
		cmocka_unit_test(test_race__leaves_a_lossy_link_despite_requests_that_take_effect_once),
		cmocka_unit_test(test_race__adds_few_attempts_while_all_nodes_are_too_busy_to_answer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
