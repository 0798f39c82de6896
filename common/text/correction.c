/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/correction.h"
#include "common/text/escape.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct correction_edit {
	const char *inserted;
	char *replacement;
	bool removed;
};

void correction_deinit(struct correction *correction) {
	for (int i = 0; correction->edits && i < correction->argc; i++)
		free(correction->edits[i].replacement);
	free(correction->edits);
	correction->edits = NULL;
}

static bool prepare(struct correction *correction) {
	if (!correction->edits)
		correction->edits = calloc((size_t)correction->argc, sizeof *correction->edits);
	correction->failed = correction->failed || !correction->edits;
	return !correction->failed;
}

const char *correction_word(const struct correction *correction, int index) {
	const char *replacement = correction->edits ? correction->edits[index].replacement : NULL;

	return replacement ? replacement : correction->argv[index];
}

void correction_replace(struct correction *correction, int index, const char *format, ...) {
	va_list arguments;
	char *word;

	if (!prepare(correction))
		return;
	va_start(arguments, format);
	correction->failed = vasprintf(&word, format, arguments) < 0;
	va_end(arguments);
	if (correction->failed)
		return;
	free(correction->edits[index].replacement);
	correction->edits[index].replacement = word;
}

void correction_insert(struct correction *correction, int index, const char *word) {
	if (prepare(correction))
		correction->edits[index].inserted = word;
}

void correction_remove(struct correction *correction, int first, int last) {
	for (int i = first; i <= last && prepare(correction); i++)
		correction->edits[i].removed = true;
}

static bool mentions_credential(const char *word) {
	static const char *const names[] = {"authorization", "bearer", "token", "password", "secret"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcasestr(word, names[i]))
			return true;
	return false;
}

/* Matches "Authorization: Bearer X", "API_TOKEN=X" and the X in "--password X", but not a lock named token-refresh. */
static bool is_credential(const char *previous, const char *word) {
	return (mentions_credential(word) && strpbrk(word, "=: ")) ||
	       (*previous == '-' && mentions_credential(previous) && !strchr(previous, '='));
}

static void print_command(const struct correction *correction, const char *program, FILE *out) {
	(void)fputs(program, out);
	for (int i = 1; i < correction->argc; i++) {
		const char *word = correction_word(correction, i);

		if (correction->edits[i].inserted)
			(void)fprintf(out, " %s", correction->edits[i].inserted);
		if (correction->edits[i].removed)
			continue;
		(void)fputc(' ', out);
		shell_word_print(out, is_credential(correction->argv[i - 1], word) ? "REDACTED" : word);
	}
}

bool correction_format(const struct correction *correction, const char *program, char *text, size_t n) {
	char *command = NULL;
	size_t length;
	FILE *out = correction->edits && !correction->failed ? open_memstream(&command, &length) : NULL;
	bool fits;

	if (!out)
		return false;
	print_command(correction, program, out);
	fits = fclose(out) == 0 && command && length < n;
	if (fits)
		memcpy(text, command, length + 1);
	free(command);
	return fits;
}
