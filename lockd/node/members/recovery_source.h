/* SPDX-License-Identifier: Apache-2.0 */
/* What the surviving nodes report about a lost group, and the choice of the node that rebuilds it. */
#ifndef LOCKD_NODE_MEMBERS_RECOVERY_SOURCE_H
#define LOCKD_NODE_MEMBERS_RECOVERY_SOURCE_H

#include "api/peer.pb-c.h"
#include "lockd/node/node.h"

struct replica;

/* On the leader of group 1, for each group: the responding node with the longest log. */
struct group_survivor {
	uint32_t node;
	raft_index last;
};

/* Heartbeat replies in group 1 report the ends of the sender's logs while any group is being fenced. For group 1
 * itself, they report the applied index if generation_terms_are_stored(), and otherwise 0. */
void survivor_pack(struct node *node, Peer__Message *out);
void survivor_hear(struct node *node, const Peer__Message *in);
/* Whether the node has reported that it has stored the terms of all pending recoveries. */
bool survivor_is_fenced(const struct replica *first, uint32_t node);

/* Returns NULL unless the node is a responding voter of the cluster that is eligible to lead. */
const struct raft_member *survivor_find_builder(const struct replica *first, uint32_t node);
/* Records that the node's log of the group ends at `last`. */
void survivor_consider(struct replica *lost, uint32_t node, raft_index last);

#endif
