/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/output/wrap.h"

#include "common/text/escape.h"

#include <stdlib.h>
#include <string.h>
#include <wchar.h>

/* Returns the length in bytes of the first character. libsmartcols prints each byte of an unprintable one as \xNN. */
static size_t measure_character(const char *text, size_t *ret_cells) {
	mbstate_t state = {0};
	wchar_t character;
	size_t n = mbrtowc(&character, text, strnlen(text, MB_CUR_MAX), &state);
	int cells = n > MB_CUR_MAX ? -1 : wcwidth(character);

	*ret_cells = cells < 0 ? VISIBLE_GROWTH : (size_t)cells;
	return cells < 0 ? 1 : n;
}

/* Returns the length in bytes of the first line, which has at least one character. */
static size_t measure_line(const char *text, size_t width) {
	size_t bytes = 0, cells = 0, after_separator = 0;

	while (text[bytes]) {
		size_t more, n = measure_character(text + bytes, &more);

		if (bytes > 0 && cells + more > width)
			return after_separator > 0 ? after_separator : bytes;
		cells += more;
		if (strchr("/.- ", text[bytes]) && 3 * cells > 2 * width)
			after_separator = bytes + 1;
		bytes += n;
	}
	return bytes;
}

char *wrap_text(const char *text, size_t width) {
	char *wrapped = malloc(2 * strlen(text) + 1), *end = wrapped;

	if (!wrapped)
		return NULL;
	while (*text) {
		size_t n = measure_line(text, width);

		end = mempcpy(end, text, n);
		text += n;
		if (*text)
			*end++ = '\n';
	}
	*end = '\0';
	return wrapped;
}
