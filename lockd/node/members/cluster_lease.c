/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/cluster_lease.h"

#include "lockd/node/replica.h"

enum {
	/* The lease outlasts several elections in group 1. It derives from the leader stickiness period because that is
	 * the only duration on which all nodes agree. */
	CLUSTER_LEASE_PROMISES = 25,
	CLUSTER_LEASE_MS_MIN = 5000,
	CLUSTER_LEASE_RENEWALS = 10,
	PPM = 1000 * 1000,
};

static raft_usec cluster_lease_duration(const struct node *node) {
	uint64_t ms = (uint64_t)CLUSTER_LEASE_PROMISES * raft_members(node->replicas[0]->raft, NULL)->promise_ms;

	return 1000 * (ms > CLUSTER_LEASE_MS_MIN ? ms : CLUSTER_LEASE_MS_MIN);
}

raft_usec cluster_lease_expiry_time(const struct node *node) {
	uint32_t drift_ppm = raft_members(node->replicas[0]->raft, NULL)->drift_ppm;

	return cluster_lease_duration(node) * (PPM + drift_ppm) / (PPM - drift_ppm) + 1;
}

bool cluster_lease_is_missing(const struct replica *replica) {
	return replica->following.copies > 0 && replica->node->clocks.boot >= replica->node->cluster_lease.until;
}

/* The reply to a repeated read request also confirms the first one. */
void cluster_lease_hear(struct replica *first) {
	struct cluster_lease *lease = &first->node->cluster_lease;

	if (lease->round > 0 && lease->index == 0 && lease->term == first->status.term &&
	    first->effects.read_round >= lease->round)
		lease->index = first->effects.read_index;
}

static bool cluster_lease_is_needed(const struct node *node) {
	for (size_t i = 0; i < node->n_replicas; i++)
		if (node->replicas[i]->following.copies > 0)
			return true;
	return false;
}

static void cluster_lease_ask(struct replica *first) {
	struct raft_event event = {.kind = first->leading ? RAFT_PROVE : RAFT_READ_INDEX};
	struct node *node = first->node;
	struct cluster_lease *lease = &node->cluster_lease;

	if (replica_raft(first, &event, NULL) != 0)
		return;
	lease->ask_at = node->clocks.boot + node->config.timing.heartbeat;
	if (lease->round > 0)
		return;
	lease->round = first->effects.round;
	lease->term = first->status.term;
	lease->began = node->clocks.boot;
}

void cluster_lease_advance(struct replica *first) {
	struct node *node = first->node;
	struct cluster_lease *lease = &node->cluster_lease;

	if (lease->term != first->status.term)
		lease->round = lease->index = 0;
	if (lease->index == 0 && node->clocks.boot >= lease->ask_at && cluster_lease_is_needed(node))
		cluster_lease_ask(first);
	if (first->ready && lease->round > 0 && lease->index == 0 && first->effects.proved_round >= lease->round)
		lease->index = first->status.commit;
	if (lease->index > 0 && state_applied(first->state) >= lease->index) {
		lease->until = lease->began + cluster_lease_duration(node);
		lease->ask_at = lease->began + cluster_lease_duration(node) / CLUSTER_LEASE_RENEWALS;
		lease->round = lease->index = 0;
	}
}
