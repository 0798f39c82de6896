/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/node_timers.h"

#include "lockd/node/replica.h"

bool node_timers_lease_left(const struct node *node, uint32_t group, uint64_t session, uint64_t *ret_us) {
	const struct replica *replica = node->replicas[group - 1];
	const struct lease *lease = lease_find(&replica->leases, session);

	if (!lease || lease->detached)
		return false;
	*ret_us = (uint64_t)lease_left_ms(replica, session) * 1000;
	return true;
}

uint64_t node_timers_group_clock(const struct node *node, uint32_t group, raft_usec now) {
	return group_clock_read(node->replicas[group - 1]) + (now - node->clocks.mono);
}

bool node_timers_cluster_lease(const struct node *node, raft_usec *ret_until, raft_usec *ret_wait_us) {
	if (node->cluster_lease.until == 0)
		return false;
	*ret_until = node->cluster_lease.until;
	*ret_wait_us = cluster_lease_expiry_time(node);
	return true;
}
