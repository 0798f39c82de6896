/* SPDX-License-Identifier: Apache-2.0 */
/* What the rules of CONNECTIONS.md save a user: the delay of a call, or the dials and handshakes that the nodes get.
 * Node 1 leads, connections use TLS, and time is virtual. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <lockd/lease.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum {
	SEEDS = 8,
	TOKEN = 7,
	STEP_MS = 10,
	MINUTE_MS = 60000,
	PENDING = -1,
	/* The client has noticed a silent connection by then, and has had time for a few round trips. */
	SILENCE_MS = 1800,
	CROWD_MS = 16000, /* the spread of 4,000 clients */
};

static struct lockd_client *client;
static struct lockd_session *session;
static unsigned seed;
static int result;

#define expect_at_most(value, max)                                                                                     \
	do {                                                                                                           \
		const int64_t found = (value);                                                                         \
		if (found > (max))                                                                                     \
			fail_msg("seed %u: %s is %d, which exceeds %d", seed, #value, (int)found, (int)(max));         \
	} while (0)

static bool grant(const Client__Request *request, Client__Reply *reply) {
	static Client__Held held = CLIENT__HELD__INIT, *list = &held;

	held.token = TOKEN;
	reply->held = &list;
	reply->n_held = request->lease->action != COMMAND__LEASE__ACTION__RELEASE;
	reply->ttl_ms = 2 * MINUTE_MS;
	return true;
}

/* The deadline of a call for a lease by name is hidden from the transport. */
static int64_t time_call_ms(int timeout_ms) {
	const int64_t began_us = lockd__clock_us();

	if (lockd_lease_release(client, "a", TOKEN, 0, timeout_ms) != LOCKD_OK)
		fail_msg("seed %u: the call fails", seed);
	return (lockd__clock_us() - began_us) / 1000;
}

/* The transport knows this call's deadline. */
static int64_t time_open_ms(int timeout_ms) {
	const int64_t began_us = lockd__clock_us();

	if (lockd_session_open(client, NULL, timeout_ms, &session) != LOCKD_OK)
		fail_msg("seed %u: the call fails", seed);
	return (lockd__clock_us() - began_us) / 1000;
}

static void begin(struct lockd_client *new_client, uint32_t spread_ms, int round_trip_ms) {
	client = new_client;
	virtual_cluster.spread_ms = spread_ms;
	virtual_cluster.round_trip_ms = round_trip_ms;
	virtual_cluster.handshake_round_trips += virtual_cluster.handshake_round_trips == 0;
	virtual_cluster.answer_lease = grant;
	(void)time_call_ms(MINUTE_MS);
	virtual_run(client, 3000);
	virtual_cluster.attempts = virtual_cluster.dials = virtual_cluster.handshakes = virtual_cluster.questions = 0;
	for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.node_dials[node] = virtual_cluster.proxy_requests[node] = 0;
}

static void open_session(uint32_t ttl_ms) {
	assert_int_equal(
		lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = ttl_ms}, MINUTE_MS, &session),
		LOCKD_OK);
}

static void on_lease(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	(void)user;
	(void)lease;
	result = (int)status;
}

static void start_call(void) {
	result = PENDING;
	assert_int_equal(lockd_lease_keep_alive_async(client, "a", TOKEN, 10 * MINUTE_MS, on_lease, NULL), LOCKD_OK);
}

static struct lockd__connection *connection_to(uint32_t node) {
	return lockd__node_find(&client->transport, node)->connection;
}

static bool has_succeeded(void) {
	return result == LOCKD_OK;
}

static bool has_no_leader(void) {
	return client->groups[0].leader.node == 0;
}

static bool is_proxied(void) {
	return connection_to(1) && connection_to(1)->toward;
}

static bool is_direct(void) {
	return connection_to(1) && !connection_to(1)->toward;
}

static bool has_any_node(void) {
	return lockd__nodes_any_connected(&client->transport);
}

