/* SPDX-License-Identifier: Apache-2.0 */
/* Connections that stop answering. Node 1 leads, and time is virtual. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <lockd/lease.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <sys/param.h>

enum { SEEDS = 20, LARGE_SPREAD_MS = 30000 };

static struct lockd_client *client;
static struct lockd_session *session;
static unsigned executions;

static void begin(unsigned seed, uint32_t spread_ms, uint32_t ttl_ms) {
	client = virtual_begin_all(seed);
	virtual_cluster.spread_ms = spread_ms;
	if (ttl_ms > 0)
		assert_int_equal(
			lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = ttl_ms}, 1000, &session),
			LOCKD_OK);
	virtual_run(client, 100 + (int)virtual_random(2000));
	executions = 0;
}

static void set_offline(bool offline) {
	for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.unreachable[node] = offline;
}

static unsigned count_silent(void) {
	const struct lockd__connection *connection;
	unsigned n = 0;

	TAILQ_FOREACH (connection, &client->transport.connections, link)
		n += connection->state == LOCKD__SILENT;
	return n;
}

static bool grant(const Client__Request *request, Client__Reply *reply) {
	static Client__Held held = CLIENT__HELD__INIT, *list = &held;

	(void)request;
	executions++;
	held.token = 7;
	reply->held = &list;
	reply->n_held = 1;
	reply->ttl_ms = 10000;
	return true;
}

static void on_lease(void *result, enum lockd_status status, const struct lockd_lease *lease) {
	(void)lease;
	*(int *)result = (int)status;
}

static void test_silence__a_connection_that_answers_again_repeats_no_request(void **unused) {
	int64_t connected_us;
	int result = -1;

	(void)unused;
	begin(1, 0, 0);
	virtual_cluster.answer_lease = grant;
	connected_us = lockd__leader_connection(&client->groups[0])->phase_us;
	set_offline(true);
	assert_int_equal(lockd_lease_keep_alive_async(client, "a", 7, 10000, on_lease, &result), LOCKD_OK);
	virtual_run(client, 4000);
	assert_int_equal(count_silent(), 3);

	set_offline(false);
	virtual_run(client, 50);
	assert_int_equal(result, LOCKD_OK);
	assert_int_equal(executions, 1);
	assert_int_equal(count_silent(), 0);
	assert_int_equal(lockd__leader_connection(&client->groups[0])->phase_us, connected_us);
	lockd_close(client);
}

static void test_silence__a_replacement_closes_the_connection_and_takes_its_requests(void **unused) {
	(void)unused;
	begin(1, 0, 0);
	virtual_cluster.answer_lease = grant;
	virtual_silence(1);
	assert_int_equal(lockd_lease_keep_alive(client, "a", 7, 1800, &(struct lockd_lease){0}), LOCKD_OK);
	assert_int_equal(executions, 1);
	assert_int_equal(count_silent(), 0);
	lockd_close(client);
}

static void test_silence__ends_at_its_bound(void **unused) {
	(void)unused;
	begin(1, 0, 10000);
	virtual_cluster.unreachable[1] = true;
	virtual_cluster.refuses_to_proxy[2] = virtual_cluster.refuses_to_proxy[3] = true;
	for (int ms = 0; count_silent() == 0; ms += 10) {
		assert_true(ms < 60 * 1000);
		virtual_run(client, 10);
	}
	virtual_run(client, LIMIT_SILENCE_MS - 100);
	assert_int_equal(count_silent(), 1);
	virtual_run(client, 200);
	assert_int_equal(count_silent(), 0);
	lockd_close(client);
}

static void break_link(void) {
	virtual_cluster.unreachable[1] = true;
}

static void forget_all_connections(void) {
	for (uint32_t node = 1; node <= VIRTUAL_NODES; node++)
		virtual_silence(node);
}

static void reset_all_connections(void) {
	virtual_cut(client);
}

/* Returns the least that was left of the lease. Unlike lockd_session_remaining_ms(), it is hidden from the library. */
static int64_t run_for_a_lease_ms(void) {
	int64_t least_us = INT64_MAX;

	for (uint32_t ms = 0; ms < session->ttl_ms; ms += 20) {
		virtual_run(client, 20);
		least_us = MIN(least_us, session->lease_us - lockd__clock_us());
	}
	return MAX(least_us, 0) / 1000;
}

