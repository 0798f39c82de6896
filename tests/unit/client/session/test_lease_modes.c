/* SPDX-License-Identifier: Apache-2.0 */
/* What the library accepts and sends for shared leases and permits. */
#include "tests/unit/client/harness/virtual_cluster.h"

#include "api/command.pb-c.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/lease.h>

enum { TOKEN = 40, TTL_MS = 10000, TIMEOUT_MS = 300 };

static struct lockd_client *client;
static struct {
	size_t n;
	uint32_t of, cooldown_ms;
	bool has_holder, keep_alive;
} sent; /* all but `n` describe the latest request */

/* The grant has an empty value. */
static bool answer_lease(const Client__Request *request, Client__Reply *reply) {
	static Client__Held held = CLIENT__HELD__INIT, *list[] = {&held};

	sent.n++;
	sent.of = request->lease->of;
	sent.cooldown_ms = request->lease->rest_ms;
	sent.has_holder = request->lease_holder.len > 0;
	sent.keep_alive = request->lease_keep_alive;
	held.token = TOKEN;
	reply->ttl_ms = TTL_MS;
	reply->ttl_version = 2;
	reply->held = list;
	reply->n_held = 1;
	return true;
}

static int start(void **unused) {
	(void)unused;
	client = virtual_begin(0);
	virtual_cluster.direct = true;
	virtual_cluster.answer_lease = answer_lease;
	sent.n = 0;
	return 0;
}

static int halt(void **unused) {
	(void)unused;
	lockd_close(client);
	return 0;
}

static enum lockd_status acquire(struct lockd_lease_request request) {
	struct lockd_lease lease;

	request.size = request.size > 0 ? request.size : sizeof request;
	request.name = "lock";
	return lockd_lease_acquire(client, &request, TIMEOUT_MS, &lease);
}

static enum lockd_status update(struct lockd_lease_change change) {
	struct lockd_lease lease;

	change.size = change.size > 0 ? change.size : sizeof change;
	change.name = "lock";
	change.token = TOKEN;
	return lockd_lease_update(client, &change, TIMEOUT_MS, &lease);
}

static void test_lease_modes__reject_invalid_arguments(void **unused) {
	static const struct lockd_lease_request requests[] = {
		{.flags = LOCKD_SHARED},
		{.flags = LOCKD_SHARED | LOCKD_LEASE_SEMAPHORE, .request_id = "id", .permits = 1, .of = 2},
		{.permits = 1, .of = 2},
		{.flags = LOCKD_LEASE_SEMAPHORE, .of = 2},
		{.flags = LOCKD_LEASE_SEMAPHORE, .permits = 3, .of = 2},
		{.flags = LOCKD_LEASE_SEMAPHORE, .permits = 1, .of = UINT32_MAX},
	};
	static const struct lockd_lease_change changes[] = {
		{.request_id = ""},
		{.cooldown_ms = 1},
		{.flags = LOCKD_LEASE_KEEP_ALIVE, .ttl_ms = TTL_MS},
		{.flags = LOCKD_LEASE_KEEP_ALIVE | LOCKD_LEASE_RELEASE},
		{.flags = LOCKD_LEASE_RELEASE, .value = ""},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof requests / sizeof *requests; i++)
		assert_int_equal(acquire(requests[i]), LOCKD_MISUSE);
	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
		assert_int_equal(update(changes[i]), LOCKD_MISUSE);
	assert_int_equal(sent.n, 0);
}

static void test_lease_modes__refuse_a_structure_without_them(void **unused) {
	struct lockd_lease_request request = {.size = offsetof(struct lockd_lease_request, permits)};
	struct lockd_lease_change change = {.size = offsetof(struct lockd_lease_change, cooldown_ms)};

	(void)unused;
	assert_int_equal(acquire(request), LOCKD_MISUSE);
	assert_int_equal(update(change), LOCKD_MISUSE);
	assert_int_equal(sent.n, 0);
}

static void test_lease_modes__semaphore_of_size_1_is_an_exclusive_lock(void **unused) {
	(void)unused;
	assert_int_equal(acquire((struct lockd_lease_request){.flags = LOCKD_LEASE_SEMAPHORE, .permits = 1, .of = 1}),
			 LOCKD_OK);
	assert_int_equal(sent.of, 0);
}

static void test_lease_modes__repeated_acquire_keeps_the_value(void **unused) {
	(void)unused;
	assert_int_equal(
		acquire((struct lockd_lease_request){.flags = LOCKD_SHARED, .request_id = "id", .value = "new"}),
		LOCKD_OK);
	assert_int_equal(sent.n, 1);
}

static void test_lease_modes__change_keeps_alive_and_releases(void **unused) {
	(void)unused;
	assert_int_equal(update((struct lockd_lease_change){.flags = LOCKD_LEASE_KEEP_ALIVE, .request_id = "id"}),
			 LOCKD_OK);
	assert_true(sent.has_holder && sent.keep_alive);
	assert_int_equal(update((struct lockd_lease_change){.flags = LOCKD_LEASE_RELEASE, .cooldown_ms = 7}), LOCKD_OK);
	assert_int_equal(sent.cooldown_ms, 7);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_lease_modes__reject_invalid_arguments, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_modes__refuse_a_structure_without_them, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_modes__semaphore_of_size_1_is_an_exclusive_lock, start,
						halt),
		cmocka_unit_test_setup_teardown(test_lease_modes__repeated_acquire_keeps_the_value, start, halt),
		cmocka_unit_test_setup_teardown(test_lease_modes__change_keeps_alive_and_releases, start, halt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
