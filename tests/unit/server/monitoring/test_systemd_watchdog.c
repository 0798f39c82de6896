/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the longest interval between notifications to the service manager, with fast, slow and stuck disks. */
#include "lockd/server/monitoring/systemd_watchdog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { SECOND = 1000000, ALLOWED = 4 * SECOND, TURN = 1000 };

/* Runs the event loop every millisecond until `end`, with one disk write that lasts from `from` to `to`. Returns the
 * longest interval without a notification. */
static raft_usec longest_gap(raft_usec from, raft_usec to, raft_usec end) {
	struct watchdog watchdog = {.allowed = ALLOWED};
	raft_usec last = 0, longest = 0;

	for (raft_usec now = 0; now < end; now += TURN) {
		if (watchdog_is_due(&watchdog, now, now >= from && now < to ? from : UINT64_MAX))
			last = now;
		assert_true(watchdog_deadline(&watchdog, now) > now);
		if (now - last > longest)
			longest = now - last;
	}
	return longest;
}

static void test_systemd_watchdog__outlives_a_disk_that_recovers(void **state) {
	(void)state;
	for (raft_usec stall = 0; stall <= ALLOWED + ALLOWED / 2; stall += SECOND / 10)
		assert_true(longest_gap(10 * SECOND + stall / 3, 10 * SECOND + stall / 3 + stall, 30 * SECOND) <
			    ALLOWED);
}

static void test_systemd_watchdog__falls_silent_with_a_stuck_disk(void **state) {
	(void)state;
	assert_true(longest_gap(10 * SECOND, UINT64_MAX, 30 * SECOND) > ALLOWED);
	assert_true(longest_gap(10 * SECOND, UINT64_MAX, 10 * SECOND + 2 * ALLOWED) <= ALLOWED + ALLOWED / 4);
}

static void test_systemd_watchdog__reports_often_enough_to_miss_a_turn(void **state) {
	(void)state;
	assert_true(longest_gap(0, 0, 30 * SECOND) <= ALLOWED / 4);
}

static void test_systemd_watchdog__is_quiet_without_a_manager(void **state) {
	struct watchdog watchdog = {0};

	(void)state;
	assert_false(watchdog_is_due(&watchdog, SECOND, UINT64_MAX));
	assert_true(watchdog_deadline(&watchdog, SECOND) == UINT64_MAX);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_systemd_watchdog__outlives_a_disk_that_recovers),
		cmocka_unit_test(test_systemd_watchdog__falls_silent_with_a_stuck_disk),
		cmocka_unit_test(test_systemd_watchdog__reports_often_enough_to_miss_a_turn),
		cmocka_unit_test(test_systemd_watchdog__is_quiet_without_a_manager),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
