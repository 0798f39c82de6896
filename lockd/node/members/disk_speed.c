/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/disk_speed.h"

#include "lockd/node/replica.h"

enum {
	/* One write can complete several saves, and the later ones would look instantaneous. */
	SAMPLE_INTERVAL_US_MIN = 1000,
	/* Below this, the gain is not worth overriding an operator's choice of the leader. */
	SLOW_WRITE_US_MIN = 100 * 1000,
	FASTER_FACTOR = 4,
	/* An idle node needs three probes, or 6 s, to replace its median. A few slow writes must not count. */
	SLOW_AFTER_US = 10 * 1000 * 1000,
};

void disk_speed_note_write(struct disk_speed *speed, raft_usec since, raft_usec now) {
	if (now - speed->sampled_at < SAMPLE_INTERVAL_US_MIN)
		return;
	speed->sampled_at = now;
	speed->samples[speed->next] = now > since ? now - since : 1;
	speed->next = (speed->next + 1) % DISK_SPEED_SAMPLES;
}

raft_usec disk_speed_write_time(const struct disk_speed *speed) {
	raft_usec median = 0;

	for (size_t i = 0; i < DISK_SPEED_SAMPLES; i++) {
		size_t at_least = 0;

		for (size_t j = 0; j < DISK_SPEED_SAMPLES; j++)
			at_least += speed->samples[j] >= speed->samples[i];
		if (at_least > DISK_SPEED_SAMPLES / 2 && speed->samples[i] > median)
			median = speed->samples[i];
	}
	return median;
}

bool disk_speed_is_faster(const struct node *node, uint32_t member) {
	const struct health_peer *peer = health_find_peer(node, member);

	return health_hears(node, peer) && peer->condition == QUORUM_OK && peer->write_time > 0 &&
	       peer->write_time <= disk_speed_write_time(&node->health.speed) / FASTER_FACTOR;
}

static bool is_slower_than_quorum(const struct node *node) {
	const struct raft_configuration *members = raft_members(node->replicas[0]->raft, NULL);
	uint32_t voters = 0, faster = 0;
	bool is_voter = false;

	if (!members || disk_speed_write_time(&node->health.speed) < SLOW_WRITE_US_MIN)
		return false;
	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		if (!(member->roles & RAFT_ROLE_VOTER))
			continue;
		voters++;
		faster += disk_speed_is_faster(node, member->node);
		is_voter = is_voter || member->node == node->id;
	}
	return is_voter && faster > voters / 2;
}

void disk_speed_advance(struct node *node) {
	struct disk_speed *speed = &node->health.speed;
	raft_usec now = node->clocks.mono;
	bool was_slow = speed->slow;

	if (!is_slower_than_quorum(node))
		speed->slower_since = 0;
	else if (speed->slower_since == 0)
		speed->slower_since = now;
	speed->slow = speed->slower_since > 0 && now - speed->slower_since >= SLOW_AFTER_US;
	if (speed->slow != was_slow)
		TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=disk-speed slow=%d write_ms=%llu", speed->slow,
			   (unsigned long long)disk_speed_write_time(speed) / 1000);
}