static bool has_all_nodes(void) {
	return connection_to(1) && connection_to(2) && connection_to(3);
}

static int wait_ms(bool (*is_done)(void)) {
	int ms = 0;

	for (; !is_done(); ms += STEP_MS) {
		if (ms > MINUTE_MS)
			fail_msg("seed %u: still waiting after a minute", seed);
		virtual_run(client, STEP_MS);
	}
	return ms;
}

static unsigned count_proxy_requests(void) {
	return virtual_cluster.proxy_requests[1] + virtual_cluster.proxy_requests[2] +
	       virtual_cluster.proxy_requests[3];
}

static void set_all(enum virtual_state state) {
	for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.states[node] = state;
}

static void silence_all(void) {
	for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_silence(node);
}

static void close_connection(uint32_t node) {
	lockd__connection_fail(connection_to(node), "closed");
}

static enum lockd_status read_from(uint32_t node) {
	struct lockd_lock_list *list = NULL;
	const enum lockd_status status =
		lockd_list(client, "", &(struct lockd_read){.level = LOCKD_READ_STALE, .node = node}, 100, &list);

	lockd_lock_list_free(list);
	return status;
}

/* The balancer picks the frozen former leader for so many connections. */
static void freeze_behind_balancer(unsigned picks) {
	virtual_cluster.states[1] = VIRTUAL_FROZEN;
	virtual_cluster.ejected[1] = true;
	virtual_cluster.picks_of_node_1 = picks;
	virtual_cluster.leaders[0] = 2;
	virtual_cut(client);
}

/* ---- Leaving ---------------------------------------------------------------------------------------------------- */

static void test_dialling__a_holder_notices_a_silent_leader_without_a_call(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		open_session(10000);
		virtual_silence(1);
		virtual_run(client, 12000);
		assert_in_range(lockd_session_remaining_ms(session), 5000, 10000);
		lockd_close(client);
	}
}

static void test_dialling__repeats_an_attempt_that_is_lost_in_any_phase_but_tls(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		const struct lockd__connection *attempt;

		begin(virtual_begin_all(seed), 0, 50);
		close_connection(3);
		do {
			virtual_run(client, STEP_MS);
			attempt = lockd__path_find_connection(&client->transport, &client->transport.paths[2]);
		} while (!attempt || attempt->phase != (seed % 2 ? LOCKD__CONNECTING : LOCKD__CONNECTED));
		virtual_silence(0);
		expect_at_most(wait_ms(has_all_nodes), 6000);
		lockd_close(client);
	}
}

static void test_dialling__keeps_its_place_in_a_long_queue_of_handshakes(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.queue_ms[3] = 12000;
		close_connection(3);
		(void)wait_ms(has_all_nodes);
		expect_at_most(virtual_cluster.attempts, 1);
		lockd_close(client);
	}
}

/* The first attempt hangs in its handshake. */
static void test_dialling__lost_syns_do_not_use_up_the_racers(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.advertises_balancer = true;
		virtual_cluster.picks_of_node_1 = 1;
		begin(client, 4000, 0);
		virtual_cluster.picks_of_node_1 = 1;
		virtual_cluster.ejected[1] = true;
		virtual_cluster.connects_only[1] = virtual_cluster.unreachable[2] = virtual_cluster.unreachable[3] =
			true;
		close_connection(1);
		start_call();
		virtual_run(client, 2300);
		virtual_silence(0);
		virtual_cluster.unreachable[2] = virtual_cluster.unreachable[3] = false;
		expect_at_most(wait_ms(has_succeeded), 1000);
		lockd_close(client);
	}
}

static void test_dialling__reaches_a_proxy_over_a_satellite_link(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 600);
		virtual_cluster.unreachable[1] = true;
		(void)time_call_ms(10000);
		lockd_close(client);
	}
}

/* ---- The back-off ----------------------------------------------------------------------------------------------- */

