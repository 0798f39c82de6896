/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/assessment.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <string.h>

static_assert((int)QUORUM_MEMBERS_MAX == (int)RAFT_MEMBERS_MAX, "a report holds a whole configuration");
static_assert((int)QUORUM_VOTER == (int)RAFT_ROLE_VOTER && (int)QUORUM_OUTGOING == (int)RAFT_ROLE_VOTER_OUTGOING &&
		      (int)QUORUM_LOST == (int)RAFT_ROLE_LOST,
	      "roles are copied into a report");

enum { PPM = 1000000 };

static bool is_voter(const struct raft_member *member) {
	return member && (member->roles & (RAFT_ROLE_VOTER | RAFT_ROLE_VOTER_OUTGOING));
}

/* A standby lags by design. A learner of the cluster is assessed in group 1. */
static bool is_assessed(const struct replica *replica, const struct raft_member *member) {
	return replica->group == NODE_GROUP_MEMBERS || is_voter(member);
}

void assessment_begin(struct replica *replica) {
	struct assessment *assessment = &replica->assessment;

	assessment->began = replica->node->clocks.mono;
	assessment->verdict = QUORUM_OK;
	assessment->failovers += !assessment->transferred;
	assessment->transferred = false;
	memset(assessment->members, 0, sizeof assessment->members);
}

void assessment_note_message(struct replica *replica, const struct raft_message *message) {
	struct assessment *assessment = &replica->assessment;

	if (message->type == RAFT_VOTE) {
		assessment->transferred = message->flags & RAFT_FLAG_TRANSFER;
	} else if (message->type == RAFT_TIMEOUT_NOW && replica->node->stalled && !replica->node->stopping) {
		assessment->failovers += message->term != assessment->stalled_term;
		assessment->stalled_term = message->term;
	}
}

/* ---- On the leader ----------------------------------------------------------------------------------------------- */

static bool is_reachable(const struct node *node, const struct raft_peer *progress, const struct health_peer *peer) {
	return progress->contact > (peer ? peer->down_at : 0) &&
	       node->clocks.mono - progress->contact <= node->config.timing.election_max;
}

static enum quorum_condition assess_log(const struct replica *replica, uint16_t position, uint32_t id,
					const struct raft_peer *progress) {
	const struct assessed_member *member = &replica->assessment.members[position];

	if (progress->snapshot)
		return QUORUM_SNAPSHOT;
	if (progress->match >= replica->status.last)
		return QUORUM_OK;
	if (member->node != id)
		return QUORUM_CATCHING_UP;
	if (progress->match < member->goal &&
	    replica->node->clocks.mono - member->goal_since > health_time_limit(replica->node))
		return QUORUM_LAGGING;
	return member->last_round == QUORUM_UNKNOWN ? QUORUM_CATCHING_UP : (enum quorum_condition)member->last_round;
}

static enum quorum_condition assess_member(const struct replica *replica, uint16_t position, uint32_t id) {
	const struct node *node = replica->node;
	const struct health_peer *peer = health_find_peer(node, id);
	bool heard = health_hears(node, peer);
	enum quorum_condition log;
	struct raft_peer progress;

	if (!raft_get_peer(replica->raft, id, &progress))
		return node_get_condition(node);
	if (heard && peer->condition == QUORUM_DISK_STALLED)
		return QUORUM_DISK_STALLED;
	/* A member answers a new leader only after it has stored the term. */
	if (heard && progress.contact == 0 && node->clocks.mono - replica->assessment.began <= health_time_limit(node))
		return QUORUM_CATCHING_UP;
	if (!is_reachable(node, &progress, peer))
		return QUORUM_UNREACHABLE;

	log = assess_log(replica, position, id, &progress);
	if (log == QUORUM_SNAPSHOT || log == QUORUM_LAGGING)
		return log;
	if (heard)
		return peer->condition == QUORUM_OK ? log : (enum quorum_condition)peer->condition;
	return QUORUM_DISCONNECTED; /* Raft messages arrive, but no reports */
}

