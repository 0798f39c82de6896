/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/ladder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void expect(struct ladder *ladder, enum lockd_session_state state, int64_t remaining, int64_t now,
		   enum ladder_action action, int64_t wake) {
	int64_t got_wake = -7;

	assert_int_equal(ladder_step(ladder, state, remaining, now, &got_wake), action);
	assert_int_equal(got_wake, wake);
}

static void test_ladder__rests_while_the_lease_is_safe(void **state) {
	struct ladder ladder = {.kill_after_ms = 2000};

	(void)state;
	expect(&ladder, LOCKD_SAFE, 8000, 0, LADDER_NONE, 6000);
	expect(&ladder, LOCKD_SAFE, 4850, 3150, LADDER_NONE, 2850);
	expect(&ladder, LOCKD_SAFE, 8000, 3333, LADDER_NONE, 6000);
}

static void test_ladder__warns_once_and_takes_it_back(void **state) {
	struct ladder ladder = {.kill_after_ms = 2000};

	(void)state;
	expect(&ladder, LOCKD_JEOPARDY, 4800, 0, LADDER_WARN, 2800);
	expect(&ladder, LOCKD_JEOPARDY, 4000, 800, LADDER_NONE, 2000);
	expect(&ladder, LOCKD_SAFE, 8000, 900, LADDER_SAFE, 6000);
	expect(&ladder, LOCKD_SAFE, 8000, 900, LADDER_NONE, 6000);
	expect(&ladder, LOCKD_JEOPARDY, 4800, 5000, LADDER_WARN, 2800);
}

static void test_ladder__stops_before_the_lease_ends_and_kills_at_its_end(void **state) {
	struct ladder ladder = {.kill_after_ms = 2000};

	(void)state;
	expect(&ladder, LOCKD_JEOPARDY, 4800, 0, LADDER_WARN, 2800);
	expect(&ladder, LOCKD_JEOPARDY, 2000, 2800, LADDER_TERM, 2000);
	expect(&ladder, LOCKD_JEOPARDY, 500, 4300, LADDER_NONE, 500);
	expect(&ladder, LOCKD_EXPIRED, 0, 4800, LADDER_KILL, LADDER_NO_WAKE);
	expect(&ladder, LOCKD_EXPIRED, 0, 4801, LADDER_NONE, LADDER_NO_WAKE);
}

static void test_ladder__kills_at_the_end_of_the_lease_though_told_late(void **state) {
	struct ladder ladder = {.kill_after_ms = 2000};

	(void)state;
	expect(&ladder, LOCKD_JEOPARDY, 300, 4500, LADDER_TERM, 300);
	expect(&ladder, LOCKD_EXPIRED, 0, 4800, LADDER_KILL, LADDER_NO_WAKE);
}

static void test_ladder__stops_at_once_when_the_loss_comes_unannounced(void **state) {
	struct ladder ladder = {.kill_after_ms = 2000};

	(void)state;
	expect(&ladder, LOCKD_EXPIRED, 0, 100, LADDER_TERM, 2000);
	expect(&ladder, LOCKD_EXPIRED, 0, 2099, LADDER_NONE, 1);
	expect(&ladder, LOCKD_EXPIRED, 0, 2100, LADDER_KILL, LADDER_NO_WAKE);
}

static void test_ladder__believes_the_clock_rather_than_the_state(void **state) {
	struct ladder ladder = {.kill_after_ms = 2000};

	(void)state;
	expect(&ladder, LOCKD_SAFE, 0, 0, LADDER_TERM, 2000);
}

static void test_ladder__does_not_wait_for_the_warning(void **state) {
	struct ladder ladder = {.kill_after_ms = 3000};

	(void)state;
	expect(&ladder, LOCKD_SAFE, 3001, 0, LADDER_NONE, 1);
	expect(&ladder, LOCKD_SAFE, 3000, 1, LADDER_TERM, 3000);
}

static void test_ladder__never_turns_back_once_it_stops(void **state) {
	struct ladder ladder = {.kill_after_ms = 2000};

	(void)state;
	expect(&ladder, LOCKD_JEOPARDY, 2000, 0, LADDER_TERM, 2000);
	expect(&ladder, LOCKD_SAFE, 8000, 100, LADDER_NONE, 1900);
	expect(&ladder, LOCKD_SAFE, 6100, 2000, LADDER_KILL, LADDER_NO_WAKE);
}

