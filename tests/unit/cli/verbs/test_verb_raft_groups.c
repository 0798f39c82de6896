/* SPDX-License-Identifier: Apache-2.0 */
/* Tests `cluster groups`, `grow`, `move`, `balance` and `copies`: argument errors, requests, waiting and output. */
#include "tests/unit/cli/harness/process.h"

#include "cli/base/report.h"
#include "cli/base/slots.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* `out` and `err` are substrings of the expected output. */
static void expect(const char *line, int status, const char *out, const char *err) {
	struct process process;

	process_run(&process, line);
	if (process.status != status || !strstr(process.out, out) || !strstr(process.err, err) ||
	    (!*err && *process.err))
		fail_msg("%s: status %d\n%s%s", line, process.status, process.out, process.err);
	process_free(&process);
}

static void test_verb_raft_groups__bad_arguments_are_named(void **state) {
	static const char *const lists[] = {"",   "1024",  "5-4", "1,", ",1", "1-",
					    "-1", "1-2-3", "x",   "1x", "+1", "18446744073709551617"};
	char line[128];

	(void)state;
	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
		(void)snprintf(line, sizeof line, "cluster move --to 1 --slots=%s", lists[i]);
		expect(line, EXIT_USAGE, "", "expected numbers and ranges from 0 to 1023");
	}
	expect("cluster move --to 1", EXIT_USAGE, "", "NAME or --slots is missing");
	expect("cluster move job 2", EXIT_USAGE, "", "--to GROUP is missing");
	expect("cluster move job --to 0", EXIT_USAGE, "", "--to '0': expected a number from 1 to 64");
	expect("cluster grow 65", EXIT_USAGE, "", "GROUPS '65': expected a number from 1 to 64");
	expect("cluster copies 2", EXIT_USAGE, "", "COPIES '2': expected 'all' or a number from 3 to 9");
	expect("cluster copies", EXIT_USAGE, "", "COPIES is missing");
	expect("cluster recover --yes", EXIT_USAGE, "", "GROUP is missing");
	expect("cluster resume 0 --yes", EXIT_USAGE, "", "GROUP '0'");
	expect("cluster balance 2", EXIT_USAGE, "", "unexpected argument '2'");
}

static void test_verb_raft_groups__a_long_list_of_slots_is_cut(void **state) {
	struct slots slots;
	char text[24];

	(void)state;
	assert_true(slots_parse("1023,7,0-2,2-3,100-200,300", &slots));
	assert_int_equal(slots_format(&slots, text, sizeof text), 108);
	assert_string_equal(text, "0-3,7,100-200,…");
}

static void test_verb_raft_groups__each_group_has_a_row(void **state) {
	(void)state;
	expect("cluster groups", 0,
	       "GROUP LEADER SLOTS LOCKS LOAD\n"
	       "    1      3  1024  2048 3072\n"
	       "    2      -     0     0    0\n",
	       "");
	expect("cluster copies 3", 0, "    2      -     0     0    0 2,3,4\n", "");
	expect("cluster copies ALL", 0, "LOAD\n", "");
	expect("cluster groups --output ranges", 0, "0-1023\n", "");
	expect("cluster groups job", 0, "slot 3 (locks 2, load 3) is in group 1\n", "");
	expect("complete -- cluster move job --to 2", 0, "2\n", "");
}

