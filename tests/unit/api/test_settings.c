/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the parsing of configuration files, including typing mistakes and the encodings that editors produce. */
#include "api/settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static char text[256], told[512];
static struct settings settings;

/* Returns every pair as "line:key=value;", followed by the error, if any. */
static const char *read_bytes(const char *bytes, size_t n, bool wraps) {
	struct settings_pair pair;
	size_t at = 0;
	int r;

	memcpy(text, bytes, n);
	settings_init(&settings, text, n);
	settings.wraps = wraps;
	*told = '\0';
	while ((r = settings_next(&settings, &pair)) > 0)
		at += (size_t)snprintf(told + at, sizeof told - at, "%u:%s=%s;", settings.line, pair.key, pair.value);
	if (r < 0)
		snprintf(told + at, sizeof told - at, "%u! %s", settings.line, settings.fault);
	return told;
}

#define READ(bytes) read_bytes(bytes, sizeof(bytes) - 1, false)

static void test_settings__names_what_is_wrong(void **state) {
	(void)state;
	assert_string_equal(READ("a = 1\nwhat\n"), "1:a=1;2! expected KEY = VALUE");
	assert_string_equal(READ("\n[part]\na = 1\n"), "2! sections are not supported; remove [part]");
	assert_string_equal(READ("a =\xc2\xa0"
				 "1\n"),
			    "1! the line contains a no-break space (U+00A0): replace it with an ordinary space");
	assert_string_equal(READ("a = 1\nb\0 = 2\n"), "1:a=1;2! the line contains a NUL byte: save the file as UTF-8");
}

static void test_settings__refuses_utf16(void **state) {
	static const char utf16[] = "1! the line contains a NUL byte: save the file as UTF-8";

	(void)state;
	assert_string_equal(READ("\xff\xfe"
				 "a\0=\0001\0"),
			    utf16);
	assert_string_equal(READ("\xfe\xff\0a\0=\0001"), utf16);
	assert_string_equal(READ("a\0=\0001\0"), utf16);
}

static void test_settings__knows_carriage_returns_alone(void **state) {
	(void)state;
	assert_string_equal(READ("a = 1\rb = 2\r"),
			    "0! the file has CR line endings: save it with LF or CRLF line endings");
}

static void test_settings__takes_line_ends_and_marks_of_windows(void **state) {
	(void)state;
	assert_string_equal(READ("\xef\xbb\xbf"
				 "a = 1\r\nb = 2\r\n"),
			    "1:a=1;2:b=2;");
	assert_string_equal(READ("a = 1"), "1:a=1;");
	assert_string_equal(READ(""), "");
}

static void test_settings__ends_values_before_comments(void **state) {
	(void)state;
	assert_string_equal(READ("# x\n ; y\na = /srv/a # SSD\nb = 1\t; two\n"), "3:a=/srv/a;4:b=1;");
	assert_string_equal(READ("a = b#1;c\n"), "1:a=b#1;c;");
	assert_string_equal(READ("a = # nothing\n"), "1:a=;");
	assert_string_equal(READ("a: 1\nb=c=d\n"), "1:a=1;2:b=c=d;");
}

static void test_settings__keeps_the_comment_behind_the_value(void **state) {
	struct settings_pair pair;

	(void)state;
	snprintf(text, sizeof text, "a = /srv/a\t # SSD \r\n");
	settings_init(&settings, text, strlen(text));
	assert_int_equal(settings_next(&settings, &pair), 1);
	assert_string_equal(pair.value, "/srv/a");
	assert_int_equal(pair.blank, '\t');
	assert_string_equal(pair.value + strlen(pair.value) + 1, " # SSD");
}

static void test_settings__wraps_only_where_it_may(void **state) {
	static const char wrapped[] = "a = b:1\n  c:2\n  a = d:3\n";

	(void)state;
	assert_string_equal(read_bytes(wrapped, sizeof wrapped - 1, true), "1:a=b:1;2:a=c:2;3:a=d:3;");
	assert_string_equal(read_bytes(wrapped, sizeof wrapped - 1, false), "1:a=b:1;2:c=2;3:a=d:3;");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_settings__names_what_is_wrong),
		cmocka_unit_test(test_settings__refuses_utf16),
		cmocka_unit_test(test_settings__knows_carriage_returns_alone),
		cmocka_unit_test(test_settings__takes_line_ends_and_marks_of_windows),
		cmocka_unit_test(test_settings__ends_values_before_comments),
		cmocka_unit_test(test_settings__keeps_the_comment_behind_the_value),
		cmocka_unit_test(test_settings__wraps_only_where_it_may),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
