/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/standby.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/replica.h"

enum {
	/* Longer than the timeout of a read, so that a retry succeeds, and than the pause between two moves. */
	STANDBY_AWAKE_ELECTIONS = 2 * QUERY_ELECTIONS_MAX,
	STANDBY_STATS_US = 1000 * 1000,
	/* A group counts as unavailable after this many maximum election timeouts without a leader. */
	SILENT_ELECTIONS_MAX = 2,
};

static bool standby_is_member(const struct replica *replica, const struct raft_member *member) {
	const struct raft_member *in_cluster;

	if (replica->following.copies == 0 || !member || member->roles != RAFT_ROLE_LEARNER)
		return false;
	in_cluster = configuration_find(raft_members(replica->node->replicas[0]->raft, NULL), member->node);
	return in_cluster && (in_cluster->roles & RAFT_ROLE_VOTER);
}

static raft_usec standby_awake_until(const struct node *node) {
	return node->clocks.mono + STANDBY_AWAKE_ELECTIONS * node->config.timing.election_max;
}

void bystanders_note_news(struct replica *replica, raft_index index) {
	replica->bystanders.required = index;
}

void bystanders_forget(struct replica *replica) {
	memset(replica->bystanders.peers, 0, sizeof replica->bystanders.peers);
}

void standby_wake(struct replica *replica) {
	replica->bystanders.awake_until = standby_awake_until(replica->node);
}

bool bystanders_spare(const struct replica *replica, uint16_t position) {
	const struct bystanders *all = &replica->bystanders;
	const struct standby_peer *peer = &all->peers[position];
	raft_usec now = replica->node->clocks.mono;
	raft_index members;

	if (replica->following.copies == 0 ||
	    !standby_is_member(replica, &raft_members(replica->raft, &members)->members[position]))
		return false;
	if (now < all->awake_until || now < peer->awake_until)
		return false;
	/* Uses the reported index: a new leader could learn the match index only by sending a snapshot. */
	return peer->applied >= all->required && peer->applied >= members;
}

/* Every follower reports its progress, because a lagging one may not know yet that it has become a standby. */
void bystander_pack(struct replica *replica, Peer__Message *out) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	struct standby_peer *peer;
	int position;

	if (out->type == RAFT_HEARTBEAT || out->type == RAFT_HEARTBEAT_REPLY)
		out->applied = state_applied(replica->state);
	if (out->type == RAFT_READ || out->type == RAFT_HEARTBEAT_REPLY)
		out->reading = !TAILQ_EMPTY(&replica->queries.reads) || !TAILQ_EMPTY(&replica->queries.behind);
	if (out->type != RAFT_HEARTBEAT || out->to != replica->node->replicas[0]->status.leader)
		return;

	/* The controller cannot collect statistics for a group in which its node is a standby. */
	position = configuration_position(members, out->to);
	if (position < 0 || !standby_is_member(replica, &members->members[position]))
		return;
	peer = &replica->bystanders.peers[position];
	if (replica->node->clocks.mono >= peer->stats_at) {
		peer->stats_at = replica->node->clocks.mono + STANDBY_STATS_US;
		out->census = slot_stats_pack(replica);
	}
}

void bystander_hear(struct replica *replica, const Peer__Message *in) {
	struct standby_peer *peer;
	int position;

	if (in->term < replica->status.term)
		return;
	if (in->type == RAFT_HEARTBEAT) {
		replica->bystander.latest =
			(struct standby_report){.applied = in->applied, .at = replica->node->clocks.boot};
		if (in->census && replica->bystander.is)
			slot_stats_receive(replica, in->census);
		return;
	}

	position = configuration_position(raft_members(replica->raft, NULL), in->from);
	if (position < 0)
		return;
	peer = &replica->bystanders.peers[position];
	if (in->reading)
		peer->awake_until = standby_awake_until(replica->node);
	if (in->type == RAFT_HEARTBEAT_REPLY)
		peer->applied = in->applied;
}

void bystander_advance(struct replica *replica) {
	struct bystander *own = &replica->bystander;
	raft_index applied = state_applied(replica->state);
	bool is = replica->following.copies > 0 &&
		  standby_is_member(replica, configuration_find(raft_members(replica->raft, NULL), replica->node->id));

	if (is != own->is)
		replica->node->news.members = true;
	own->is = is;
	if (applied < own->goal.applied)
		return;
	own->current_at = applied >= own->latest.applied ? own->latest.at : own->goal.at;
	if (is)
		replica->contact = own->current_at;
	own->goal = own->latest;
}

static bool standby_is_recent(const struct node *node, raft_usec at) {
	return at > 0 && node->clocks.boot - at <= node->config.timing.election_min;
}

bool group_is_available(const struct replica *replica) {
	const struct node *node = replica->node;
	raft_usec patience = SILENT_ELECTIONS_MAX * node->config.timing.election_max;
	raft_usec contact = replica->bystander.is ? replica->bystander.latest.at : replica->contact;
	raft_usec began = replica->created > 0 ? replica->created : node->started;

	return contact > 0 ? node->clocks.boot - contact <= patience : node->clocks.mono - began <= patience;
}

bool bystander_is_behind(const struct replica *replica) {
	return replica->bystander.is && !standby_is_recent(replica->node, replica->contact);
}

uint32_t bystander_find_leader(const struct replica *replica) {
	if ((replica->bystander.is && !standby_is_recent(replica->node, replica->bystander.latest.at)) ||
	    (replica->group != NODE_GROUP_MEMBERS && !replica->leading && !group_is_available(replica)))
		return 0;
	return replica->status.leader;
}