static void time_round(struct replica *replica, struct assessed_member *member) {
	const struct node *node = replica->node;
	raft_usec now = node->clocks.mono;
	struct raft_peer progress;

	if (!raft_get_peer(replica->raft, member->node, &progress))
		return;
	if (progress.snapshot || !is_reachable(node, &progress, health_find_peer(node, member->node))) {
		member->goal = 0;
		member->last_round = QUORUM_UNKNOWN;
	} else if (progress.match >= replica->status.last) {
		member->goal = 0;
		member->last_round = QUORUM_OK;
		member->current_at = now;
	} else if (progress.match >= member->goal) {
		if (member->goal > 0) {
			member->last_round =
				now - member->goal_since <= health_time_limit(node) ? QUORUM_OK : QUORUM_LAGGING;
			member->current_at = member->goal_since;
		}
		member->goal = replica->status.last;
		member->goal_since = now;
	}
}

bool assessment_advance(struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	bool changed = false;

	for (uint16_t i = 0; replica->leading && i < members->n; i++) {
		struct assessed_member *member = &replica->assessment.members[i];
		uint32_t id = is_assessed(replica, &members->members[i]) ? members->members[i].node : 0;
		enum quorum_condition condition;

		if (member->node != id)
			*member = (struct assessed_member){.node = id};
		if (id == 0)
			continue;
		time_round(replica, member);
		condition = assess_member(replica, i, id);
		/* Every member catches up after an election. Its previous verdict stands until the round has ended. */
		if (condition == QUORUM_CATCHING_UP &&
		    (member->verdict == QUORUM_UNKNOWN || member->verdict == QUORUM_OK))
			continue;
		changed = changed || condition != member->verdict;
		member->verdict = (uint8_t)condition;
	}
	return changed;
}

uint8_t assessment_get_verdict(const struct replica *replica, uint32_t member) {
	for (size_t i = 0; replica->leading && i < RAFT_MEMBERS_MAX; i++)
		if (replica->assessment.members[i].node == member)
			return replica->assessment.members[i].verdict;
	return QUORUM_UNKNOWN;
}

/* Only the links between members that this node hears are judged. */
static uint16_t find_unheard(const struct node *node, const struct quorum *quorum, uint32_t id) {
	const struct health_peer *peer = health_find_peer(node, id);
	uint16_t unheard = 0;

	for (uint16_t i = 0; health_hears(node, peer) && i < quorum->n; i++) {
		uint32_t other = quorum->members[i].node;

		if (other != id && health_hears(node, health_find_peer(node, other)) && !health_lists(peer, other))
			unheard |= (uint16_t)(1u << i);
	}
	return unheard;
}

