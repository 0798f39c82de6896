/* SPDX-License-Identifier: Apache-2.0 */
/* Group generations. Each recovery of a single group starts a generation, whose number is stored in the upper half of
 * the group's Raft terms. A replica whose log belongs to an earlier generation is obsolete: it may vote and receive a
 * snapshot, but never leads. Raft's own rules therefore reject every leader of an earlier generation. */
#ifndef LOCKD_NODE_MEMBERS_GENERATION_H
#define LOCKD_NODE_MEMBERS_GENERATION_H

#include "lockd/node/node.h"

struct replica;

/* A recovery skips at least this many fencing tokens above the highest one on record. */
#define GENERATION_TOKEN_GAP (UINT64_C(1) << 36)

static inline uint32_t generation_of(raft_term term) {
	return (uint32_t)(term >> 32);
}

/* The term of the generation's first state. It has no leader. */
static inline raft_term generation_first_term(uint32_t generation) {
	return (raft_term)generation << 32;
}

uint32_t generation_of_log(const struct replica *replica);
bool generation_is_obsolete(const struct replica *replica);
/* Whether a recovery has replaced this replica, or may have done so without this node's knowledge. */
bool generation_forbids_leading(const struct replica *replica);

/* Whether a recovery of the group has begun and the group does not have a quorum again yet. */
bool generation_is_pending(const struct node *node, uint32_t group);
/* Whether this node has stored a term of the new generation for each pending recovery. It then neither elects nor
 * follows a leader of an earlier generation, even after a restart. */
bool generation_terms_are_stored(const struct node *node);
/* Whether slots may not move into or out of the group, because it is being recovered or is in its waiting period. */
bool generation_blocks_moves(const struct replica *replica);

#endif