static void stop_all_for_minutes(void) {
	set_all(VIRTUAL_STOPPED);
	virtual_run(client, 2 * MINUTE_MS);
	virtual_cluster.attempts = 0;
	virtual_run(client, MINUTE_MS);
	set_all(VIRTUAL_UP);
}

static void test_dialling__is_rare_in_a_long_outage_but_a_call_does_not_wait(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		stop_all_for_minutes();
		expect_at_most(virtual_cluster.attempts, VIRTUAL_NODES * 25);
		expect_at_most(time_call_ms(MINUTE_MS), 1100);
		lockd_close(client);
	}
}

static void test_dialling__a_session_returns_soon_after_a_long_outage(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		open_session(60 * MINUTE_MS);
		stop_all_for_minutes();
		virtual_cluster.states[2] = virtual_cluster.states[3] = VIRTUAL_STOPPED;
		expect_at_most(wait_ms(is_direct), 1100);
		lockd_close(client);
	}
}

static void test_dialling__finds_a_node_that_was_away_for_long(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.states[3] = VIRTUAL_STOPPED;
		virtual_run(client, 10 * MINUTE_MS);
		virtual_cluster.states[3] = VIRTUAL_UP;
		if (seed % 2)
			assert_int_equal(read_from(3), LOCKD_OK);
		expect_at_most(wait_ms(has_all_nodes), 10000);
		lockd_close(client);
	}
}

/* The others still name node 1 as leader. */
static void test_dialling__a_read_does_not_wait_for_the_pause_of_a_needed_node(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.states[1] = VIRTUAL_STOPPED;
		virtual_run(client, 20000 + (int)virtual_random(500));
		virtual_cluster.states[1] = VIRTUAL_UP;
		assert_int_equal(read_from(1), LOCKD_OK);
		lockd_close(client);
	}
}

static void test_dialling__a_node_that_is_back_brings_the_others(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.leaders[0] = 0;
		stop_all_for_minutes();
		(void)wait_ms(has_any_node);
		expect_at_most(wait_ms(has_all_nodes), 100);
		lockd_close(client);
	}
}

static void test_dialling__does_not_hurry_to_a_full_node(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.is_full[3] = virtual_cluster.refuses_to_proxy[1] = virtual_cluster.refuses_to_proxy[2] =
			true;
		close_connection(3);
		for (int i = 0; i < 100; i++) {
			assert_int_not_equal(read_from(3), LOCKD_OK);
			virtual_run(client, 50);
		}
		expect_at_most(virtual_cluster.node_dials[3], 50);
		lockd_close(client);
	}
}

static void test_dialling__an_idle_client_leaves_a_full_node_alone_until_its_next_call(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
			virtual_cluster.is_full[node] = true;
		virtual_cut(client);
		virtual_run(client, MINUTE_MS);
		expect_at_most(virtual_cluster.attempts, 2 * VIRTUAL_NODES);
		virtual_cluster.is_full[1] = false;
		expect_at_most(time_call_ms(MINUTE_MS), 1100);
		lockd_close(client);
	}
}

static void test_dialling__full_nodes_are_no_lost_quorum(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		const bool is_full = seed % 2;

		begin(virtual_begin_all(seed), 0, 0);
		for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
			virtual_cluster.is_full[node] = is_full;
		set_all(is_full ? VIRTUAL_UP : VIRTUAL_STOPPED);
		virtual_cut(client);
		client->groups[0].leader.voters = (struct lockd__voters){.n = 3, .nodes = {1, 2, 3}};
		start_call();
		virtual_run(client, 3000);
		assert_int_equal(lockd__quorum_describe_loss(&client->groups[0], NULL, 0), !is_full);
		lockd_close(client);
	}
}

/* ---- The search for a leader ------------------------------------------------------------------------------------ */

static void start_call_without_leader(void) {
	virtual_cluster.leaders[0] = 0;
	virtual_run(client, 0);
	start_call();
}

