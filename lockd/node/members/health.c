/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/health.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/replica.h"

#include <string.h>
#include <sys/param.h>

enum {
	/* One save can take several syncs, and a disk that needs 600 ms for each is slow but usable. */
	HEALTH_TIME_LIMIT_US_MIN = 4000 * 1000,
	HEALTH_PROBE_INTERVAL_US = 2000 * 1000,
	HEALTH_TOO_OLD_LOG_INTERVAL_US = 60 * 1000 * 1000,
	HEALTH_SILENCE_US_MIN = 4 * HEALTH_REPORT_INTERVAL_US,
};

raft_usec health_time_limit(const struct node *node) {
	return MAX(HEALTH_TIME_LIMIT_US_MIN, node->config.timing.election_max);
}

static raft_usec silence_limit(const struct node *node) {
	return MAX(HEALTH_SILENCE_US_MIN, node->config.timing.election_max);
}

/* ---- This node --------------------------------------------------------------------------------------------------- */

static bool is_overdue(const struct node *node, raft_usec since) {
	return since > 0 && node->clocks.mono - since > health_time_limit(node);
}

enum quorum_condition node_get_condition(const struct node *node) {
	if (node->stopping)
		return QUORUM_STOPPING;
	if (is_overdue(node, node->health.saving_since) || is_overdue(node, node->health.probing_since))
		return QUORUM_DISK_STALLED;
	if (node->health.fault)
		return (enum quorum_condition)node->health.fault;
	if (node->blocked)
		return QUORUM_DISK_FULL;
	for (size_t i = 1; i < node->n_replicas; i++)
		if (cluster_lease_is_missing(node->replicas[i]))
			return QUORUM_CATCHING_UP;
	return QUORUM_OK;
}

static void note_write(struct node *node, raft_usec since) {
	if (since > 0)
		disk_speed_note_write(&node->health.speed, since, node->clocks.mono);
	node->health.written_at = node->clocks.mono;
	for (size_t i = 0; i < RAFT_MEMBERS_MAX; i++)
		node->health.peers[i].disk_clock = node->health.peers[i].clock;
}

void health_note_saved(struct node *node, raft_usec since) {
	node->health.saving_since = 0;
	note_write(node, since);
}

void health_note_probed(struct node *node) {
	note_write(node, node->health.probing_since);
	node->health.probing_since = 0;
}

/* The installation of a large snapshot is one long save, so only the probes judge the disk during that time. */
static bool is_saving(const struct node *node) {
	bool saving = false;

	for (size_t i = 0; i < node->n_replicas; i++) {
		if (node->replicas[i]->status.installing)
			return false;
		saving = saving || node->replicas[i]->last_seq > node->replicas[i]->saved_seq;
	}
	return saving;
}

static void watch_disk(struct node *node) {
	struct health *health = &node->health;
	raft_usec now = node->clocks.mono;

	if (!is_saving(node))
		health->saving_since = 0;
	else if (health->saving_since == 0)
		health->saving_since = now;

	health->probe = node->config.health_reports && !node->stopping && health->saving_since == 0 &&
			health->probing_since == 0 &&
			now - MAX(health->written_at, node->started) >= HEALTH_PROBE_INTERVAL_US;
	if (health->probe)
		health->probing_since = now;
}

/* ---- Receiving --------------------------------------------------------------------------------------------------- */

const struct health_peer *health_find_peer(const struct node *node, uint32_t id) {
	for (size_t i = 0; id != 0 && i < RAFT_MEMBERS_MAX; i++)
		if (node->health.peers[i].node == id)
			return &node->health.peers[i];
	return NULL;
}

/* Returns NULL for this node, and for an unknown node that is not a member. */
static struct health_peer *get_peer(struct node *node, uint32_t id) {
	struct health_peer *peer = (struct health_peer *)health_find_peer(node, id);

	if (peer || id == node->id || !members_include(node, id))
		return peer;
	for (peer = node->health.peers; members_include(node, peer->node); peer++)
		;
	*peer = (struct health_peer){.node = id};
	return peer;
}

