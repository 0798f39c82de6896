/* SPDX-License-Identifier: Apache-2.0 */
/* Parser for the KEY = VALUE configuration files of lockd and lockctl. The caller reads the file.
 *
 * A # or ; starts a comment at the beginning of a line or after whitespace. Whitespace around the key and the value is
 * ignored, and a colon may replace the =. Lines end with LF or CRLF. The file may begin with a UTF-8 byte order
 * mark. */
#ifndef API_SETTINGS_H
#define API_SETTINGS_H

#include <stddef.h>

struct settings {
	char *at, *end;
	bool wraps; /* an indented line without = is another value of the previous key */
	unsigned line;
	const char *key;
	char *section;
	unsigned section_line;
	char fault[160];
};

/* The strings point into the text and have its lifetime. */
struct settings_pair {
	const char *key, *value;
	/* If a comment follows the value: the whitespace character that the value's terminating NUL has replaced. The
	 * rest of the line follows that NUL. Otherwise '\0'. */
	char blank;
};

/* The parser modifies the `n` bytes of text in place. The buffer must have space for one more byte. */
void settings_init(struct settings *settings, char *text, size_t n);
/* Returns 1 with the next pair in *ret and its line number in settings->line, or 0 at the end of the text. Returns -1
 * with a message in settings->fault; settings->line is then the faulty line, or 0 if the error concerns the whole
 * file. */
int settings_next(struct settings *settings, struct settings_pair *ret);

/* Checks a value that has not passed the parser, such as that of a flag or an environment variable, for text that the
 * parser would have removed or refused. Returns a phrase with the cause and the remedy, or NULL if there is none. */
const char *settings_find_stray_text(const char *value);

/* The contents of lockctl.conf, for lockctl, the gateways and the library. */
struct client_settings {
	const char *ca, *certificate, *key, *crl; /* point into the text; NULL: not set */
	bool has_endpoints;
	bool malformed;  /* parsing has stopped at a syntax or encoding error */
	char fault[160]; /* that error, or else the first line that was skipped; empty: none */
	unsigned line;   /* of the fault; 0 if it concerns the whole file */
};

/* Modifies the `n` bytes of text, and needs space for one more. `endpoints` is NULL, or n + 1 bytes that receive
 * the values of all such lines, joined by commas. */
void settings_parse_client(char *text, size_t n, char *endpoints, struct client_settings *ret);

#endif
