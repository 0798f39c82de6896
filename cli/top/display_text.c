/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/top/display_text.h"
#include "cli/base/tty_foreground.h"
#include "common/text/escape.h"

#include <string.h>
#include <wctype.h>

size_t cells_of(const char *text, size_t width, wchar_t ret[2 * CELLS_MAX + 1]) {
	/* cut_used and cut_n mark the last truncation point that leaves room for the ellipsis. */
	size_t used = 0, n = 0, cut_used = 0, cut_n = 0, left = strlen(text);
	mbstate_t state = {0};
	uint32_t before = 0;

	while (left > 0) {
		wchar_t character, escape[5];
		size_t bytes = mbrtowc(&character, text, left, &state), n_new = 1, wide;

		if (bytes == 0 || bytes > left || !iswprint((wint_t)character) ||
		    !visible_is((uint32_t)character, before)) {
			/* Escape one byte at a time. */
			(void)swprintf(escape, 5, L"\\x%02x", (unsigned char)*text);
			state = (mbstate_t){0};
			bytes = 1;
			n_new = wide = 4;
			before = 0;
		} else {
			*escape = character;
			before = (uint32_t)character;
			wide = (size_t)wcwidth(character);
		}
		if (used + wide > width || n + n_new > 2 * CELLS_MAX) {
			n = cut_n;
			used = cut_used;
			if (width > 0) {
				ret[n++] = terminal_is_utf8() ? L'…' : L'~';
				used++;
			}
			break;
		}
		wmemcpy(ret + n, escape, n_new);
		n += n_new;
		used += wide;
		if (used < width && n < 2 * CELLS_MAX) {
			cut_n = n;
			cut_used = used;
		}
		text += bytes;
		left -= bytes;
	}
	ret[n] = L'\0';
	return used;
}

/* Whether the text takes at most `width` cells, which must be less than CELLS_MAX - 4. A text that is cut off at
 * CELLS_MAX still takes more than that. */
static bool fits(const char *text, size_t width, wchar_t scratch[2 * CELLS_MAX + 1]) {
	return cells_of(text, CELLS_MAX, scratch) <= width;
}

size_t cells_of_name(const char *text, size_t width, wchar_t ret[2 * CELLS_MAX + 1]) {
	wchar_t end[2 * CELLS_MAX + 1];
	const char *tail = text + strlen(text);
	size_t used;

	if (width < 4 || width >= CELLS_MAX - 4 || fits(text, width, end))
		return cells_of(text, width, ret);
	for (const char *start = tail - 1; start > text; start--) {
		if (((unsigned char)*start & 0xc0) == 0x80) /* within a UTF-8 character */
			continue;
		if (!fits(start, width / 2, end))
			break;
		tail = start;
	}
	used = cells_of(tail, width, end);
	used += cells_of(text, width - used, ret);
	(void)wcsncat(ret, end, 2 * CELLS_MAX - wcslen(ret));
	return used;
}
