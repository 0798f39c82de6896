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

static void reset(const char *file) {
	lockd__bearer_token_deinit(&token);
	token = (struct lockd__bearer_token){0};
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
	assert_string_equal(lockd__bearer_token_choose(&token)->text, text);
}

static void test_bearer_token__names_the_fault_of_a_file(void **state) {
	(void)state;
	assert_false(LOAD(""));
	expect_fault("it is empty");
	expect_fault(path);
	assert_false(LOAD("Bearer abc"));
	expect_fault("without the word Bearer");
	assert_false(LOAD("\xef\xbb\xbf \r\n"));
	expect_fault("it is empty");
	assert_false(LOAD("abc\r\nX-Header:1"));
	expect_fault("expected one token");
	assert_false(LOAD("ab\xc3\xa9"));
	reset("/proc/self/missing");
	assert_false(lockd__bearer_token_reload(NULL, &token));
	expect_fault("No such file");
}

static void test_bearer_token__ignores_the_encoding(void **state) {
	(void)state;
	assert_true(LOAD(" \tt1\r\n"));
	expect_choice("t1");
	assert_true(LOAD("\xef\xbb\xbft2\n"));
	expect_choice("t2");
	assert_true(LOAD("\xff\xfet\0x\0\r\0\n\0"));
	expect_choice("tx");
	assert_true(LOAD("\xfe\xff\0t\0y"));
	expect_choice("ty");
	assert_false(LOAD("ty\n"));
	assert_false(LOAD(""));
	expect_choice("ty");
}

static void test_bearer_token__has_at_most_16_kib(void **state) {
	static char text[2 * (LIMIT_BEARER_TOKEN_BYTES_MAX + 1)];

	(void)state;
	for (size_t width = 1; width <= 2; width++) {
		reset(path);
		for (size_t i = 0; i < sizeof text; i++)
			text[i] = i % width ? '\0' : 'x';
		assert_false(load(text, width * (LIMIT_BEARER_TOKEN_BYTES_MAX + 1)));
		expect_fault("exceeds 16 KiB");
		assert_true(load(text, width * LIMIT_BEARER_TOKEN_BYTES_MAX));
		assert_int_equal(strlen(token.newest.text), LIMIT_BEARER_TOKEN_BYTES_MAX);
	}
}

static void test_bearer_token__prefers_a_file_to_the_variable(void **state) {
	(void)state;
	reset(NULL);
	expect_fault("set LOCKD_BEARER_TOKEN_FILE");
	assert_int_equal(setenv("LOCKD_BEARER_TOKEN", "Bearer abc", 1), 0);
	reset(NULL);
	expect_fault("LOCKD_BEARER_TOKEN: expected one token");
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
	lockd__bearer_token_note_accepted(&token, 1);
	assert_true(LOAD("second"));
	expect_choice("first");

	/* While both are refused, they take turns. */
	lockd__bearer_token_note_refused(&token, 1);
	expect_choice("second");
	lockd__bearer_token_note_refused(&token, 2);
	expect_choice("first");

	/* The verdict on a replaced token says nothing about its successor. */
	assert_true(LOAD("third"));
	lockd__bearer_token_note_accepted(&token, 2);
	expect_choice("first");
	lockd__bearer_token_note_accepted(&token, 3);
	assert_true(LOAD("fourth"));
	expect_choice("third");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_bearer_token__names_the_fault_of_a_file, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__ignores_the_encoding, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__has_at_most_16_kib, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__prefers_a_file_to_the_variable, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_bearer_token__keeps_the_accepted_one_until_it_is_refused, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
