/* SPDX-License-Identifier: Apache-2.0 */
/* Messages of api/proto with chance in their fields. They come from the schemas themselves, so that a field or a message
 * that is added is tried without a word here. */
#ifndef TESTS_FUZZ_RANDOM_MESSAGE_H
#define TESTS_FUZZ_RANDOM_MESSAGE_H

#include "tests/sim/prng.h"

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

/* What means something to the parser, such as the number of a session that exists: half of all numbers are of these. */
struct schema_numbers {
	const uint64_t *numbers;
	size_t n;
};

/* Packed, in order of the fields; returns its size. One that would not fit has fewer fields. */
size_t schema_make(struct prng *prng, const ProtobufCMessageDescriptor *schema, const struct schema_numbers *numbers,
		   uint8_t *out, size_t room);
/* Only one of the fields that exclude each other: the body of a request or a command. */
size_t schema_make_body(struct prng *prng, const ProtobufCMessageDescriptor *schema,
			const struct schema_numbers *numbers, uint8_t *out, size_t room);

#endif
