/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/protocol/buffer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { BUFFER_BYTES_MIN = 256, BUFFER_BYTES_KEPT = 8 << 10, INTEGER_BYTES = 21 };

struct slice slice_of(const char *text) {
	return (struct slice){text, strlen(text)};
}

bool slice_equals(struct slice a, struct slice b) {
	return a.n == b.n && (a.n == 0 || !memcmp(a.bytes, b.bytes, a.n));
}

bool slice_is(struct slice slice, const char *word) {
	return slice.n == strlen(word) && !strncasecmp(slice.bytes, word, slice.n);
}

bool slice_to_integer(struct slice slice, int64_t *ret) {
	char text[INTEGER_BYTES];
	const char *digits;
	char *end;
	int64_t number;

	if (slice.n == 0 || slice.n >= sizeof text)
		return false;
	*(char *)mempcpy(text, slice.bytes, slice.n) = '\0';
	digits = text + (*text == '-');
	if (*digits < '0' || *digits > '9' || (*digits == '0' && slice.n > 1))
		return false;
	errno = 0;
	number = strtoll(text, &end, 10);
	if (errno || end != text + slice.n)
		return false;
	*ret = number;
	return true;
}

void buffer_deinit(struct buffer *buffer) {
	free(buffer->bytes);
	*buffer = (struct buffer){0};
}

void buffer_clear(struct buffer *buffer) {
	if (buffer->max > BUFFER_BYTES_KEPT)
		buffer_deinit(buffer);
	buffer->n = 0;
	buffer->failed = false;
}

bool buffer_reserve(struct buffer *buffer, size_t n) {
	size_t max = buffer->max ? buffer->max : BUFFER_BYTES_MIN;
	char *bytes;

	while (max < buffer->n + n)
		max *= 2;
	if (max == buffer->max)
		return true;
	bytes = realloc(buffer->bytes, max);
	if (!bytes) {
		buffer->failed = true;
		return false;
	}
	buffer->bytes = bytes;
	buffer->max = max;
	return true;
}

void buffer_append(struct buffer *buffer, const void *bytes, size_t n) {
	if (n == 0 || !buffer_reserve(buffer, n))
		return;
	memcpy(buffer->bytes + buffer->n, bytes, n);
	buffer->n += n;
}

void buffer_drop(struct buffer *buffer, size_t n) {
	if (n == buffer->n) {
		buffer_clear(buffer);
	} else if (n > 0) {
		buffer->n -= n;
		memmove(buffer->bytes, buffer->bytes + n, buffer->n);
	}
}

struct slice buffer_slice(const struct buffer *buffer) {
	return (struct slice){buffer->bytes ? buffer->bytes : "", buffer->n};
}
