/* SPDX-License-Identifier: Apache-2.0 */
/* The failure tolerance of a group, from its leader's report. If the leader runs an older release, the report is
 * estimated from the status of the nodes. */
#include "client-lib/src/read/quorum.h"

#include <assert.h>
#include <lockd/admin.h>
#include <lockd/groups.h>
#include <string.h>

/* In an estimate, a member is caught up if it lacks at most this many entries. */
enum { ESTIMATE_LAG_ENTRIES_MAX = 1000 };

static_assert((int)LOCKD_QUORUM_MEMBERS_MAX == (int)QUORUM_MEMBERS_MAX, "the public struct holds a whole report");
static_assert((int)LOCKD_CONDITION_OK == (int)QUORUM_OK && (int)LOCKD_CONDITION_INELIGIBLE == (int)QUORUM_INELIGIBLE,
	      "conditions are passed on unchanged");

void lockd__node_health_fill(struct lockd__pool *pool, const Client__NodeStatus *status,
			     struct lockd__node_health *ret) {
	ret->condition = (enum quorum_condition)status->condition;
	ret->groups = lockd__pool_alloc(pool, status->n_quorums * sizeof *ret->groups + 1);
	ret->n_groups = ret->groups ? status->n_quorums : 0;
	for (size_t i = 0; i < ret->n_groups; i++) {
		const Client__Quorum *report = status->quorums[i];
		struct quorum *quorum = &ret->groups[i].quorum;

		ret->groups[i] = (struct lockd__led_group){.group = report->group, .quorum.leader = status->node};
		while (quorum->n < report->n_members && quorum->n < QUORUM_MEMBERS_MAX) {
			const Client__QuorumMember *member = report->members[quorum->n];

			quorum->members[quorum->n++] =
				(struct quorum_member){.node = member->node,
						       .roles = (uint8_t)member->roles,
						       .condition = (uint8_t)member->condition,
						       .unheard = (uint16_t)member->unheard,
						       .confirmed_ms = member->confirmed_ms,
						       .slow_write_ms = member->slow_write_ms,
						       .takeover = member->takeover,
						       .missing_clients = member->missing_clients};
		}
	}
}

static bool get_replica(const struct lockd_node_list *list, size_t row, uint32_t group, struct lockd_group *ret) {
	const struct lockd_node_info *node = &list->nodes[row];

	*ret = (struct lockd_group){.size = sizeof *ret, .leader = node->leader, .term = node->term};
	return node->status == LOCKD_OK && (group == 1 || lockd_node_group(list, row, group - 2, ret) == LOCKD_OK);
}

/* Returns the row of the leader with the highest term, or list->n if there is none. */
static size_t find_leader(const struct lockd_node_list *list, uint32_t group, struct lockd_group *ret) {
	size_t found = list->n;
	struct lockd_group replica;

	for (size_t row = 0; row < list->n; row++) {
		if (!get_replica(list, row, group, &replica) || replica.leader == 0 ||
		    replica.leader != list->nodes[row].node || (found < list->n && replica.term <= ret->term))
			continue;
		found = row;
		*ret = replica;
	}
	return found;
}

/* Returns the row in which an initialised member has responded, or list->n. */
static size_t find_member(const struct lockd_node_list *list, uint32_t id) {
	size_t row = 0;

	while (row < list->n &&
	       (list->nodes[row].node != id || list->nodes[row].status != LOCKD_OK || list->nodes[row].n_peers == 0))
		row++;
	return row;
}

static enum quorum_condition estimate_own_condition(const struct lockd_node_list *list, size_t row) {
	if (lockd__node_health_of(list, row)->condition != QUORUM_UNKNOWN)
		return lockd__node_health_of(list, row)->condition;
	if (list->nodes[row].disk_full)
		return QUORUM_DISK_FULL;
	return list->nodes[row].fit ? QUORUM_OK : QUORUM_INELIGIBLE;
}

/* For group 1, whose leader reports the progress of each member. `row` is that of the member, or list->n. */
static enum quorum_condition estimate_by_progress(const struct lockd_node_list *list, size_t row,
						  const struct lockd_node_info *leader,
						  const struct lockd_peer_info *peer) {
	if (peer->contact_ms < 0 || peer->contact_ms > leader->election_ms_max)
		return QUORUM_UNREACHABLE;
	if (peer->snapshot)
		return QUORUM_SNAPSHOT;
	/* The leader takes a while to notice a member that has just stopped, so the member must respond itself. */
	if (row == list->n)
		return QUORUM_UNREACHABLE;
	if (!peer->caught_up && (peer->match == 0 || peer->match + ESTIMATE_LAG_ENTRIES_MAX < leader->commit))
		return QUORUM_CATCHING_UP;
	return estimate_own_condition(list, row);
}

