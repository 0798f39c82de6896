/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that a group's leader takes in a slot move: export the slot, import its chunks, discard exported chunks.
 * The leader receives no instructions. It reads the applied state of the other groups on its own node, and keeps no
 * state that a new leader would need. */
#ifndef LOCKD_NODE_SHARD_MIGRATION_H
#define LOCKD_NODE_SHARD_MIGRATION_H

#include "api/command.pb-c.h"
#include "lockd/node/node.h"
#include "lockd/state/state.h"

struct replica;

struct mover {
	uint32_t steps;     /* the state's step counter when it was last read */
	uint64_t ticket;    /* of the last step that was proposed */
	uint64_t announced; /* entry of a step whose commit some followers may not know; 0: none */
	uint32_t reached;   /* number of followers that had this entry at the last heartbeat */
	uint32_t awaited;   /* source: the move for whose target it is waiting */
	raft_usec awaited_since;
	raft_usec decline_at; /* mono; when it stops waiting */
};

/* Updates the slot map and the set of groups after a step was applied or the state was replaced, and makes all local
 * leaders check for work. */
void mover_notice(struct replica *replica);
/* Handles a STEPPED outcome. */
void mover_stepped(struct replica *replica, const struct state_outcome *outcome);

/* Proposes the next step, once the one before is applied. */
void mover_advance(struct replica *replica);
/* Returns the ticket. */
uint64_t migration_propose(struct replica *replica, Command__Move *move);

#endif
