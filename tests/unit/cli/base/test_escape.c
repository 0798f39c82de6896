/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/escape.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void expect(const char *text, const char *wanted) {
	char *shown = visible_text(text);

	assert_non_null(shown);
	assert_string_equal(shown, wanted);
	free(shown);
	assert_int_equal(visible_is_whole(text), !strcmp(text, wanted));
}

static void test_escape__text_that_shows_stays_as_it_is(void **state) {
	static const char *const texts[] = {
		"",
		"jobs/nightly build",
		"C:\\xampp",
		"\u00fcn\u00ef \u6771\u4eac \u05e9\u05dc\u05d5\u05dd e\u0301",
		"\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645",        /* Persian needs the zero-width non-joiner */
		"\u2764\ufe0f\u200d\U0001f525 \U0001f469\u200d\U0001f4bb", /* emoji need the joiner */
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		expect(texts[i], texts[i]);
}

static void test_escape__what_would_not_show_does(void **state) {
	/* Samples of bidirectional controls, invisible characters, and tag characters, which can hide text. */
	static const uint32_t hidden[] = {0x202a, 0x202e, 0x2066, 0x2069, 0x200e, 0x200f, 0x061c,
					  0x200b, 0x2060, 0xfeff, 0x00ad, 0x3164, 0x2028, 0xe0041};

	(void)state;
	for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++)
		assert_false(visible_is(hidden[i], 'a') || visible_is(hidden[i], 0x6771));
	expect("\u200ba\U000e0041b", "\\xe2\\x80\\x8ba\\xf3\\xa0\\x81\\x81b");
	expect("\x1b[2J\n\xc2\x9b", "\\x1b[2J\\x0a\\xc2\\x9b");
	/* A joiner is escaped after a letter that has no joining forms, and after another joiner. */
	expect("a\u200db", "a\\xe2\\x80\\x8db");
	expect("\u6771\u200d\u200d", "\u6771\u200d\\xe2\\x80\\x8d");
}

static void test_escape__bytes_that_are_no_text_show_as_bytes(void **state) {
	(void)state;
	expect("a\xff", "a\\xff");
	expect("\xc3", "\\xc3");
	expect("\xe2\x80z", "\\xe2\\x80z");
	expect("\xc0\xaf\xed\xa0\x80\xf4\x90\x80\x80", "\\xc0\\xaf\\xed\\xa0\\x80\\xf4\\x90\\x80\\x80");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_escape__text_that_shows_stays_as_it_is),
		cmocka_unit_test(test_escape__what_would_not_show_does),
		cmocka_unit_test(test_escape__bytes_that_are_no_text_show_as_bytes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
