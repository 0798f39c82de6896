/* SPDX-License-Identifier: Apache-2.0 */
/* Which proxy a client chooses when it can no longer reach the leader. The seed is also the process ID. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "client-lib/src/base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/lease.h>

enum {
	SEEDS = 12,
	TOKEN = 1,
	TIMEOUT_MS = 20000,
	/* In virtual time: 1.6 s to give up a silent connection, 0.5 s for a direct attempt, and some round trips. */
	SWITCH_MS = 2400,
};

static struct lockd_client *client;
static unsigned seed;

static void expect_reply_within(int64_t limit_ms) {
	int64_t begun_us = lockd__clock_us(), took_ms;

	assert_int_equal(lockd_lease_release(client, "lock", TOKEN, 0, TIMEOUT_MS), LOCKD_OK);
	took_ms = (lockd__clock_us() - begun_us) / 1000;
	if (took_ms > limit_ms)
		fail_msg("seed %u: the call took %d ms instead of at most %d ms", seed, (int)took_ms, (int)limit_ms);
}

/* Connects the client to all three nodes at their own addresses. Node 1 leads. */
static void begin(void) {
	client = virtual_begin_direct(seed);
	expect_reply_within(SWITCH_MS);
	virtual_run(client, 1000);
}

static void elect(uint32_t leader) {
	virtual_cluster.leaders[0] = leader;
	virtual_cluster.term++;
	virtual_run(client, 1000);
}

static void test_proxy_choice__skips_a_node_that_knows_no_leader(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin();
		virtual_cluster.unreachable[1] = true;
		virtual_cluster.states[2] = VIRTUAL_ISOLATED;
		virtual_run(client, 0);
		expect_reply_within(SWITCH_MS);
		assert_int_equal(virtual_cluster.proxy_requests[2], 0);
		lockd_close(client);
	}
}

static void test_proxy_choice__tries_the_next_follower_right_after_a_refusal(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin();
		virtual_cluster.unreachable[1] = virtual_cluster.refuses_to_proxy[2] = true;
		expect_reply_within(SWITCH_MS);
		assert_in_range(virtual_cluster.proxy_requests[2], 0, 1);
		lockd_close(client);
	}
}

/* Attempts at an address that has failed for a while take 5 s, and one is usually in progress. */
static void test_proxy_choice__ends_a_long_attempt_when_its_node_becomes_the_leader(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin();
		virtual_cluster.unreachable[3] = true;
		virtual_cut(client);
		virtual_run(client, 20000 + (int)virtual_random(5000));
		elect(3);
		expect_reply_within(300);
		lockd_close(client);
	}
}

static void test_proxy_choice__uses_a_node_whose_own_connection_is_still_proxied(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin();
		elect(3);
		virtual_cluster.unreachable[3] = virtual_cluster.refuses_to_proxy[1] = true;
		expect_reply_within(SWITCH_MS);
		virtual_cluster.unreachable[3] = false;
		elect(1);
		virtual_cluster.unreachable[1] = virtual_cluster.refuses_to_proxy[2] = true;
		expect_reply_within(SWITCH_MS);
		lockd_close(client);
	}
}

/* The pause between attempts at node 3 has grown to seconds. */
static void test_proxy_choice__uses_a_node_that_has_just_returned(void **unused) {
	(void)unused;
	for (seed = 0; seed < SEEDS; seed++) {
		begin();
		virtual_cluster.states[3] = VIRTUAL_STOPPED;
		virtual_run(client, 120000);
		virtual_cluster.states[3] = VIRTUAL_UP;
		virtual_cluster.unreachable[1] = virtual_cluster.refuses_to_proxy[2] = true;
		expect_reply_within(SWITCH_MS);
		lockd_close(client);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_proxy_choice__skips_a_node_that_knows_no_leader),
		cmocka_unit_test(test_proxy_choice__tries_the_next_follower_right_after_a_refusal),
		cmocka_unit_test(test_proxy_choice__ends_a_long_attempt_when_its_node_becomes_the_leader),
		cmocka_unit_test(test_proxy_choice__uses_a_node_whose_own_connection_is_still_proxied),
		cmocka_unit_test(test_proxy_choice__uses_a_node_that_has_just_returned),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
