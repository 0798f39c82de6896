/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the requests of RESP, the Redis protocol. A request is an array of strings, or an inline command: one line of
 * words that are separated by blanks. */
#ifndef GATEWAYS_REDIS_PROTOCOL_REQUEST_H
#define GATEWAYS_REDIS_PROTOCOL_REQUEST_H

#include "gateways/redis/protocol/limits.h"
#include "gateways/redis/protocol/slice.h"

struct request {
	size_t n; /* 0: an empty request, which gets no reply */
	struct slice words[REDIS_WORDS_MAX];
	size_t bytes;      /* of input that it occupies */
	const char *error; /* with REQUEST_INVALID; static */
};

enum request_result { REQUEST_COMPLETE, REQUEST_INCOMPLETE, REQUEST_INVALID };

/* Parses the first request of `input`, to which the words then point. A request that exceeds a limit is invalid as soon
 * as its length is known, so REQUEST_INCOMPLETE implies fewer than REDIS_REQUEST_BYTES_MAX bytes of input. */
enum request_result request_parse(struct slice input, struct request *request);

#endif
