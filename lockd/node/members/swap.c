/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/swap.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/generation.h"
#include "lockd/node/replica.h"

#include <assert.h>

const struct raft_member *swap_find_displaced(const struct raft_configuration *members,
					      const struct raft_member *substitute) {
	const struct raft_member *displaced = configuration_find(members, substitute->counterpart);

	if (!(substitute->roles & RAFT_ROLE_VOTER) || !displaced || displaced->tag != CONFIGURATION_REPLACED)
		return NULL;
	return displaced;
}

/* Group 1 stays in the joint configuration until all other groups have followed it, for which they need a leader. */
bool swap_can_begin(const struct replica *replica) {
	const struct node *node = replica->node;

	if (!members_are_settled(replica) || membership_is_busy(replica) ||
	    raft_configuration_is_joint(raft_members(replica->raft, NULL)))
		return false;
	for (size_t i = 1; i < node->n_replicas; i++)
		if (generation_is_pending(node, node->replicas[i]->group))
			return false;
	return true;
}

bool swap_is_healthy(const struct replica *replica, uint32_t member) {
	return assessment_get_verdict(replica, member) == QUORUM_OK && membership_hears(replica, member);
}

/* A substitute that leaves keeps its counterpart in the joint configuration, for configuration_leave(). */
static void update_pairs(struct raft_configuration *members, struct raft_member *voter, struct raft_member *spare) {
	uint32_t place;

	if (!swap_find_displaced(members, voter))
		voter->counterpart = 0;
	place = voter->counterpart > 0 ? voter->counterpart : voter->node;
	if (spare->tag == CONFIGURATION_SPARE) {
		spare->counterpart = place;
		return;
	}
	/* A displaced voter gets its own place back, and its substitute takes the place that has become free. */
	for (struct raft_member *member = members->members; member < members->members + members->n; member++)
		if (swap_find_displaced(members, member) == spare)
			member->counterpart = place;
}

bool swap_propose(struct replica *replica, uint32_t voter, uint32_t spare, enum swap_reason reason) {
	struct configuration *joint = configuration_from_log(replica->node, members_latest(&replica->members));
	struct raft_configuration *members = &joint->core;
	struct raft_member *outgoing, *incoming;
	int r;

	outgoing = &members->members[configuration_position(members, voter)];
	incoming = &members->members[configuration_position(members, spare)];
	update_pairs(members, outgoing, incoming);
	for (struct raft_member *member = members->members; member < members->members + members->n; member++)
		if (member->roles & RAFT_ROLE_VOTER)
			member->roles |= RAFT_ROLE_VOTER_OUTGOING;
	outgoing->roles = RAFT_ROLE_LEARNER | RAFT_ROLE_VOTER_OUTGOING;
	outgoing->tag = reason == SWAP_BACK ? CONFIGURATION_SPARE : CONFIGURATION_REPLACED;
	incoming->roles = RAFT_ROLE_VOTER;
	incoming->tag = CONFIGURATION_UNMARKED;

	r = membership_propose(replica, joint);
	assert(r != RAFT_E_MISFIT);
	return r == 0;
}

static bool has_same_roles(const struct raft_configuration *from, const struct raft_configuration *to) {
	for (const struct raft_member *member = to->members; member < to->members + to->n; member++) {
		const struct raft_member *before = configuration_find(from, member->node);

		if (!before || before->roles != member->roles || before->tag != member->tag ||
		    before->counterpart != member->counterpart)
			return false;
	}
	return from->n == to->n;
}

void swap_adopt_layout(const struct raft_configuration *from, struct raft_configuration *to) {
	if (has_same_roles(from, to))
		return;
	for (struct raft_member *member = to->members; member < to->members + to->n; member++) {
		if (member->tag == CONFIGURATION_REPLACED)
			member->tag = CONFIGURATION_SPARE;
		if (!swap_find_displaced(from, member) || configuration_find(to, member->counterpart))
			member->counterpart = 0;
	}
}
