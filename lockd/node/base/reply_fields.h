/* SPDX-License-Identifier: Apache-2.0 */
/* Converts values of the state machine to protocol fields. Replies to both reads and writes use these functions. */
#ifndef LOCKD_NODE_BASE_REPLY_FIELDS_H
#define LOCKD_NODE_BASE_REPLY_FIELDS_H

#include "api/client.pb-c.h"
#include "lockd/node/node.h"
#include "lockd/state/state.h"

/* A page ends before it exceeds this many bytes of text, so that it fits into a frame. */
enum { READ_PAGE_BYTES_MAX = 512 << 10 };

/* The result borrows the bytes of `text`. */
ProtobufCBinaryData read_text(struct state_text text);
/* Fills *ret with the lock options and returns it. Returns NULL for a plain exclusive lock. */
Record__Terms *read_fill_terms(const struct state_terms *terms, Record__Terms *ret);
/* Returns `ret`, which borrows the texts of `from`. */
Record__Rule *reply_fill_rule(const struct state_rule *from, Record__Rule *ret);

/* Replies with DENIED and the client's principal. */
void reply_denied(struct node *node, node_connection connection, uint64_t id);

#endif
