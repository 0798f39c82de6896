/* SPDX-License-Identifier: Apache-2.0 */
/* Byte strings, which may contain NUL. */
#ifndef GATEWAYS_REDIS_PROTOCOL_BUFFER_H
#define GATEWAYS_REDIS_PROTOCOL_BUFFER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Borrowed bytes. */
struct slice {
	const char *bytes;
	size_t n;
};

/* Owned bytes. A zeroed struct is an empty buffer. */
struct buffer {
	char *bytes;
	size_t n, max;
	bool failed; /* an append ran out of memory; stays set until buffer_clear() */
};

struct slice slice_of(const char *text);
bool slice_equals(struct slice a, struct slice b);
/* Compares with an ASCII word, ignoring case. */
bool slice_is(struct slice slice, const char *word);
/* Accepts only the canonical decimal form, as Redis does. */
bool slice_to_integer(struct slice slice, int64_t *ret);

void buffer_deinit(struct buffer *buffer);
/* Empties the buffer, and frees its memory if it is large. */
void buffer_clear(struct buffer *buffer);
/* Makes room for `n` more bytes. Returns false and sets `failed` if out of memory. */
bool buffer_reserve(struct buffer *buffer, size_t n);
void buffer_append(struct buffer *buffer, const void *bytes, size_t n);
/* Removes the first `n` bytes. */
void buffer_drop(struct buffer *buffer, size_t n);
struct slice buffer_slice(const struct buffer *buffer);

#endif
