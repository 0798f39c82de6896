/* SPDX-License-Identifier: Apache-2.0 */
#include "text.h"
#include "limits.h"

#include <stdint.h>
#include <string.h>

enum { WORD_BYTES = 8 };

static const uint64_t tops = 0x8080808080808080, each = 0x0101010101010101;

/* Eight letters of ASCII, none of them a control. Without a top bit no sum reaches into the next byte. */
static bool is_plain(const uint8_t *bytes) {
	uint64_t word;

	memcpy(&word, bytes, sizeof word);
	if (word & tops)
		return false;
	return ((word + each * (0x80 - 0x20)) & tops) == tops && ((word + each * (0x80 - 0x7f)) & tops) == 0;
}

size_t text_decode(const void *bytes, size_t n, uint32_t *ret) {
	const uint8_t *p = bytes;
	uint32_t code = *p, least;
	size_t length;

	if (code < 0x7f)
		length = 1, least = 0x20;
	else if ((code & 0xe0) == 0xc0)
		length = 2, least = 0xa0, code &= 0x1f; /* U+0080–009F are controls */
	else if ((code & 0xf0) == 0xe0)
		length = 3, least = 0x800, code &= 0x0f;
	else if ((code & 0xf8) == 0xf0)
		length = 4, least = 0x10000, code &= 0x07;
	else
		return 0;

	for (size_t i = 1; i < length; i++) {
		if (i == n || (p[i] & 0xc0) != 0x80)
			return 0;
		code = code << 6 | (p[i] & 0x3f);
	}
	if (code < least || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
		return 0;
	*ret = code;
	return length;
}

bool text_is_valid(const void *bytes, size_t n) {
	const uint8_t *p = bytes, *end = p + n;
	uint32_t code;

	while (end - p >= WORD_BYTES && is_plain(p))
		p += WORD_BYTES;
	for (size_t length; p < end; p += length) {
		length = *p >= 0x20 && *p < 0x7f ? 1 : text_decode(p, (size_t)(end - p), &code);
		if (length == 0)
			return false;
	}
	return true;
}

bool text_fits(const char *text, size_t bytes_max) {
	size_t n = text ? strlen(text) : 0;

	return n <= bytes_max && text_is_valid(text, n);
}

bool text_is_lock_name(const char *name) {
	return name && *name && text_fits(name, LIMIT_NAME_BYTES_MAX);
}
