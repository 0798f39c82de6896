/* SPDX-License-Identifier: Apache-2.0 */
/* The steps that leaders propose during a recovery (docs/adr/0026-single-group-recovery.md). The leader of group 1 moves
 * the record through its phases. The leader of any group abandons a move whose other group is lost, and counts down its
 * own waiting period. */
#ifndef LOCKD_NODE_SHARD_GROUP_RECOVERY_H
#define LOCKD_NODE_SHARD_GROUP_RECOVERY_H

#include "lockd/node/node.h"

struct replica;

/* Times are on the monotonic clock. */
struct group_recovery {
	raft_term term;       /* of the leadership for which the other fields are valid */
	uint64_t ticket;      /* of the last proposed step */
	raft_usec wait_ends;  /* the end of the waiting period */
	uint32_t generations; /* group 1: the sum over all records, which rises whenever a group is fenced */
	raft_usec leases_end; /* group 1: all nodes know of these generations by then, or have lost their lease */
	raft_index recorded;  /* group 1: an index at which all these generations are on record */
	/* Group 1: the voters that have stored the terms of these generations. */
	uint32_t fenced[RAFT_MEMBERS_MAX];
	size_t n_fenced;
};

/* Requires a leader that has applied its first entry. The heartbeat interval is the resolution of the timers. */
void group_recovery_advance(struct replica *replica);

#endif
