/* SPDX-License-Identifier: Apache-2.0 */
#include "common/text/escape.h"
#include "api/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PRINT_BYTES_MAX = 16 << 10 };

struct range {
	uint32_t first, last;
};

static bool in_ranges(uint32_t character, const struct range *ranges, size_t n) {
	for (size_t i = 0; i < n; i++)
		if (character >= ranges[i].first && character <= ranges[i].last)
			return true;
	return false;
}

/* Joiners and variation selectors change the shape of the preceding character. Persian and many emoji need them. */
static bool is_shaper(uint32_t character) {
	static const struct range shapers[] = {{0x200c, 0x200d}, {0xfe00, 0xfe0f}, {0xe0100, 0xe01ef}};

	return in_ranges(character, shapers, sizeof shapers / sizeof *shapers);
}

/* Unicode's Default_Ignorable_Code_Point set (which includes direction marks), line separators and annotation marks. */
static bool is_hidden(uint32_t character) {
	static const struct range hidden[] = {
		{0x00ad, 0x00ad},   {0x034f, 0x034f},   {0x061c, 0x061c}, {0x115f, 0x1160}, {0x17b4, 0x17b5},
		{0x180b, 0x180f},   {0x200b, 0x200f},   {0x2028, 0x202e}, {0x2060, 0x206f}, {0x3164, 0x3164},
		{0xfe00, 0xfe0f},   {0xfeff, 0xfeff},   {0xffa0, 0xffa0}, {0xfff0, 0xfffb}, {0x1bca0, 0x1bca3},
		{0x1d173, 0x1d17a}, {0xe0000, 0xe0fff},
	};

	return in_ranges(character, hidden, sizeof hidden / sizeof *hidden);
}

bool visible_is(uint32_t character, uint32_t before) {
	if (character < 0x7f)
		return character >= 0x20;
	if (character < 0xa0)
		return false;
	/* A shaping character has no visible effect after ASCII or when it is repeated. */
	if (is_shaper(character))
		return before > 0x7f && before != character;
	return !is_hidden(character);
}

/* Returns the length of the first character and stores the character in *before. Returns 0 if it is invalid or
 * invisible. */
static size_t next_visible(const char *text, uint32_t *before) {
	uint32_t character = 0;
	size_t n = text_decode(text, strnlen(text, 4), &character);

	if (n == 0 || !visible_is(character, *before))
		return 0;
	*before = character;
	return n;
}

bool visible_is_whole(const char *text) {
	uint32_t before = 0;
	size_t n = 1;

	while (*text && (n = next_visible(text, &before)) > 0)
		text += n;
	return n > 0;
}

void visible_copy(const char *text, char *ret) {
	uint32_t before = 0;

	while (*text) {
		size_t n = next_visible(text, &before);

		if (n > 0) {
			memcpy(ret, text, n);
			ret += n;
			text += n;
		} else {
			/* The character's remaining bytes are invalid UTF-8 on their own, so they are escaped too. */
			(void)snprintf(ret, VISIBLE_GROWTH + 1, "\\x%02x", (uint8_t)*text++);
			ret += VISIBLE_GROWTH;
			before = 0;
		}
	}
	*ret = '\0';
}

char *visible_text(const char *text) {
	char *escaped = malloc(VISIBLE_GROWTH * strlen(text) + 1);

	if (escaped)
		visible_copy(text, escaped);
	return escaped;
}

void visible_print(const char *format, ...) {
	char text[PRINT_BYTES_MAX], escaped[VISIBLE_GROWTH * PRINT_BYTES_MAX];
	size_t n = strlen(format), n_text;
	bool ends = n > 0 && format[n - 1] == '\n';
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	n_text = strlen(text);
	if (ends && n_text > 0 && text[n_text - 1] == '\n')
		text[n_text - 1] = '\0';
	visible_copy(text, escaped);
	(void)fputs(escaped, stdout);
	if (ends)
		(void)putchar('\n');
}

void shell_word_print(FILE *out, const char *text) {
	static const char plain[] = "+,-./:@_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
	bool visible = visible_is_whole(text);

	if (*text && !text[strspn(text, plain)]) {
		(void)fputs(text, out);
		return;
	}
	(void)fputs(visible ? "'" : "$'", out);
	for (const char *c = text; *c; c++) {
		if (!visible && !strchr(plain, *c))
			(void)fprintf(out, "\\x%02x", (unsigned char)*c);
		else if (*c == '\'')
			(void)fputs("'\\''", out);
		else
			(void)putc(*c, out);
	}
	(void)putc('\'', out);
}
