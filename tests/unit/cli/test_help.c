/* SPDX-License-Identifier: Apache-2.0 */
/* The help of an option must be true for the subcommand that shows it. test_arguments.c checks the width of lines. */
#include "cli/args/arguments.h"
#include "cli/args/help.h"
#include "common/text/duration.h"
#include "tests/unit/cli/harness/process.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { TEXT_BYTES = 8192 };

/* Gets the printed help of a subcommand as one line, with single spaces. */
static void read_help(const char *verb, char ret[TEXT_BYTES]) {
	struct process process;
	char line[64];
	size_t n = 0;

	(void)snprintf(line, sizeof line, "%s --help", verb);
	process_run(&process, line);
	assert_int_equal(process.status, 0);
	assert_true(strlen(process.out) < TEXT_BYTES);
	for (const char *c = process.out; *c; c++) {
		if (*c != ' ' && *c != '\n')
			ret[n++] = *c;
		else if (n > 0 && ret[n - 1] != ' ')
			ret[n++] = ' ';
	}
	ret[n] = '\0';
	process_free(&process);
}

static void test_help__describes_the_subcommand(void **state) {
	static const struct {
		const char *verb, *present, *absent;
	} cases[] = {
		{"lease renew", "(default: the lease keeps its TTL)", "10s"},
		{"lease acquire", "(default: lease)", "command's name"},
		{"lease acquire", "renewals still succeed", "session expires"},
		{"lock", "(default: no limit while", "health"},
		{"lock", "69 if an outage", "health"},
		{"lock", "recalled or revoked", "campaign"},
		{"campaign", "mixed with --forever", "health)"},
		{"health", "repeat the check", "no limit"},
		{"history", "at most N events", "exit after"},
		{"recall", "value of the waiter", "Raft group"},
		{"cluster move", "target Raft group", "waiter's value"},
		{"cluster address", "(default: unchanged)", "reported by the node"},
		{"backup", "(default: the leader)", "stale reads"},
		{"setup install", "older copy", "backup"},
		{"rule set", "revoke locks", "stop the command"},
	};
	char help[TEXT_BYTES];
	int failures = 0;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		read_help(cases[i].verb, help);
		if (strstr(help, cases[i].present) && !strstr(help, cases[i].absent))
			continue;
		print_error("%s: expected '%s', and not '%s'\n", cases[i].verb, cases[i].present, cases[i].absent);
		failures++;
	}
	assert_int_equal(failures, 0);
}

static void test_help__gives_the_default_timeout_of_the_subcommand(void **state) {
	char help[TEXT_BYTES], expected[32], duration[16];

	(void)state;
	for (const struct verb *verb = verbs; verb < verbs + n_verbs; verb++) {
		const char *text;
		size_t n;

		if (!verb->options[OPTION_TIMEOUT])
			continue;
		read_help(verb->name, help);
		duration_format_exactly(verb->timeout_ms ? verb->timeout_ms : ARGUMENT_TIMEOUT_MS_DEFAULT, duration,
					sizeof duration);
		n = (size_t)snprintf(expected, sizeof expected, "(default %s", duration);
		text = strstr(help, "--timeout DURATION");
		text = text ? strstr(text, "(default") : NULL;
		if (!text || strncmp(text, expected, n) != 0 || (text[n] != ')' && text[n] != ','))
			fail_msg("%s --timeout: expected '%s)'", verb->name, expected);
	}
}

static bool has_word(const char *text, const char *word) {
	static const char letters[] = "-abcdefghijklmnopqrstuvwxyz";
	const size_t n = strlen(word);

	for (const char *at = text; (at = strstr(at, word)); at++)
		if ((at == text || !strchr(letters, at[-1])) && (!at[n] || !strchr(letters, at[n])))
			return true;
	return false;
}

