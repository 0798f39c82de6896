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

/* Like the cluster, this increments the version for every renewal except a keep-alive. */
enum lockd_status lockd_lease_update_async(struct lockd_client *client, const struct lockd_lease_change *change,
					   int timeout_ms, lockd_lease_fn *done, void *user) {
	(void)client;
	(void)timeout_ms;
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
	struct lease_keeper keeper = {
		.name = "lock", .token = 1, .call = {.wake_fd = -1, .mutex = PTHREAD_MUTEX_INITIALIZER}};
	const uint64_t delayed_version = ttl_version;

	(void)unused;
	lease_keeper_start(&keeper, LOCKD_FOREVER);
	assert_true(lease_keeper_collect(&keeper));
	deliver_update(delayed_version, SHORT_TTL_MS);
	assert_in_range(lease_keeper_remaining_ms(&keeper), 1, ttl_ms);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lease_keeper__supersedes_a_delayed_update),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
