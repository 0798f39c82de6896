/* SPDX-License-Identifier: Apache-2.0 */
/* What other stores have said that their disks must hold. A data folder that was put back to an older copy of itself
 * looks sound to the node that opens it; only the others can know that it had voted, or acknowledged entries, since
 * (Q15 of docs/internals/ANSWERS.md: such a node may not rejoin).
 *
 * Everything but a pre-vote leaves a node only when its disk can stand by it. So the first HELLO of a new process is
 * held against what the process before it has said; later ones of the same process say nothing new. The memory is that
 * of this process: what nobody alive remembers goes unnoticed, and is covered as long as no more than f disks are lost
 * or put back. */
#ifndef LOCKD_NODE_TESTIMONY_H
#define LOCKD_NODE_TESTIMONY_H

#include "lockd/node/node.h"

struct replica;

/* A process is judged once, since later its own words would speak against what its disk held when it began. One that is
 * reached at its address within a moment is not forgotten before, however many copies of its folder call. */
enum { TESTIMONY_CALLERS = 4 };

struct testimony {
	uint32_t node; /* 0: unused */
	struct node_uuid store;
	uint64_t boot_count, boot;           /* of the latest process that has answered at the member's address */
	uint64_t callers[TESTIMONY_CALLERS]; /* processes that have called and passed, the latest first */
	struct node_memory greeted;  /* of the process in the latest handshake; boot 0: none */
	uint64_t latest_boot_count;  /* of the process in the latest handshake or relayed message */
	raft_usec latest_at;         /* mono */
	uint64_t refused_boot;       /* the last process whose relayed messages the log reported as refused */
};

struct testimonies {
	struct testimony all[RAFT_MEMBERS_MAX];
};

/* What it has said in one group: each has terms, votes and a log of its own, and an older copy of the folder may lack
 * something of any of them. */
struct testimony_words {
	raft_term term;       /* the highest it has spoken of */
	raft_term vote_term;  /* the last one in which it voted for us; 0: none */
	raft_term match_term; /* as a follower of that term … */
	raft_index match;     /* … it has acknowledged so much of the log */
};

/* A message of that group from a node that was greeted, and the store that it came from. */
void testimony_hear(struct replica *replica, const struct node_uuid *store, const struct raft_message *message);

/* Returns what the peer's process presented in its handshake with this node, or NULL if there was none. */
const struct node_memory *testimony_find_process(const struct node *node, uint32_t peer, const struct node_uuid *store);
/* Returns the part of `memory` that describes a group; `group` counts from 0. */
struct node_memory_group testimony_memory(const struct node_memory *memory, size_t group);
/* Checks the process behind a relayed message as a handshake would, and remembers it. Returns false if the message must
 * be dropped. `connected` says that the process of the latest handshake is still sending. */
bool testimony_meet_relayed(struct node *node, uint32_t peer, const struct node_uuid *store,
			    const struct node_memory *memory, bool connected);

#endif
