/* SPDX-License-Identifier: Apache-2.0 */
/* Duplicate node detection: two processes claim to be the same member.
 *
 * Either a copy of a running node's data directory was started elsewhere, or the node restarted while its old
 * connections still appear open. The HELLO is the same in both cases, so the reply is deferred while a separate
 * connection probes the member's address. If the known process responds, the new one is refused as a copy.
 * Otherwise the old connections are closed and the handshake continues. */
#ifndef LOCKD_PEERS_DUPLICATE_NODE_H
#define LOCKD_PEERS_DUPLICATE_NODE_H

#include "lockd/peers/link.h"

/* Returns true, and defers the handshake until a probe completes, if another process of this member is connected. */
bool doubt_begin(struct peers *peers, struct link *link, const struct hello *hello);
/* Records the result of a probe: the start count of the process that responded, or 0 if none did. */
void doubt_answer(struct peer *peer, uint64_t boot);
/* Called in each loop iteration. Resolves the handshakes that a completed probe covers, and starts a new probe for
 * any others. */
void doubt_tick(struct peers *peers, struct peer *peer, struct events *events);

#endif
