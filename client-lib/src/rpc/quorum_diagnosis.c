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
	const struct lockd_client *client = group->client;

	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && e->greeted && e->leaders[group->number - 1] != 0)
			return e->leaders[group->number - 1];
	return 0;
}

const struct lockd__endpoint *lockd__quorum_find_unreached_leader(const struct lockd__group *group) {
	uint32_t node = group->leader.node == 0 ? lockd__quorum_find_named_leader(group) : 0;
	const struct lockd__endpoint *endpoint = node ? lockd__endpoint_of_node(group->client, node) : NULL;

	return endpoint && !endpoint->greeted ? endpoint : NULL;
}

bool lockd__quorum_describe_loss(const struct lockd__group *group, char *text, size_t n) {
	const struct lockd__voters *voters = &group->leader.voters;
	char missing[LIMIT_NODES_MAX * sizeof ", 4294967295"] = "", where[sizeof " in group 4294967295"] = "";
	const struct lockd__endpoint *leader = lockd__quorum_find_unreached_leader(group);
	size_t up = 0, used = 0;

	if (group->number != LOCKD__GROUP_MEMBERS)
		(void)snprintf(where, sizeof where, " in group %u", group->number);
	/* The client may never have needed the leader of a further group. */
	if (leader && leader->error[0] && (group->number == LOCKD__GROUP_MEMBERS || group->leader.cut_us > 0)) {
		(void)snprintf(text, n, LOCKD__LEADER_UNREACHED "%s: node %u does not answer this client; %s: %s",
			       where, leader->node, leader->address, leader->error);
		return true;
	}
	/* A voter that is still being connected for the first time may well be up. */
	if (group->leader.node != 0 || voters->n == 0 || leader ||
	    !(group->leader.searching || lockd__endpoint_all_tried(group->client)))
		return false;
	/* So is a node that has too many connections. */
	for (size_t i = 0; i < LOCKD__ENDPOINTS_MAX; i++)
		if (group->client->endpoints[i].used && group->client->endpoints[i].full)
			return false;
	for (size_t i = 0; i < voters->n; i++) {
		const struct lockd__endpoint *endpoint = lockd__endpoint_of_node(group->client, voters->nodes[i]);

		if (endpoint && endpoint->greeted && endpoint->founded)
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