/* Whether the name of a subcommand is also an ordinary word in the help of an option. */
static bool is_ordinary_word(const char *name, enum option_id id) {
	return strcmp(name, "lock") == 0 || strcmp(name, "leader") == 0 || strcmp(name, "status") == 0 ||
	       strcmp(name, "check") == 0 || strcmp(name, "show") == 0 ||
	       (strcmp(name, "health") == 0 && id == OPTION_CHECK) ||
	       (strcmp(name, "revoke") == 0 && id == OPTION_MAX_HOLD) ||
	       (strcmp(name, "recall") == 0 &&
		(id == OPTION_FOREVER || id == OPTION_STOP_TIMEOUT || id == OPTION_MAX_HOLD));
}

static void expect_nothing_unrelated(const struct verb *verb, enum option_id id) {
	const char *text = help_of_option(verb, id);
	char option[32];

	for (const struct verb *other = verbs; other < verbs + n_verbs; other++)
		if (other != verb && !is_ordinary_word(other->name, id) && has_word(text, other->name))
			fail_msg("%s --%s: the help names '%s'", verb->name, option_rows[id].name, other->name);
	for (int other = 0; other < N_OPTIONS; other++) {
		(void)snprintf(option, sizeof option, "--%s", option_rows[other].name);
		if (!verb->options[other] && has_word(text, option))
			fail_msg("%s --%s: the help names %s", verb->name, option_rows[id].name, option);
	}
}

static void test_help__of_an_option_names_no_other_subcommand_or_its_options(void **state) {
	(void)state;
	for (const struct verb *verb = verbs; verb < verbs + n_verbs; verb++)
		for (enum option_id id = 0; id < N_OPTIONS; id++)
			if (verb->options[id])
				expect_nothing_unrelated(verb, id);
}

static void test_help__overrides_only_accepted_options_and_each_once(void **state) {
	(void)state;
	for (const struct verb *verb = verbs; verb < verbs + n_verbs; verb++) {
		bool seen[N_OPTIONS] = {0};

		for (const struct option_override *row = verb->overrides; row && row->help; row++) {
			if (!verb->options[row->id] || seen[row->id])
				fail_msg("%s: the override of --%s is unused", verb->name, option_rows[row->id].name);
			seen[row->id] = true;
		}
	}
}

static void test_help__is_also_used_for_completion(void **state) {
	struct process process;
	char line[256];

	(void)state;
	for (const struct verb *verb = verbs; verb < verbs + n_verbs; verb++) {
		/* A dash begins an operand of such a subcommand. */
		if (verb->operand_repeats)
			continue;
		(void)snprintf(line, sizeof line, "complete -- %s -", verb->name);
		process_run(&process, line);
		for (enum option_id id = 0; id < N_OPTIONS; id++) {
			const char *text = help_of_option(verb, id);

			(void)snprintf(line, sizeof line, "--%s\t%.*s\n", option_rows[id].name,
				       (int)strcspn(text, "\n"), text);
			if (verb->options[id] && !strstr(process.out, line))
				fail_msg("%s: the completions lack %s", verb->name, line);
		}
		process_free(&process);
	}
}

static void test_help__overview_begins_with_dev_and_lists_each_subcommand_once(void **state) {
	struct process process;
	char line[64];

	(void)state;
	process_run(&process, "--help");
	assert_non_null(strstr(process.out, "lockd cluster.\n\nTry it "));
	assert_non_null(strstr(process.out, "cluster:\n  lockctl dev -- bash\n")); /* zsh would pass on a comment */
	for (const struct verb *verb = verbs; verb < verbs + n_verbs; verb++) {
		const char *first;

		(void)snprintf(line, sizeof line, "\n  %s  ", verb->name);
		first = strstr(process.out, line);
		if (!first || strstr(first + 1, line))
			fail_msg("%s is not listed exactly once", verb->name);
	}
	process_free(&process);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_help__describes_the_subcommand),
		cmocka_unit_test(test_help__gives_the_default_timeout_of_the_subcommand),
		cmocka_unit_test(test_help__of_an_option_names_no_other_subcommand_or_its_options),
		cmocka_unit_test(test_help__overrides_only_accepted_options_and_each_once),
		cmocka_unit_test(test_help__is_also_used_for_completion),
		cmocka_unit_test(test_help__overview_begins_with_dev_and_lists_each_subcommand_once),
	};

	return cmocka_run_group_tests(tests, process_setup, process_teardown);
}
