/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/protocol/slice.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { INTEGER_BYTES = 21 };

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

struct slice buffer_slice(const struct buffer *buffer) {
	return (struct slice){buffer->bytes ? (const char *)buffer->bytes : "", buffer->n};
}
