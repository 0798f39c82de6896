/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a node's private timers for checker_promise.c, which cannot include the node's headers beside sim.h. */
#ifndef TESTS_SIM_NODE_TIMERS_H
#define TESTS_SIM_NODE_TIMERS_H

#include "lockd/node/node.h"

/* The time until the leader expires the session. Returns false if the node keeps no such timer. */
bool node_timers_lease_left(const struct node *node, uint32_t group, uint64_t session, uint64_t *ret_us);
/* The replica's reading of the group clock at the monotonic time `now`. */
uint64_t node_timers_group_clock(const struct node *node, uint32_t group, raft_usec now);

#endif
