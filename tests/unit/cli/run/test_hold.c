/* SPDX-License-Identifier: Apache-2.0 */
/* The decisions of lockctl before its command starts. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/run/hold.h"
#include "cli/run/lease_keeper.h"
#include "cli/run/lease_monitor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/hold.h>

static enum lockd_signal hold_signal;

typeof(lockd_hold_signal) fake_signal __asm__("__wrap_lockd_hold_signal");
int fake_queue_start(void) __asm__("__wrap_report_queue_start");

/* The real queue can be started only once in a process. */
int fake_queue_start(void) {
	return 0;
}

enum lockd_signal fake_signal(struct lockd_hold *hold) {
	(void)hold;
	return hold_signal;
}

/* An attempt to start the command would give status 127. */
static void test_hold__starts_nothing_after_a_signal(void **state) {
	const char *argv[] = {"lockctl", "lock", "a", "--", "no-such-program", NULL};
	struct arguments arguments;

	(void)state;
	assert_int_equal(arguments_parse(5, (char **)argv, &arguments), 0);
	for (hold_signal = LOCKD_SIGNAL_RECALLED; hold_signal <= LOCKD_SIGNAL_REVOKED; hold_signal++)
		assert_int_equal(hold_run(&arguments, NULL), EXIT_LEASE_LOST);
}

static void test_hold__limits_a_planned_stop(void **state) {
	static const struct {
		const char *option;
		int64_t limit_ms;
	} rows[] = {{"--quiet", 90000},
		    {"--kill-after=1s", 90000},
		    {"--kill-after=2m", 120000},
		    {"--stop-timeout=1s", 1000}};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const char *argv[] = {"lockctl", "lock", "a", "--ttl=1h", rows[i].option, "--", "true", NULL};
		struct lease lease = {.keeper = &(struct lease_keeper){0}};
		struct arguments arguments;

		assert_int_equal(arguments_parse(7, (char **)argv, &arguments), 0);
		lease_begin(&lease, &arguments, arguments.ttl_ms);
		assert_int_equal(lease.ladder.stop_timeout_ms, rows[i].limit_ms);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_hold__starts_nothing_after_a_signal),
		cmocka_unit_test(test_hold__limits_a_planned_stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