bool health_hears(const struct node *node, const struct health_peer *peer) {
	return peer && peer->heard_at > 0 && node->clocks.mono - peer->heard_at <= silence_limit(node);
}

bool health_lists(const struct health_peer *peer, uint32_t id) {
	for (uint16_t i = 0; i < peer->n_hears; i++)
		if (peer->hears[i] == id)
			return true;
	return false;
}

bool health_is_cut_off_from(const struct node *node, uint32_t id) {
	const struct health_peer *peer = health_find_peer(node, id);

	if (!peer || peer->contact_at == 0)
		return false;
	if (node->clocks.mono - peer->contact_at > silence_limit(node))
		return true;
	if (health_lists(peer, node->id))
		return false;
	/* A member that has just connected has not had the time to hear this node. */
	return peer->heard_at - peer->heard_since > silence_limit(node);
}

bool health_shows_broken_link(const struct node *node, uint32_t a, uint32_t b) {
	const struct health_peer *one = health_find_peer(node, a), *other = health_find_peer(node, b);

	return a != b && health_hears(node, one) && health_hears(node, other) &&
	       !(health_lists(one, b) && health_lists(other, a));
}

bool health_misses_a_voter(const struct node *node, uint32_t id) {
	const struct raft_configuration *members = raft_members(node->replicas[0]->raft, NULL);

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++)
		if ((member->roles & RAFT_ROLE_VOTER) && health_shows_broken_link(node, id, member->node))
			return true;
	return false;
}

void health_note_peer_down(struct node *node, uint32_t id) {
	struct health_peer *peer = get_peer(node, id);

	if (peer)
		*peer = (struct health_peer){.node = id, .down_at = node->clocks.mono, .contact_at = peer->contact_at};
}

/* The link works, although no report has arrived on it yet. The peer may also have been upgraded. */
void health_note_handshake(struct node *node, uint32_t id) {
	struct health_peer *peer = (struct health_peer *)health_find_peer(node, id);

	if (peer)
		peer->contact_at = peer->too_old_at = 0;
}

bool health_admit_version(struct node *node, uint32_t from, uint32_t version) {
	struct health_peer *peer = version < UPGRADE_VERSION_MIN ? get_peer(node, from) : NULL;

	if (peer && (peer->too_old_at == 0 || node->clocks.mono - peer->too_old_at >= HEALTH_TOO_OLD_LOG_INTERVAL_US)) {
		*peer = (struct health_peer){.node = from, .too_old_at = node->clocks.mono};
		TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS,
			   "event=peer-too-old peer=%u version=%u minimum=%d reason=\"%s\"", from, version,
			   UPGRADE_VERSION_MIN,
			   "this node ignores the peer; upgrade lockd on the peer, and restart it");
	}
	return version >= UPGRADE_VERSION_MIN;
}

static void take_report(struct node *node, struct health_peer *peer, const Peer__Health *report) {
	raft_usec now = node->clocks.mono;

	client_load_note_report(node, &peer->load, report->clients, !health_hears(node, peer));
	if (!health_hears(node, peer)) {
		node->health.report_at = now; /* the other members learn of the link without delay */
		peer->heard_since = now;
	}
	peer->heard_at = peer->contact_at = now;
	peer->clock = report->clock_us;
	/* The clocks of both nodes start again after a reboot. */
	if (peer->disk_clock > peer->clock)
		peer->disk_clock = 0;
	peer->confirmed_at = report->confirmed_us <= now ? report->confirmed_us : 0;
	peer->condition = report->condition <= UINT8_MAX ? (uint8_t)report->condition : QUORUM_UNKNOWN;
	peer->write_time = report->write_us;
	peer->caught_up = report->caught_up;
	peer->slow = report->slow;
	peer->avoided = report->avoided;
	peer->n_hears = 0;
	for (size_t i = 0; i < report->n_hears && i < RAFT_MEMBERS_MAX; i++)
		peer->hears[peer->n_hears++] = report->hears[i];
	for (size_t i = 0; i < report->verdicts.len && i < node->n_replicas; i++)
		assessment_hear_verdict(node->replicas[i], peer->node, report->verdicts.data[i]);
}

