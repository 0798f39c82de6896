/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the validity that the library reports for a lease by name. */
#include "tests/unit/client/harness/fake.h"

#include "client-lib/src/base/clock.h"

#include <lockd/lease.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>
#include <unistd.h>

enum { TOKEN = 40, TTL_MS = 10000, REPLY_DELAY_MS = 200, HOUR_MS = 3600000 };

struct outcome {
	struct fake_result result;
	struct lockd_lease lease;
};

static void note_lease(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	struct outcome *outcome = user;

	outcome->lease = *lease;
	fake_done(&outcome->result, status, &(struct lockd_grant){.token = lease->token});
}

/* The cluster may restart the TTL as soon as it receives the request, so a late reply must not extend the lease. */
static void test_named_lease__counts_from_the_request(void **test) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = fake_client(fake_address(fake));
	Client__Reply reply = CLIENT__REPLY__INIT;
	int64_t started_us = lockd__clock_us(), latest_end_us;
	Client__Held held = CLIENT__HELD__INIT, *all = &held;
	struct outcome outcome = {0};
	struct fake_request request;

	(void)test;
	assert_int_equal(lockd_lease_renew_async(client, "a", TOKEN, LOCKD_FOREVER, note_lease, &outcome), LOCKD_OK);
	request = fake_take_kind(fake, CLIENT__REQUEST__BODY_LEASE);
	latest_end_us = lockd__clock_lease_us(lockd__clock_us(), TTL_MS, fake_leader.drift_ppm);
	usleep(REPLY_DELAY_MS * 1000);
	held.token = TOKEN;
	reply.held = &all;
	reply.n_held = 1;
	reply.ttl_ms = TTL_MS;
	fake_reply(fake, &request, &reply);
	fake_await(&outcome.result);
	assert_int_equal(outcome.result.status, LOCKD_OK);
	assert_in_range(outcome.lease.lease_ms, TTL_MS / 2, (latest_end_us - started_us) / 1000);

	fake_request_free(&request);
	lockd_close(client);
	fake_free(fake);
}

static void test_named_lease__sends_the_host_of_the_request(void **test) {
	const struct lockd_lease_request acquire = {.size = sizeof acquire, .name = "a", .host = "other"};
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = fake_client(fake_address(fake));
	struct outcome outcome = {0};
	struct fake_request request;

	(void)test;
	assert_int_equal(lockd_lease_acquire_async(client, &acquire, LOCKD_FOREVER, note_lease, &outcome, NULL),
			 LOCKD_OK);
	request = fake_take_kind(fake, CLIENT__REQUEST__BODY_LEASE);
	assert_int_equal(request.message->lease->host.len, strlen(acquire.host));
	assert_memory_equal(request.message->lease->host.data, acquire.host, strlen(acquire.host));
	fake_request_free(&request);
	lockd_close(client);
	fake_free(fake);
}

/* The first transmission of a release has an unknown outcome, and the second finds no lease. */
static enum lockd_status repeat_release(uint32_t cooldown_ms, uint32_t running_cooldown_ms) {
	struct fake *fake = fake_new(&fake_leader);
	struct lockd_client *client = fake_client(fake_address(fake));
	struct outcome outcome = {0};

	assert_int_equal(
		lockd_lease_release_async(client, "a", TOKEN, cooldown_ms, LOCKD_FOREVER, note_lease, &outcome),
		LOCKD_OK);
	for (int i = 0; i < 2; i++) {
		struct fake_request request = fake_take_kind(fake, CLIENT__REQUEST__BODY_LEASE);
		Client__Reply reply = CLIENT__REPLY__INIT;

		reply.status = i == 0 ? LOCKD_LEADER_CHANGED : LOCKD_NOT_HOLDER;
		reply.cooldown_ms = cooldown_ms > 0 ? 1 + running_cooldown_ms : 0;
		fake_reply(fake, &request, &reply);
		fake_request_free(&request);
	}
	fake_await(&outcome.result);
	lockd_close(client);
	fake_free(fake);
	return outcome.result.status;
}

static void test_named_lease__repeated_release_fails_without_its_cooldown(void **test) {
	(void)test;
	assert_int_equal(repeat_release(0, 0), LOCKD_OK);
	assert_int_equal(repeat_release(HOUR_MS, HOUR_MS), LOCKD_OK);
	assert_int_equal(repeat_release(HOUR_MS, 0), LOCKD_NOT_HOLDER);
	assert_int_equal(repeat_release(HOUR_MS, HOUR_MS - 1), LOCKD_NOT_HOLDER);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_named_lease__counts_from_the_request),
		cmocka_unit_test(test_named_lease__sends_the_host_of_the_request),
		cmocka_unit_test(test_named_lease__repeated_release_fails_without_its_cooldown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
