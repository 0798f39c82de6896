/* SPDX-License-Identifier: Apache-2.0 */
/* The decisions of lockctl before its command starts, in virtual time. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/base/signals.h"
#include "cli/run/hold.h"
#include "cli/run/lease_keeper.h"
#include "cli/run/lease_monitor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <lockd/hold.h>
#include <time.h>

/* How long each attempt waits in the queue before it fails, and the pause that must follow. */
static const struct {
	int queued_s, pause_ms;
} attempts[] = {{0, 0}, {0, 50}, {1, 100}, {0, 200}, {60, 0}, {0, 50}};

static size_t n_attempts;
static int recall; /* with which each request is granted; 0: the requests fail as in `attempts` */
static _Atomic time_t now_s = 1;

__attribute__((visibility("default"))) int fake_clock_gettime(clockid_t clock,
							      struct timespec *ret) __asm__("__wrap_clock_gettime");
typeof(lockd_acquire_with_async) fake_acquire_with __asm__("__wrap_lockd_acquire_with_async");
typeof(lockd_hold_recall) fake_recall __asm__("__wrap_lockd_hold_recall");
typeof(signals_pause) fake_pause __asm__("__wrap_signals_pause");
int fake_queue_start(void) __asm__("__wrap_report_queue_start");

/* The real queue can be started only once in a process. */
int fake_queue_start(void) {
	return 0;
}

int fake_clock_gettime(clockid_t clock, struct timespec *ret) {
	(void)clock;
	*ret = (struct timespec){.tv_sec = now_s};
	return 0;
}

enum lockd_status fake_acquire_with(struct lockd_session *session, const struct lockd_with *with, lockd_hold_fn *done,
				    void *user, uint64_t *ret_sequence) {
	(void)session, (void)with, (void)ret_sequence;
	if (recall) {
		done(user, LOCKD_OK, (struct lockd_hold *)&recall);
		return LOCKD_OK;
	}
	if (n_attempts == sizeof attempts / sizeof *attempts)
		return LOCKD_DENIED;
	now_s += attempts[n_attempts].queued_s;
	done(user, LOCKD_UNREACHABLE, NULL);
	return LOCKD_OK;
}

int fake_recall(struct lockd_hold *hold) {
	(void)hold;
	return recall;
}

int fake_pause(struct signals *signals, int64_t pause_ms) {
	(void)signals;
	assert_int_equal(pause_ms, attempts[n_attempts].pause_ms);
	n_attempts++;
	return 0;
}

static void test_hold__forgets_its_back_off(void **state) {
	const char *argv[] = {"lockctl", "campaign", "a", "b", "--forever", "--quiet", NULL};
	struct arguments arguments;

	(void)state;
	assert_int_equal(arguments_parse(6, (char **)argv, &arguments), 0);
	assert_int_equal(hold_run(&arguments, "b"), exit_status_of(LOCKD_DENIED));
	assert_int_equal(n_attempts, sizeof attempts / sizeof *attempts);
}

/* An attempt to start the command would give status 127. */
static void test_hold__starts_nothing_under_a_recalled_grant(void **state) {
	const char *argv[] = {"lockctl", "lock", "a", "--", "no-such-program", NULL};
	struct arguments arguments;

	(void)state;
	assert_int_equal(arguments_parse(5, (char **)argv, &arguments), 0);
	for (recall = LOCKD_TAKEN; recall >= LOCKD_WANTED; recall--)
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
		cmocka_unit_test(test_hold__forgets_its_back_off),
		cmocka_unit_test(test_hold__starts_nothing_under_a_recalled_grant),
		cmocka_unit_test(test_hold__limits_a_planned_stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
