/* SPDX-License-Identifier: Apache-2.0 */
/* Writes replies in RESP2 or RESP3. */
#ifndef GATEWAYS_REDIS_PROTOCOL_REPLY_H
#define GATEWAYS_REDIS_PROTOCOL_REPLY_H

#include "gateways/redis/protocol/slice.h"

struct reply {
	struct buffer buffer;
	bool resp3;
};

void reply_status(struct reply *reply, const char *text);
/* The text begins with an error code, such as ERR. Control characters are replaced, and a long text is cut. */
void reply_error(struct reply *reply, const char *format, ...) __attribute__((format(printf, 2, 3)));
void reply_integer(struct reply *reply, int64_t number);
void reply_bytes(struct reply *reply, struct slice bytes);
void reply_text(struct reply *reply, const char *text);
/* Writes a number as a string. */
void reply_decimal(struct reply *reply, uint64_t number);
void reply_null(struct reply *reply);
void reply_null_array(struct reply *reply);

/* The caller then writes the `n` elements, or the `n` pairs of a map. */
void reply_array(struct reply *reply, size_t n);
void reply_map(struct reply *reply, size_t n);
void reply_push(struct reply *reply, size_t n);

#endif
