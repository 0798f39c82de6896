/* SPDX-License-Identifier: Apache-2.0 */
/* What a node counts for whoever watches over it. Nothing is decided by these numbers. */
#ifndef LOCKD_NODE_TALLY_H
#define LOCKD_NODE_TALLY_H

#include "lockd/node/node.h"

struct usage;

/* Assigns the principal's counters. */
void tally_hello(struct node *node, struct usage *usage);
/* `verb`: field number within Request.body; 0: none that is known. */
void tally_request(struct node *node, const struct usage *usage, uint32_t verb);
void tally_reply(struct node *node, const struct usage *usage, uint32_t status);
void tally_latency(struct node *node, enum node_latency latency, raft_usec took);

#endif
