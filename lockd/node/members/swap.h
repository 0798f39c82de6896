/* SPDX-License-Identifier: Apache-2.0 */
/* How a swap changes the configuration of group 1, and what the configuration records of it (ADR 52).
 *
 * A voter that the operator has chosen and a spare has replaced is *displaced*, and has the tag REPLACED. The
 * operator's spare that votes in its place is its *substitute*, and names it in raft_member.counterpart. Further swaps
 * only change these pairs, so exchanging the roles within each pair always gives the operator's layout.
 *
 * A displaced voter has no substitute if release 0.4.0 made the swap. A counterpart that is not displaced has been
 * removed by an operator, and is kept only so that lockctl can warn when a voter is added in its place. */
#ifndef LOCKD_NODE_MEMBERS_SWAP_H
#define LOCKD_NODE_MEMBERS_SWAP_H

#include "lockd/node/node.h"

struct replica;

/* Returns the displaced voter in whose place the member votes, or NULL. */
const struct raft_member *swap_find_displaced(const struct raft_configuration *members,
					      const struct raft_member *substitute);

/* Whether the leader of group 1 may begin a swap now. */
bool swap_can_begin(const struct replica *replica);
/* On the leader of group 1: whether the member responds, has caught up and can write. */
bool swap_is_healthy(const struct replica *replica, uint32_t member);

enum swap_reason { SWAP_DEAD_VOTER, SWAP_BACK };

/* Proposes the joint configuration in which the voter and the spare exchange their roles. Returns whether it did. */
bool swap_propose(struct replica *replica, uint32_t voter, uint32_t spare, enum swap_reason reason);

/* An operator asks for the configuration `to`. If it differs from `from` in more than priorities and addresses, its
 * roles become the operator's layout, and the pairs are removed from it. */
void swap_adopt_layout(const struct raft_configuration *from, struct raft_configuration *to);

#endif
