/* SPDX-License-Identifier: Apache-2.0 */
/* Creates the node's replicas of the Raft groups. The bootstrap entry gives the initial number of groups, and the shard
 * controller can add more. Every node hosts every group. Each group has its own leader, log and members. Only group 1
 * accepts membership changes, and the other groups follow it (membership.h). */
#ifndef LOCKD_NODE_BOOT_GROUPS_H
#define LOCKD_NODE_BOOT_GROUPS_H

#include "lockd/node/node.h"

struct replica;

/* Returns the node's replica of the group, and creates it if necessary. */
struct replica *groups_make(struct node *node, uint32_t group);
/* Like groups_make(), during bootstrap: also starts the uninitialised replica. */
struct replica *groups_begin(struct node *node, uint32_t group);
/* Frees all replicas except the first, after the node has turned out to be uninitialised. */
void groups_forget(struct node *node);
/* Called after the store has been loaded. Creates the replicas that the store lacks. Returns 0, or -EBADMSG or -ENOTSUP
 * with a message in node->error if the store contains a group that its cluster cannot have. */
int groups_check(struct node *node);
/* Whether the group serves requests. An added group does so only after it has received its copy of the access rules. */
bool groups_serves(const struct replica *replica);

#endif
