/* SPDX-License-Identifier: Apache-2.0 */
/* The lines that map workloads to users, and the choice among patterns that overlap. */
#include "common/text/patterns.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define CI "issuer = ci https://ci ci.json\n"

static struct patterns patterns;
static char error[512];

void fake_report(const char *format, ...) __asm__("__wrap_report") __attribute__((format(printf, 1, 2)));

void fake_report(const char *format, ...) {
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(error, sizeof error, format, arguments);
	va_end(arguments);
}

static int parse(const char *lines) {
	struct settings_pair pair;
	struct settings settings;
	char text[4096];
	int r = 0;

	patterns_deinit(&patterns);
	*error = '\0';
	settings_init(&settings, text, (size_t)snprintf(text, sizeof text, "%s", lines));
	while (r == 0 && settings_next(&settings, &pair) > 0)
		r = patterns_add(&patterns, &pair, "users", settings.line);
	return r ? r : patterns_check(&patterns, "users");
}

static const char *user_of(const char *issuer, const char *subject) {
	const struct pattern *pattern = patterns_match(&patterns, IDENTITY_TOKEN, issuer, subject);

	return pattern ? pattern->user : "none";
}

static void test_patterns__reject_faulty_lines(void **state) {
	static const char *const cases[][2] = {
		{"issuer = ci https://ci", "users:1: expected 'issuer ="},
		{"issuer = ci https://ci keys lockd more", "expected 'issuer ="},
		{"issuer = ci \"https://ci\" keys", "without quotes"},
		{"issuer = c:i https://ci keys", "name is invalid"},
		{"issuer = a23456789012345678901234567890123 https://ci keys", "name is invalid"},
		{"issuer = ci https://ci https://ci/keys", "does not download"},
		{"issuer = ci https://ci keys https://ci", "only lockd uses"},
		{"issuer = ci https://ci keys https://kubernetes.default.svc", "only lockd uses"},
		{CI "issuer = ci https://other keys", "users:2: the issuer has the same name as that of line 1"},
		{CI "issuer = other https://ci keys", "users:2: the issuer has the same URL as that of line 1"},
		{CI "jwt = app CI repo:*", "users:2: no issuer has the NAME"},
		{CI "jwt = app repo:*", "one pattern"},
		{CI "jwt = app ci *", "one pattern"},
		{CI "jwt = app ci repo:*\njwt = ann ci repo:*", "users:3: the pattern equals that of line 2"},
		{"subjects = app repo:*", "one pattern"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		if (parse(cases[i][0]) == 0 || !strstr(error, cases[i][1]))
			fail_msg("expected '%s' in '%s'", cases[i][1], error);
}

static void test_patterns__limit_the_issuers(void **state) {
	char text[4096];
	size_t n = 0;

	(void)state;
	for (int i = 0; i <= ISSUER_LINES_MAX; i++) {
		n += (size_t)snprintf(text + n, sizeof text - n, "issuer = %032d https://%d keys\n", i, i);
		assert_int_equal(parse(text) == 0, i < ISSUER_LINES_MAX);
	}
	assert_non_null(strstr(error, "users:33: too many issuers"));
}

static void test_patterns__prefer_the_longest_match(void **state) {
	(void)state;
	assert_int_equal(parse("subject = middle ab*\nsubject = short a*\nsubject = exact ab\nsubject = long abcd*"),
			 0);
	assert_string_equal(user_of("", "a"), "short");
	assert_string_equal(user_of("", "ab"), "exact");
	assert_string_equal(user_of("", "abc"), "middle");
	assert_string_equal(user_of("", "abcde"), "long");
	assert_string_equal(user_of("", "b"), "none");
	assert_string_equal(user_of("", ""), "none");
}

static void test_patterns__belong_to_one_issuer(void **state) {
	(void)state;
	assert_int_equal(parse("jwt = job ci a*\nsubject = pod a*\nsubject = pod ab\ncertificate = host b*\n"
			       "jwt = ann\tci  Ann Admin\n" CI "issuer = west https://west west.json locks"),
			 0);
	assert_string_equal(user_of("ci", "ab"), "job");
	assert_string_equal(user_of("ci", "Ann Admin"), "ann");
	assert_string_equal(user_of("", "ac"), "pod");
	assert_string_equal(user_of("", "b"), "none");
	assert_string_equal(user_of("west", "ab"), "none");
	assert_string_equal(patterns.issuers[0].audience, "lockd");
	assert_string_equal(patterns.issuers[1].audience, "locks");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_patterns__reject_faulty_lines),
		cmocka_unit_test(test_patterns__limit_the_issuers),
		cmocka_unit_test(test_patterns__prefer_the_longest_match),
		cmocka_unit_test(test_patterns__belong_to_one_issuer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
