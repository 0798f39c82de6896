/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/swap_back.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/swap.h"
#include "lockd/node/replica.h"

#include <assert.h>

/* ---- On every member --------------------------------------------------------------------------------------------- */

static bool has_run_out(const struct node *node, const struct swap_back_timer *timer) {
	assert(timer->displaced ? timer->factor > 0 : timer->healthy_since == 0);
	assert(timer->factor <= SWAP_BACK_DELAY_FACTOR_MAX);
	return timer->healthy_since > 0 &&
	       node->clocks.mono - timer->healthy_since >= timer->factor * node->config.spare_after;
}

/* Only the leader has a verdict on the member's log. */
static raft_usec find_healthy_since(const struct node *node, const struct swap_back_timer *timer) {
	const struct health_peer *peer = health_find_peer(node, timer->node);
	uint8_t verdict = assessment_get_verdict(node->replicas[0], timer->node);

	if (!health_hears(node, peer) || peer->condition != QUORUM_OK ||
	    (verdict != QUORUM_OK && verdict != QUORUM_UNKNOWN))
		return 0;
	return timer->healthy_since >= peer->heard_since ? timer->healthy_since : node->clocks.mono;
}

static void update_timer(const struct node *node, const struct raft_member *member, struct swap_back_timer *timer) {
	bool displaced = member->tag == CONFIGURATION_REPLACED;
	raft_usec now = node->clocks.mono;

	if (displaced && !timer->displaced) {
		if (timer->factor == 0 ||
		    now - timer->displaced_at >= SWAP_BACK_DELAY_FACTOR_MAX * node->config.spare_after)
			timer->factor = 1;
		else if (timer->factor < SWAP_BACK_DELAY_FACTOR_MAX)
			timer->factor *= 2;
	}
	timer->displaced = displaced;
	if (displaced)
		timer->displaced_at = now;
	timer->healthy_since = displaced ? find_healthy_since(node, timer) : 0;
}

bool swap_back_watch(struct swap_back *swap_back, const struct node *node) {
	const struct raft_configuration *members = raft_members(node->replicas[0]->raft, NULL);
	struct swap_back before = *swap_back;
	bool due = false;

	swap_back->n_timers = members->n;
	for (uint16_t i = 0; i < members->n; i++) {
		struct swap_back_timer *timer = &swap_back->timers[i];

		*timer = (struct swap_back_timer){.node = members->members[i].node};
		for (size_t j = 0; j < before.n_timers; j++)
			if (before.timers[j].node == timer->node)
				*timer = before.timers[j];
		update_timer(node, &members->members[i], timer);
		due = due || has_run_out(node, timer);
	}
	return due;
}

/* ---- On the leader ----------------------------------------------------------------------------------------------- */

/* The failure tolerance cannot fall if all future voters are healthy, and the incoming one is connected to them and
 * has the log of every group. */
static bool is_safe(const struct replica *replica, const struct raft_member *substitute, uint32_t displaced) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	const struct health_peer *peer = health_find_peer(replica->node, displaced);

	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		bool will_vote =
			member->node == displaced || (member != substitute && (member->roles & RAFT_ROLE_VOTER));

		if (will_vote && !swap_is_healthy(replica, member->node))
			return false;
	}
	return health_hears(replica->node, peer) && peer->caught_up && !health_misses_a_voter(replica->node, displaced);
}

void swap_back_advance(const struct swap_back *swap_back, struct replica *replica) {
	const struct raft_configuration *members = raft_members(replica->raft, NULL);
	struct node *node = replica->node;

	assert(replica->leading && replica->group == NODE_GROUP_MEMBERS && !raft_configuration_is_joint(members));
	for (const struct raft_member *member = members->members; member < members->members + members->n; member++) {
		const struct raft_member *displaced = swap_find_displaced(members, member);
		uint32_t substitute = member->node;

		for (size_t i = 0; displaced && i < swap_back->n_timers; i++) {
			const struct swap_back_timer *timer = &swap_back->timers[i];

			if (timer->node != displaced->node || !has_run_out(node, timer) ||
			    !is_safe(replica, member, timer->node))
				continue;
			if (swap_propose(replica, substitute, timer->node, SWAP_BACK))
				TURN_TRACE(&node->turn, replica->group,
					   "event=restoring-voter voter=%u spare=%u healthy_ms=%llu", timer->node,
					   substitute,
					   (unsigned long long)(node->clocks.mono - timer->healthy_since) / 1000);
			return;
		}
	}
}
