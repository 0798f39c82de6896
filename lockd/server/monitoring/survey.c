/* SPDX-License-Identifier: Apache-2.0 */
#include "survey.h"

static void take_peer(const struct raft *raft, const struct peers *peers, uint32_t node, struct survey *ret) {
	const struct peer *peer = peer_table_find(&peers->table, node);
	struct survey_peer *row = &ret->peers[ret->n_peers++];

	*row = (struct survey_peer){.node = node, .connected = peer && peer->outbound && peer->inbound};
	row->followed = raft_get_peer(raft, node, &row->progress);
}

static void take_members(const struct raft *raft, const struct peers *peers, struct survey *ret) {
	const struct raft_configuration *members = raft_members(raft, NULL);

	for (uint16_t i = 0; members && i < members->n; i++) {
		if (members->members[i].node == ret->node)
			ret->member = true;
		else
			take_peer(raft, peers, members->members[i].node, ret);
	}
}

void survey_take(uint32_t self, const struct node *node, const struct peers *peers,
		 const struct client_connections *clients, struct survey *ret) {
	const struct raft *raft = node_raft(node, NODE_GROUP_MEMBERS);
	const struct state *state = node_state(node, NODE_GROUP_MEMBERS);

	*ret = (struct survey){.node = self,
			       .blank = node_is_blank(node),
			       .applied = state_applied(state),
			       .counts = state_get_counts(state),
			       .connections = clients->n - clients->n_carriers};
	raft_get_status(raft, &ret->raft);
	node_get_tally(node, &ret->tally);
	take_members(raft, peers, ret);
	while (ret->n_groups + 1 < LIMIT_GROUPS_MAX &&
	       node_get_part(node, (uint32_t)ret->n_groups + 2, &ret->groups[ret->n_groups]))
		ret->n_groups++;
}

const char *survey_why_not_healthy(const struct survey *survey, raft_usec now) {
	if (survey->taken + SURVEY_STALE_MS * 1000ull < now)
		return "the node has stopped responding";
	if (survey->full_since > 0)
		return "the disk is full";
	if (survey->tally.restoring)
		return "the data directory was corrupt and is being restored from peers";
	return NULL;
}

static const char *find_certificate_fault(const struct survey_tls *tls) {
	if (!tls->enabled)
		return NULL;
	if (tls->validity.revoked)
		return "the node's TLS certificate or its CA has been revoked";
	if (tls->now >= tls->validity.end)
		return "the node's TLS certificate or its CA has expired";
	return tls->now < tls->validity.begin ? "the node's TLS certificate or its CA is not valid yet" : NULL;
}

const char *survey_why_not_ready(const struct survey *survey, raft_usec now) {
	const struct raft_status *raft = &survey->raft;
	const char *why = survey_why_not_healthy(survey, now);

	if (!why)
		why = find_certificate_fault(&survey->tls);
	if (why)
		return why;
	if (survey->stopping)
		return "the node is shutting down";
	if (survey->blank)
		return "the node belongs to no cluster yet";
	if (!survey->member)
		return "the node is not a member of the cluster";
	if (raft->leader == 0)
		return "no leader is known";
	if (raft->role == RAFT_LEADER && raft->commit < raft->term_start)
		return "the leader has not yet committed an entry in its term";
	return NULL;
}