static void test_dialling__asks_often_during_an_election(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		start_call_without_leader();
		virtual_cluster.withholds_news = true;
		virtual_run(client, 300);
		virtual_cluster.leaders[0] = 2;
		expect_at_most(wait_ms(has_succeeded), 100);
		lockd_close(client);
	}
}

static void test_dialling__asks_rarely_without_a_majority(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		start_call_without_leader();
		virtual_run(client, 10000);
		expect_at_most(virtual_cluster.questions, 120);
		lockd_close(client);
	}
}

/* The only connected node is cut off. The others have restarted, so the client would dial them late. */
static void test_dialling__a_search_does_not_wait_for_a_crowd(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), CROWD_MS, 0);
		close_connection(2);
		close_connection(3);
		virtual_cluster.states[1] = VIRTUAL_ISOLATED;
		virtual_cluster.leaders[0] = 2;
		virtual_run(client, 0);
		(void)time_call_ms(3000);
		lockd_close(client);
	}
}

static void test_dialling__a_crowd_does_not_search_during_an_election(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin(seed), CROWD_MS, 0);
		open_session(MINUTE_MS);
		virtual_cluster.leaders[0] = 0;
		virtual_run(client, 1300);
		expect_at_most(virtual_cluster.handshakes, 0);
		lockd_close(client);
	}
}

/* ---- Racing ----------------------------------------------------------------------------------------------------- */

static void test_dialling__asks_no_proxy_while_the_leader_is_busy(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), seed % 2 ? CROWD_MS : 0, 0);
		virtual_cluster.queue_ms[1] = seed % 2 ? 8000 : 1500;
		close_connection(1);
		(void)time_open_ms(MINUTE_MS);
		expect_at_most(virtual_cluster.attempts, 1);
		lockd_close(client);
	}
}

static void test_dialling__asks_no_proxy_for_a_crashed_leader_during_the_election(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.states[1] = VIRTUAL_STOPPED;
		start_call();
		virtual_run(client, 400);
		expect_at_most(count_proxy_requests(), 0);
		lockd_close(client);
	}
}

static void test_dialling__races_rarely_in_a_long_outage(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin(seed), 0, 0);
		set_all(VIRTUAL_VANISHED);
		start_call();
		virtual_run(client, MINUTE_MS);
		virtual_cluster.dials = 0;
		virtual_run(client, MINUTE_MS);
		expect_at_most(virtual_cluster.dials, 60);
		lockd_close(client);
	}
}

static void test_dialling__keeps_racing_in_a_long_outage_while_a_lease_is_at_stake(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin(seed), 0, 0);
		start_call();
		(void)wait_ms(has_succeeded);
		virtual_cluster.outage_end_us = lockd__clock_us() + (int64_t)(MINUTE_MS + 500 * seed) * 1000;
		start_call();
		virtual_run(client, MINUTE_MS + 500 * (int)seed);
		expect_at_most(wait_ms(has_succeeded), 700);
		lockd_close(client);
	}
}

static void test_dialling__an_asynchronous_call_soon_leaves_a_handshake_that_hangs(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), seed % 2 ? CROWD_MS : 0, 0);
		virtual_cluster.connects_only[1] = true;
		close_connection(1);
		start_call();
		expect_at_most(wait_ms(has_succeeded), 700);
		lockd_close(client);
	}
}

static void test_dialling__tries_a_second_proxy_before_the_deadline(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 100);
		virtual_cluster.connects_only[1] = virtual_cluster.connects_only[2 + seed / 2 % 2] = true;
		close_connection(1);
		(void)time_open_ms(2500);
		lockd_close(client);
	}
}

static void test_dialling__does_not_wait_long_for_a_handshake_that_hangs(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.connects_only[1] = true;
		close_connection(1);
		expect_at_most(time_open_ms(MINUTE_MS), 2500);
		lockd_close(client);
	}
}

static void test_dialling__a_short_timeout_costs_one_handshake(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 20);
		close_connection(1);
		(void)time_open_ms(300);
		expect_at_most(virtual_cluster.attempts, 1);
		lockd_close(client);
	}
}

