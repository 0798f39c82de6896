/* SPDX-License-Identifier: Apache-2.0 */
/* The pages say what the program and the library have: read from the sources of the pages, compared with the tables. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"

#include <ctype.h>
#include <lockd/status.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static char *read_page(const char *path) {
	FILE *stream = fopen(path, "re");
	char *text = calloc(1, 1 << 18);
	size_t n;

	if (!stream)
		fail_msg("%s is missing", path);
	n = fread(text, 1, (1 << 18) - 1, stream);
	assert_true(n > 0 && n < (1 << 18) - 1);
	fclose(stream);
	return text;
}

static void expect_part(const char *page, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void expect_part(const char *page, const char *format, ...) {
	char part[512];
	va_list list;

	va_start(list, format);
	vsnprintf(part, sizeof part, format, list);
	va_end(list);
	if (!strstr(page, part))
		fail_msg("the page lacks: %s", part);
}

static char *join(char *text, const char *more) {
	size_t n = strlen(text), n_more = strlen(more);

	text = realloc(text, n + n_more + 1);
	assert_non_null(text);
	memcpy(text + n, more, n_more + 1);
	return text;
}

static const char *const lockctl_pages[] = {"lockctl", "lockctl-lock", "lockctl-cluster", "lockctl-setup",
					    "lockctl-singleton"};

static char *read_lockctl_page(const char *name) {
	char path[512];

	snprintf(path, sizeof path, SOURCE_DIR "/docs/man/%s.1.scd", name);
	return read_page(path);
}

static char *read_lockctl_pages(void) {
	char *pages = strdup("");

	for (size_t i = 0; i < sizeof lockctl_pages / sizeof *lockctl_pages; i++) {
		char *page = read_lockctl_page(lockctl_pages[i]);

		pages = join(pages, page);
		free(page);
	}
	return pages;
}

static void test_manual__has_every_verb(void **state) {
	char *page = read_lockctl_pages();

	(void)state;
	for (size_t i = 0; i < n_verbs; i++)
		expect_part(page, "\n\n*%s*", verbs[i].name);
	free(page);
}

/* Returns the indented text below the name of a page in the LIST OF SUBCOMMANDS of lockctl(1). */
static char *read_listed_verbs(const char *name) {
	char *overview = read_lockctl_page("lockctl"), *listed;
	const char *begin, *end;
	char tag[64];

	snprintf(tag, sizeof tag, "\n\n*%s*(1)\n\t", name);
	expect_part(overview, "%s", tag);
	begin = strstr(overview, tag) + strlen(tag);
	for (end = begin; *end && (end[0] != '\n' || end[1] == '\n' || end[1] == '\t');)
		end++;
	listed = strndup(begin, (size_t)(end - begin));
	free(overview);
	return listed;
}

static void test_manual__lists_every_verb_under_its_page(void **state) {
	(void)state;
	for (size_t i = 0; i < sizeof lockctl_pages / sizeof *lockctl_pages; i++) {
		char *page = read_lockctl_page(lockctl_pages[i]), *listed = read_listed_verbs(lockctl_pages[i]);

		for (size_t k = 0; k < n_verbs; k++) {
			char entry[64];

			snprintf(entry, sizeof entry, "\n\n*%s*", verbs[k].name);
			if (strstr(listed, entry + 2))
				expect_part(page, "%s", entry);
			else if (strstr(page, entry))
				expect_part(listed, "%s", entry + 2);
		}
		free(listed);
		free(page);
	}
}

static void test_manual__has_every_option(void **state) {
	char *page = read_lockctl_pages();

	(void)state;
	for (int id = 0; id < N_OPTIONS; id++) {
		const struct option_row *row = &option_rows[id];
		char letter[8] = "";

		if (row->letter)
			snprintf(letter, sizeof letter, "*-%c*, ", row->letter);
		if (row->argument)
			expect_part(page, "\n%s*--%s* _%s_\n", letter, row->name, row->argument);
		else
			expect_part(page, "\n%s*--%s*\n", letter, row->name);
	}
	free(page);
}