static enum quorum_condition estimate_by_log(const struct lockd_node_list *list, size_t row,
					     const struct lockd_group *leader, const struct lockd_group *replica) {
	if (replica->leader != leader->leader)
		return QUORUM_UNREACHABLE;
	if (replica->log_last + 1 < leader->log_first)
		return QUORUM_SNAPSHOT;
	if (replica->log_last + ESTIMATE_LAG_ENTRIES_MAX < leader->commit)
		return QUORUM_CATCHING_UP;
	return estimate_own_condition(list, row);
}

/* The voters of another group than 1 are not reported. A member that does not respond is assumed to be one of them,
 * which can only lower the tolerance. */
static void estimate(const struct lockd_node_list *list, size_t leader_row, uint32_t group,
		     const struct lockd_group *led, struct quorum *ret) {
	const struct lockd_node_info *leader = &list->nodes[leader_row];

	*ret = (struct quorum){.leader = leader->node};
	for (size_t i = 0; i < leader->n_peers && i < QUORUM_MEMBERS_MAX; i++) {
		const struct lockd_peer_info *peer = &leader->peers[i];
		size_t row = find_member(list, peer->node);
		enum quorum_condition condition = QUORUM_UNREACHABLE;
		struct lockd_group replica;

		if (group > 1 && !(peer->roles & (LOCKD_ROLE_VOTER | LOCKD_ROLE_OUTGOING)))
			continue;
		if (peer->node == leader->node) {
			condition = estimate_own_condition(list, leader_row);
		} else if (group == 1) {
			condition = estimate_by_progress(list, row, leader, peer);
		} else if (row < list->n && get_replica(list, row, group, &replica)) {
			if (strcmp(replica.role, "bystander") == 0)
				continue;
			condition = estimate_by_log(list, row, led, &replica);
		}
		ret->members[ret->n++] = (struct quorum_member){
			.node = peer->node, .roles = (uint8_t)peer->roles, .condition = (uint8_t)condition};
	}
}

static enum lockd_status get_quorum(const struct lockd_node_list *list, uint32_t group, struct quorum *ret,
				    int *ret_estimated) {
	const struct lockd__node_health *health;
	struct lockd_group led = {0};
	size_t row;

	if (!list || group == 0)
		return LOCKD_MISUSE;
	row = find_leader(list, group, &led);
	if (row == list->n)
		return LOCKD_NOT_FOUND;
	health = lockd__node_health_of(list, row);
	*ret_estimated = 0;
	for (size_t i = 0; i < health->n_groups; i++) {
		if (health->groups[i].group == group) {
			*ret = health->groups[i].quorum;
			return LOCKD_OK;
		}
	}
	*ret_estimated = 1;
	estimate(list, row, group, &led, ret);
	return LOCKD_OK;
}

enum lockd_status lockd_group_quorum(const struct lockd_node_list *list, uint32_t group, struct lockd_quorum *ret) {
	struct lockd_quorum result = {0};
	struct quorum quorum;
	enum lockd_status status;

	if (!ret || ret->size < sizeof ret->size)
		return LOCKD_MISUSE;
	status = get_quorum(list, group, &quorum, &result.estimated);
	if (status != LOCKD_OK)
		return status;
	result.size = ret->size;
	result.tolerance = quorum_tolerance(&quorum);
	/* An estimate errs on the low side, and the group does have a leader. */
	if (result.estimated && result.tolerance < 0)
		result.tolerance = 0;
	result.n_members = quorum.n;
	for (uint16_t i = 0; i < quorum.n; i++) {
		struct lockd_quorum_member *member = &result.members[i];

		member->node = quorum.members[i].node;
		member->roles = quorum.members[i].roles;
		member->condition = (enum lockd_condition)quorum_get_condition(&quorum, i, &member->peer);
		member->confirmed_ms = quorum.members[i].confirmed_ms;
		result.slow_write_ms[i] = quorum.members[i].slow_write_ms;
		result.takeover[i] = (enum lockd_takeover)quorum.members[i].takeover;
		result.missing_clients[i] = quorum.members[i].missing_clients;
	}
	memcpy(ret, &result, result.size < sizeof result ? result.size : sizeof result);
	return LOCKD_OK;
}

int lockd_group_can_stop(const struct lockd_node_list *list, uint32_t group, uint32_t node, uint32_t within_ms) {
	struct quorum quorum;
	int estimated;

	return get_quorum(list, group, &quorum, &estimated) == LOCKD_OK && quorum_can_stop(&quorum, node, within_ms);
}

const char *lockd_condition_name(enum lockd_condition condition) {
	return quorum_condition_name((enum quorum_condition)condition);
}