/* A lease of 8 s at time 0. */
static struct ladder begun(struct ladder ladder) {
	ladder.kill_after_ms = 2000;
	ladder_begin(&ladder, 8000, 0);
	return ladder;
}

static void test_ladder__kills_without_term_after_the_deadline(void **state) {
	(void)state;
	for (int recall = 0; recall <= LOCKD_TAKEN; recall++) {
		struct ladder ladder = begun((struct ladder){.recall = recall, .stop_timeout_ms = 60000});

		expect(&ladder, LOCKD_SAFE, 0, 7999, LADDER_KILL, LADDER_NO_WAKE);
		assert_int_equal(ladder.cause, LADDER_LOST);
	}
}

static void test_ladder__gives_an_ended_session_the_whole_kill_after(void **state) {
	struct ladder ladder = begun((struct ladder){.stop_timeout_ms = 60000, .cleanup_margin_ms = 1000});

	(void)state;
	expect(&ladder, LOCKD_EXPIRED, 0, 7000, LADDER_TERM, 2000);
	expect(&ladder, LOCKD_EXPIRED, 0, 8500, LADDER_NONE, 500);
	expect(&ladder, LOCKD_EXPIRED, 0, 9000, LADDER_KILL, LADDER_NO_WAKE);
}

static void test_ladder__lets_a_planned_stop_outlast_the_ttl(void **state) {
	struct ladder ladder = begun((struct ladder){.recall = LOCKD_WANTED, .stop_timeout_ms = 60000});

	(void)state;
	expect(&ladder, LOCKD_SAFE, 8000, 0, LADDER_TERM, 8000);
	ladder_exited(&ladder, 100);
	ladder_signalled(&ladder, 200);
	expect(&ladder, LOCKD_JEOPARDY, 1000, 7000, LADDER_NONE, 1000);
	expect(&ladder, LOCKD_SAFE, 8000, 59000, LADDER_NONE, 1000);
	expect(&ladder, LOCKD_SAFE, 8000, 60000, LADDER_KILL, LADDER_NO_WAKE);
}

static void test_ladder__leaves_time_for_the_cleanup(void **state) {
	struct ladder ladder = begun((struct ladder){.cleanup_margin_ms = 1000});

	(void)state;
	expect(&ladder, LOCKD_SAFE, 8000, 0, LADDER_NONE, 5000);
	expect(&ladder, LOCKD_JEOPARDY, 3000, 5000, LADDER_TERM, 2000);
	expect(&ladder, LOCKD_JEOPARDY, 1000, 7000, LADDER_KILL, LADDER_NO_WAKE);
}

static const struct check_options check = {"true", .interval_ms = 2000, .start_period_ms = 4500, .retries = 2};

static void run_check(struct ladder *ladder, int64_t now, bool passes) {
	expect(ladder, LOCKD_SAFE, 8000, now - 1, LADDER_NONE, 1);
	expect(ladder, LOCKD_SAFE, 8000, now, LADDER_CHECK, 6000);
	expect(ladder, LOCKD_SAFE, 8000, now, LADDER_NONE, 6000);
	ladder_checked(ladder, passes, now);
}

static void test_ladder__counts_failures_after_the_start_period(void **state) {
	struct ladder ladder = begun((struct ladder){.check = check, .stop_timeout_ms = 60000});

	(void)state;
	for (int64_t now = 1000; now <= 5000; now += 1000)
		run_check(&ladder, now, false);
	run_check(&ladder, 7000, true);
	run_check(&ladder, 9000, false);
	assert_int_equal(ladder_pause_ms(&ladder, 4000), 0);
	run_check(&ladder, 11000, false);
	expect(&ladder, LOCKD_SAFE, 8000, 11000, LADDER_TERM, 2000);
	assert_int_equal(ladder_pause_ms(&ladder, 0), 1000);
	assert_int_equal(ladder_pause_ms(&ladder, 4000), 8000);
	assert_int_equal(ladder_pause_ms(&ladder, 32000), 60000);
}

static void test_ladder__trusts_a_service_that_has_passed(void **state) {
	struct ladder ladder = begun((struct ladder){.check = check});

	(void)state;
	run_check(&ladder, 1000, true);
	run_check(&ladder, 3000, false);
	assert_int_equal(ladder.failures, 1);
	for (int64_t now = 5000; now <= 65000; now += 2000)
		run_check(&ladder, now, now <= 61000);
	expect(&ladder, LOCKD_SAFE, 8000, 65000, LADDER_TERM, 2000);
	assert_int_equal(ladder_pause_ms(&ladder, 32000), 1000);
}