static void test_dialling__pauses_once_every_proxy_has_refused(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.unreachable[1] = true;
		virtual_cluster.refuses_to_proxy[2] = virtual_cluster.refuses_to_proxy[3] = true;
		start_call();
		virtual_run(client, 10000);
		expect_at_most(count_proxy_requests(), 22);
		lockd_close(client);
	}
}

static void test_dialling__replaces_racers_that_hang(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin(seed), 0, 0);
		freeze_behind_balancer(12);
		start_call();
		expect_at_most(wait_ms(has_succeeded), 10000);
		lockd_close(client);
	}
}

static void test_dialling__the_oldest_racers_keep_their_places_in_a_queue(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin(seed), 0, 0);
		virtual_cluster.queue_ms[2] = virtual_cluster.queue_ms[3] = 6000;
		freeze_behind_balancer(1);
		(void)lockd_lease_release(client, "a", TOKEN, 0, 100);
		start_call();
		expect_at_most(wait_ms(has_any_node), 7000);
		lockd_close(client);
	}
}

static void test_dialling__a_new_client_adds_few_handshakes_to_busy_nodes(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.handshake_round_trips = 1;
		set_all(VIRTUAL_FROZEN);
		start_call();
		virtual_run(client, 10000);
		expect_at_most(virtual_cluster.dials, 3);
		lockd_close(client);
	}
}

static void test_dialling__prefers_a_proxy_that_answers(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.connects_only[1] = virtual_cluster.unreachable[2] = true;
		close_connection(1);
		expect_at_most(time_open_ms(2200), 950);
		lockd_close(client);
	}
}

/* A firewall has forgotten the connection to node 2. */
static void test_dialling__uses_the_only_proxy_although_it_owes_an_answer(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.states[3] = VIRTUAL_STOPPED;
		virtual_run(client, 1000);
		virtual_cluster.connects_only[1] = true;
		virtual_silence(2);
		close_connection(1);
		expect_at_most(time_open_ms(2000), 900);
		lockd_close(client);
	}
}

static void test_dialling__a_greeting_through_a_balancer_does_not_end_the_race(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.advertises_balancer = true;
		begin(client, 0, 0);
		virtual_cluster.greets_only[1] = virtual_cluster.ejected[1] = true;
		virtual_cluster.picks_of_node_1 = 1;
		close_connection(1);
		expect_at_most(time_call_ms(MINUTE_MS), 1200);
		lockd_close(client);
	}
}

/* News stands for the parts of a large reply. */
static void test_dialling__stays_on_a_slow_link_while_no_lease_is_at_stake(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		virtual_cluster.greets_only[1] = true;
		start_call();
		for (int i = 0; i < 20 && is_direct(); i++) {
			virtual_send_news(1, 1, virtual_cluster.term);
			virtual_run(client, 300);
		}
		expect_at_most(virtual_cluster.attempts, 0);
		lockd_close(client);
	}
}

static void test_dialling__keeps_a_proxy_while_the_leader_delays_renewals(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		start_call();
		(void)wait_ms(has_succeeded);
		virtual_cluster.unreachable[1] = true;
		virtual_cluster.drops_renewals[2] = virtual_cluster.drops_renewals[3] = true;
		start_call();
		virtual_run(client, 10000);
		expect_at_most(count_proxy_requests(), 1);
		lockd_close(client);
	}
}

/* ---- Returning -------------------------------------------------------------------------------------------------- */

static void switch_to_proxy(bool *fault) {
	*fault = true;
	(void)time_call_ms(MINUTE_MS);
	assert_true(is_proxied());
	virtual_cluster.node_dials[1] = 0;
}