bool health_recv(struct node *node, uint32_t from, const Peer__Message *in) {
	struct health_peer *peer = node->config.health_reports && in->health ? get_peer(node, from) : NULL;

	if (peer && peer->too_old_at == 0)
		take_report(node, peer, in->health);
	return in->health != NULL;
}

/* ---- Sending ----------------------------------------------------------------------------------------------------- */

static bool is_displaced(const struct node *node) {
	const struct raft_member *own = configuration_find(raft_members(node->replicas[0]->raft, NULL), node->id);

	return own && own->tag == CONFIGURATION_REPLACED;
}

static void send_report(struct node *node, struct health_peer *to) {
	Peer__Message message = PEER__MESSAGE__INIT;
	Peer__Health report = PEER__HEALTH__INIT;
	raft_usec links_clock = to->clock > silence_limit(node) ? to->clock - silence_limit(node) : 0;
	uint8_t verdicts[LIMIT_GROUPS_MAX];
	uint32_t hears[RAFT_MEMBERS_MAX];

	report.condition = node_get_condition(node);
	report.clock_us = node->clocks.mono;
	report.confirmed_us = to->disk_clock < links_clock ? to->disk_clock : links_clock;
	report.write_us = disk_speed_write_time(&node->health.speed);
	report.slow = node->health.speed.slow;
	report.avoided = avoidance_applies(node, node->id);
	report.spares = report.swap_back = true; /* release 0.9.0 reads them */
	report.caught_up = is_displaced(node) && node_get_learner_verdict(node) == QUORUM_OK;
	report.clients = 1 + client_load_count(node);
	report.hears = hears;
	for (size_t i = 0; i < RAFT_MEMBERS_MAX; i++)
		if (health_hears(node, &node->health.peers[i]))
			hears[report.n_hears++] = node->health.peers[i].node;
	for (size_t i = 0; i < node->n_replicas; i++)
		verdicts[i] = assessment_get_verdict(node->replicas[i], to->node);
	report.verdicts = (ProtobufCBinaryData){.len = node->n_replicas, .data = verdicts};
	message.from = node->id;
	message.to = to->node;
	message.health_reports = true;
	message.health = &report;

	turn_send(&node->turn, to->node, turn_pack(&node->turn, &message.base), false);
}

static void send_reports(struct node *node) {
	const struct raft_configuration *members;

	if (node->clocks.mono < node->health.report_at)
		return;
	node->health.report_at = node->clocks.mono + HEALTH_REPORT_INTERVAL_US;
	members = raft_members(node->replicas[0]->raft, NULL);
	for (uint16_t i = 0; members && i < members->n; i++)
		if (members->members[i].node != node->id)
			send_report(node, get_peer(node, members->members[i].node));
}

void health_advance(struct node *node) {
	struct health *health = &node->health;
	raft_usec now = node->clocks.mono;

	watch_disk(node);
	/* A busy node takes many steps per heartbeat interval, and the assessment need not follow each of them. */
	if (now >= health->check_at || node->stopping) {
		enum quorum_condition condition = node_get_condition(node);
		bool changed = condition != health->condition;

		disk_speed_advance(node);
		avoidance_advance(node);
		for (size_t i = 0; i < node->n_replicas; i++)
			changed |= assessment_advance(node->replicas[i]);
		if (changed)
			health->report_at = now;
		health->condition = (uint8_t)condition;
		health->check_at = now + node->config.timing.heartbeat / 2;
	}
	if (node->config.health_reports)
		send_reports(node);
}

void health_get_deadline(const struct node *node, raft_usec *deadline) {
	if (node->config.health_reports && node->health.report_at < *deadline)
		*deadline = node->health.report_at;
}
