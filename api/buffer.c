/* SPDX-License-Identifier: Apache-2.0 */
#include "buffer.h"

#include <stdlib.h>

enum { BYTES_MIN = 256 };

void buffer_deinit(struct buffer *buffer) {
	free(buffer->bytes);
	*buffer = (struct buffer){0};
}

bool buffer_resize(struct buffer *buffer, size_t max) {
	uint8_t *bytes = realloc(buffer->bytes, max);

	if (!bytes) {
		buffer->failed = true;
		return false;
	}
	buffer->bytes = bytes;
	buffer->max = max;
	return true;
}

bool buffer_grow(struct buffer *buffer, size_t n) {
	size_t max = buffer->max ? buffer->max : BYTES_MIN;

	while (max - buffer->n < n && max <= PTRDIFF_MAX / 2)
		max *= 2;
	if (max - buffer->n >= n)
		return buffer_resize(buffer, max);
	buffer->failed = true;
	return false;
}