static void test_silence__a_large_cluster_leaves_time_for_the_faults_of_one_client(void **unused) {
	void (*const faults[])(void) = {break_link, forget_all_connections, reset_all_connections};

	(void)unused;
	for (unsigned i = 0; i < 3 * SEEDS; i++) {
		begin(i, LARGE_SPREAD_MS, 10000);
		assert_int_equal(lockd_session_set_margin(session, 2000), LOCKD_OK);
		faults[i % 3]();
		assert_in_range(run_for_a_lease_ms(), 2300, 10000);
		lockd_close(client);
	}
}

static void test_silence__the_wait_ends_before_any_declared_margin(void **unused) {
	(void)unused;
	for (uint32_t margin_ms = 500; margin_ms <= 4500; margin_ms += 500) {
		for (unsigned seed = 0; seed < SEEDS; seed++) {
			begin(seed, seed % 2 ? LARGE_SPREAD_MS : 4000, 10000);
			assert_int_equal(lockd_session_set_margin(session, margin_ms), LOCKD_OK);
			forget_all_connections();
			assert_in_range(run_for_a_lease_ms(), margin_ms + 1, 10000);
			lockd_close(client);
		}
	}
}

static void test_silence__a_program_that_reads_the_lease_may_have_any_margin(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < SEEDS; seed++) {
		begin(seed, LARGE_SPREAD_MS, 30000);
		assert_true(lockd_session_remaining_ms(session) > 0);
		forget_all_connections();
		assert_in_range(run_for_a_lease_ms(), 15000, 30000);
		lockd_close(client);
	}
}

static void test_silence__a_declared_margin_lets_such_a_program_wait(void **unused) {
	(void)unused;
	begin(1, LARGE_SPREAD_MS, 10000);
	assert_int_equal(lockd_session_set_margin(session, 5001), LOCKD_MISUSE);
	assert_int_equal(lockd_session_set_margin(session, 5000), LOCKD_OK);
	assert_int_equal(lockd_session_set_margin(session, 1000), LOCKD_OK);
	assert_true(lockd_session_remaining_ms(session) > 0);
	forget_all_connections();
	assert_in_range(run_for_a_lease_ms(), 1001, 2500);
	lockd_close(client);
}

static void test_silence__the_wait_leaves_time_for_a_distant_node(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < SEEDS; seed++) {
		client = virtual_begin_all(seed);
		virtual_cluster.spread_ms = LARGE_SPREAD_MS;
		virtual_cluster.round_trip_ms = 300;
		assert_int_equal(lockd_session_open(client, NULL, 5000, &session), LOCKD_OK);
		virtual_run(client, 2000 + (int)virtual_random(2000));
		forget_all_connections();
		assert_in_range(run_for_a_lease_ms(), 1001, 10000);
		lockd_close(client);
	}
}

/* Some of the clients have only one connection, because the balancer has picked the leader. It also picks the dead
 * leader again, until its checks have failed. */
static void test_silence__the_wait_leaves_time_for_a_failover_behind_a_balancer(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < 3 * SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.spread_ms = seed % 8 == 0 ? 6000 : LARGE_SPREAD_MS;
		virtual_cluster.round_trip_ms = seed % 2 ? 100 : 0;
		assert_int_equal(lockd_session_open(client, NULL, 5000, &session), LOCKD_OK);
		assert_int_equal(lockd_session_set_margin(session, 2000), LOCKD_OK);
		virtual_run(client, 2000 + (int)virtual_random(2000));
		virtual_cluster.states[1] = seed % 4 < 2 ? VIRTUAL_VANISHED : VIRTUAL_FROZEN;
		virtual_cluster.ejected[1] = true;
		virtual_cluster.picks_of_node_1 = seed % 2 ? 1 : seed % 8 == 0 ? 4 : 2;
		virtual_cluster.leaders[0] = 2;
		assert_in_range(run_for_a_lease_ms(), 2001, 10000);
		lockd_close(client);
	}
}

