/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/setup/environment_file.h"

#include <string.h>

#define BLANKS " \t\r"

/* Copies up to the closing quote, and returns the text after it. */
static char *copy_quoted(char *from, char **to) {
	const char quote = *from++;

	for (; *from && *from != quote; from++) {
		if (quote == '"' && *from == '\\' && from[1] && strchr("\"\\`$\n", from[1]) && *++from == '\n')
			continue;
		*(*to)++ = *from;
	}
	return *from ? from + 1 : from;
}

/* Quotes count only at the beginning of a value, or after other quotes. Returns the text after the value. */
static char *copy_value(char *from, char *to) {
	char *end;

	for (from += strspn(from, BLANKS); *from == '"' || *from == '\''; from += strspn(from, BLANKS))
		from = copy_quoted(from, &to);
	for (end = to; *from && *from != '\n'; from++) {
		const bool is_escaped = *from == '\\' && from[1];

		if (is_escaped && *++from == '\n')
			continue;
		*to++ = *from;
		if (is_escaped || !strchr(BLANKS, *from))
			end = to;
	}
	from += *from != '\0';
	*end = '\0';
	return from;
}

char *environment_next_variable(char **text) {
	for (char *line = *text; *(line += strspn(line, BLANKS "\n")); line += strcspn(line, "\n")) {
		char *equals = line + strcspn(line, "=\n"), *name_end = equals;

		if (*line == '#' || *line == ';' || *equals != '=')
			continue;
		while (name_end > line && strchr(BLANKS, name_end[-1]))
			name_end--;
		*name_end = '=';
		*text = copy_value(equals + 1, name_end + 1);
		return line;
	}
	return NULL;
}

char *environment_next_word(char **text) {
	char *from = *text + strspn(*text, BLANKS "\n"), *word = from, *to = from;

	if (!*from)
		return NULL;
	while (*from && !strchr(BLANKS "\n", *from)) {
		if (*from == '"' || *from == '\'') {
			from = copy_quoted(from, &to);
			continue;
		}
		from += *from == '\\' && from[1];
		*to++ = *from++;
	}
	*text = from + (*from != '\0');
	*to = '\0';
	return word;
}
