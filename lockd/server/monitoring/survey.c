/* SPDX-License-Identifier: Apache-2.0 */
#include "survey.h"

#include "lockd/peers/succession.h"
#include "lockd/state/shard/recovery.h"

static void take_peer(const struct raft *raft, const struct peers *peers, uint32_t node, struct survey *ret) {
	const struct peer *peer = peer_table_find(&peers->table, node);
	struct survey_peer *row = &ret->peers[ret->n_peers++];

	*row = (struct survey_peer){.node = node, .connected = peer && peer->outbound && peer->inbound};
	row->followed = raft_get_peer(raft, node, &row->progress);
}

static void take_members(const struct raft *raft, const struct peers *peers, struct survey *ret) {
	const struct raft_configuration *members = raft_members(raft, NULL);

	for (uint16_t i = 0; members && i < members->n; i++) {
		if (members->members[i].node == ret->node) {
			ret->member = true;
			ret->learner = !(members->members[i].roles & (RAFT_ROLE_VOTER | RAFT_ROLE_VOTER_OUTGOING));
		} else {
			take_peer(raft, peers, members->members[i].node, ret);
		}
	}
}

/* Keeps the cause from the first group that excludes the node. */
static void add_exclusion(struct survey *survey, uint32_t node, enum quorum_condition condition) {
	for (size_t i = 0; i < survey->n_exclusions; i++)
		if (survey->exclusions[i].node == node)
			return;
	if (survey->n_exclusions < RAFT_MEMBERS_MAX)
		survey->exclusions[survey->n_exclusions++] = (struct survey_exclusion){node, condition};
}

static void take_quorum(const struct node *node, uint32_t group, struct survey *ret) {
	struct quorum quorum;
	uint32_t peer;
	raft_usec wait;

	if (!node_get_quorum(node, group, &quorum))
		return;
	wait = (raft_usec)state_waiting_period_ms(node_state(node, group)) * 1000;
	if (wait > ret->waiting_period)
		ret->waiting_period = wait;
	ret->quorums[ret->n_quorums++] = (struct survey_quorum){group, quorum_tolerance(&quorum)};
	for (uint16_t i = 0; i < quorum.n; i++) {
		enum quorum_condition condition = quorum_get_condition(&quorum, i, &peer);

		if (condition != QUORUM_OK && (quorum.members[i].roles & (QUORUM_VOTER | QUORUM_OUTGOING)))
			add_exclusion(ret, quorum.members[i].node, condition);
	}
}

void survey_take(uint32_t self, const struct node *node, const struct peers *peers,
		 const struct client_connections *clients, struct survey *ret) {
	const struct raft *raft = node_raft(node, NODE_GROUP_MEMBERS);
	const struct state *state = node_state(node, NODE_GROUP_MEMBERS);
	struct node_part first;

	*ret = (struct survey){.node = self,
			       .blank = node_is_blank(node),
			       .condition = node_get_condition(node),
			       .verdict = node_get_verdict(node),
			       .applied = state_applied(state),
			       .counts = state_get_counts(state),
			       .connections = clients->n - clients->n_carriers};
	raft_get_status(raft, &ret->raft);
	node_get_tally(node, &ret->tally);
	take_members(raft, peers, ret);
	if (ret->learner)
		ret->learner_verdict = node_get_learner_verdict(node);
	while (ret->n_groups + 1 < LIMIT_GROUPS_MAX &&
	       node_get_part(node, (uint32_t)ret->n_groups + 2, &ret->groups[ret->n_groups]))
		ret->n_groups++;
	if (node_get_part(node, NODE_GROUP_MEMBERS, &first))
		ret->failovers = first.failovers;
	for (uint32_t group = 1; group <= ret->n_groups + 1; group++)
		take_quorum(node, group, ret);
}

const char *survey_why_not_healthy(const struct survey *survey, raft_usec now) {
	if (survey->taken + SURVEY_STALE_MS * 1000ull < now)
		return "the node has stopped responding";
	if (survey->full_since > 0)
		return "the disk is full";
	if (survey->condition == QUORUM_DISK_STALLED)
		return "the disk does not complete writes";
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

static const char *explain_verdict(enum quorum_condition verdict) {
	switch (verdict) {
	/* Such a node still serves. All nodes can be affected, and a load balancer must not cut off the holders. */
	case QUORUM_DISK_FULL:
	case QUORUM_DATA_MISSING:
	case QUORUM_OK: return NULL;
	case QUORUM_UNREACHABLE: return "the node's replies do not reach the leader";
	case QUORUM_SNAPSHOT: return "the node is receiving a snapshot";
	case QUORUM_CATCHING_UP: return "the node has not caught up with the leader";
	case QUORUM_LAGGING: return "the node lags behind the leader";
	default: return "the leader does not count the node towards a quorum";
	}
}

/* The conditions that apply to voters and learners alike. */
static const char *find_member_fault(const struct survey *survey, raft_usec now) {
	const struct raft_status *raft = &survey->raft;
	const char *why = survey_why_not_healthy(survey, now);

	if (!why)
		why = find_certificate_fault(&survey->tls);
	if (why)
		return why;
	if (survey->superseded)
		return SUCCESSION_REFUSAL;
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

const char *survey_why_not_ready(const struct survey *survey, raft_usec now) {
	const char *why = find_member_fault(survey, now);

	if (why)
		return why;
	if (survey->learner)
		return "the node is a learner and does not vote";
	return explain_verdict(survey->verdict);
}

const char *survey_why_not_working_member(const struct survey *survey, raft_usec now) {
	const char *why = find_member_fault(survey, now);

	if (why)
		return why;
	if (survey->learner && survey->learner_verdict == QUORUM_DISCONNECTED)
		return "the node has no contact with the leader of a group";
	return explain_verdict(survey->learner ? survey->learner_verdict : survey->verdict);
}
