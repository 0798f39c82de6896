/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/member_sync.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/members/group_voters.h"
#include "lockd/node/members/membership.h"
#include "lockd/node/replica.h"

/* All groups share the bootstrap entry. */
enum { MEMBER_SYNC_BOOTSTRAP_INDEX = 1 };

void following_refresh(struct replica *replica) {
	const struct configuration *latest;

	if (replica->members.n == 0)
		return;
	latest = configuration_from_log(replica->node, members_latest(&replica->members));
	replica->following.follows = latest->follows > 0 ? latest->follows : MEMBER_SYNC_BOOTSTRAP_INDEX;
	replica->following.copies = latest->copies;
}

/* ---- Groups other than 1 ---- */

/* Returns the configuration that group 1 has, or will have after it leaves joint consensus. Returns NULL if this group
 * already has it. */
static struct configuration *member_sync_target(struct replica *replica) {
	const struct replica *first = node_find_replica(replica->node, NODE_GROUP_MEMBERS);
	const struct members_item *committed;
	struct configuration *target, *joint;
	bool narrows;

	if (first->members.n == 0 || first->members.items[0].index > first->status.commit)
		return NULL;
	committed = members_at(&first->members, first->status.commit);
	/* A newly added group follows an entry before the replication factor has been applied to it. */
	narrows = committed->index == replica->following.follows &&
		  replica->following.copies != first->following.copies &&
		  committed == members_at(&first->members, UINT64_MAX);
	if (committed->index <= replica->following.follows && !narrows)
		return NULL;
	target = turn_alloc(&replica->node->turn, sizeof *target);
	joint = configuration_from_log(replica->node, committed->bytes);
	if (raft_configuration_is_joint(&joint->core))
		configuration_leave(joint, target);
	else
		*target = *joint;
	target->follows = committed->index;
	placement_narrow(&target->core, replica->group, target->copies);
	return target;
}

/* Returns a member whose corrupt store has been replaced in group 1, or NULL. */
static const struct raft_member *member_sync_find_swap(const struct raft_configuration *latest,
						       const struct raft_configuration *target) {
	for (uint16_t i = 0; i < latest->n; i++) {
		const struct raft_member *to = configuration_find(target, latest->members[i].node);

		if (to && memcmp(to->store.bytes, latest->members[i].store.bytes, sizeof to->store.bytes) != 0)
			return to;
	}
	return NULL;
}

void following_advance(struct replica *replica) {
	const struct configuration *target = member_sync_target(replica);
	const struct raft_member *swap;

	if (!target)
		return;
	standby_wake(replica);
	swap = member_sync_find_swap(raft_members(replica->raft, NULL), &target->core);
	if (swap)
		replacement_follow(replica, swap,
				   &target->addresses[configuration_position(&target->core, swap->node)]);
	else
		membership_follow(replica, target);
}

/* ---- Group 1 ---- */

/* A committed configuration is never reverted: the next one follows the same entry or a later one. */
static raft_index member_sync_find_settled(const struct replica *replica) {
	raft_index index;
	const struct raft_configuration *latest = raft_members(replica->raft, &index);

	if (!latest || index > replica->status.commit || raft_configuration_is_joint(latest))
		return 0;
	return replica->following.follows;
}

raft_index following_find(const struct node *node) {
	/* Entries of group 1 that this node has not applied may add further groups. */
	raft_index followed = node->n_replicas > 1 ? state_applied(node->replicas[0]->state) : 0;

	for (size_t i = 1; i < node->n_replicas; i++) {
		raft_index settled = member_sync_find_settled(node->replicas[i]);

		if (settled < followed)
			followed = settled;
	}
	return followed;
}

bool member_sync_have_copies(const struct node *node) {
	for (size_t i = 1; i < node->n_replicas; i++)
		if (node->replicas[i]->following.copies != node->replicas[0]->following.copies ||
		    member_sync_find_settled(node->replicas[i]) == 0)
			return false;
	return true;
}

void following_hear(struct replica *replica, raft_index followed) {
	if (followed > replica->following.reported)
		replica->following.reported = followed;
}

bool following_is_done(const struct replica *replica) {
	raft_index joint;

	if (replica->node->n_replicas == 1 || replica->group != NODE_GROUP_MEMBERS)
		return true;
	(void)raft_members(replica->raft, &joint);
	return replica->following.reported >= joint || following_find(replica->node) >= joint;
}
