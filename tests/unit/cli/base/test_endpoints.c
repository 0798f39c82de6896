/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/cli/harness/process.h"

#include "common/text/endpoints.h"
#include "cli/base/report.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

/* A user's file with this content; its path is good until the next call. */
static const char *write_file(const char *content) {
	static char path[512];
	const char *config = getenv("XDG_CONFIG_HOME");
	FILE *stream;

	(void)mkdir(config, 0700);
	snprintf(path, sizeof path, "%s/lockd", config);
	(void)mkdir(path, 0700);
	snprintf(path, sizeof path, "%s/lockd/lockctl.conf", config);
	stream = fopen(path, "we");
	assert_non_null(stream);
	fputs(content, stream);
	fclose(stream);
	return path;
}

static void test_endpoints__refuses_a_file_it_does_not_understand(void **state) {
	(void)state;
	const char *const contents[] = {"nodes = a\n", "[client]\nendpoints = a\n", "endpoints =\n",
					"endpoints\n", "endpoints = a\nfoo = b\n",  "e\rendpoints = a\r"};

	for (size_t i = 0; i < sizeof contents / sizeof *contents; i++) {
		char *found = NULL;

		write_file(contents[i]);
		assert_int_equal(endpoints_find(&found), EXIT_USAGE);
		assert_null(found);
	}
}

static void test_endpoints__lines_are_joined(void **state) {
	char *found = NULL;

	(void)state;
	write_file("; the test cluster\nendpoints = a:1,b:2\n\nendpoints = c:3\n");
	assert_int_equal(endpoints_find(&found), 0);
	assert_string_equal(found, "a:1,b:2,c:3");
	free(found);
}

static void test_endpoints__comments_may_follow_them(void **state) {
	char *found = NULL;

	(void)state;
	write_file("endpoints = a:1 # here\n  b:2 ; there\n");
	assert_int_equal(endpoints_find(&found), 0);
	assert_string_equal(found, "a:1,b:2");
	free(found);
}

static void expect_opened_with(const char *line, const char *endpoints) {
	struct process process;
	char expected[128], *log;

	remove(getenv("FAKE_LOG"));
	process_run(&process, line);
	assert_int_equal(process.status, 0);
	process_free(&process);
	snprintf(expected, sizeof expected, "open %s\n", endpoints);
	log = process_log();
	if (strncmp(log, expected, strlen(expected)))
		fail_msg("%s: wanted %s, was %s", line, expected, log);
	free(log);
}

static void test_endpoints__option_then_environment_then_file(void **state) {
	(void)state;
	write_file("endpoints = file:1\n");
	expect_opened_with("ls", "file:1");
	setenv("LOCKD_ENDPOINTS", "environment:1", 1);
	expect_opened_with("ls", "environment:1");
	expect_opened_with("ls --endpoints option:1", "option:1");
}

static void test_endpoints__damaged_file_names_its_line(void **state) {
	struct process process;
	char message[640];

	(void)state;
	snprintf(message, sizeof message,
		 "lockctl: %s:2: unknown key (expected endpoints, tls-ca, tls-cert, tls-key or tls-crl): endpoint\n",
		 write_file("# ours\nendpoint = a\n"));
	process_run(&process, "ls");
	assert_string_equal(process.err, message);
	assert_int_equal(process.status, EXIT_USAGE);
	process_free(&process);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_endpoints__##name, process_setup, process_teardown)

static void test_endpoints__blanks_around_commas_do_not_matter(void **state) {
	static const struct {
		const char *typed, *list;
	} rows[] = {{"a:7600, b:7600", "a:7600,b:7600"}, {" a ,\tb ", "a,b"}, {"a b", "a b"}, {"", ""}, {"  ", ""}};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char list[32];

		snprintf(list, sizeof list, "%s", rows[i].typed);
		endpoints_trim(list);
		assert_string_equal(list, rows[i].list);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(refuses_a_file_it_does_not_understand), TEST(lines_are_joined),
		TEST(option_then_environment_then_file),     TEST(damaged_file_names_its_line),
		cmocka_unit_test(test_endpoints__blanks_around_commas_do_not_matter),
		TEST(comments_may_follow_them),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
