/* SPDX-License-Identifier: Apache-2.0 */
#include "buffer.h"

#include <stdlib.h>
#include <string.h>

uint8_t *buffer_extend(struct buffer *buffer, size_t n) {
	if (!buffer_reserve(buffer, n + 1)) /* the result is never NULL */
		abort();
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
