/* SPDX-License-Identifier: Apache-2.0 */
/* The expected values follow the description of EnvironmentFile= in systemd.exec(5). */
#include "cli/setup/environment_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* `expected` has each item in brackets. */
static void expect_items(char *(*next)(char **), const char *input, const char *expected) {
	char text[256], found[256] = "", *at = text;

	(void)snprintf(text, sizeof text, "%s", input);
	for (const char *item; (item = next(&at));)
		(void)snprintf(found + strlen(found), sizeof found - strlen(found), "[%s]", item);
	assert_string_equal(found, expected);
}

static void test_environment_file__skips_comments_and_lines_without_a_value(void **state) {
	(void)state;
	expect_items(environment_next_variable, "", "");
	expect_items(environment_next_variable, "# A=1\n ; B=2\nword\n\nC=\n  D = 4  \nE=5", "[C=][D=4][E=5]");
}

static void test_environment_file__removes_quotes_and_continuations(void **state) {
	(void)state;
	expect_items(environment_next_variable, "A=\"x \\\n  y\"\nB=1", "[A=x   y][B=1]");
	expect_items(environment_next_variable, "A=x\\\ny\nB=a\\ \n", "[A=xy][B=a ]");
	expect_items(environment_next_variable, "A='x\\\n$y' \"z\"\n", "[A=x\\\n$yz]");
	expect_items(environment_next_variable, "A=\"\\\"\\n\"\nB=x \"y\" # z\n", "[A=\"\\n][B=x \"y\" # z]");
	expect_items(environment_next_variable, "A=\"open\\", "[A=open\\]");
}

static void test_environment_file__splits_words(void **state) {
	(void)state;
	expect_items(environment_next_word, " \n", "");
	expect_items(environment_next_word, " --listen *:1\n --users '/a b' c\\ d \"\" e\\",
		     "[--listen][*:1][--users][/a b][c d][][e\\]");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_environment_file__skips_comments_and_lines_without_a_value),
		cmocka_unit_test(test_environment_file__removes_quotes_and_continuations),
		cmocka_unit_test(test_environment_file__splits_words),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
