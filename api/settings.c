/* SPDX-License-Identifier: Apache-2.0 */
#include "settings.h"

#include <string.h>

static int fail(struct settings *settings, unsigned line, const char *fault, const char *detail) {
	size_t n = strlen(fault), room = sizeof settings->fault - n - 1;

	settings->line = line;
	memcpy(settings->fault, fault, n + 1);
	strncat(settings->fault, detail, room);
	settings->at = settings->end;
	return -1;
}

static bool is_blank(char c) {
	return c == ' ' || c == '\t' || c == '\r' || c == '\v' || c == '\f';
}

void settings_init(struct settings *settings, char *text, size_t n) {
	*settings = (struct settings){0};
	settings->at = text;
	settings->end = text + n;
	*settings->end = '\0';
}

/* Reports errors that concern the whole file, and skips a UTF-8 byte order mark. */
static int check_encoding(struct settings *settings) {
	char *text = settings->at, *end = settings->end;
	size_t n = (size_t)(end - text);
	char *cr = memchr(text, '\r', n);

	if (cr && !memchr(text, '\n', n) && cr + 1 < end)
		return fail(settings, 0, "the file has CR line endings: save it with LF or CRLF line endings", "");
	if (n >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0)
		settings->at += 3;
	return 0;
}

/* Terminates the text after its last non-whitespace character. */
static void trim_end(const char *text, char *end) {
	while (end > text && is_blank(end[-1]))
		end--;
	*end = '\0';
}

static char *skip_blanks(char *text) {
	while (is_blank(*text))
		text++;
	return text;
}

/* Returns the start of the line's comment, or the end of the line if it has none. */
static char *find_comment(char *line) {
	for (char *c = line; *c; c++) {
		if ((*c == '#' || *c == ';') && (c == line || is_blank(c[-1])))
			return c;
	}
	return line + strlen(line);
}

/* Returns the next line without its newline, or NULL at the end of the text. */
static char *next_line(struct settings *settings, size_t *ret_n) {
	char *line = settings->at, *end;

	if (line == settings->end)
		return NULL;
	end = memchr(line, '\n', (size_t)(settings->end - line));
	settings->at = end ? end + 1 : settings->end;
	settings->line++;
	*ret_n = (size_t)((end ? end : settings->end) - line);
	line[*ret_n] = '\0';
	return line;
}

/* A no-break space looks like an ordinary one, and is often in text that was copied from a web page. */
static bool has_odd_blank(const char *text) {
	static const char no_break_space[] = "\xc2\xa0";
	size_t n = strlen(text);

	return n >= 2 && (memcmp(text, no_break_space, 2) == 0 || memcmp(text + n - 2, no_break_space, 2) == 0);
}

static int take_pair(struct settings *settings, char *line, bool indented, struct settings_pair *ret) {
	bool may_wrap = settings->wraps && indented && settings->key;
	char *separator = strpbrk(line, may_wrap ? "=" : "=:");

	if (!separator && !may_wrap)
		return fail(settings, settings->line, "expected KEY = VALUE", "");
	if (separator) {
		trim_end(line, separator);
		settings->key = line;
		line = skip_blanks(separator + 1);
	}
	ret->key = settings->key;
	ret->value = line;
	if (has_odd_blank(ret->key) || has_odd_blank(ret->value))
		return fail(settings, settings->line,
			    "the line contains a no-break space (U+00A0): replace it with an ordinary space", "");
	return 1;
}

/* Returns 0 if the line contains no pair. */
static int take_line(struct settings *settings, char *line, struct settings_pair *ret) {
	bool indented = is_blank(*line);
	char *comment, *end;

	line = skip_blanks(line);
	trim_end(line, line + strlen(line));
	comment = find_comment(line);
	if (comment == line)
		return 0;
	end = comment;
	while (is_blank(end[-1]))
		end--;
	*ret = (struct settings_pair){.blank = *end};
	*end = '\0';

	if (*line == '[') {
		settings->section = line;
		settings->section_line = settings->line;
		return 0;
	}
	if (settings->section)
		return fail(settings, settings->section_line, "sections are not supported; remove ", settings->section);
	return take_pair(settings, line, indented, ret);
}

int settings_next(struct settings *settings, struct settings_pair *ret) {
	char *line;
	size_t n;

	if (settings->line == 0 && check_encoding(settings) < 0)
		return -1;
	while ((line = next_line(settings, &n))) {
		int r;

		if (strlen(line) != n)
			return fail(settings, settings->line, "the line contains a NUL byte: save the file as UTF-8",
				    "");
		r = take_line(settings, line, ret);
		if (r != 0)
			return r;
	}
	return 0;
}

const char *settings_find_stray_text(const char *value) {
	size_t n = strlen(value);

	for (size_t i = 1; i < n; i++)
		if ((value[i] == '#' || value[i] == ';') && is_blank(value[i - 1]))
			return "the value includes a comment: put the comment on a separate line";
	if (n > 0 && value[n - 1] == '\r')
		return "the value ends with a carriage return: save its file with LF line endings";
	if (strchr(value, '\n'))
		return "the value contains a newline: remove it";
	if (has_odd_blank(value))
		return "the value begins or ends with a no-break space (U+00A0): remove it";
	if (n > 0 && (is_blank(value[0]) || is_blank(value[n - 1])))
		return "the value begins or ends with whitespace: remove it";
	return NULL;
}

static void set_fault(struct client_settings *config, unsigned line, const char *fault, const char *key) {
	if (config->fault[0] && !config->malformed)
		return;
	config->line = line;
	memcpy(config->fault, fault, strlen(fault) + 1);
	strncat(config->fault, key, sizeof config->fault - strlen(fault) - 1);
}

static void add_endpoints(struct client_settings *config, char **end, const char *value) {
	if (*end && config->has_endpoints)
		*(*end)++ = ',';
	if (*end)
		*end = (char *)memcpy(*end, value, strlen(value) + 1) + strlen(value);
	config->has_endpoints = true;
}

void settings_parse_client(char *text, size_t n, char *endpoints, struct client_settings *ret) {
	struct settings settings;
	struct settings_pair pair;
	int r;

	*ret = (struct client_settings){0};
	settings_init(&settings, text, n);
	settings.wraps = true;
	while ((r = settings_next(&settings, &pair)) > 0) {
		const char *value = *pair.value ? pair.value : NULL;

		if (strcmp(pair.key, "tls-ca") == 0)
			ret->ca = value;
		else if (strcmp(pair.key, "tls-cert") == 0)
			ret->certificate = value;
		else if (strcmp(pair.key, "tls-key") == 0)
			ret->key = value;
		else if (strcmp(pair.key, "tls-crl") == 0)
			ret->crl = value;
		else if (strcmp(pair.key, "endpoints") != 0)
			set_fault(ret, settings.line,
				  "unknown key (expected endpoints, tls-ca, tls-cert, tls-key or tls-crl): ", pair.key);
		else if (!value)
			set_fault(ret, settings.line,
				  "'endpoints' has no value; expected a comma-separated list of HOST:PORT", "");
		else
			add_endpoints(ret, &endpoints, value);
	}
	ret->malformed = r < 0;
	if (r < 0)
		set_fault(ret, settings.line, settings.fault, "");
}
