/* SPDX-License-Identifier: Apache-2.0 */
#include "buffer.h"

#include <stdlib.h>
#include <string.h>

enum { SPARE_BYTES = 64 };

uint8_t *buffer_extend(struct buffer *buffer, size_t n) {
	if (!buffer->bytes || buffer->n + n > buffer->n_max) {
		buffer->n_max = buffer->n + n + SPARE_BYTES;
		buffer->bytes = realloc(buffer->bytes, buffer->n_max);
		if (!buffer->bytes)
			abort();
	}
	buffer->n += n;
	return buffer->bytes + buffer->n - n;
}

void buffer_put(struct buffer *buffer, const void *bytes, size_t n) {
	if (n > 0)
		memcpy(buffer_extend(buffer, n), bytes, n);
}

void buffer_put_number(struct buffer *buffer, uint32_t number, int width) {
	while (width-- > 0)
		*buffer_extend(buffer, 1) = (uint8_t)(number >> 8 * width);
}

void buffer_consume(struct buffer *buffer, size_t n) {
	buffer->n -= n;
	if (n > 0 && buffer->n > 0)
		memmove(buffer->bytes, buffer->bytes + n, buffer->n);
}
