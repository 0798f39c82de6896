/* SPDX-License-Identifier: Apache-2.0 */
/* The failure tolerance of a group, from its leader's report. */
#include "client-lib/src/read/quorum.h"

#include <assert.h>
#include <lockd/admin.h>
#include <lockd/groups.h>
#include <string.h>

static_assert((int)LOCKD_QUORUM_MEMBERS_MAX == (int)QUORUM_MEMBERS_MAX, "the public struct holds a whole report");
static_assert((int)LOCKD_CONDITION_OK == (int)QUORUM_OK &&
		      (int)LOCKD_CONDITION_DATA_MISSING == (int)QUORUM_DATA_MISSING,
	      "conditions are passed on unchanged");

void lockd__node_health_fill(struct lockd__pool *pool, const Client__NodeStatus *status,
			     struct lockd__node_health *ret) {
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
static size_t find_leader(const struct lockd_node_list *list, uint32_t group) {
	size_t found = list->n;
	uint64_t term = 0;
	struct lockd_group replica;

	for (size_t row = 0; row < list->n; row++) {
		if (!get_replica(list, row, group, &replica) || replica.leader == 0 ||
		    replica.leader != list->nodes[row].node || (found < list->n && replica.term <= term))
			continue;
		found = row;
		term = replica.term;
	}
	return found;
}

static enum lockd_status get_quorum(const struct lockd_node_list *list, uint32_t group, struct quorum *ret) {
	const struct lockd__node_health *health;
	size_t row;

	if (!list || group == 0)
		return LOCKD_MISUSE;
	row = find_leader(list, group);
	if (row == list->n)
		return LOCKD_NOT_FOUND;
	health = lockd__node_health_of(list, row);
	for (size_t i = 0; i < health->n_groups; i++) {
		if (health->groups[i].group == group) {
			*ret = health->groups[i].quorum;
			return LOCKD_OK;
		}
	}
	return LOCKD_TOO_OLD;
}

enum lockd_status lockd_group_quorum(const struct lockd_node_list *list, uint32_t group, struct lockd_quorum *ret) {
	struct lockd_quorum result = {0};
	struct quorum quorum;
	enum lockd_status status;

	if (!ret || ret->size < sizeof ret->size)
		return LOCKD_MISUSE;
	status = get_quorum(list, group, &quorum);
	if (status != LOCKD_OK)
		return status;
	result.size = ret->size;
	result.tolerance = quorum_tolerance(&quorum);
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

	return get_quorum(list, group, &quorum) == LOCKD_OK && quorum_can_stop(&quorum, node, within_ms);
}

const char *lockd_condition_name(enum lockd_condition condition) {
	return quorum_condition_name((enum quorum_condition)condition);
}