static void test_silence__the_search_for_a_leader_begins_before_the_margin(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < 3 * SEEDS; seed++) {
		client = virtual_begin(seed);
		virtual_cluster.spread_ms = LARGE_SPREAD_MS;
		virtual_cluster.round_trip_ms = 100;
		assert_int_equal(lockd_session_open(client, NULL, 5000, &session), LOCKD_OK);
		assert_int_equal(lockd_session_set_margin(session, 5000), LOCKD_OK);
		virtual_run(client, 2000 + (int)virtual_random(2000));
		virtual_cluster.states[1] = VIRTUAL_ISOLATED;
		virtual_cluster.ejected[1] = true;
		virtual_cluster.leaders[0] = 2;
		assert_in_range(run_for_a_lease_ms(), 5001, 10000);
		lockd_close(client);
	}
}

static void on_grant(void *result, enum lockd_status status, const struct lockd_grant *held) {
	(void)held;
	*(int *)result = (int)status;
}

static void test_silence__the_wait_ends_before_a_call_times_out(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < SEEDS; seed++) {
		begin(seed, LARGE_SPREAD_MS, 600000);
		forget_all_connections();
		assert_int_equal(lockd_acquire(session, "a", NULL, LOCKD_TRY, 2500, &(struct lockd_grant){0}),
				 LOCKD_OK);
		lockd_close(client);
	}
}

static int64_t time_asynchronous_call_ms(unsigned seed, uint32_t spread_ms, bool in_session) {
	int result = -1, ms;

	begin(seed, spread_ms, in_session ? 600000 : 0);
	virtual_cluster.answer_lease = grant;
	forget_all_connections();
	assert_int_equal(in_session ? lockd_acquire_async(session, "a", NULL, LOCKD_TRY, on_grant, &result, NULL)
				    : lockd_lease_keep_alive_async(client, "a", 7, 60000, on_lease, &result),
			 LOCKD_OK);
	for (ms = 0; result == -1 && ms < 60000; ms += 10)
		virtual_run(client, 10);
	assert_int_equal(result, LOCKD_OK);
	lockd_close(client);
	return ms;
}

static void test_silence__a_caller_with_its_own_deadline_does_not_wait(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < 2 * SEEDS; seed++)
		assert_in_range(time_asynchronous_call_ms(seed, LARGE_SPREAD_MS, seed % 2), 0,
				time_asynchronous_call_ms(seed, 0, seed % 2) + 50);
}

static bool count_release(const Client__Request *request, Client__Reply *reply) {
	(void)reply;
	assert_int_equal(request->lease->action, COMMAND__LEASE__ACTION__RELEASE);
	assert_int_equal(request->lease->rest_ms, 900);
	assert_true(request->lease->token == 7 || request->lease->nonce.len == LIMIT_NONCE_BYTES);
	executions++;
	return true;
}

static void test_silence__a_replacement_takes_the_releases_that_have_timed_out(void **unused) {
	int64_t closed_us;

	(void)unused;
	begin(1, 0, 0);
	virtual_cluster.answer_lease = count_release;
	virtual_silence(1);
	assert_int_equal(lockd_lease_release(client, "a", 7, 900, 100), LOCKD_DEADLINE);
	assert_int_equal(lockd_lease_withdraw(client, "b", "pipeline-1-attempt-1", 900, 100), LOCKD_DEADLINE);
	virtual_run(client, 3000);
	assert_int_equal(executions, 2);

	/* The program has waited for as long as it wanted. */
	virtual_silence(1);
	assert_int_equal(lockd_lease_release(client, "a", 7, 900, 100), LOCKD_DEADLINE);
	closed_us = lockd__clock_us();
	lockd_close(client);
	assert_int_equal(lockd__clock_us(), closed_us);
}

