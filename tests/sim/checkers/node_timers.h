/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a node's private timers for the checkers, which cannot include the node's headers beside sim.h. */
#ifndef TESTS_SIM_NODE_TIMERS_H
#define TESTS_SIM_NODE_TIMERS_H

#include "lockd/node/node.h"

/* The time until the leader expires the session. Returns false if the node keeps no such timer. */
bool node_timers_lease_left(const struct node *node, uint32_t group, uint64_t session, uint64_t *ret_us);
/* The replica's reading of the group clock at the monotonic time `now`. */
uint64_t node_timers_group_clock(const struct node *node, uint32_t group, raft_usec now);
/* The end of the cluster lease on the boot clock, and how long a recovery waits for such leases. Returns false if the
 * node has never had one. */
bool node_timers_cluster_lease(const struct node *node, raft_usec *ret_until, raft_usec *ret_wait_us);

#endif
