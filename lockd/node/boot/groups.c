/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/boot/groups.h"

#include "lockd/node/base/configuration.h"
#include "lockd/node/boot/boot.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <errno.h>

struct replica *groups_make(struct node *node, uint32_t group) {
	struct replica *replica = node_find_replica(node, group);
	size_t at = node->n_replicas;

	if (replica)
		return replica;
	assert(node->n_replicas < LIMIT_GROUPS_MAX);
	replica = replica_new(node, group);
	for (; at > 0 && node->replicas[at - 1]->group > group; at--)
		node->replicas[at] = node->replicas[at - 1];
	node->replicas[at] = replica;
	node->n_replicas++;
	return replica;
}

struct replica *groups_begin(struct node *node, uint32_t group) {
	struct replica *replica = groups_make(node, group);
	int r = boot_start(replica);

	assert(r == 0);
	replica->created = node->clocks.mono;
	return replica;
}

void groups_forget(struct node *node) {
	while (node->n_replicas > 1)
		(void)replica_free(node->replicas[--node->n_replicas]);
}

int groups_check(struct node *node) {
	struct node_bytes founding = replica_get_founding(node_find_replica(node, NODE_GROUP_MEMBERS));
	uint32_t groups = founding.n > 0 ? configuration_count_groups(node, founding) : 0;
	uint32_t last = node->replicas[node->n_replicas - 1]->group;

	/* An invalid entry is reported later, when the log is checked. */
	if (groups == 0)
		groups = 1;
	if (founding.n == 0 && last > NODE_GROUP_MEMBERS) {
		(void)snprintf(node->error, sizeof node->error, "group %u has a log, but group 1 has none", last);
		return -EBADMSG;
	}
	/* The entry that added a group may be in the part of the log that is not applied yet. */
	for (uint32_t group = 1;
	     group <= groups || group <= last || state_get_added(node->replicas[0]->state, group).n > 0; group++)
		(void)groups_make(node, group);
	if (founding.n > 0)
		node->map.dealt = configuration_count_dealt(node, founding);
	return 0;
}

bool groups_serves(const struct replica *replica) {
	return replica->group <= replica->node->map.dealt || state_get_moves(replica->state)->done > 0;
}