static void test_dialling__a_probe_does_not_end_a_request_that_takes_effect_once(void **unused) {
	const struct lockd_lease_request request = {.size = sizeof request, .name = "b", .flags = LOCKD_LEASE_ONCE};

	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		switch_to_proxy(&virtual_cluster.unreachable[1]);
		virtual_cluster.unreachable[1] = false;
		virtual_cluster.drops_renewals[2] = virtual_cluster.drops_renewals[3] = true;
		result = PENDING;
		assert_int_equal(lockd_lease_acquire_async(client, &request, MINUTE_MS, on_lease, NULL, NULL),
				 LOCKD_OK);
		virtual_run(client, 12000);
		assert_int_equal(result, PENDING);
		assert_true(is_proxied());
		lockd_close(client);
	}
}

static void test_dialling__probes_a_broken_link_rarely(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		switch_to_proxy(&virtual_cluster.greets_only[1]);
		virtual_run(client, 4000);
		expect_at_most(virtual_cluster.node_dials[1], 0);
		virtual_run(client, 20000);
		expect_at_most(virtual_cluster.node_dials[1], 5);
		lockd_close(client);
	}
}

static void test_dialling__does_not_return_to_a_lossy_link(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		switch_to_proxy(&virtual_cluster.unreachable[1]);
		virtual_cluster.unreachable[1] = false;
		virtual_cluster.loss_percent[1] = 64;
		for (int ms = 0; ms < 30000; ms += STEP_MS) {
			virtual_run(client, STEP_MS);
			assert_true(is_proxied());
		}
		lockd_close(client);
	}
}

static void test_dialling__returns_soon_to_a_link_that_went_silent_with_all_others(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		silence_all();
		switch_to_proxy(&virtual_cluster.connects_only[1]);
		virtual_cluster.connects_only[1] = false;
		expect_at_most(wait_ms(is_direct), 1000);
		lockd_close(client);
	}
}

/* ---- Crowds ----------------------------------------------------------------------------------------------------- */

/* An attempt at a hidden address is nearly always in progress, and must not start a race. */
static void test_dialling__a_crowd_behind_a_balancer_waits_in_an_outage(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin(seed), CROWD_MS, 0);
		open_session(3 * MINUTE_MS);
		virtual_cluster.dials = 0;
		silence_all();
		(void)wait_ms(has_no_leader);
		virtual_run(client, CROWD_MS / 2);
		expect_at_most(virtual_cluster.dials, 0);
		lockd_close(client);
	}
}

static void test_dialling__a_waiting_call_backs_off_in_a_long_outage(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), 0, 0);
		start_call();
		stop_all_for_minutes();
		expect_at_most(virtual_cluster.attempts, VIRTUAL_NODES * 25);
		lockd_close(client);
	}
}

static void test_dialling__a_crowd_near_its_deadlines_adds_few_handshakes(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), CROWD_MS, 0);
		for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
			virtual_cluster.queue_ms[node] = 900;
		close_connection(1);
		(void)time_open_ms(1000);
		expect_at_most(virtual_cluster.attempts, 2);
		lockd_close(client);
	}
}

static void test_dialling__a_crowd_asks_no_proxy_right_after_an_outage(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), CROWD_MS, 0);
		silence_all();
		virtual_cluster.queue_ms[1] = 800;
		start_call();
		(void)wait_ms(has_succeeded);
		expect_at_most(count_proxy_requests(), 0);
		lockd_close(client);
	}
}

/* With even seeds, the leader is proxied from the start. */
static void test_dialling__a_crowd_soon_passes_a_frozen_node_that_a_balancer_picks_again(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.picks_of_node_1 = seed % 2;
		virtual_cluster.ejected[1] = virtual_cluster.advertises_balancer = true;
		begin(client, CROWD_MS, 0);
		virtual_cluster.picks_of_node_1 = 1 + seed % 2;
		virtual_cluster.connects_only[1] = true;
		close_connection(1);
		(void)time_open_ms(800);
		lockd_close(client);
	}
}

static void test_dialling__a_crowd_rarely_dials_a_crashed_leader(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), CROWD_MS, 0);
		open_session(MINUTE_MS);
		virtual_cluster.states[1] = VIRTUAL_STOPPED;
		virtual_run(client, 500);
		expect_at_most(virtual_cluster.node_dials[1], 4);
		lockd_close(client);
	}
}

