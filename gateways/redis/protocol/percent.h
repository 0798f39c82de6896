/* SPDX-License-Identifier: Apache-2.0 */
/* Redis keys and values are arbitrary bytes, whereas lock names and values are UTF-8 without control characters. This
 * encoding writes every other byte, and '%' itself, as %XX. */
#ifndef GATEWAYS_REDIS_PROTOCOL_PERCENT_H
#define GATEWAYS_REDIS_PROTOCOL_PERCENT_H

#include "gateways/redis/protocol/slice.h"

/* Writes a string of fewer than `max` bytes to `text`. Returns false if it does not fit. */
bool percent_encode(struct slice bytes, char *text, size_t max);
/* Appends the decoded bytes. A '%' that begins no escape, as in the value of a native holder, stays as it is. */
void percent_decode(const char *text, struct buffer *out);

#endif
