/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/io/system/clock_slew.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { STEP_US = 10000, STEPS = 3000, SLEPT_US = 777 };

static struct clock_slew slew;
static raft_usec mono, raw, node;

static int start(void **unused) {
	(void)unused;
	slew = (struct clock_slew){0};
	raw = 9000000;
	node = mono = 5000000;
	(void)clock_slew_remove(&slew, (struct raft_clocks){.mono = mono, .boot = mono + SLEPT_US}, raw);
	return 0;
}

/* Lets 30 s pass on the raw clock, of which every other reading is late. Returns the time that the node has counted. */
static raft_usec run(raft_usec percent, raft_usec late_us) {
	const raft_usec began = node;

	for (raft_usec i = 0; i < STEPS; i++) {
		struct raft_clocks clocks;

		raw += STEP_US;
		mono += STEP_US * percent / 100;
		clocks = clock_slew_remove(&slew, (struct raft_clocks){.mono = mono, .boot = mono + SLEPT_US},
					   raw + i % 2 * late_us);
		assert_true(clocks.mono > node);
		assert_int_equal(clocks.boot - clocks.mono, SLEPT_US);
		node = clocks.mono;
	}
	return node - began;
}

static void test_clock_slew__follows_the_slower_clock(void **unused) {
	(void)unused;
	assert_in_range(run(108, 0), 30000000, 30000000 + CLOCK_SLEW_TOLERANCE_US);
	assert_int_equal(run(92, 0), 27600000);
	/* The time that was lost earlier is no credit. */
	assert_in_range(run(108, 0), 30000000, 30000000 + CLOCK_SLEW_TOLERANCE_US);
	assert_int_equal(run(100, 0), 30000000);
}

static void test_clock_slew__late_readings_do_not_add_up(void **unused) {
	(void)unused;
	assert_int_equal(run(100, 500), 30000000);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_clock_slew__follows_the_slower_clock, start),
		cmocka_unit_test_setup(test_clock_slew__late_readings_do_not_add_up, start),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
