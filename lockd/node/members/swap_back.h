/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a displaced voter (swap.h) its place back when it has been healthy for long enough (ADR 52).
 *
 * The delay is config.spare_after, and doubles with each further swap of the same node. Every member keeps the timers
 * and the counts in memory, so a new leader need not start again. */
#ifndef LOCKD_NODE_MEMBERS_SWAP_BACK_H
#define LOCKD_NODE_MEMBERS_SWAP_BACK_H

#include "lockd/node/node.h"

/* The delay is at most this multiple of config.spare_after. A node that has not been displaced for as long starts
 * again with the shortest delay. */
enum { SWAP_BACK_DELAY_FACTOR_MAX = 64 };

struct replica;

/* Times are on the monotonic clock. */
struct swap_back {
	struct swap_back_timer {
		uint32_t node;
		uint32_t factor; /* of the delay */
		bool displaced;
		raft_usec displaced_at;  /* the last check at which it was */
		raft_usec healthy_since; /* 0: it is not both displaced and healthy */
	} timers[RAFT_MEMBERS_MAX];
	size_t n_timers;
};

/* Updates the timers from the health reports. Returns whether one has run out. */
bool swap_back_watch(struct swap_back *swap_back, const struct node *node);
/* On the leader of group 1, if swap_can_begin(): begins to restore a voter whose timer has run out. */
void swap_back_advance(const struct swap_back *swap_back, struct replica *replica);

#endif
