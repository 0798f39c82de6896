/* SPDX-License-Identifier: Apache-2.0 */
/* Which slot a lock name lives in. Frozen: test vectors hold it, since tokens and placement depend on it for ever. */
#ifndef API_SLOT_H
#define API_SLOT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* XXH3-64(tag, seed 0) mod LIMIT_SLOTS. The tag is the non-empty text between the first '{' and the next '}', as in Redis
 * Cluster, or the whole name. */
uint32_t slot_of_name(const void *name, size_t bytes);

/* A library that follows slots when they move says so in the first six bytes of its sessions' nonces, as a UUID says its
 * version. The mark stands in the session's row whatever the machine version was at its opening. */
void slot_mark_nonce(uint8_t *nonce);
bool slot_nonce_is_marked(const uint8_t *nonce);

#endif
