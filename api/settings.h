/* SPDX-License-Identifier: Apache-2.0 */
/* Parser for the KEY = VALUE configuration files of lockd and lockctl. The caller reads the file.
 *
 * A # or ; starts a comment at the beginning of a line or after whitespace. Whitespace around the key and the value is
 * ignored, and a colon may replace the =. Lines end with LF or CRLF. The file may begin with a UTF-8 byte order
 * mark. */
#ifndef API_SETTINGS_H
#define API_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>

struct settings {
	char *at, *end;
	bool wraps; /* an indented line without = is one more value of the key before */
	unsigned line;
	const char *key;
	char *section;
	unsigned section_line;
	char fault[160];
};

/* Part of the text, and gone with it. */
struct settings_pair {
	const char *key, *value;
	/* A comment follows: behind the zero byte that ends the value, which has taken the place of this blank. '\0':
	 * none. */
	char blank;
};

/* Takes `n` bytes of text, which it writes to, and one more behind them. */
void settings_init(struct settings *settings, char *text, size_t n);
/* 1: *ret is the next pair, of line settings->line. 0: there is none. -1: settings->fault says what is wrong with line
 * settings->line; 0 stands for the whole file. */
int settings_next(struct settings *settings, struct settings_pair *ret);

#endif
