/* SPDX-License-Identifier: Apache-2.0 */
/* Conversions of the strings in requests and results. */
#ifndef CLIENT_LIB_BASE_TEXT_H
#define CLIENT_LIB_BASE_TEXT_H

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

#endif
