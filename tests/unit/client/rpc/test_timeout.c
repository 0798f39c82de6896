/* SPDX-License-Identifier: Apache-2.0 */
/* Asynchronous calls end in time, and their requests continue like those of a blocking call that has timed out. */
#include "client-lib/src/client.h"
#include "tests/unit/client/harness/virtual_cluster.h"

#include <stdarg.h>

#include <cmocka.h>
#include <lockd/hold.h>

enum { TTL_MS = 60000, TIMEOUT_MS = 300, MARGIN_MS = 50, RECOVERY_MS = 15000, BACKLOG = 2000 };

static struct lockd_client *client;
static struct lockd_session *session;
static enum lockd_status result;
static unsigned n_results, n_failures, n_cancellations, n_releases, n_value_changes;
static uint64_t sequence;

static void answer(const Client__Request *request, Client__Reply *reply) {
	reply->token = 1;
	if (request->body_case == CLIENT__REQUEST__BODY_ATTEND) /* an empty listing would revoke the grants */
		reply->status = LOCKD_BUSY;
	n_cancellations += request->body_case == CLIENT__REQUEST__BODY_CANCEL;
	n_releases +=
		request->body_case == CLIENT__REQUEST__BODY_RELEASE || request->body_case == CLIENT__REQUEST__BODY_GIVE;
	n_value_changes += request->body_case == CLIENT__REQUEST__BODY_SET_VALUE;
}

static void note(enum lockd_status status) {
	result = status;
	n_results++;
	n_failures += status != LOCKD_OK;
}

static void on_grant(void *, enum lockd_status status, const struct lockd_grant *) {
	note(status);
}

static void on_hold(void *, enum lockd_status status, struct lockd_hold *hold) {
	assert_int_equal(hold != nullptr, status == LOCKD_OK);
	note(status);
}

static void on_session(void *, enum lockd_status status, struct lockd_session *opened) {
	assert_int_equal(opened != nullptr, status == LOCKD_OK);
	note(status);
}

