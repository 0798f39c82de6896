/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/io/system/clock_slew.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SECOND = 1000000, STEP_US = 10000, READINGS = 4, SLEPT_US = 777 };

static struct clock_slew slew;
static raft_usec mono, raw;
static struct raft_clocks node;

static void pass(raft_usec us, raft_usec percent) {
	raw += us;
	mono += us * percent / 100;
}

/* Reads the clocks in the order of the event loop. The thread is suspended for `pause_us` after one of the readings. */
static void read_clocks(raft_usec percent, unsigned pause_after, raft_usec pause_us) {
	raft_usec readings[READINGS];
	struct raft_clocks next;

	for (unsigned i = 0; i < READINGS; i++) {
		readings[i] = (raft_usec[]){raw, mono, mono + SLEPT_US, raw}[i];
		pass(i == pause_after ? pause_us : 0, percent);
	}
	next = clock_slew_remove(&slew, readings[0], (struct raft_clocks){readings[1], readings[2]}, readings[3]);
	assert_true(next.mono >= node.mono);
	assert_true(next.boot >= node.boot);
	node = next;
}

static int start(void **unused) {
	(void)unused;
	slew = (struct clock_slew){0};
	node = (struct raft_clocks){0};
	raw = 9000000;
	mono = 5000000;
	read_clocks(100, 0, 0);
	return 0;
}

/* Lets 30 s pass on the raw clock. Returns the time that the node has counted. */
static raft_usec run(raft_usec percent) {
	const raft_usec began = node.mono;

	for (unsigned i = 0; i < 30 * SECOND / STEP_US; i++) {
		pass(STEP_US, percent);
		read_clocks(percent, 0, 0);
	}
	assert_int_equal(node.boot - node.mono, SLEPT_US);
	return node.mono - began;
}

static void test_clock_slew__follows_the_slower_clock(void **unused) {
	(void)unused;
	assert_in_range(run(108), 30000000, 30000000 + CLOCK_SLEW_ROUNDING_US);
	assert_int_equal(run(92), 27600000);
	/* The time that was lost earlier is no credit. */
	assert_in_range(run(108), 30000000, 30000000 + CLOCK_SLEW_ROUNDING_US);
	assert_int_equal(run(100), 30000000);
}

/* A leader that missed such a pause would rely on a lease that has ended. */
static void test_clock_slew__pause_between_readings_counts(void **unused) {
	(void)unused;
	for (raft_usec percent = 100; percent <= 108; percent += 8) {
		for (unsigned i = 0; i < READINGS; i++) {
			const struct raft_clocks before = node;

			read_clocks(percent, i, 10000000);
			read_clocks(percent, 0, 0);
			assert_in_range(node.mono - before.mono, 10000000, 10000000 + CLOCK_SLEW_ROUNDING_US);
			assert_true(node.boot - before.boot >= 10000000);
			(void)run(100);
		}
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_clock_slew__follows_the_slower_clock, start),
		cmocka_unit_test_setup(test_clock_slew__pause_between_readings_counts, start),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
