/* SPDX-License-Identifier: Apache-2.0 */
/* How the cache recovers from an outage and from a slow refresh. The test replaces the reads and the boot clock. */
#include "gateways/http/cache/lock_cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { IDLE_MS = 6000 }; /* a query after this pause waits for a refresh */

static _Atomic int64_t now_ms;
static atomic_int rules_take_ms, locks_take_ms;
static atomic_bool is_shared; /* the latest snapshot */
static struct lock_cache *cache;
static struct lock_viewer *viewer;

int real_clock_gettime(clockid_t clock, struct timespec *ret) __asm__("__real_clock_gettime");
__attribute__((visibility("default"))) int fake_clock_gettime(clockid_t clock,
							      struct timespec *ret) __asm__("__wrap_clock_gettime");
__typeof__(visibility_read) fake_visibility_read __asm__("__wrap_visibility_read");
__typeof__(lock_snapshot_read) fake_snapshot_read __asm__("__wrap_lock_snapshot_read");

int fake_clock_gettime(clockid_t clock, struct timespec *ret) {
	const int64_t ms = now_ms;

	*ret = (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
	return clock == CLOCK_BOOTTIME ? 0 : real_clock_gettime(clock, ret);
}

enum lockd_status fake_visibility_read(struct lockd_client *client, int timeout_ms, struct visibility *ret) {
	(void)client;
	if (rules_take_ms > timeout_ms)
		return LOCKD_DEADLINE;
	*ret = (struct visibility){.prefixes = malloc(sizeof(char *)), .n = 1};
	ret->prefixes[0] = strdup("");
	return LOCKD_OK;
}

enum lockd_status fake_snapshot_read(struct lockd_client *client, const struct visibility *visibility,
				     const char *prefix, const struct lock_snapshot *previous,
				     struct lock_snapshot **ret) {
	(void)client, (void)prefix, (void)previous;
	now_ms += locks_take_ms;
	*ret = malloc(sizeof **ret);
	**ret = (struct lock_snapshot){.refs = 1, .began_ms = now_ms, .taken_ms = now_ms};
	is_shared = visibility != NULL;
	return LOCKD_OK;
}

/* Returns the age of the list. */
static int64_t query_after(int64_t pause_ms) {
	struct lock_page page = {0};
	int64_t age_ms;

	now_ms += pause_ms;
	assert_int_equal(lock_viewer_query(viewer, &page), LOCKD_OK);
	age_ms = page.age_ms;
	lock_page_clear(&page);
	return age_ms;
}

/* A distant cluster never answers within the short timeout that follows a failure. */
static void test_lock_cache__shares_snapshots_again_after_an_outage(void **state) {
	static const struct {
		int rules_take_ms;
		bool is_shared;
	} steps[] = {{1, true},        {INT_MAX, false}, {1, true},    {500, true},
		     {INT_MAX, false}, {500, false},     {500, false}, {500, true}};

	(void)state;
	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		rules_take_ms = steps[i].rules_take_ms;
		assert_int_equal(query_after(IDLE_MS), 0);
		assert_int_equal(is_shared, steps[i].is_shared);
	}
}

static void test_lock_cache__refreshes_each_second_again_after_a_slow_refresh(void **state) {
	(void)state;
	locks_take_ms = 1500;
	assert_int_equal(query_after(IDLE_MS), 0);
	locks_take_ms = 0;
	assert_int_equal(query_after(IDLE_MS), 0);
	now_ms += 1000;
	for (int i = 0; i < 6000 && query_after(0) > 0; i++)
		(void)poll(NULL, 0, 10);
	assert_int_equal(query_after(0), 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lock_cache__shares_snapshots_again_after_an_outage),
		cmocka_unit_test(test_lock_cache__refreshes_each_second_again_after_a_slow_refresh),
	};
	int failures;

	cache = lock_cache_start();
	viewer = lock_viewer_new(cache, NULL, LOCK_VIEWER_SHARED);
	failures = cmocka_run_group_tests(tests, NULL, NULL);
	lock_viewer_free(viewer);
	lock_cache_stop(cache);
	return failures;
}
