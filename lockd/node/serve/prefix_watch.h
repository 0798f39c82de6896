/* SPDX-License-Identifier: Apache-2.0 */
/* Prefix watches. A watch receives, in order, every event in the history for locks under its prefix. It has a position
 * in the history instead of a queue. A stalled client resumes from that position, or receives one GAP event if the
 * history has been truncated past it.
 *
 * Slot exports and imports are sent as markers, with which the client orders the events of different groups. A client
 * that does not support markers receives a GAP after the last event of a slot that has left. */
#ifndef LOCKD_NODE_SERVE_PREFIX_WATCH_H
#define LOCKD_NODE_SERVE_PREFIX_WATCH_H

#include "lockd/node/base/client.h"

/* Replies to the request and starts the watch, which watch.h ends. Called after the read has been confirmed. */
void stream_begin(struct replica *replica, const struct asker *asker, const Client__Watch *watch);
/* Adds the watches to the read queue if there are new events. */
void streams_wake(struct replica *replica);

#endif
