/* SPDX-License-Identifier: Apache-2.0 */
/* Token files, and the choice between the newest token and the last accepted one. */
#include "api/limits.h"
#include "client-lib/src/driver/tunnel/bearer_token.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#define LOAD(text) load(text, sizeof(text) - 1)

static struct lockd__bearer_token token;
static char path[32];
static int fd;
static unsigned refused; /* by the gateway */

static void reset(const char *file) {
	lockd__bearer_token_deinit(&token);
	token = (struct lockd__bearer_token){0};
	refused = 0;
	assert_true(lockd__bearer_token_init(&token, file));
}

static int set_up(void **state) {
	(void)state;
	fd = memfd_create("token", MFD_CLOEXEC);
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	reset(path);
	return unsetenv("LOCKD_BEARER_TOKEN") | unsetenv("LOCKD_BEARER_TOKEN_FILE");
}

static int tear_down(void **state) {
	(void)state;
	return close(fd);
}

static bool load(const char *text, size_t n) {
	assert_int_equal(ftruncate(fd, 0), 0);
	assert_int_equal(pwrite(fd, text, n, 0), n);
	return lockd__bearer_token_reload(NULL, &token);
}

static void expect_fault(const char *cause) {
	assert_null(token.newest.text);
	if (!strstr(token.fault, cause))
		fail_msg("'%s' lacks '%s'", token.fault, cause);
}

static void expect_choice(const char *text) {
	assert_string_equal(lockd__bearer_token_choose(&token, refused)->text, text);
}

/* Expands a column of the table, and returns its length. */
static size_t expand(const char *column, char *ret) {
	size_t n = 0;

	for (const char *at = column; *at; at++) {
		if (*at == '*') {
			memset(ret + n, 'x', LIMIT_BEARER_TOKEN_BYTES_MAX);
			n += LIMIT_BEARER_TOKEN_BYTES_MAX;
		} else if (*at == '%') {
			ret[n++] = (char)strtoul((char[]){at[1], at[2], '\0'}, NULL, 16);
			at += 2;
		} else {
			ret[n++] = *at;
		}
	}
	ret[n] = '\0';
	return n;
}

static void check_row(char *row) {
	static char text[2 * LIMIT_BEARER_TOKEN_BYTES_MAX];
	const char *description = strsep(&row, "|"), *contents = strsep(&row, "|");
	const bool is_valid = strcmp(strsep(&row, "|"), "token") == 0;

	reset(path);
	if (load(text, expand(contents, text)) != is_valid)
		fail_msg("%s: %s", description, is_valid ? token.fault : "accepted");
	expand(strsep(&row, "\n"), text);
	if (is_valid) {
		expect_choice(text);
		return;
	}
	expect_fault(text);
	expect_fault(path);
	assert_null(strstr(token.fault, "secret"));
}

static void test_bearer_token__follows_the_table_of_files(void **state) {
	FILE *table = fopen(TOKEN_FILES, "re");
	char row[256];
	unsigned n = 0;

	(void)state;
	assert_non_null(table);
	while (fgets(row, sizeof row, table))
		if (*row != '#') {
			check_row(row);
			n++;
		}
	assert_true(n > 0);
	assert_int_equal(fclose(table), 0);
}

static void test_bearer_token__names_a_missing_file(void **state) {
	(void)state;
	reset("/proc/self/missing");
	assert_false(lockd__bearer_token_reload(NULL, &token));
	expect_fault("No such file");
}

static void test_bearer_token__changes_only_for_another_token(void **state) {
	(void)state;
	assert_true(LOAD("t1"));
	assert_true(LOAD("t2\r\n"));
	assert_false(LOAD("t2\n"));
	assert_false(LOAD(""));
	expect_choice("t2");
}

static void test_bearer_token__prefers_a_file_to_the_variable(void **state) {
	(void)state;
	reset(NULL);
	expect_fault("set LOCKD_BEARER_TOKEN_FILE");
	assert_int_equal(setenv("LOCKD_BEARER_TOKEN", "Bearer abc", 1), 0);
	reset(NULL);
	expect_fault("LOCKD_BEARER_TOKEN: expected UTF-8 text");
	assert_int_equal(setenv("LOCKD_BEARER_TOKEN", "abc\n", 1), 0);
	reset(NULL);
	expect_choice("abc");
	assert_int_equal(setenv("LOCKD_BEARER_TOKEN_FILE", "/variable", 1), 0);
	reset(NULL);
	assert_string_equal(token.file, "/variable");
	assert_null(token.newest.text);
	reset("/member");
	assert_string_equal(token.file, "/member");
}

static void test_bearer_token__keeps_the_accepted_one_until_it_is_refused(void **state) {
	(void)state;
	assert_true(LOAD("first"));
	lockd__bearer_token_note_accepted(&token, 1, &refused);
	assert_true(LOAD("second"));
	expect_choice("first");

	/* While both are refused, they take turns. */
	refused = 1;
	expect_choice("second");
	refused = 2;
	expect_choice("first");

	/* The verdict on a replaced token says nothing about its successor. */
	assert_true(LOAD("third"));
	lockd__bearer_token_note_accepted(&token, 2, &refused);
	expect_choice("first");
	lockd__bearer_token_note_accepted(&token, 3, &refused);
	assert_true(LOAD("fourth"));
	expect_choice("third");
}

static void test_bearer_token__keeps_the_previous_one_for_another_gateway(void **state) {
	unsigned refused_elsewhere = 0;

	(void)state;
	assert_true(LOAD("first"));
	lockd__bearer_token_note_accepted(&token, 1, &refused_elsewhere);
	assert_true(LOAD("second"));
	lockd__bearer_token_note_accepted(&token, 2, &refused_elsewhere);
	expect_choice("second");
	refused = 2;
	expect_choice("first");
	lockd__bearer_token_note_accepted(&token, 1, &refused);
	expect_choice("first");
	lockd__bearer_token_note_accepted(&token, 2, &refused);
	expect_choice("second");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_bearer_token__follows_the_table_of_files, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__names_a_missing_file, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__changes_only_for_another_token, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__prefers_a_file_to_the_variable, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__keeps_the_accepted_one_until_it_is_refused, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__keeps_the_previous_one_for_another_gateway, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
