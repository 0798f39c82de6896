/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/recovery_source.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/generation.h"
#include "lockd/node/replica.h"
#include "lockd/state/shard/recovery.h"

const struct raft_member *survivor_find_builder(const struct replica *first, uint32_t node) {
	const struct raft_member *member = configuration_find(raft_members(first->raft, NULL), node);
	struct raft_peer peer;

	if (!member || !(member->roles & RAFT_ROLE_VOTER) || !membership_hears(first, node))
		return NULL;
	return node != first->node->id && raft_get_peer(first->raft, node, &peer) && peer.unfit ? NULL : member;
}

void survivor_consider(struct replica *lost, uint32_t node, raft_index last) {
	const struct replica *first = lost->node->replicas[0];

	if (survivor_find_builder(first, node) && (last > lost->survivor.last || node == lost->survivor.node ||
						   !survivor_find_builder(first, lost->survivor.node)))
		lost->survivor = (struct group_survivor){node, last};
}

void survivor_pack(struct node *node, Peer__Message *out) {
	for (uint32_t group = NODE_GROUP_MEMBERS + 1; group <= node->n_replicas; group++)
		if (state_get_recovery(node->replicas[0]->state, group)->phase == STATE_RECOVERY_FENCING)
			out->n_log_ends = group;
	if (out->n_log_ends == 0)
		return;
	out->log_ends = turn_alloc(&node->turn, out->n_log_ends * sizeof *out->log_ends);
	out->log_ends[0] = generation_terms_are_stored(node) ? state_applied(node->replicas[0]->state) : 0;
	for (size_t i = 1; i < out->n_log_ends; i++)
		out->log_ends[i] = node->replicas[i]->status.last;
}

bool survivor_is_fenced(const struct replica *first, uint32_t node) {
	for (size_t i = 0; i < first->recovery.n_fenced; i++)
		if (first->recovery.fenced[i] == node)
			return true;
	return node == first->node->id && generation_terms_are_stored(first->node);
}

void survivor_hear(struct node *node, const Peer__Message *in) {
	struct group_recovery *recovery = &node->replicas[0]->recovery;

	if (in->log_ends[0] >= recovery->recorded && recovery->n_fenced < RAFT_MEMBERS_MAX &&
	    !survivor_is_fenced(node->replicas[0], in->from))
		recovery->fenced[recovery->n_fenced++] = in->from;
	for (size_t i = 1; node->replicas[0]->leading && i < in->n_log_ends && i < node->n_replicas; i++)
		survivor_consider(node->replicas[i], in->from, in->log_ends[i]);
}
