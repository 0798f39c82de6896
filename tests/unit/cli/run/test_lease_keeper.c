/* SPDX-License-Identifier: Apache-2.0 */
/* The time for which `lockctl lease run` relies on a lease. A fake cluster with one lease replaces the library. */
#include "cli/run/lease_keeper.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { LONG_TTL_MS = 3600000, SHORT_TTL_MS = 3000 };

static uint32_t ttl_ms = LONG_TTL_MS;
static uint64_t ttl_version = 1;
static bool answers = true;
static int last_timeout_ms;
static lockd_lease_fn *last_done;

/* Like the cluster, this increments the version for every renewal except a keep-alive. */
enum lockd_status lockd_lease_update_async(struct lockd_client *client, const struct lockd_lease_change *change,
					   int timeout_ms, lockd_lease_fn *done, void *user) {
	(void)client;
	last_timeout_ms = timeout_ms;
	last_done = done;
	if (!answers)
		return LOCKD_OK;
	ttl_version += !(change->flags & LOCKD_LEASE_KEEP_ALIVE);
	done(user, LOCKD_OK, &(struct lockd_lease){.token = change->token, .lease_ms = ttl_ms, .ttl_ms = ttl_ms});
	return LOCKD_OK;
}

static void deliver_update(uint64_t version, uint32_t new_ttl_ms) {
	if (version == ttl_version)
		ttl_ms = new_ttl_ms;
}

/* An earlier `lockctl lease renew --ttl` has timed out, and its update arrives after the keeper's first renewal. */
static void test_lease_keeper__supersedes_a_delayed_update(void **unused) {
	struct lease_keeper keeper = {.name = "lock", .token = 1, .wake_fd = -1};
	const uint64_t delayed_version = ttl_version;

	(void)unused;
	lease_keeper_start(&keeper, LOCKD_FOREVER);
	assert_true(lease_keeper_collect(&keeper));
	deliver_update(delayed_version, SHORT_TTL_MS);
	assert_in_range(lease_keeper_remaining_ms(&keeper), 1, ttl_ms);
}

/* The outage has ended by the time that the keep-alive times out. */
static void test_lease_keeper__replaces_an_unanswered_keep_alive_at_once(void **unused) {
	struct lease_keeper keeper = {.name = "lock", .token = 1, .wake_fd = -1};

	(void)unused;
	ttl_ms = LONG_TTL_MS;
	lease_keeper_start(&keeper, LOCKD_FOREVER);
	answers = false;
	keeper.sent_ms -= 1000;
	(void)lease_keeper_step(&keeper);
	assert_true(keeper.in_flight);
	assert_int_equal(last_timeout_ms, LONG_TTL_MS / 3);

	keeper.sent_ms -= last_timeout_ms;
	last_done(&keeper, LOCKD_DEADLINE, &(struct lockd_lease){0});
	answers = true;
	(void)lease_keeper_step(&keeper);
	assert_true(lease_keeper_collect(&keeper));
	assert_int_equal(keeper.status, LOCKD_OK);
}

static void test_lease_keeper__renews_six_times_per_ttl_and_every_second(void **unused) {
	static const uint32_t cases[][2] = {{SHORT_TTL_MS, 500}, {10000, 1000}};

	(void)unused;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct lease_keeper keeper = {.ttl_ms = cases[i][0]};

		assert_int_equal(lease_keeper_step(&keeper), cases[i][1]);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lease_keeper__supersedes_a_delayed_update),
		cmocka_unit_test(test_lease_keeper__replaces_an_unanswered_keep_alive_at_once),
		cmocka_unit_test(test_lease_keeper__renews_six_times_per_ttl_and_every_second),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