static void test_dialling__a_long_timeout_does_not_make_a_call_wait_for_a_crowd(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_all(seed), CROWD_MS, 0);
		silence_all();
		expect_at_most(time_open_ms(MINUTE_MS), SILENCE_MS + 3000);
		lockd_close(client);
	}
}

static void test_dialling__a_crowd_leaves_time_for_a_balancer_that_picks_a_frozen_node(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.advertises_balancer = true;
		virtual_cluster.picks_of_node_1 = 1;
		begin(client, CROWD_MS, 0);
		open_session(10000);
		assert_int_equal(lockd_session_set_margin(session, 2000), LOCKD_OK);
		virtual_cluster.states[1] = VIRTUAL_FROZEN;
		virtual_cluster.ejected[1] = true;
		virtual_cluster.picks_of_node_1 = 4;
		virtual_cluster.leaders[0] = 2;
		for (int ms = 0; ms < 10000; ms += STEP_MS) {
			virtual_run(client, STEP_MS);
			assert_in_range(session->lease_us - lockd__clock_us(), 2000 * 1000, 10000 * 1000);
		}
		lockd_close(client);
	}
}

/* ---- Gateways --------------------------------------------------------------------------------------------------- */

static void test_dialling__a_new_client_does_not_wait_for_a_gateway_that_hangs(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin_tunnels(seed, 2);
		virtual_cluster.gateways[seed % 2] = VIRTUAL_FROZEN;
		expect_at_most(time_call_ms(MINUTE_MS), 100);
		lockd_close(client);
	}
}

static size_t find_gateway(void) {
	return (size_t)(connection_to(1)->front - client->transport.paths);
}

static void test_dialling__a_racer_avoids_the_gateway_at_which_an_attempt_hangs(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin(virtual_begin_tunnels(seed, 2), 0, 0);
		virtual_cluster.gateways[1 - find_gateway()] = VIRTUAL_FROZEN;
		close_connection(1);
		expect_at_most(time_call_ms(MINUTE_MS), 2500);
		lockd_close(client);
	}
}

