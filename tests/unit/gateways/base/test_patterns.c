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
	int r;

	patterns_deinit(&patterns);
	*error = '\0';
	settings_init(&settings, text, (size_t)snprintf(text, sizeof text, "%s", lines));
	r = patterns_check_newlines(text, "users");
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
		{"issuer = ci https://ci https://ci/keys", "KEYS-FILE is a URL"},
		{"issuer = ci http://ci -", "only over HTTPS"},
		{"issuer = ci https://ci keys https://ci", "only lockd uses"},
		{"issuer = ci https://ci keys https://kubernetes.default.svc", "only lockd uses"},
		{CI "issuer = ci https://other keys", "users:2: the issuer has the same name as that of line 1"},
		{CI "issuer = other https://ci keys", "users:2: the issuer has the same URL as that of line 1"},
		{CI "jwt = app CI repo:*", "users:2: no issuer has the NAME"},
		{CI "jwt = app repo:*", "one pattern"},
		{CI "jwt = app ci *", "one pattern"},
		{CI "jwt = app ci repo:*\njwt = ann ci repo:*", "users:3: the pattern equals that of line 2"},
		{"subjects = app repo:*", "one pattern"},
		{"claims = app {\"a\": 1}", "one JSON object"},
		{"claims = app - [1]", "one JSON object"},
		{"claims = app - {\"a\": 1} b", "one JSON object"},
		{"claims = app - {\"a\": 1, \"a\": 2}", "without duplicate names"},
		{"claims = app - {\"a\": \"b #c\"}", "write # as \\u0023"},
		{"claims = app - {\"a\": 1,}", "invalid at its character 9"},
		{"claims = app - {}", "condition is invalid"},
		{"claims = app - {\"a\": 1, \"b\": []}", "condition is invalid"},
		{"claims = app - {\"a\": 1, \"b\": [1, {}]}", "condition is invalid"},
		{"claims = app - {\"a\": 1, \"b\": null}", "condition is invalid"},
		{"claims = app - {\"a\": 1e9}", "condition is invalid"},
		{"claims = app - {\"a\": {\"b\": \"*\"}}", "condition is invalid"},
		{"claims = app - {\"a\": \"b*c\"}", "condition is invalid"},
		{"claims = app - {\"aud\": [\"lockd\"]}", "other than iss and aud"},
		{"claims = app - {\"iss\": \"https://ci\", \"aud\": \"lockd\"}", "other than iss and aud"},
		{"claims = app ci {\"a\": 1}", "users:1: no issuer has the NAME"},
		{"claims = app - {\"a\": 1, \"b\": \"c\"}\nclaims = ann - {\"b\":\"\\u0063\",\"a\":1}",
		 "users:2: the pattern equals that of line 1"},
		{"identify = -", "1 to 4 claims"},
		{"identify = - a b c d e", "1 to 4 claims"},
		{"identify = - a, b", "without quotes or commas"},
		{"identify = email run_id", "users:1: no issuer has the NAME"},
		{"identify = - a\nidentify = - b", "users:2: the issuer equals that of line 1"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		if (parse(cases[i][0]) == 0 || !strstr(error, cases[i][1]))
			fail_msg("expected '%s' in '%s'", cases[i][1], error);
}

