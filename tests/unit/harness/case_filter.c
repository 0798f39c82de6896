/* SPDX-License-Identifier: Apache-2.0 */
/* Runs only the cmocka cases that match the shell pattern in TEST_CASE. Every unit test is linked with this file and
 * --wrap=_cmocka_run_group_tests, because cmocka's own filter succeeds if no case matches. */
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

typedef int run_group_fn(const char *name, const struct CMUnitTest *tests, size_t n, CMFixtureFunction setup,
			 CMFixtureFunction teardown);
run_group_fn run_group __asm__("__real__cmocka_run_group_tests");
run_group_fn run_selected __asm__("__wrap__cmocka_run_group_tests");

/* A program can have several groups, so only its exit shows that no case has matched. */
static bool has_matched;
static FILE *case_list;
static char *case_names;
static size_t case_names_bytes;

static void fail_unless_matched(void) {
	(void)fclose(case_list);
	if (!has_matched) {
		(void)fprintf(stderr, "TEST_CASE matches none of these cases:\n%s", case_names);
		_exit(EXIT_FAILURE);
	}
	free(case_names);
}

int run_selected(const char *name, const struct CMUnitTest *tests, size_t n, CMFixtureFunction setup,
		 CMFixtureFunction teardown) {
	const char *pattern = getenv("TEST_CASE");
	struct CMUnitTest *selected;
	size_t n_selected = 0;
	int failures = 0;

	if (!pattern || !*pattern)
		return run_group(name, tests, n, setup, teardown);
	if (!case_list &&
	    (!(case_list = open_memstream(&case_names, &case_names_bytes)) || atexit(fail_unless_matched)))
		abort();
	selected = calloc(n + 1, sizeof *selected);
	if (!selected)
		abort();
	for (size_t i = 0; i < n; i++) {
		if (!tests[i].name)
			continue;
		(void)fprintf(case_list, "%s\n", tests[i].name);
		if (fnmatch(pattern, tests[i].name, 0) == 0)
			selected[n_selected++] = tests[i];
	}
	if (n_selected > 0) {
		has_matched = true;
		failures = run_group(name, selected, n_selected, setup, teardown);
	}
	free(selected);
	return failures;
}
