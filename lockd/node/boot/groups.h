/* SPDX-License-Identifier: Apache-2.0 */
/* Creates the node's replicas of the Raft groups. The bootstrap entry gives the initial number of groups, and the shard
 * controller can add more. Every node hosts every group. Each group has its own leader, log and members. Only group 1
 * accepts membership changes, and the other groups follow it (membership.h). */
#ifndef LOCKD_NODE_BOOT_GROUPS_H
#define LOCKD_NODE_BOOT_GROUPS_H

#include "lockd/node/node.h"

struct replica;

/* The group, made if the node has none of that number. */
struct replica *groups_make(struct node *node, uint32_t group);
/* The same in a cluster that is being founded: a blank one that has started. */
struct replica *groups_begin(struct node *node, uint32_t group);
/* Only the first one stays: the node has turned out to be blank. */
void groups_forget(struct node *node);
/* Everything is restored: makes the groups that the store lacks. 0; -EBADMSG or -ENOTSUP with a sentence in node->error
 * when it holds what its cluster does not have. */
int groups_check(struct node *node);
/* One that was added does not until its copy of the rules has come. */
bool groups_serves(const struct replica *replica);

#endif