static void test_manual__has_no_option_that_does_not_exist(void **state) {
	char *page = read_lockctl_pages();

	(void)state;
	for (const char *at = page; (at = strstr(at, "*--")); at += 3) {
		size_t n = strspn(at + 3, "abcdefghijklmnopqrstuvwxyz-");
		char name[64];

		(void)snprintf(name, sizeof name, "%.*s", (int)n, at + 3);
		if (n > 0 && option_find(name) < 0)
			fail_msg("there is no option --%.*s", (int)n, at + 3);
	}
	free(page);
}

static void test_manual__has_every_exit_status(void **state) {
	static const int statuses[] = {EXIT_NOTHING,      EXIT_USAGE,      EXIT_UNREACHABLE,    EXIT_OTHER,
				       EXIT_NOT_ACQUIRED, EXIT_LEASE_LOST, EXIT_NOT_EXECUTABLE, EXIT_NOT_FOUND};
	char *page = read_lockctl_page("lockctl");

	(void)state;
	for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++)
		expect_part(page, "\n|  *%d*\n", statuses[i]);
	free(page);
}

static void test_manual__has_every_status_with_outcome_and_text(void **state) {
	static const char *const outcomes[] = {[LOCKD_OUTCOME_DONE] = "done",
					       [LOCKD_OUTCOME_NOT_DONE] = "not done",
					       [LOCKD_OUTCOME_UNKNOWN] = "unknown"};
	char *page = read_page(SOURCE_DIR "/docs/man/lockd.3.scd");

	(void)state;
#define EXPECT(name, number, outcome, text)                                                                            \
	expect_part(page, "\n|  *%s*\n:  %s\n:  %s\n", #name, outcomes[LOCKD_OUTCOME_##outcome], text);
	LOCKD_STATUS_MAP(EXPECT)
#undef EXPECT
	free(page);
}

/* A name of the public header stands in one of the pages. */
static void test_manual__has_every_public_function(void **state) {
	static const char *const names[] = {"lockd",         "lockd_open", "lockd_session_open",  "lockd_acquire",
					    "lockd_observe", "lockd_look", "lockd_change_members", "lockd_backup",
					    "lockd_acquire_with", "lockd_watch", "lockd_give_order", "lockd_dispatch",
					    "lockd_set_rule", "lockd_get_layout", "lockd_recover_group", "lockd_lease_acquire",
					    "lockd_run", "lockd_hold_wait", "lockd_group_quorum", "lockd_direct_acquire"};
	static const char *const headers[] = {"lockd", "hold", "watch", "admin", "groups", "lease", "run", "direct"};
	char *pages = strdup(""), *header = strdup(""), *part;
	char path[512];

	for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
		snprintf(path, sizeof path, SOURCE_DIR "/client-lib/include/lockd/%s.h", headers[i]);
		part = read_page(path);
		header = join(header, part);
		free(part);
	}

	(void)state;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		char *page;

		snprintf(path, sizeof path, SOURCE_DIR "/docs/man/%s.3.scd", names[i]);
		page = read_page(path);
		pages = join(pages, page);
		free(page);
	}
	for (char *at = header; (at = strstr(at, "lockd_")); at++) {
		size_t n = strspn(at, "abcdefghijklmnopqrstuvwxyz_");

		if (at[n] == '(' && at > header && !isalnum((unsigned char)at[-1]))
			expect_part(pages, "%.*s", (int)n, at);
	}
	free(header);
	free(pages);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_manual__has_every_verb),
		cmocka_unit_test(test_manual__lists_every_verb_under_its_page),
		cmocka_unit_test(test_manual__has_every_option),
		cmocka_unit_test(test_manual__has_no_option_that_does_not_exist),
		cmocka_unit_test(test_manual__has_every_exit_status),
		cmocka_unit_test(test_manual__has_every_status_with_outcome_and_text),
		cmocka_unit_test(test_manual__has_every_public_function),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