static void test_patterns__limit_the_lines_with_lists(void **) {
	char value[64];
	const struct settings_pair pair = {.key = "claims", .value = value};

	assert_int_equal(parse(""), 0);
	for (unsigned line = 1; line <= 1001; line++) {
		(void)snprintf(value, sizeof value, "app - {\"groups\": [%u]}", line);
		assert_int_equal(patterns_add(&patterns, &pair, "users", line) == 0, line <= 1000);
	}
	assert_non_null(strstr(error, "users:1001: more than 1000 lines search a list"));
	(void)snprintf(value, sizeof value, "app - {\"team\": 1}");
	assert_int_equal(patterns_add(&patterns, &pair, "users", 1002), 0);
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

static struct token_match match(const char *issuer, const char *members) {
	char text[2048];
	struct token_match result;
	json_t *claims;

	(void)snprintf(text, sizeof text, "{'sub': 'job', %s}", members);
	for (char *quote = text; (quote = strchr(quote, '\''));)
		*quote = '"';
	claims = json_loads(text, 0, nullptr);
	assert_non_null(claims);
	result = patterns_match_token(&patterns, issuer, claims);
	json_decref(claims);
	return result;
}

static const char *user_with(const char *members) {
	const struct token_match result = match("", members);

	return result.is_ambiguous ? "ambiguous" : result.pattern ? result.pattern->user : "none";
}

static void test_patterns__require_each_claim_with_its_type(void **state) {
	static const struct {
		const char *wanted, *accepted, *refused[6];
	} cases[] = {
		{"\"7\"", "'7'", {"7", "'77'", "''", "['7']", "null"}},
		{"7", "7", {"'7'", "8", "[7]", "true"}},
		{"false", "false", {"'false'", "0", "null", "true"}},
		{"\"\"", "''", {"'a'", "null", "[]"}},
		{"\"ab*\"", "'abc'", {"'a'", "'Abc'", "'xab'", "['abc']", "1"}},
		{"[\"sre\", \"eu-*\"]",
		 "[1, 'eu-1', 'sre']",
		 {"['sre']", "['sres', 'eu-1']", "'sre'", "[]", "{'sre': 1}"}},
		{"{\"b\": {\"c\": 1}}", "{'b': {'c': 1, 'd': 2}}", {"{'c': 1}", "{'b': 1}", "[{'b': {'c': 1}}]", "{}"}},
		{"[{\"b\": 1, \"c\": 2}]", "[0, {'c': 2, 'b': 1}]", {"[{'b': 1}, {'c': 2}]", "{'b': 1, 'c': 2}"}},
	};
	char text[256];

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		(void)snprintf(text, sizeof text, "claims = app - {\"https://a/b c\": %s}", cases[i].wanted);
		assert_int_equal(parse(text), 0);
		assert_string_equal(user_with("'other': 1"), "none");
		for (const char *const *refused = cases[i].refused; *refused; refused++) {
			(void)snprintf(text, sizeof text, "'https://a/b c': %s", *refused);
			assert_string_equal(user_with(text), "none");
		}
		(void)snprintf(text, sizeof text, "'https://a/b c': %s", cases[i].accepted);
		assert_string_equal(user_with(text), "app");
		assert_null(match("ci", text).pattern);
	}
	assert_int_equal(parse("claims = app - {\"a\":1}"), 0);
	assert_string_equal(user_of("", "{\"a\":1}"), "none");
}

static void test_patterns__prefer_the_most_conditions_in_any_order(void **state) {
	static const char *const lines[] = {"subject = ann job\n", "claims = ann - {\"a\": 1}\n",
					    "claims = bob - {\"b\": 1}\n", "claims = cat - {\"g\": [1, 2]}\n",
					    "claims = dan - {\"b\": 1, \"c\": 1}\n"};

	(void)state;
	for (size_t order = 0; order < 120; order++) {
		const char *left[5];
		char text[256], *end = text;

		memcpy(left, lines, sizeof left);
		for (size_t n = 5, digits = order; n > 0; digits /= n--) {
			end = stpcpy(end, left[digits % n]);
			left[digits % n] = left[n - 1];
		}
		assert_int_equal(parse(text), 0);
		assert_string_equal(user_with("'c': 1"), "ann");
		assert_string_equal(user_with("'a': 1"), "ann");
		assert_string_equal(user_with("'b': 1"), "ambiguous");
		assert_string_equal(user_with("'a': 1, 'b': 1"), "ambiguous");
		assert_string_equal(user_with("'a': 1, 'b': 1, 'g': [2, 1]"), "cat");
		assert_string_equal(user_with("'a': 1, 'b': 1, 'c': 1"), "dan");
		assert_string_equal(user_with("'b': 1, 'c': 1, 'g': [2, 1]"), "ambiguous");
	}
}

