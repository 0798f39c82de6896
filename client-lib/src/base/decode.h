/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes a node's message, however much memory that takes. A later release can add fields to every row of a reply. */
#ifndef CLIENT_LIB_BASE_DECODE_H
#define CLIENT_LIB_BASE_DECODE_H

#include "api/arena.h"

/* Resets the arena, and decodes into it. Returns 0, -EBADMSG or -ENOMEM. */
int lockd__decode(struct arena *arena, const ProtobufCMessageDescriptor *schema, const uint8_t *bytes, size_t n,
		  const void **ret_message);

#endif
