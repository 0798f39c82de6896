/* SPDX-License-Identifier: Apache-2.0 */
/* Generates commands from one-line descriptions, called forms. A form lists fields by their names in the schema:
 *
 *   field=7         a number, or a random text of 7 bytes
 *   field=S         the ID of the context's session
 *   field=Q         the context's sequence
 *   field{...}      a message
 *   field*64=1      a list of up to 64 elements; also field*64{...}. Texts in a list are ascending. */
#ifndef TESTS_UNIT_STATE_COMMAND_GENERATOR_H
#define TESTS_UNIT_STATE_COMMAND_GENERATOR_H

#include "api/command.pb-c.h"

struct form_context {
	uint64_t random; /* generator state, initially the seed */
	uint64_t session, sequence;
	unsigned list_percent; /* length of each list, relative to its maximum */
};

uint32_t form_random(struct form_context *context, uint32_t bound);
/* The caller frees the result with command__command__free_unpacked(). */
Command__Command *form_generate(const char *form, struct form_context *context);

#endif
