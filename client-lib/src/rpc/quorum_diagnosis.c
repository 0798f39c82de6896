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

bool lockd__quorum_describe_loss(const struct lockd__group *group, char *text, size_t n) {
	const struct lockd__voters *voters = &group->leader.voters;
	char missing[LIMIT_NODES_MAX * sizeof ", 4294967295"] = "", where[sizeof " in group 4294967295"] = "";
	size_t up = 0, used = 0;

	/* A voter that is still being connected for the first time may well be up. */
	if (group->leader.node != 0 || voters->n == 0 ||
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
	if (group->number != LOCKD__GROUP_MEMBERS)
		(void)snprintf(where, sizeof where, " in group %u", group->number);
	(void)snprintf(text, n, "no quorum%s: %zu of %zu voters %s up; start or reconnect node%s %s", where, up,
		       voters->n, up == 1 ? "is" : "are", voters->n - up == 1 ? "" : "s", missing);
	return true;
}