static void set_nodes(enum virtual_state state) {
	for (int node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.states[node] = state;
}

static struct lockd_with request_of(int wait_ms) {
	static const char *const name = "a";

	return (struct lockd_with){.size = sizeof(struct lockd_with), .names = &name, .n_names = 1, .wait_ms = wait_ms};
}

static void acquire(int wait_ms) {
	const struct lockd_with with = request_of(wait_ms);

	assert_int_equal(lockd_acquire_with_async(session, &with, on_hold, nullptr, &sequence), LOCKD_OK);
}

static void assert_ends_after(int ms, enum lockd_status status) {
	n_results = 0;
	virtual_run(client, ms - MARGIN_MS);
	assert_int_equal(n_results, 0);
	virtual_run(client, 2 * MARGIN_MS);
	assert_int_equal(n_results, 1);
	assert_int_equal(result, status);
}

/* No second callback may come. */
static void recover(void) {
	set_nodes(VIRTUAL_UP);
	virtual_run(client, RECOVERY_MS);
	assert_int_equal(n_results, 1);
	assert_int_equal(client->requests, 0);
}

static void test_timeout__limited_wait_ends_in_an_outage(void **) {
	set_nodes(VIRTUAL_FROZEN);
	acquire(5000);
	assert_ends_after(6000, LOCKD_DEADLINE);
	recover();
	assert_int_equal(n_cancellations, 1);
	assert_int_equal(lockd_resolve(session, sequence, 0, nullptr), LOCKD_CANCELLED);
}

static void test_timeout__unsent_try_lock_has_no_effect(void **) {
	set_nodes(VIRTUAL_STOPPED);
	virtual_run(client, MARGIN_MS);
	assert_int_equal(lockd_acquire_async(session, "a", nullptr, LOCKD_TRY, on_grant, nullptr, nullptr), LOCKD_OK);
	assert_ends_after(3000, LOCKD_UNREACHABLE);
	recover();
	assert_int_equal(n_cancellations, 0);
}

static void test_timeout__default_spares_a_backlog(void **) {
	virtual_cluster.round_trip_ms = 200;
	for (int i = 0; i < BACKLOG; i++)
		acquire(LOCKD_TRY);
	virtual_run(client, 4000);
	assert_in_range(n_results, 1, BACKLOG - 1);
	virtual_run(client, RECOVERY_MS);
	assert_int_equal(n_results, BACKLOG);
	assert_int_equal(n_failures, 0);
}

static void test_timeout__can_be_disabled(void **) {
	assert_int_equal(lockd_set_async_timeout(client, -2), LOCKD_MISUSE);
	assert_int_equal(lockd_set_async_timeout(client, LOCKD_FOREVER), LOCKD_OK);
	set_nodes(VIRTUAL_FROZEN);
	acquire(LOCKD_TRY);
	virtual_run(client, RECOVERY_MS);
	recover();
	assert_int_equal(result, LOCKD_OK);
}

static void test_timeout__unconfirmed_cancellation_continues(void **) {
	assert_int_equal(lockd_set_async_timeout(client, TIMEOUT_MS), LOCKD_OK);
	set_nodes(VIRTUAL_FROZEN);
	acquire(LOCKD_FOREVER);
	virtual_run(client, 5000);
	assert_int_equal(lockd_cancel(session, sequence), LOCKD_OK);
	virtual_run(client, 400);
	assert_int_equal(lockd_cancel(session, sequence), LOCKD_OK);
	assert_ends_after(600, LOCKD_DEADLINE);
	assert_int_equal(lockd_cancel(session, sequence), LOCKD_OK);
	recover();
	assert_int_equal(n_cancellations, 1);
	assert_null(lockd_session_next_hold(session, nullptr));
}

static void test_timeout__confirmed_cancellation_reports_it(void **) {
	acquire(LOCKD_FOREVER);
	assert_int_equal(lockd_cancel(session, sequence), LOCKD_OK);
	recover();
	assert_int_equal(result, LOCKD_CANCELLED);
}

static void test_timeout__applies_to_every_call_of_a_session(void **) {
	const struct lockd_with with = request_of(LOCKD_TRY);
	struct lockd_hold *hold;
	struct lockd_grant grant;

	assert_int_equal(lockd_acquire_with(session, &with, TIMEOUT_MS, &hold), LOCKD_OK);
	assert_int_equal(lockd_acquire(session, "b", nullptr, LOCKD_TRY, TIMEOUT_MS, &grant), LOCKD_OK);
	assert_int_equal(lockd_set_async_timeout(client, TIMEOUT_MS), LOCKD_OK);
	set_nodes(VIRTUAL_FROZEN);

	assert_int_equal(lockd_set_value_async(session, "b", grant.token, "new", on_grant, nullptr), LOCKD_OK);
	assert_ends_after(TIMEOUT_MS, LOCKD_DEADLINE);
	acquire(100);
	assert_ends_after(100 + TIMEOUT_MS, LOCKD_DEADLINE);
	assert_int_equal(lockd_session_open_async(client, nullptr, on_session, nullptr), LOCKD_OK);
	assert_ends_after(TIMEOUT_MS, LOCKD_DEADLINE);
	assert_int_equal(lockd_release_async(session, "b", grant.token, on_grant, nullptr, nullptr), LOCKD_OK);
	assert_ends_after(TIMEOUT_MS, LOCKD_DEADLINE);
	assert_int_equal(lockd_hold_release_async_with(hold, 0, on_grant, nullptr), LOCKD_OK);
	assert_ends_after(TIMEOUT_MS, LOCKD_DEADLINE);

	recover();
	assert_int_equal(n_value_changes, 1);
	assert_int_equal(n_releases, 2);
}

static void test_timeout__open_lasts_until_the_credentials_are_unusable(void **) {
	set_nodes(VIRTUAL_STOPPED);
	virtual_run(client, MARGIN_MS);
	assert_int_equal(lockd_session_open_async(client, nullptr, on_session, nullptr), LOCKD_OK);
	virtual_run(client, 10000);
	assert_int_equal(n_results, 0);
	client->credentials_unusable = true;
	virtual_run(client, 3000);
	assert_int_equal(n_results, 1);
	assert_int_equal(result, LOCKD_UNREACHABLE);
}

static void test_timeout__open_ends_if_the_certificate_is_rejected(void **) {
	for (int node = 1; node <= VIRTUAL_NODES; node++)
		virtual_cluster.tls_failures[node] = LOCKD__FAILURE_REJECTED;
	virtual_cut(client);
	assert_int_equal(lockd_session_open_async(client, nullptr, on_session, nullptr), LOCKD_OK);
	assert_ends_after(3000, LOCKD_UNREACHABLE);
}

static int start(void **) {
	n_results = n_failures = n_cancellations = n_releases = n_value_changes = 0;
	client = virtual_begin_all(0);
	virtual_cluster.answer_session = answer;
	return (int)lockd_session_open(client, &(struct lockd_session_options){.ttl_ms = TTL_MS}, RECOVERY_MS,
				       &session);
}

static int halt(void **) {
	lockd_close(client);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, halt)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(test_timeout__limited_wait_ends_in_an_outage),
		TEST(test_timeout__unsent_try_lock_has_no_effect),
		TEST(test_timeout__default_spares_a_backlog),
		TEST(test_timeout__can_be_disabled),
		TEST(test_timeout__unconfirmed_cancellation_continues),
		TEST(test_timeout__confirmed_cancellation_reports_it),
		TEST(test_timeout__applies_to_every_call_of_a_session),
		TEST(test_timeout__open_lasts_until_the_credentials_are_unusable),
		TEST(test_timeout__open_ends_if_the_certificate_is_rejected),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