enum event { RENEWAL, RECALL, REVOCATION, SESSION_END, SIGNAL, EXIT, FAILED_CHECK, SILENCE, PAUSE, N_EVENTS };
enum { HISTORY_LENGTH = 6 };

/* The digits of `history` are events, 500 ms apart. */
static void play(struct ladder ladder, int history) {
	int64_t now = 0, lease_end = 8000, taken_at = INT64_MAX / 2, first_cause_at = INT64_MAX / 2, wake;
	bool ended = false, unplanned = false;
	int terms = 0, kills = 0;

	for (int i = 0; i < HISTORY_LENGTH; i++, history /= N_EVENTS) {
		enum event event = history % N_EVENTS;
		enum ladder_action action;
		bool overdue;

		now += event == PAUSE ? 20000 : event == SILENCE ? 2600 : 500;
		if (event == RENEWAL && now < lease_end)
			lease_end = now + 8000;
		if (event == REVOCATION || (event == RECALL && !ladder.recall))
			ladder.recall = event == RECALL ? LOCKD_WANTED : LOCKD_TAKEN;
		ended |= event == SESSION_END && now < lease_end;
		if (event == SIGNAL)
			ladder_signalled(&ladder, now);
		if (event == EXIT)
			ladder_exited(&ladder, now);
		if (event == FAILED_CHECK)
			ladder_checked(&ladder, false, now);
		if ((ended || event == REVOCATION) && now < taken_at)
			taken_at = now;
		if ((event == RECALL || event == SIGNAL) && now < first_cause_at)
			first_cause_at = now;
		unplanned |= now < first_cause_at && (event == EXIT || event == FAILED_CHECK || lease_end - now <= 3000);
		overdue = (!ended && now >= lease_end - ladder.cleanup_margin_ms) || now >= taken_at + 2000 ||
			  now >= first_cause_at + ladder.stop_timeout_ms;

		while ((action = ladder_step(&ladder, LOCKD_SAFE, ended || now > lease_end ? 0 : lease_end - now, now, &wake))) {
			assert_true(action != LADDER_TERM || ended || now < lease_end);
			assert_true(action != LADDER_KILL || overdue || unplanned);
			assert_true(action != LADDER_CHECK || (terms == 0 && now < first_cause_at));
			assert_int_equal(kills, 0);
			terms += action == LADDER_TERM;
			kills += action == LADDER_KILL;
		}
		assert_in_range(terms, 0, 1);
		assert_true(kills == 1 || (!overdue && wake > 0 && now + wake <= ladder_kill_at_ms(&ladder)));
	}
}

static void test_ladder__kills_in_time_and_not_early_in_any_order_of_events(void **state) {
	int histories = 1;

	(void)state;
	for (int i = 0; i < HISTORY_LENGTH; i++)
		histories *= N_EVENTS;
	for (int history = 0; history < histories; history++) {
		play(begun((struct ladder){.stop_timeout_ms = 2000}), history);
		play(begun((struct ladder){.stop_timeout_ms = 9000, .cleanup_margin_ms = 1000, .check = check}), history);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ladder__rests_while_the_lease_is_safe),
		cmocka_unit_test(test_ladder__warns_once_and_takes_it_back),
		cmocka_unit_test(test_ladder__stops_before_the_lease_ends_and_kills_at_its_end),
		cmocka_unit_test(test_ladder__kills_at_the_end_of_the_lease_though_told_late),
		cmocka_unit_test(test_ladder__stops_at_once_when_the_loss_comes_unannounced),
		cmocka_unit_test(test_ladder__believes_the_clock_rather_than_the_state),
		cmocka_unit_test(test_ladder__does_not_wait_for_the_warning),
		cmocka_unit_test(test_ladder__never_turns_back_once_it_stops),
		cmocka_unit_test(test_ladder__kills_without_term_after_the_deadline),
		cmocka_unit_test(test_ladder__gives_an_ended_session_the_whole_kill_after),
		cmocka_unit_test(test_ladder__lets_a_planned_stop_outlast_the_ttl),
		cmocka_unit_test(test_ladder__leaves_time_for_the_cleanup),
		cmocka_unit_test(test_ladder__counts_failures_after_the_start_period),
		cmocka_unit_test(test_ladder__trusts_a_service_that_has_passed),
		cmocka_unit_test(test_ladder__kills_in_time_and_not_early_in_any_order_of_events),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