/* A renewed certificate ends the tunnel, which is no failure of its gateway. */
static void test_dialling__a_racer_avoids_a_gateway_that_has_failed(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		size_t failed;

		begin(virtual_begin_tunnels(seed, 2), 0, 0);
		failed = find_gateway();
		virtual_cluster.gateways[failed] = VIRTUAL_STOPPED;
		virtual_run(client, 5000);
		virtual_cluster.unreachable[1] = true;
		virtual_cluster.gateways[failed] = VIRTUAL_VANISHED;
		lockd__connection_renew(connection_to(1));
		virtual_cluster.gateway_dials[failed] = 0;
		(void)time_call_ms(MINUTE_MS);
		expect_at_most(virtual_cluster.gateway_dials[failed], 0);
		lockd_close(client);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_dialling__a_holder_notices_a_silent_leader_without_a_call),
		cmocka_unit_test(test_dialling__repeats_an_attempt_that_is_lost_in_any_phase_but_tls),
		cmocka_unit_test(test_dialling__keeps_its_place_in_a_long_queue_of_handshakes),
		cmocka_unit_test(test_dialling__lost_syns_do_not_use_up_the_racers),
		cmocka_unit_test(test_dialling__reaches_a_proxy_over_a_satellite_link),
		cmocka_unit_test(test_dialling__is_rare_in_a_long_outage_but_a_call_does_not_wait),
		cmocka_unit_test(test_dialling__a_session_returns_soon_after_a_long_outage),
		cmocka_unit_test(test_dialling__finds_a_node_that_was_away_for_long),
		cmocka_unit_test(test_dialling__a_read_does_not_wait_for_the_pause_of_a_needed_node),
		cmocka_unit_test(test_dialling__a_node_that_is_back_brings_the_others),
		cmocka_unit_test(test_dialling__does_not_hurry_to_a_full_node),
		cmocka_unit_test(test_dialling__an_idle_client_leaves_a_full_node_alone_until_its_next_call),
		cmocka_unit_test(test_dialling__full_nodes_are_no_lost_quorum),
		cmocka_unit_test(test_dialling__asks_often_during_an_election),
		cmocka_unit_test(test_dialling__asks_rarely_without_a_majority),
		cmocka_unit_test(test_dialling__a_search_does_not_wait_for_a_crowd),
		cmocka_unit_test(test_dialling__a_crowd_does_not_search_during_an_election),
		cmocka_unit_test(test_dialling__asks_no_proxy_while_the_leader_is_busy),
		cmocka_unit_test(test_dialling__asks_no_proxy_for_a_crashed_leader_during_the_election),
		cmocka_unit_test(test_dialling__races_rarely_in_a_long_outage),
		cmocka_unit_test(test_dialling__keeps_racing_in_a_long_outage_while_a_lease_is_at_stake),
		cmocka_unit_test(test_dialling__an_asynchronous_call_soon_leaves_a_handshake_that_hangs),
		cmocka_unit_test(test_dialling__tries_a_second_proxy_before_the_deadline),
		cmocka_unit_test(test_dialling__does_not_wait_long_for_a_handshake_that_hangs),
		cmocka_unit_test(test_dialling__a_short_timeout_costs_one_handshake),
		cmocka_unit_test(test_dialling__pauses_once_every_proxy_has_refused),
		cmocka_unit_test(test_dialling__replaces_racers_that_hang),
		cmocka_unit_test(test_dialling__the_oldest_racers_keep_their_places_in_a_queue),
		cmocka_unit_test(test_dialling__a_new_client_adds_few_handshakes_to_busy_nodes),
		cmocka_unit_test(test_dialling__prefers_a_proxy_that_answers),
		cmocka_unit_test(test_dialling__uses_the_only_proxy_although_it_owes_an_answer),
		cmocka_unit_test(test_dialling__a_greeting_through_a_balancer_does_not_end_the_race),
		cmocka_unit_test(test_dialling__stays_on_a_slow_link_while_no_lease_is_at_stake),
		cmocka_unit_test(test_dialling__keeps_a_proxy_while_the_leader_delays_renewals),
		cmocka_unit_test(test_dialling__a_probe_does_not_end_a_request_that_takes_effect_once),
		cmocka_unit_test(test_dialling__probes_a_broken_link_rarely),
		cmocka_unit_test(test_dialling__does_not_return_to_a_lossy_link),
		cmocka_unit_test(test_dialling__a_crowd_behind_a_balancer_waits_in_an_outage),
		cmocka_unit_test(test_dialling__a_waiting_call_backs_off_in_a_long_outage),
		cmocka_unit_test(test_dialling__returns_soon_to_a_link_that_went_silent_with_all_others),
		cmocka_unit_test(test_dialling__a_crowd_near_its_deadlines_adds_few_handshakes),
		cmocka_unit_test(test_dialling__a_crowd_asks_no_proxy_right_after_an_outage),
		cmocka_unit_test(test_dialling__a_crowd_soon_passes_a_frozen_node_that_a_balancer_picks_again),
		cmocka_unit_test(test_dialling__a_crowd_rarely_dials_a_crashed_leader),
		cmocka_unit_test(test_dialling__a_long_timeout_does_not_make_a_call_wait_for_a_crowd),
		cmocka_unit_test(test_dialling__a_crowd_leaves_time_for_a_balancer_that_picks_a_frozen_node),
		cmocka_unit_test(test_dialling__a_new_client_does_not_wait_for_a_gateway_that_hangs),
		cmocka_unit_test(test_dialling__a_racer_avoids_the_gateway_at_which_an_attempt_hangs),
		cmocka_unit_test(test_dialling__a_racer_avoids_a_gateway_that_has_failed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
