/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/avoidance.h"

#include "lockd/node/replica.h"

#include <assert.h>

enum {
	FIRST_PERIOD_US = 60 * 1000 * 1000,
	FAILURES_MAX = 7, /* a period of 64 minutes */
	/* Counted from the end of the avoidance, because the node has had no chance to fail before. */
	FORGET_AFTER_US = 30 * FIRST_PERIOD_US,
};

static raft_usec get_period(const struct avoidance *avoidance) {
	assert(avoidance->failures <= FAILURES_MAX);
	return (raft_usec)FIRST_PERIOD_US << (avoidance->failures > 0 ? avoidance->failures - 1 : 0);
}

static bool leads_a_group(const struct node *node) {
	for (size_t i = 0; i < node->n_replicas; i++)
		if (node->replicas[i]->leading)
			return true;
	return false;
}

/* A failure counts once, however many groups and attempts the handover takes. From the second failure on, the
 * count grows once per period at most, so that a short series of stalls and elections does not lead to the longest. */
static void note_failure(struct avoidance *avoidance, raft_usec now) {
	if (avoidance->failed_at > 0)
		return;
	avoidance->failed_at = now;
	if (avoidance->failures == FAILURES_MAX ||
	    (avoidance->failures > 1 && now - avoidance->counted_at < get_period(avoidance)))
		return;
	avoidance->failures++;
	avoidance->counted_at = now;
}

static void avoid_for(struct node *node, raft_usec period) {
	struct avoidance *avoidance = &node->health.avoidance;

	/* The successor must know before it takes over, or it would spread another group to this node. */
	if (!avoidance_applies(node, node->id))
		node->health.report_at = node->clocks.mono;
	if (avoidance->until < node->clocks.mono + period)
		avoidance->until = node->clocks.mono + period;
}

void avoidance_advance(struct node *node) {
	struct avoidance *avoidance = &node->health.avoidance;
	raft_usec now = node->clocks.mono;
	bool leads = leads_a_group(node);

	/* A failure that lasts has been counted, and has started an avoidance. */
	assert(avoidance->failed_at == 0 || (avoidance->failures > 0 && avoidance->until >= avoidance->failed_at));
	if (!leads || now > avoidance->until + FIRST_PERIOD_US)
		avoidance->failed_at = 0;
	if (now > avoidance->until + FORGET_AFTER_US)
		avoidance->failures = 0;
	if (!node->health.speed.slow && !node->health.fault)
		return;
	if (leads)
		note_failure(avoidance, now);
	avoid_for(node, get_period(avoidance));
}

/* A single stall is common, and does not override the operator's priorities. */
void avoidance_note_stall(struct node *node) {
	struct avoidance *avoidance = &node->health.avoidance;

	note_failure(avoidance, node->clocks.mono);
	avoid_for(node, avoidance->failures > 1 ? get_period(avoidance) : 0);
}

bool avoidance_applies(const struct node *node, uint32_t member) {
	const struct health_peer *peer = health_find_peer(node, member);

	if (member == node->id)
		return node->clocks.mono < node->health.avoidance.until;
	return peer && peer->avoided;
}

bool avoidance_is_overridden(const struct node *node) {
	const struct avoidance *avoidance = &node->health.avoidance;

	return avoidance->failed_at > 0 && node->clocks.mono - avoidance->failed_at >= get_period(avoidance);
}
