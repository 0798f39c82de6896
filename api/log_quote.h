/* SPDX-License-Identifier: Apache-2.0 */
/* Escapes a user's text for a quoted value of a log line, so that it cannot forge fields or lines. */
#ifndef API_LOG_QUOTE_H
#define API_LOG_QUOTE_H

#include <stddef.h>
#include <stdint.h>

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

#endif
