/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/quorum_diagnosis.h"

#include "client-lib/src/client.h"

#include <stdio.h>

void lockd__quorum_note_voters(struct lockd__voters *voters, const Client__NodeStatus *status) {
	if (status->n_peers == 0) /* an uninitialised node knows no members */
		return;
	voters->n = 0;
	for (size_t i = 0; i < status->n_peers && voters->n < LIMIT_NODES_MAX; i++)
		if (status->peers[i]->voter)
			voters->nodes[voters->n++] = status->peers[i]->node;
}

uint32_t lockd__quorum_find_named_leader(const struct lockd__group *group) {
	LOCKD__EACH_NODE (node, &group->client->transport)
		if (node->connection && node->leaders[group->number - 1] != 0)
			return node->leaders[group->number - 1];
	return 0;
}

const struct lockd__node *lockd__quorum_find_unreached_leader(const struct lockd__group *group) {
	uint32_t node = group->leader.node == 0 ? lockd__quorum_find_named_leader(group) : 0;
	const struct lockd__node *leader = lockd__node_find(&group->client->transport, node);

	return leader && !leader->connection ? leader : NULL;
}

bool lockd__quorum_lacks_space(const struct lockd__group *group) {
	unsigned full = 0, fit = 0;

	LOCKD__EACH_NODE (node, &group->client->transport) {
		if (!node->connection || node->has_left)
			continue;
		full += node->is_disk_full;
		fit += !node->is_disk_full;
	}
	return group->leader.node == 0 && full > 0 && full >= fit;
}

bool lockd__quorum_describe_loss(const struct lockd__group *group, char *text, size_t n) {
	struct lockd__transport *transport = &group->client->transport;
	const struct lockd__voters *voters = &group->leader.voters;
	char missing[LIMIT_NODES_MAX * sizeof ", 4294967295"] = "", where[sizeof " in group 4294967295"] = "";
	const struct lockd__node *leader = lockd__quorum_find_unreached_leader(group);
	const struct lockd__path *own = leader ? lockd__node_find_path(transport, leader) : NULL;
	size_t up = 0, used = 0;

	if (group->number != LOCKD__GROUP_MEMBERS)
		(void)snprintf(where, sizeof where, " in group %u", group->number);
	/* The client may never have needed the leader of a further group. */
	if (own && own->error[0] && (group->number == LOCKD__GROUP_MEMBERS || group->leader.cut_us > 0)) {
		(void)snprintf(text, n, LOCKD__LEADER_UNREACHED "%s: node %u does not answer this client; %s: %s",
			       where, leader->id, own->address, own->error);
		return true;
	}
	/* A voter that is still being connected for the first time may well be up. */
	if (group->leader.node != 0 || voters->n == 0 || leader ||
	    !(group->leader.searching || lockd__paths_are_tried(transport)))
		return false;
	/* So is a node that has too many connections. */
	LOCKD__EACH_PATH (path, transport)
		if (path->failure == LOCKD__FAILURE_FULL)
			return false;
	for (size_t i = 0; i < voters->n; i++) {
		const struct lockd__node *node = lockd__node_find(transport, voters->nodes[i]);

		if (node && node->connection && node->is_founded)
			up++;
		else
			used += (size_t)snprintf(missing + used, sizeof missing - used, "%s%u", used ? ", " : "",
						 voters->nodes[i]);
	}
	if (up > voters->n / 2)
		return false;
	(void)snprintf(text, n, "no quorum%s: %zu of %zu voters %s up; start or reconnect node%s %s", where, up,
		       voters->n, up == 1 ? "is" : "are", voters->n - up == 1 ? "" : "s", missing);
	return true;
}
