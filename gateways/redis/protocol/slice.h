/* SPDX-License-Identifier: Apache-2.0 */
/* Byte strings, which may contain NUL. */
#ifndef GATEWAYS_REDIS_PROTOCOL_SLICE_H
#define GATEWAYS_REDIS_PROTOCOL_SLICE_H

#include "api/buffer.h"

#include <stddef.h>
#include <stdint.h>

enum { REDIS_BYTES_KEPT = 8 << 10 }; /* of each empty buffer */

/* Borrowed bytes. */
struct slice {
	const char *bytes;
	size_t n;
};

struct slice slice_of(const char *text);
bool slice_equals(struct slice a, struct slice b);
/* Compares with an ASCII word, ignoring case. */
bool slice_is(struct slice slice, const char *word);
/* Accepts only the canonical decimal form, as Redis does. */
bool slice_to_integer(struct slice slice, int64_t *ret);

struct slice buffer_slice(const struct buffer *buffer);

#endif
