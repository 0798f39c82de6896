/* SPDX-License-Identifier: Apache-2.0 */
/* A growing array of bytes. A zeroed struct is an empty buffer. The calls for each frame are inline. */
#ifndef API_BUFFER_H
#define API_BUFFER_H

#include <assert.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct buffer {
	uint8_t *bytes; /* from realloc(); NULL if `max` is 0 */
	size_t n, max;  /* the bytes in use, and those allocated */
	bool failed;    /* it could not grow; stays set until buffer_clear(), so one check can follow many appends */
};

/* Frees the memory, and leaves an empty buffer. */
void buffer_deinit(struct buffer *buffer);
/* Sets the capacity to `max`, which is positive and at least `n`. Returns false if out of memory. */
bool buffer_resize(struct buffer *buffer, size_t max);
/* The slow path of buffer_reserve(). */
bool buffer_grow(struct buffer *buffer, size_t n);

/* Makes room for `n` more bytes. Returns false if out of memory; the contents remain. */
static inline bool buffer_reserve(struct buffer *buffer, size_t n) {
	return n <= buffer->max - buffer->n || buffer_grow(buffer, n);
}

/* Returns false if out of memory. */
static inline bool buffer_append(struct buffer *buffer, const void *bytes, size_t n) {
	if (!buffer_reserve(buffer, n))
		return false;
	if (n > 0)
		memcpy(buffer->bytes + buffer->n, bytes, n);
	buffer->n += n;
	return true;
}

/* Empties the buffer, and frees its memory if that exceeds `bytes_kept`. */
static inline void buffer_clear(struct buffer *buffer, size_t bytes_kept) {
	if (buffer->max > bytes_kept)
		buffer_deinit(buffer);
	buffer->n = 0;
	buffer->failed = false;
}

/* Removes the first `n` bytes. If those are all, it is buffer_clear(). */
static inline void buffer_consume(struct buffer *buffer, size_t n, size_t bytes_kept) {
	if (n == buffer->n) {
		buffer_clear(buffer, bytes_kept);
	} else if (n > 0) {
		assert(n < buffer->n);
		buffer->n -= n;
		memmove(buffer->bytes, buffer->bytes + n, buffer->n);
	}
}

#endif
