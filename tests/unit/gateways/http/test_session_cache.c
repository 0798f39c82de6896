/* SPDX-License-Identifier: Apache-2.0 */
/* Counts the reads of the list of sessions. The test replaces the library's calls and the clock. */
#include "gateways/http/cache/session_cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/admin.h>
#include <lockd/groups.h>
#include <stdlib.h>
#include <time.h>

static int64_t now_ms;
static struct cluster {
	size_t sessions;
	uint64_t missing;
	struct lockd_decision decision;
	enum lockd_status decision_status, list_status;
	void (*during_read)(void);
	int read_ms, reads, lists;
} cluster;

__attribute__((visibility("default"))) int fake_clock_gettime(clockid_t clock,
							      struct timespec *ret) __asm__("__wrap_clock_gettime");
typeof(lockd_get_decision) fake_get_decision __asm__("__wrap_lockd_get_decision");
typeof(lockd_decision_free) fake_decision_free __asm__("__wrap_lockd_decision_free");
typeof(lockd_sessions_partial) fake_sessions __asm__("__wrap_lockd_sessions_partial");
typeof(lockd_session_list_free) fake_list_free __asm__("__wrap_lockd_session_list_free");

int fake_clock_gettime(clockid_t clock, struct timespec *ret) {
	(void)clock;
	*ret = (struct timespec){.tv_sec = now_ms / 1000, .tv_nsec = now_ms % 1000 * 1000000};
	return 0;
}

enum lockd_status fake_get_decision(struct lockd_client *client, const char *principal, const char *name,
				    int timeout_ms, struct lockd_decision **ret) {
	(void)client, (void)principal, (void)name, (void)timeout_ms;
	*ret = &cluster.decision;
	return cluster.decision_status;
}

void fake_decision_free(struct lockd_decision *decision) {
	(void)decision;
}

enum lockd_status fake_sessions(struct lockd_client *client, const struct lockd_read *read, int wait_ms, int timeout_ms,
				struct lockd_session_list **ret, uint64_t *ret_missing) {
	void (*during_read)(void) = cluster.during_read;

	(void)client, (void)read, (void)wait_ms, (void)timeout_ms;
	cluster.reads++;
	cluster.during_read = NULL;
	now_ms += cluster.read_ms;
	if (during_read)
		during_read();
	if (cluster.list_status)
		return cluster.list_status;
	cluster.lists++;
	*ret = malloc(sizeof **ret);
	**ret = (struct lockd_session_list){.n = cluster.sessions};
	*ret_missing = cluster.missing;
	return LOCKD_OK;
}

void fake_list_free(struct lockd_session_list *list) {
	cluster.lists--;
	free(list);
}

/* Returns the reads that ten requests cause. */
static int reads_after(int pause_ms) {
	const int before = cluster.reads;

	now_ms += pause_ms;
	session_cache_sweep();
	for (int i = 0; i < 10; i++) {
		struct session_snapshot *snapshot = NULL;

		assert_int_equal(session_cache_get(NULL, 5000, &snapshot), cluster.list_status);
		session_snapshot_unref(snapshot);
	}
	return cluster.reads - before;
}

static int share_a_list(void **state) {
	(void)state;
	session_cache_clear();
	assert_int_equal(cluster.lists, 0);
	cluster = (struct cluster){
		.sessions = SESSION_CACHE_FRESH_MAX + 1, .decision.rights = LOCKD_MAY_SEE, .read_ms = 1};
	assert_int_equal(reads_after(0), 1);
	return 0;
}

static void test_session_cache__serves_only_users_that_may_see(void **state) {
	(void)state;
	cluster.list_status = LOCKD_DENIED;
	cluster.decision.rights = LOCKD_MAY_LOCK;
	assert_int_equal(reads_after(0), 10);
	cluster.decision.rights = LOCKD_MAY_SEE;
	cluster.list_status = cluster.decision_status = LOCKD_UNREACHABLE;
	assert_int_equal(reads_after(0), 10);
	cluster.list_status = cluster.decision_status = LOCKD_OK;
	assert_int_equal(reads_after(0), 0);
}

static void test_session_cache__shares_no_short_or_partial_list(void **state) {
	(void)state;
	cluster.missing = 2;
	assert_int_equal(reads_after(1000), 10);
	cluster.missing = 0;
	cluster.sessions--;
	assert_int_equal(reads_after(0), 10);
}

static void expect_no_read(void) {
	assert_int_equal(reads_after(0), 0);
}

static void test_session_cache__follows_the_duration_of_the_read(void **state) {
	(void)state;
	cluster.read_ms = 2000;
	cluster.during_read = expect_no_read;
	assert_int_equal(reads_after(1000), 1);
	cluster.read_ms = 1;
	assert_int_equal(reads_after(14999), 0);
	assert_int_equal(reads_after(1), 1);
	assert_int_equal(reads_after(1000), 1);
}

static void test_session_cache__discards_old_lists(void **state) {
	(void)state;
	cluster.during_read = session_cache_clear;
	assert_int_equal(reads_after(1000), 2);
	now_ms += 30000;
	session_cache_sweep();
	assert_int_equal(cluster.lists, 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_session_cache__serves_only_users_that_may_see, share_a_list),
		cmocka_unit_test_setup(test_session_cache__shares_no_short_or_partial_list, share_a_list),
		cmocka_unit_test_setup(test_session_cache__follows_the_duration_of_the_read, share_a_list),
		cmocka_unit_test_setup(test_session_cache__discards_old_lists, share_a_list),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
