/* SPDX-License-Identifier: Apache-2.0 */
/* The cost of a refresh, and the recovery from slow reads. The test replaces the reads and the boot clock. */
#include "gateways/http/cache/lock_cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { IDLE_MS = 6000 }; /* a query after this pause waits for a refresh */

static _Atomic int64_t now_ms;
static atomic_int rules_take_ms, locks_take_ms;
static atomic_uint partitions = 1, rule_reads, lock_reads;
static atomic_uint rules_change_at = UINT_MAX; /* a value of lock_reads */
static atomic_bool is_shared;                  /* the latest snapshot */
static struct lock_viewer *viewer;

int real_clock_gettime(clockid_t clock, struct timespec *ret) __asm__("__real_clock_gettime");
__attribute__((visibility("default"))) int fake_clock_gettime(clockid_t clock,
							      struct timespec *ret) __asm__("__wrap_clock_gettime");
typeof(visibility_read) fake_visibility_read __asm__("__wrap_visibility_read");
typeof(lock_snapshot_read) fake_snapshot_read __asm__("__wrap_lock_snapshot_read");

int fake_clock_gettime(clockid_t clock, struct timespec *ret) {
	const int64_t ms = now_ms;

	*ret = (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
	return clock == CLOCK_BOOTTIME ? 0 : real_clock_gettime(clock, ret);
}

enum lockd_status fake_visibility_read(struct lockd_client *client, int timeout_ms, struct visibility *ret) {
	(void)client;
	if (rules_take_ms > timeout_ms)
		return LOCKD_DEADLINE;
	rule_reads++;
	*ret = (struct visibility){.partitions = calloc(partitions, sizeof(struct partition)),
				   .n = partitions,
				   .rules_hash = lock_reads >= rules_change_at};
	for (size_t i = 0; i < ret->n; i++)
		assert_true(asprintf(&ret->partitions[i].prefix, "%04zu/", i) > 0);
	return LOCKD_OK;
}

enum lockd_status fake_snapshot_read(struct lockd_client *client, const struct visibility *visibility,
				     const char *prefix, const struct lock_snapshot *previous,
				     struct lock_snapshot **ret) {
	(void)client, (void)prefix, (void)previous;
	lock_reads++;
	now_ms += locks_take_ms;
	*ret = malloc(sizeof **ret);
	**ret = (struct lock_snapshot){.refs = 1, .began_ms = now_ms - locks_take_ms, .taken_ms = now_ms};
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

static void refresh_partitions(void) {
	partitions = 300;
	rule_reads = lock_reads = 0;
	(void)query_after(IDLE_MS);
}

/* The query itself reads the rules once. */
static void test_lock_cache__reads_the_rules_twice_for_many_partitions(void **state) {
	(void)state;
	refresh_partitions();
	assert_int_equal(rule_reads, 1 + 2);
	assert_int_equal(lock_reads, 300);

	locks_take_ms = 2;
	refresh_partitions();
	assert_int_equal(rule_reads, 1 + 3 * 2);
	assert_int_equal(lock_reads, 300);
}

static void test_lock_cache__discards_all_partitions_if_the_rules_change(void **state) {
	(void)state;
	locks_take_ms = 0;
	rules_change_at = 150;
	refresh_partitions();
	assert_int_equal(lock_reads, 2 * 300);
}

static void test_visibility__finds_the_longest_prefix_in_every_set(void **state) {
	static char names[][4] = {"", "a", "aa", "aab", "ab", "aba", "abb", "a\xc3", "b", "ba", "bab", "\xc3"};
	enum { N = sizeof names / sizeof *names };

	(void)state;
	for (unsigned set = 0; set < 1U << N; set++)
		for (size_t name = 0; name < N; name++) {
			struct partition visible[N], *longest = NULL;
			struct visibility visibility = {.partitions = visible};

			for (size_t i = 0; i < N; i++) {
				if (!(set >> i & 1))
					continue;
				visible[visibility.n++] = (struct partition){.prefix = names[i]};
				if (!strncmp(names[name], names[i], strlen(names[i])))
					longest = &visible[visibility.n - 1];
			}
			assert_ptr_equal(visibility_partition(&visibility, names[name]), longest);
		}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lock_cache__shares_snapshots_again_after_an_outage),
		cmocka_unit_test(test_lock_cache__refreshes_each_second_again_after_a_slow_refresh),
		cmocka_unit_test(test_lock_cache__reads_the_rules_twice_for_many_partitions),
		cmocka_unit_test(test_lock_cache__discards_all_partitions_if_the_rules_change),
		cmocka_unit_test(test_visibility__finds_the_longest_prefix_in_every_set),
	};
	int failures;

	assert_true(lock_cache_start());
	viewer = lock_viewer_new(NULL, LOCK_VIEWER_SHARED);
	failures = cmocka_run_group_tests(tests, NULL, NULL);
	lock_viewer_free(viewer);
	lock_cache_stop();
	return failures;
}