static int64_t time_switch_to_proxy_ms(unsigned seed, uint32_t spread_ms) {
	struct lockd_grant held;
	int64_t began_us, took_us;

	begin(seed, spread_ms, 10000);
	break_link();
	began_us = lockd__clock_us();
	assert_int_equal(lockd_acquire(session, "a", NULL, LOCKD_TRY, 5000, &held), LOCKD_OK);
	took_us = lockd__clock_us() - began_us;
	lockd_close(client);
	return took_us / 1000;
}

static void test_silence__a_large_cluster_does_not_delay_the_switch_to_a_proxy(void **unused) {
	(void)unused;
	for (unsigned seed = 0; seed < SEEDS; seed++)
		assert_in_range(time_switch_to_proxy_ms(seed, LARGE_SPREAD_MS), 0,
				time_switch_to_proxy_ms(seed, 0) + 50);
}

static void test_silence__a_long_lease_does_not_delay_a_call(void **unused) {
	struct lockd_grant held;

	(void)unused;
	for (unsigned seed = 0; seed < SEEDS; seed++) {
		begin(seed, LARGE_SPREAD_MS, 600000);
		forget_all_connections();
		assert_int_equal(lockd_acquire(session, "a", NULL, LOCKD_TRY, 5000, &held), LOCKD_OK);
		lockd_close(client);
	}
}

static void test_silence__the_holder_of_a_lease_by_name_is_not_idle(void **unused) {
	(void)unused;
	begin(1, LARGE_SPREAD_MS, 0);
	virtual_cluster.answer_lease = grant;
	assert_true(lockd__demand_find(client, lockd__clock_us()).is_idle);
	assert_int_equal(lockd_lease_keep_alive(client, "a", 7, 1000, &(struct lockd_lease){0}), LOCKD_OK);
	virtual_run(client, 8000);
	assert_false(lockd__demand_find(client, lockd__clock_us()).is_idle);
	virtual_run(client, 2000);
	assert_true(lockd__demand_find(client, lockd__clock_us()).is_idle);
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_silence__a_connection_that_answers_again_repeats_no_request),
		cmocka_unit_test(test_silence__a_replacement_closes_the_connection_and_takes_its_requests),
		cmocka_unit_test(test_silence__ends_at_its_bound),
		cmocka_unit_test(test_silence__a_large_cluster_leaves_time_for_the_faults_of_one_client),
		cmocka_unit_test(test_silence__the_wait_ends_before_any_declared_margin),
		cmocka_unit_test(test_silence__a_program_that_reads_the_lease_may_have_any_margin),
		cmocka_unit_test(test_silence__a_declared_margin_lets_such_a_program_wait),
		cmocka_unit_test(test_silence__the_wait_leaves_time_for_a_distant_node),
		cmocka_unit_test(test_silence__the_wait_leaves_time_for_a_failover_behind_a_balancer),
		cmocka_unit_test(test_silence__the_search_for_a_leader_begins_before_the_margin),
		cmocka_unit_test(test_silence__the_wait_ends_before_a_call_times_out),
		cmocka_unit_test(test_silence__a_caller_with_its_own_deadline_does_not_wait),
		cmocka_unit_test(test_silence__a_replacement_takes_the_releases_that_have_timed_out),
		cmocka_unit_test(test_silence__a_large_cluster_does_not_delay_the_switch_to_a_proxy),
		cmocka_unit_test(test_silence__a_long_lease_does_not_delay_a_call),
		cmocka_unit_test(test_silence__the_holder_of_a_lease_by_name_is_not_idle),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
