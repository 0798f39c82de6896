/* SPDX-License-Identifier: Apache-2.0 */
/* Connections that stop answering. Node 1 leads, and time is virtual. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/transport/pacing.h"

#include <lockd/lease.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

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

	TAILQ_FOREACH (connection, &client->connections, link)
		n += connection->silent;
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
	while (count_silent() == 0)
		virtual_run(client, 10);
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

static void test_silence__a_large_cluster_leaves_time_for_the_faults_of_one_client(void **unused) {
	void (*const faults[])(void) = {break_link, forget_all_connections, reset_all_connections};

	(void)unused;
	for (unsigned i = 0; i < 3 * SEEDS; i++) {
		int64_t least_ms = INT64_MAX;

		begin(i, LARGE_SPREAD_MS, 10000);
		faults[i % 3]();
		for (int ms = 0; ms < 10000; ms += 20) {
			virtual_run(client, 20);
			if (lockd_session_remaining_ms(session) < least_ms)
				least_ms = lockd_session_remaining_ms(session);
		}
		assert_in_range(least_ms, 2300, 10000); /* lockctl stops its command with 2 s left */
		lockd_close(client);
	}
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
	assert_true(lockd__pacing_is_idle(client));
	assert_int_equal(lockd_lease_keep_alive(client, "a", 7, 1000, &(struct lockd_lease){0}), LOCKD_OK);
	virtual_run(client, 8000);
	assert_false(lockd__pacing_is_idle(client));
	virtual_run(client, 2000);
	assert_true(lockd__pacing_is_idle(client));
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_silence__a_connection_that_answers_again_repeats_no_request),
		cmocka_unit_test(test_silence__a_replacement_closes_the_connection_and_takes_its_requests),
		cmocka_unit_test(test_silence__ends_at_its_bound),
		cmocka_unit_test(test_silence__a_large_cluster_leaves_time_for_the_faults_of_one_client),
		cmocka_unit_test(test_silence__a_large_cluster_does_not_delay_the_switch_to_a_proxy),
		cmocka_unit_test(test_silence__a_long_lease_does_not_delay_a_call),
		cmocka_unit_test(test_silence__the_holder_of_a_lease_by_name_is_not_idle),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
