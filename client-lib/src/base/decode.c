/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/base/decode.h"

#include "api/wire.h"

#include <errno.h>

int lockd__decode(struct arena *arena, const ProtobufCMessageDescriptor *schema, const uint8_t *bytes, size_t n,
		  const void **ret_message) {
	/* The loop ends because the decoded size is linear in the encoded size, which the frame limits. */
	for (size_t budget = n;; budget *= 2) {
		const ProtobufCMessage *message;

		if (arena_reset(arena, budget) < 0)
			return -ENOMEM;
		message = wire_unpack(schema, &arena->allocator, n, bytes);
		if (message) {
			*ret_message = message;
			return 0;
		}
		if (!arena->exhausted)
			return -EBADMSG;
	}
}