/* The caller compares the result with its own clock, which may run faster than this node's. */
static uint32_t find_confirmed_ms(const struct replica *replica, uint16_t position, uint32_t id) {
	const struct assessed_member *member = &replica->assessment.members[position];
	uint32_t drift_ppm = raft_members(replica->raft, NULL)->drift_ppm;
	const struct node *node = replica->node;
	const struct health_peer *peer = health_find_peer(node, id);
	struct raft_peer progress = {0};
	raft_usec at, ms;

	if (!raft_get_peer(replica->raft, id, &progress))
		at = node->health.written_at;
	else if (peer && peer->confirmed_at < progress.contact)
		at = peer->confirmed_at;
	else
		at = progress.contact;
	/* A voter that is behind has shown only that it could store the log of an earlier time. */
	if (id != node->id && progress.match < replica->status.last && member->current_at < at)
		at = member->current_at;
	ms = (node->clocks.mono - at + 999) / 1000;
	ms = (ms * (PPM + drift_ppm) + PPM - drift_ppm - 1) / (PPM - drift_ppm);
	return at > 0 && ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

static uint32_t find_slow_write_ms(const struct node *node, uint32_t id) {
	const struct health_peer *peer = health_find_peer(node, id);

	if (id == node->id && node->health.speed.slow)
		return (uint32_t)(disk_speed_write_time(&node->health.speed) / 1000);
	return health_hears(node, peer) && peer->slow ? (uint32_t)(peer->write_time / 1000) : 0;
}

bool node_get_quorum(const struct node *node, uint32_t group, struct quorum *ret) {
	const struct replica *replica = node_find_replica(node, group);
	const struct raft_configuration *members;

	if (!replica || !replica->leading)
		return false;
	members = raft_members(replica->raft, NULL);
	*ret = (struct quorum){.leader = node->id};
	for (uint16_t i = 0; i < members->n; i++) {
		const struct raft_member *member = &members->members[i];

		if (is_assessed(replica, member))
			ret->members[ret->n++] =
				(struct quorum_member){.node = member->node,
						       .roles = member->roles,
						       .condition = (uint8_t)assess_member(replica, i, member->node),
						       .confirmed_ms = find_confirmed_ms(replica, i, member->node),
						       .slow_write_ms = find_slow_write_ms(node, member->node),
						       .takeover = leadership_get_takeover(replica, i),
						       .missing_clients = client_load_find_missing(node, member->node)};
	}
	for (uint16_t i = 0; i < ret->n; i++)
		ret->members[i].unheard = find_unheard(node, ret, ret->members[i].node);
	return true;
}

static Client__Quorum *pack_quorum(struct turn *turn, uint32_t group, const struct quorum *quorum) {
	Client__Quorum *out = turn_alloc(turn, sizeof *out);
	Client__QuorumMember *rows = turn_alloc(turn, quorum->n * sizeof *rows);

	client__quorum__init(out);
	out->group = group;
	out->members = turn_alloc(turn, quorum->n * sizeof *out->members);
	for (uint16_t i = 0; i < quorum->n; i++) {
		const struct quorum_member *member = &quorum->members[i];

		client__quorum_member__init(&rows[i]);
		rows[i].node = member->node;
		rows[i].roles = member->roles;
		rows[i].condition = member->condition;
		rows[i].unheard = member->unheard;
		rows[i].confirmed_ms = member->confirmed_ms;
		rows[i].slow_write_ms = member->slow_write_ms;
		rows[i].takeover = member->takeover;
		rows[i].missing_clients = member->missing_clients;
		out->members[out->n_members++] = &rows[i];
	}
	return out;
}

void assessment_fill_status(struct node *node, Client__NodeStatus *status) {
	struct quorum quorum;

	status->condition = node_get_condition(node);
	status->quorums = turn_alloc(&node->turn, node->n_replicas * sizeof *status->quorums);
	for (size_t i = 0; i < node->n_replicas; i++)
		if (node_get_quorum(node, node->replicas[i]->group, &quorum))
			status->quorums[status->n_quorums++] =
				pack_quorum(&node->turn, node->replicas[i]->group, &quorum);
}

/* ---- On any member ----------------------------------------------------------------------------------------------- */

void assessment_hear_verdict(struct replica *replica, uint32_t from, uint8_t verdict) {
	if (verdict != QUORUM_UNKNOWN && from == replica->status.leader)
		replica->assessment.verdict = verdict;
}

static enum quorum_condition find_leaders_verdict(const struct replica *replica) {
	if (replica->status.installing)
		return QUORUM_SNAPSHOT;
	if (replica->assessment.verdict == QUORUM_UNKNOWN)
		return QUORUM_CATCHING_UP;
	return (enum quorum_condition)replica->assessment.verdict;
}

static enum quorum_condition find_own_verdict(const struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	/* A group that has just been added serves no slot before its first leader has reached the members. */
	if (!members || !is_voter(configuration_find(members, replica->node->id)) ||
	    (replica->status.leader == 0 && replica->status.last <= 1))
		return QUORUM_OK;
	return find_leaders_verdict(replica);
}

enum quorum_condition node_get_verdict(const struct node *node) {
	enum quorum_condition condition = node_get_condition(node);

	for (size_t i = 0; condition == QUORUM_OK && i < node->n_replicas; i++)
		condition = find_own_verdict(node->replicas[i]);
	return condition;
}

/* `at` is on the boot clock; 0 means never. */
static bool is_recent(const struct node *node, raft_usec at) {
	return at > 0 && node->clocks.boot - at <= health_time_limit(node);
}

static enum quorum_condition find_learner_verdict(const struct replica *replica) {
	const struct node *node = replica->node;

	if (replica->status.installing)
		return QUORUM_SNAPSHOT;
	/* A learner never campaigns, so it keeps the ID and the verdict of a leader that it no longer hears. */
	if (!is_recent(node, replica->contact) || health_is_cut_off_from(node, replica->status.leader))
		return QUORUM_DISCONNECTED;
	if (replica->group == NODE_GROUP_MEMBERS)
		return find_leaders_verdict(replica);
	/* The other leaders do not assess learners, but their heartbeats contain their applied index. */
	return is_recent(node, replica->bystander.current_at) ? QUORUM_OK : QUORUM_CATCHING_UP;
}

enum quorum_condition node_get_learner_verdict(const struct node *node) {
	enum quorum_condition condition = node_get_verdict(node);

	for (size_t i = 0; condition == QUORUM_OK && i < node->n_replicas; i++)
		condition = find_learner_verdict(node->replicas[i]);
	return condition;
}
