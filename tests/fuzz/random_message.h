/* SPDX-License-Identifier: Apache-2.0 */
/* Generates messages of api/proto with random field values. The generator reads the schemas, so it covers new fields
 * and messages automatically. */
#ifndef TESTS_FUZZ_RANDOM_MESSAGE_H
#define TESTS_FUZZ_RANDOM_MESSAGE_H

#include "tests/sim/util/prng.h"

#include <protobuf-c/protobuf-c.h>
#include <stddef.h>
#include <stdint.h>

/* Values that are meaningful to the parser, such as existing session IDs. Half of all generated numbers come from this
 * list. */
struct random_message_numbers {
	const uint64_t *numbers;
	size_t n;
};

/* Writes an encoded message in field order, and returns its size. Fields that do not fit are omitted. */
size_t random_message_make(struct prng *prng, const ProtobufCMessageDescriptor *schema,
			   const struct random_message_numbers *numbers, uint8_t *out, size_t room);
/* Writes only one field of the message's oneof, which is the body of a request or command. */
size_t random_message_make_body(struct prng *prng, const ProtobufCMessageDescriptor *schema,
				const struct random_message_numbers *numbers, uint8_t *out, size_t room);

#endif
