/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/tally.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <lockd/status.h>

_Static_assert((int)LOCKD_DEADLINE <= (int)NODE_STATUSES_MAX, "each status that a node sends has a counter");

void tally_hello(struct node *node, struct usage *usage) {
	if (usage->counters)
		return;
	usage->counters = &node->tally.principals[node->tally.n_principals];
	if (node->tally.n_principals == NODE_PRINCIPALS_MAX)
		return;
	node->tally.n_principals++;
	usage->counters->name = usage->principal;
	usage->references++;
}

void tally_request(struct node *node, const struct usage *usage, uint32_t verb) {
	assert(verb < NODE_VERBS_MAX);
	node->tally.requests[verb]++;
	usage->counters->requests++;
}

void tally_reply(struct node *node, const struct usage *usage, uint32_t status) {
	assert(status < NODE_STATUSES_MAX);
	node->tally.replies[status]++;
	if (status == LOCKD_BUSY || status == LOCKD_LIMIT || status == LOCKD_DENIED)
		usage->counters->refusals++;
}

const raft_usec *node_latency_bounds(enum node_latency latency) {
	return latency == NODE_WAIT || latency == NODE_HOLD ? latency_bounds_long : latency_bounds_short;
}

void tally_latency(struct node *node, enum node_latency latency, raft_usec took) {
	latency_add(&node->tally.latencies[latency], node_latency_bounds(latency), took);
}

void node_get_tally(const struct node *node, struct node_tally *ret) {
	const struct replica *replica = node_find_replica(node, NODE_GROUP_MEMBERS);

	*ret = node->tally;
	ret->pending = node->usages.used[USAGE_REQUESTS];
	for (size_t i = 0; i < node->n_replicas; i++) {
		ret->pending += node->replicas[i]->seats.asked;
		if (!node->replicas[i]->bystander.is)
			ret->cooldowns += state_get_counts(node->replicas[i]->state).rests;
	}
	ret->log_bytes = replica->cache.bytes;
	ret->checkpoint = replica->checkpoint.durable;
	ret->refusing = node_is_refusing(node);
	ret->restoring = read_is_restoring(replica);
	ret->repairs = node->config.repairs;
}

static bool tally_is_absent(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	raft_index latest = 0;

	if (replica->group == NODE_GROUP_MEMBERS)
		return false;
	if (replica->bystander.is || !members || !members_name_us(replica->node, members))
		return true;
	(void)raft_members(replica->node->replicas[0]->raft, &latest);
	return configuration_find(members, replica->node->id)->roles == RAFT_ROLE_LEARNER &&
	       replica->following.follows < latest;
}

bool node_get_part(const struct node *node, uint32_t group, struct node_part *ret) {
	const struct replica *replica = node_find_replica(node, group);
	struct state_counts counts;

	if (!replica)
		return false;
	counts = state_get_counts(replica->state);
	*ret = (struct node_part){.group = group,
				  .raft = replica->status,
				  .applied = state_applied(replica->state),
				  .checkpoint = replica->checkpoint.durable,
				  .log_bytes = replica->cache.bytes,
				  .sessions = counts.sessions,
				  .locks = counts.locks,
				  .seats = counts.seats,
				  .failovers = replica->assessment.failovers,
				  .bystander = replica->bystander.is,
				  .absent = tally_is_absent(replica)};
	ret->raft.leader = bystander_find_leader(replica);
	return true;
}