static void test_verb_raft_groups__slots_that_stayed_are_named(void **state) {
	(void)state;
	setenv("FAKE_HINDRANCE", "3", 1);
	expect("cluster move job --slots 1-3,9 --to 1", 0, "GROUP", "");
	process_await_log("move 4 slots, 1 to 9, to 1 timeout 60000");
	expect("cluster move --slots 2 --to 2", EXIT_NOT_ACQUIRED, "GROUP",
	       "slot 2 not moved: the slot is too large to move");
	expect("cluster move job --to 2", EXIT_NOT_ACQUIRED, "GROUP", "slot 3 ended up outside the target group");
	expect("cluster balance --json", EXIT_NOT_ACQUIRED, "\"size\"", "slots 1-2 not moved");
	expect("cluster grow 2", 0, "GROUP", "");
	setenv("FAKE_HINDRANCE", "7", 1);
	expect("cluster move --slots 2 --to 2 --json", EXIT_NOT_ACQUIRED, "\"transit\"", "anyway with --force");
	setenv("FAKE_HINDRANCE", "0", 1);
	expect("cluster move --slots 2 --to 1 --force", 0, "GROUP", "");
	process_await_log("forced move");
	expect("cluster balance --force", 0, "GROUP", "");
	process_await_log("forced balance");
	setenv("FAKE_HINDRANCE", "99", 1);
	expect("cluster groups", 0, "GROUP", "upgrade lockctl");
	unsetenv("FAKE_HINDRANCE");
}

static void test_verb_raft_groups__waits_as_long_as_slots_move(void **state) {
	(void)state;
	setenv("FAKE_UNSETTLED", "8", 1);
	expect("cluster balance --timeout 300ms", EXIT_UNREACHABLE, "INCOMING OUTGOING",
	       "timed out without progress (pending moves: 1)");
	setenv("FAKE_IN_TRANSIT", "", 1);
	expect("cluster balance --timeout 300ms", EXIT_UNREACHABLE, "GROUP", "(pending moves: 1)");
	unsetenv("FAKE_IN_TRANSIT");
	setenv("FAKE_PROGRESS", "", 1);
	expect("cluster balance --timeout 300ms", 0, "LOAD\n", "");
	setenv("FAKE_LAYOUT", "UNREACHABLE", 1);
	expect("cluster balance", EXIT_UNREACHABLE, "", "continues in the background");
	setenv("FAKE_ARRANGE", "DEADLINE", 1);
	expect("cluster grow 3", EXIT_UNREACHABLE, "", "may still have been made: see 'lockctl cluster groups'");
	unsetenv("FAKE_UNSETTLED");
	unsetenv("FAKE_PROGRESS");
	unsetenv("FAKE_LAYOUT");
	unsetenv("FAKE_ARRANGE");
}

static void test_verb_raft_groups__a_move_without_quorum_delays_only_its_own_command(void **state) {
	(void)state;
	setenv("FAKE_UNSETTLED", "1000", 1);
	setenv("FAKE_PROGRESS", "", 1);
	setenv("FAKE_NO_QUORUM", "", 1);
	expect("cluster move --slots 0 --to 2 --timeout 100ms", EXIT_UNREACHABLE, "GROUP", "group 2 has no leader");
	expect("cluster groups", 0, "GROUP", "slot 0 not moved: the source or target group has no quorum");
	expect("cluster groups", 0, "GROUP", "may no longer apply; to retry, repeat 'lockctl cluster balance'");
	expect("cluster move --slots 9 --to 1 --timeout 100ms", 0, "GROUP", "");
	unsetenv("FAKE_UNSETTLED");
	unsetenv("FAKE_PROGRESS");
	unsetenv("FAKE_NO_QUORUM");
}

static void test_verb_raft_groups__reports_an_incomplete_recovery(void **state) {
	(void)state;
	setenv("FAKE_BLOCKED_BY", "3", 1);
	expect("cluster recover 2 --yes", EXIT_NOT_ACQUIRED, "", "run 'lockctl cluster recover 3'");
	setenv("FAKE_BLOCKED_BY", "0", 1);
	expect("cluster recover 2 --yes --timeout 100ms", EXIT_UNREACHABLE, "", "continues in the background");
	unsetenv("FAKE_BLOCKED_BY");
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_verb_raft_groups__##name, process_setup, process_teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(bad_arguments_are_named),        TEST(a_long_list_of_slots_is_cut),
		TEST(each_group_has_a_row),           TEST(slots_that_stayed_are_named),
		TEST(waits_as_long_as_slots_move),    TEST(a_move_without_quorum_delays_only_its_own_command),
		TEST(reports_an_incomplete_recovery),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
