/* SPDX-License-Identifier: Apache-2.0 */
/* Candidates: blank nodes that have called and are no members. Whoever adds one names its id only; which data folder it
 * has and where it is reached it has said itself. One that stands in the place of a member's store is added by itself
 * (replacement.c). */
#ifndef LOCKD_NODE_CANDIDATE_H
#define LOCKD_NODE_CANDIDATE_H

#include "api/limits.h"
#include "lockd/node/node.h"

struct candidate {
	struct node_address address; /* owned */
	struct node_uuid store;
	struct node_uuid beside;                          /* the store of the member with its number when it called */
	raft_usec met;                                    /* mono, its last call */
	struct node_uuid replaces[LIMIT_PAST_STORES_MAX]; /* the latest first */
	size_t n_replaces;
	bool too_old; /* it cannot be a member before it is upgraded */
};

struct candidates {
	struct candidate items[LIMIT_CANDIDATES_MAX];
	size_t n;
};

void candidates_deinit(struct candidates *candidates);
/* NODE_PEER_MET. */
void candidate_meet(struct node *node, const struct node_met *met);
/* Those whose number another store has taken since they called: they are members, or somebody else has been let in. */
void candidates_forget_members(struct node *node, const struct raft_configuration *configuration);
/* Whether its store stands in the place of the member's. */
bool candidate_replaces(const struct candidate *candidate, const struct raft_member *member);
/* Whether it has already been added as a learner, and is remembered only for the addresses that it reports. */
bool candidate_is_learner(const struct candidate *candidate, const struct raft_configuration *configuration);
/* NULL: no such node has called. */
const struct candidate *candidate_find(const struct candidates *candidates, uint32_t node);

#endif
