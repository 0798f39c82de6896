/* SPDX-License-Identifier: Apache-2.0 */
/* Escapes a user's text for a log line, so that it cannot forge fields or lines. */
#ifndef API_LOG_QUOTE_H
#define API_LOG_QUOTE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* A text that exceeds `size`, which includes the terminator, is truncated between UTF-8 characters. Returns `ret`. */
static inline const char *log_quote(const void *text, size_t text_bytes, size_t size, char *ret) {
	const uint8_t *bytes = text;
	size_t n = 0;

	for (size_t i = 0; i < text_bytes && n + ((bytes[i] & 0xc0) == 0x80 ? 2 : 5) <= size; i++) {
		if (bytes[i] == '"' || bytes[i] == '\\')
			ret[n++] = '\\';
		ret[n++] = (char)(bytes[i] < ' ' ? '?' : bytes[i]);
	}
	ret[n] = '\0';
	return ret;
}

/* Replaces C1 controls, line separators and bidirectional controls by \uXXXX, which leaves the value of a JSON string
 * unchanged. `line` needs room for six bytes for each of them. Returns its new length. */
static inline size_t log_escape(char *line, size_t n) {
	for (size_t i = 0; i + 1 < n; i++) {
		const uint8_t *at = (const uint8_t *)line + i;
		const size_t bytes = *at == 0xe2 ? 3 : *at == 0xc2 || *at == 0xd8 ? 2 : 0;
		unsigned code = *at & 0x1f;

		for (size_t k = 1; k < bytes; k++)
			code = i + k < n && (at[k] & 0xc0) == 0x80 ? code << 6 | (at[k] & 0x3f) : 0;
		if (!(code >= 0x80 && code <= 0x9f) && code != 0x61c && code != 0x200e && code != 0x200f &&
		    !(code >= 0x2028 && code <= 0x202e) && !(code >= 0x2066 && code <= 0x2069))
			continue;
		memmove(line + i + 6, at + bytes, n - i - bytes);
		line[i] = '\\';
		line[i + 1] = 'u';
		for (size_t k = 5; k >= 2; k--, code >>= 4)
			line[i + k] = "0123456789abcdef"[code & 0xf];
		n += 6 - bytes;
	}
	return n;
}

#endif
