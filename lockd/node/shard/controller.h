/* SPDX-License-Identifier: Apache-2.0 */
/* The shard controller, run by the leader of group 1. It records the target group of each slot and the number of
 * groups, and it begins and ends moves. A group takes part in one move at a time. Moves between distinct groups run
 * concurrently, so a group without a quorum blocks only itself and the other group of its open move. */
#ifndef LOCKD_NODE_SHARD_CONTROLLER_H
#define LOCKD_NODE_SHARD_CONTROLLER_H

#include "lockd/node/serve/field.h"
#include "lockd/node/serve/query.h"

struct controller {
	bool idle;             /* no move is open or pending; cleared by every step */
	bool scanned;          /* no pending move can begin among the `available` groups; cleared by every step */
	uint64_t available;    /* one bit per group, as of the last scan */
	bool growing;          /* a GROW is proposed but not applied, so membership must not change */
	raft_usec transfer_at; /* mono; when a controller that is being removed transfers leadership; 0: not set */
};

/* Builds the command for an Arrange request, valid for this event loop iteration. Errors are described in *ret_fault. */
int controller_arrange(struct replica *replica, const Client__Arrange *arrange, Command__Move *ret,
		       struct field_fault *ret_fault);
/* Replies to a Groups request. */
void controller_tell(struct replica *replica, const struct query *query);

/* Ends a move that is complete, or begins a pending one. */
void controller_advance(struct replica *replica);

#endif
