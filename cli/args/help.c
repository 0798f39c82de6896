/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/args/help.h"
#include "cli/args/arguments.h"
#include "cli/output/table.h"
#include "common/text/duration.h"

#include <stdio.h>
#include <string.h>

const char *help_of_option(const struct verb *verb, enum option_id id) {
	for (const struct option_override *row = verb ? verb->overrides : NULL; row && row->help; row++)
		if (row->id == id)
			return row->help;
	return option_rows[id].help;
}

/* Prints word-wrapped text and a newline. The cursor must be in column `indent`, where further lines also start. */
static void print_wrapped(const char *text, int indent) {
	enum { HELP_WIDTH = 80 };
	int column = indent;

	for (const char *word = text; *word;) {
		int n = (int)strcspn(word, " \n");

		if (word > text && (word[-1] == '\n' || column + 1 + n > HELP_WIDTH)) {
			printf("\n%*s", indent, "");
			column = indent;
		}
		column += printf("%s%.*s", column > indent ? " " : "", n, word);
		word += word[n] ? n + 1 : n;
	}
	putchar('\n');
}

static void print_default_timeout(const struct verb *verb, int indent) {
	char duration[16];

	duration_format_exactly(verb && verb->timeout_ms ? verb->timeout_ms : ARGUMENT_TIMEOUT_MS_DEFAULT, duration,
				sizeof duration);
	printf("%*s(default %s%s)\n", indent, "", duration, verb ? "" : " for most subcommands");
}

static void print_options(const struct verb *verb, const bool *set) {
	enum { HELP_COLUMN = 32 };

	for (int id = 0; id < N_OPTIONS; id++) {
		const struct option_row *row = &option_rows[id];
		const char *help = help_of_option(verb, (enum option_id)id);
		char left[64];

		if (!set[id])
			continue;
		(void)snprintf(left, sizeof left, "%c%c%s--%s %s", row->letter ? '-' : ' ',
			       row->letter ? row->letter : ' ', row->letter ? ", " : "  ", row->name,
			       row->argument ? row->argument : "");
		printf("  %-*s", HELP_COLUMN, left);
		if (strlen(left) >= HELP_COLUMN)
			printf("\n  %*s", HELP_COLUMN, "");
		print_wrapped(help, HELP_COLUMN + 2);
		if (id == OPTION_TIMEOUT && !strstr(help, "(default"))
			print_default_timeout(verb, HELP_COLUMN + 2);
	}
}

static void print_columns(const struct sheet *sheet) {
	char text[512];

	sheet_list(sheet, text, sizeof text);
	printf("\nColumns:\n  ");
	print_wrapped(text, 2);
}

void verb_print_help(const struct verb *verb) {
	char synopsis[128];

	verb_synopsis(verb, synopsis, sizeof synopsis);
	printf("Usage: %s\n", synopsis);
	printf("\n%c%s.\n\n", verb->summary[0] - 'a' + 'A', verb->summary + 1);
	printf("%s\nOptions:\n", verb->description);
	print_options(verb, verb->options);
	if (verb->sheet)
		print_columns(verb->sheet);
	puts("\nSee 'man lockctl' for the full manual.");
}

static void print_summary(const struct verb *verb) {
	printf("  %-18s%s\n", verb->name, verb->summary);
}

void verb_print_family(const char *family) {
	printf("Usage: lockctl %s SUBCOMMAND [ARGUMENT…] [OPTION…]\n\nSubcommands:\n", family);
	for (size_t i = 0; i < n_verbs; i++)
		if (verb_is_in_family(&verbs[i], family))
			print_summary(&verbs[i]);
	printf("\nRun 'lockctl help %s SUBCOMMAND' for details and examples.\n", family);
}

void verb_print_overview(void) {
	puts("Usage: lockctl SUBCOMMAND [ARGUMENT…] [OPTION…]\n\n"
	     "Run commands under distributed locks, and administer a lockd cluster.\n\n"
	     "Try it in a new shell that has a temporary cluster:\n"
	     "  lockctl dev -- bash\n"
	     "  lockctl lock demo -- sleep 60 &         # run a command under a lock\n"
	     "  lockctl ls                              # list the locks that are held\n"
	     "  lockctl why demo                        # see the holder and the queue\n"
	     "  lockctl status                          # see the nodes\n"
	     "  lockctl campaign web host1 -- sleep 5   # lead an election\n"
	     "The cluster and its data are removed when you leave that shell.");
	for (size_t i = 0; i < n_verbs; i++) {
		if (verbs[i].heading)
			printf("\n%s:\n", verbs[i].heading);
		print_summary(&verbs[i]);
	}
	puts("\nCommon options:");
	print_options(NULL, options_without_verb);
	puts("\nEndpoints are taken from --endpoints, LOCKD_ENDPOINTS,\n"
	     "~/.config/lockd/lockctl.conf or /etc/lockd/lockctl.conf, in that order.\n"
	     "The default is 127.0.0.1:7600. The subcommands set-value, setup, cert and dev\n"
	     "take no endpoints or TLS options.\n\n"
	     "Run 'lockctl help SUBCOMMAND' for details and examples.");
}
