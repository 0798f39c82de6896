/* SPDX-License-Identifier: Apache-2.0 */
/* A refused sub-session is the result only of an acquire. Every other call reports what is true of its own lock. */
#include "client-lib/src/client.h"
#include "tests/unit/client/harness/virtual_cluster.h"

#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>
#include <lockd/groups.h>
#include <lockd/hold.h>

enum { TIMEOUT_MS = 3000, STALE_TOKEN = 7, NAME_BYTES = 16 };

static struct lockd_client *client;
static struct lockd_session *session;
static char local[NAME_BYTES], remote[NAME_BYTES]; /* locks of the groups 1 and 2 */

static void on_grant(void *user, enum lockd_status status, const struct lockd_grant *) {
	*(enum lockd_status *)user = status;
}

static void test_subsession__release_is_stale(void **) {
	assert_int_equal(lockd_release(session, remote, STALE_TOKEN, TIMEOUT_MS), LOCKD_NOT_HOLDER);
}

static void test_subsession__value_change_is_stale(void **) {
	enum lockd_status status = LOCKD_OK;

	assert_int_equal(lockd_set_value_async(session, remote, STALE_TOKEN, "a", on_grant, &status), LOCKD_OK);
	assert_int_equal(lockd_set_value(session, remote, STALE_TOKEN, "b", TIMEOUT_MS), LOCKD_NOT_HOLDER);
	virtual_run(client, TIMEOUT_MS);
	assert_int_equal(status, LOCKD_NOT_HOLDER);
}

static void test_subsession__calls_are_stale_after_a_slot_move(void **) {
	enum lockd_status changed = LOCKD_OK, released = LOCKD_OK;

	virtual_cluster.round_trip_ms = 100;
	assert_int_equal(lockd_set_value_async(session, local, STALE_TOKEN, "a", on_grant, &changed), LOCKD_OK);
	assert_int_equal(lockd_release_async(session, local, STALE_TOKEN, on_grant, &released, nullptr), LOCKD_OK);
	virtual_cluster.moved_slot = lockd_slot_of(local);
	virtual_cluster.moved_to = 2;
	virtual_run(client, TIMEOUT_MS);
	assert_int_equal(changed, LOCKD_NOT_HOLDER);
	assert_int_equal(released, LOCKD_NOT_HOLDER);
}

static void test_subsession__refusal_ends_only_the_acquires(void **) {
	enum lockd_status refused = LOCKD_OK, cancelled = LOCKD_OK;
	uint64_t first, second;

	assert_int_equal(lockd_acquire_async(session, remote, nullptr, LOCKD_TRY, on_grant, &refused, &first),
			 LOCKD_OK);
	assert_int_equal(lockd_acquire_async(session, remote, nullptr, LOCKD_TRY, on_grant, &cancelled, &second),
			 LOCKD_OK);
	assert_int_equal(lockd_cancel(session, second), LOCKD_OK);
	assert_int_equal(lockd_session_entrust(session, "secret", TIMEOUT_MS, TIMEOUT_MS), LOCKD_OK);
	virtual_run(client, TIMEOUT_MS);
	assert_int_equal(refused, virtual_cluster.open_status);
	assert_int_equal(cancelled, LOCKD_CANCELLED);
	assert_int_equal(lockd_resolve(session, first, 0, nullptr), virtual_cluster.open_status);
	assert_int_equal(lockd_resolve(session, second, 0, nullptr), LOCKD_CANCELLED);
}

static void test_subsession__other_calls_open_none(void **) {
	const char *name = local;
	const struct lockd_with with = {.size = sizeof with, .names = &name, .n_names = 1};
	struct lockd_hold *hold;

	assert_int_equal(lockd_acquire_with(session, &with, TIMEOUT_MS, &hold), LOCKD_OK);
	assert_int_equal(lockd_session_on_recall(session, nullptr, nullptr), LOCKD_OK);
	assert_int_equal(lockd_grant_recall(session, remote, STALE_TOKEN), LOCKD_TAKEN);
	assert_int_equal(lockd_session_entrust(session, "secret", TIMEOUT_MS, TIMEOUT_MS), LOCKD_OK);
	assert_int_equal(lockd_hold_share(hold, TIMEOUT_MS), LOCKD_OK);
	assert_int_equal(lockd_hold_release(hold, TIMEOUT_MS, TIMEOUT_MS), LOCKD_OK);
	assert_true(TAILQ_EMPTY(&session->parts));
}

static void find_name(uint32_t group, char ret[NAME_BYTES]) {
	unsigned i = 0;

	do
		(void)snprintf(ret, NAME_BYTES, "lock-%u", i++);
	while (lockd__group_of_slot(client, lockd_slot_of(ret))->number != group);
}

static int start(void **state) {
	client = virtual_begin_all(0);
	virtual_cluster.n_groups = 2;
	virtual_cluster.leaders[1] = 1;
	assert_int_equal(lockd_session_open(client, nullptr, TIMEOUT_MS, &session), LOCKD_OK);
	find_name(1, local);
	find_name(2, remote);
	virtual_cluster.open_status = *(enum lockd_status *)*state;
	return 0;
}

static int halt(void **) {
	assert_int_equal(lockd_session_get_state(session), LOCKD_SAFE);
	assert_int_equal(lockd_session_close(session, TIMEOUT_MS), LOCKD_OK);
	lockd_close(client);
	return 0;
}

#define TEST(name, status) cmocka_unit_test_prestate_setup_teardown(name, start, halt, &(enum lockd_status){status})
#define TESTS(name) TEST(name, LOCKD_DENIED), TEST(name, LOCKD_LIMIT)

int main(void) {
	const struct CMUnitTest tests[] = {
		TESTS(test_subsession__release_is_stale),
		TESTS(test_subsession__value_change_is_stale),
		TESTS(test_subsession__calls_are_stale_after_a_slot_move),
		TESTS(test_subsession__refusal_ends_only_the_acquires),
		TESTS(test_subsession__other_calls_open_none),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