static void test_patterns__explain_a_refusal(void **state) {
	(void)state;
	assert_int_equal(parse("claims = ann - {\"id\": 1, \"ref\": 1}\nclaims = bob - {\"id\": 2, \"ref\": 1}\n"
			       "claims = cat - {\"a\": 1, \"b\": 1}\nidentify = - id"),
			 0);
	assert_string_equal(match("", "'id': 1, 'ref': 1").notes, " id=1");
	assert_string_equal(match("", "'id': 2, 'ref': 2").notes, " id=2 (line 2 differs in ref)");
	assert_string_equal(match("", "'id': 3").notes, " id=3 (line 1 differs in id)");
	assert_string_equal(match("", "'id': 2, 'ref': 1, 'a': 1, 'b': 1").notes, " id=2 (lines 2 and 3)");
}

static void test_patterns__show_claims_as_text(void **state) {
	char members[1024];

	(void)state;
	assert_int_equal(parse(CI "identify = ci email run"), 0);
	assert_string_equal(match("", "'run': 7").notes, "");
	assert_string_equal(match("ci", "'run': 7, 'email': 'ann@corp'").notes, " email=ann@corp run=7");
	assert_string_equal(match("ci", "'run': ['a']").notes, " email= run=");
	assert_string_equal(match("ci", "'email': 'a run=1] [\\n\\'\\\\\\u00a0'").notes, " email=a?run=1???????? run=");
	(void)snprintf(members, sizeof members, "'email': '%0500d', 'run': 7", 0);
	assert_non_null(strstr(match("ci", members).notes, "0... run=7"));
	(void)snprintf(members, sizeof members, "'email': '%0400d', 'run': '%0400d'", 0, 0);
	assert_int_equal(strlen(match("ci", members).notes), CLAIMS_TEXT_BYTES - 1);
}

static void test_patterns__reject_joined_lines(void **state) {
	static const char *const lines[] = {"user = app 0123456789abcdef",
					    "visitor = app 0123456789abcdef",
					    "certificate = app Ann Admin",
					    "subject = app a*",
					    "jwt = app ci a",
					    "claims = app ci {\"a\": 1}",
					    "identify = ci a",
					    "issuer = ci https://ci -"};
	static const char *const ends[] = {"# a comment", "; a comment.", "jwt = app ci a # a comment",
					   "jwt = app ci a\r"};
	constexpr size_t n = sizeof lines / sizeof *lines;
	char text[256];

	(void)state;
	for (size_t i = 0; i < n * (n + sizeof ends / sizeof *ends); i++) {
		(void)snprintf(text, sizeof text, "\n%s%s\n", i / n < n ? lines[i / n] : ends[i / n - n], lines[i % n]);
		if (parse(text) == 0 || !strstr(error, "users:2: two lines"))
			fail_msg("'%s' gives '%s'", text, error);
	}
	assert_int_not_equal(parse("subject = app asubject=app b"), 0);
	assert_int_not_equal(parse("subject = app asubject: app b"), 0);
	assert_int_equal(parse("\xef\xbb\xbf"
			       "certificate = app user:Ann Admin\r\n"
			       "subject = app repo:acme/user:environment:Production EU\n"
			       "subject = app O=Acme, user=ann # a comment\n"
			       "#jwt = app ci a\n# jwt = app ci a\n"
			       "subject = app b # Write 'user = NAME TOKEN' or `jwt = USER NAME PATTERN`.\n"),
			 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_patterns__reject_faulty_lines),
		cmocka_unit_test(test_patterns__limit_the_lines_with_lists),
		cmocka_unit_test(test_patterns__limit_the_issuers),
		cmocka_unit_test(test_patterns__prefer_the_longest_match),
		cmocka_unit_test(test_patterns__belong_to_one_issuer),
		cmocka_unit_test(test_patterns__require_each_claim_with_its_type),
		cmocka_unit_test(test_patterns__prefer_the_most_conditions_in_any_order),
		cmocka_unit_test(test_patterns__explain_a_refusal),
		cmocka_unit_test(test_patterns__show_claims_as_text),
		cmocka_unit_test(test_patterns__reject_joined_lines),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
