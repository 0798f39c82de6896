/* SPDX-License-Identifier: Apache-2.0 */
/* A table fits the terminal and reports any omitted columns. --output selects columns, on a terminal and in a pipe. */
#include "tests/unit/cli/harness/process.h"
#include "tests/unit/cli/harness/pseudo_terminal.h"

#include "cli/base/report.h"
#include "cli/output/wrap.h"

#include <locale.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void expect(const char *line, int status, const char *out, const char *err) {
	struct process process;

	process_run(&process, line);
	assert_string_equal(process.err, err);
	assert_string_equal(process.out, out);
	assert_int_equal(process.status, status);
	process_free(&process);
}

/* Runs lockctl on a terminal that is `columns` wide. */
static void expect_shown(int columns, const char *line, const char *const *shown, size_t n) {
	char script[256];
	const char *const words[] = {"sh", "-c", script, NULL};
	struct console console;

	(void)snprintf(script, sizeof script, "stty cols %d; exec \"$LOCKCTL\" %s", columns, line);
	console_start(&console, words, NULL);
	for (size_t i = 0; i < n; i++)
		console_await(&console, shown[i]);
	console_expect_exit(&console, 0);
}

static void test_table__fits_the_terminal_and_says_what_is_missing(void **state) {
	static const char *const narrow[] = {
		"lockctl: columns omitted to fit 80 characters: SESSION, LABEL; use '-o all' to show them\r\n",
		"NAME         HOLDER HOST    PID               TOKEN  HELD WAITING VALUE\r\n",
		"batch/import alice  build1 4242 9223372036854775807 3m12s       0 -\r\n",
	};
	static const char *const wide[] = {"NAME         HOLDER HOST    PID               TOKEN  HELD WAITING SESSION"};

	(void)state;
	expect_shown(80, "ls", narrow, sizeof narrow / sizeof *narrow);
	expect_shown(200, "ls", wide, 1);
}

/* If even the mandatory columns are too wide, they are wrapped, never truncated. */
static void test_table__wraps_what_cannot_be_left_out(void **state) {
	static const char *const shown[] = {"batch/", "import", "\r\n"};

	(void)state;
	expect_shown(32, "ls", shown, sizeof shown / sizeof *shown);
}

static void test_table__wraps_long_text_before_short_text(void **state) {
	static const char *const shown[] = {" shared by 3", " 2 of 5 permits"};

	(void)state;
	setenv("FAKE_SHARED", "yes", 1);
	setenv("FAKE_NAME", "customers/europe/invoices/2025/december/reconciliation/batch/import", 1);
	expect_shown(80, "ls", shown, sizeof shown / sizeof *shown);
}

static void test_table__shares_the_width_between_long_columns(void **state) {
	static const char *const shown[] = {"customers/europe/", " worker-eu-central-1b-0042.", "\r\n"};

	(void)state;
	setenv("FAKE_NAME", "customers/europe/invoices/2025/december/reconciliation/batch/import", 1);
	setenv("FAKE_HOST", "worker-eu-central-1b-0042.prod.example.com", 1);
	expect_shown(80, "ls", shown, sizeof shown / sizeof *shown);
}

static void expect_wrapped(const char *text, size_t width, const char *wanted) {
	char *wrapped = wrap_text(text, width);

	assert_string_equal(wrapped, wanted);
	free(wrapped);
}

static void test_table__wraps_at_separators_and_between_characters(void **state) {
	(void)state;
	assert_non_null(setlocale(LC_ALL, "C.UTF-8"));
	expect_wrapped("", 8, "");
	expect_wrapped("batch/im", 8, "batch/im");
	expect_wrapped("batch/import", 8, "batch/\nimport");
	expect_wrapped("a/reconciliation", 8, "a/reconc\niliation");
	expect_wrapped("東京都", 5, "東京\n都"); /* two cells each */
	assert_non_null(setlocale(LC_ALL, "C"));
	expect_wrapped("\xc3\xa9z", 8, "\xc3\xa9\nz"); /* printed as \xc3\xa9 */
}

static void test_table__status_keeps_versions_that_differ(void **state) {
	static const char *const same[] = {"CHECKPOINT, VERSION"};
	static const char *const different[] = {" 0.9.0 ", " 0.9.1+g0123abc "};

	(void)state;
	setenv("FAKE_VERSION", "0.9.0", 1);
	expect_shown(100, "status", same, 1);
	setenv("FAKE_VERSION", "0.9.1+g0123abc", 1);
	expect_shown(100, "status", different, 2);
}

static void test_table__prints_the_columns_asked_for(void **state) {
	static const char *const all[] = {" SESSION   LABEL      VALUE         REVISION"};

	(void)state;
	expect("ls -o token,NAME", 0,
	       "              TOKEN NAME\n"
	       "9223372036854775807 batch/import\n"
	       "                 41 db/primary\n",
	       "");
	expect("leader db/primary --output value", 0, "VALUE\n10.0.0.1:5432\n", "");
	/* Columns that are normally shown only when relevant can be selected too, and JSON field names are accepted. */
	expect("status -o node,disk,machine_version", 0,
	       "NODE DISK MACHINE\n"
	       "   1 ok         2\n"
	       "   2 ok         2\n"
	       "   - -          -\n",
	       "lockctl: status: node 4 is unreachable (no response); start or replace it\n"
	       "lockctl: status: node 6 is unreachable (no response); start or replace it\n"
	       "lockctl: status: no more nodes can fail\n");
	expect_shown(80, "ls -o all", all, 1);
}

static void test_table__refuses_columns_that_it_has_not(void **state) {
	(void)state;
	expect("leader x -o owner,holder", EXIT_USAGE, "",
	       "lockctl: leader: --output 'owner,holder': expected 'all' or a comma-separated list from VALUE, TOKEN, "
	       "OWNER, HOST, PID; try "
	       "'lockctl leader --help'\n");
	expect("leader x -o value,", EXIT_USAGE, "",
	       "lockctl: leader: --output 'value,': expected 'all' or a comma-separated list from VALUE, TOKEN, OWNER, "
	       "HOST, PID; try "
	       "'lockctl leader --help'\n");
	expect("ls -o name --json", EXIT_USAGE, "",
	       "lockctl: ls: --output and --json cannot be combined: JSON output always includes every field; try "
	       "'lockctl ls --help'\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_table__##name, process_setup, process_teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(fits_the_terminal_and_says_what_is_missing),
		TEST(wraps_what_cannot_be_left_out),
		TEST(wraps_long_text_before_short_text),
		TEST(shares_the_width_between_long_columns),
		TEST(wraps_at_separators_and_between_characters),
		TEST(status_keeps_versions_that_differ),
		TEST(prints_the_columns_asked_for),
		TEST(refuses_columns_that_it_has_not),
	};

	setenv("LOCKCTL", LOCKCTL_PATH, 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
