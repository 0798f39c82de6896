/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes the requests that would only join a lock's queue, or stay in it. The leader holds them back briefly, so
 * that they share the log entry of the next release (pending.h). */
#ifndef LOCKD_NODE_WRITE_QUEUE_ONLY_H
#define LOCKD_NODE_WRITE_QUEUE_ONLY_H

#include "api/client.pb-c.h"
#include "lockd/node/node.h"

struct replica;

/* Returns the lock's name for such a request, and an empty name for any other. */
struct node_bytes queue_only_find_name(const struct replica *replica, const Client__Request *request);

/* Checks such a request again, because the state may have changed. `nonce` is NULL unless it is for a lease by name. */
bool queue_only_still_applies(const struct replica *replica, struct node_bytes name, const uint8_t *nonce);

#endif
