/* SPDX-License-Identifier: Apache-2.0 */
/* Conversions of the strings in requests and results. */
#ifndef CLIENT_LIB_BASE_TEXT_H
#define CLIENT_LIB_BASE_TEXT_H

#include "api/text.h"

#include <protobuf-c/protobuf-c.h>
#include <string.h>

/* The result borrows the string. NULL counts as empty. */
static inline ProtobufCBinaryData text_of(const char *text) {
	if (!text)
		text = "";
	return (ProtobufCBinaryData){.len = strlen(text), .data = (uint8_t *)text};
}

/* Copies the string to *at, and moves *at past its terminator. */
static inline char *put_text(char **at, const char *text) {
	const size_t bytes = strlen(text) + 1;
	char *copy = memcpy(*at, text, bytes);

	*at += bytes;
	return copy;
}

/* For text from a peer: replaces each byte of a control character or of invalid UTF-8 with a question mark. */
static inline void lockd__text_make_printable(char *text) {
	for (size_t left = strlen(text), n; left > 0; text += n, left -= n) {
		n = text_decode(text, left, &(uint32_t){0});
		if (n == 0) {
			*text = '?';
			n = 1;
		}
	}
}

#endif
