/* SPDX-License-Identifier: Apache-2.0 */
/* The slot map: the group that owns each slot, according to the newest state of any group on this node. A client
 * receives each change before any other message. Otherwise it could apply a renewal or a result to locks that have
 * already moved. */
#ifndef LOCKD_NODE_BASE_SLOT_MAP_H
#define LOCKD_NODE_BASE_SLOT_MAP_H

#include "api/client.pb-c.h"
#include "api/limits.h"

struct node;
struct replica;

struct map {
	uint32_t dealt;   /* number of groups that shared the slots at bootstrap */
	uint32_t edition; /* incremented when a slot moves or a group is added */
	struct slot_map_entry {
		uint32_t group, stay; /* owner and slot generation; both 0 if the slot has never moved */
		uint32_t edition;     /* map edition in which this entry last changed */
	} slots[LIMIT_SLOTS];
};

/* Merges the replica's slot ownership into the map. Call it before replying from the replica's state. */
void map_learn(struct replica *replica);

uint32_t map_find(const struct node *node, uint32_t slot);
/* Like map_find(), but uses only the state of this replica. */
uint32_t slot_map_find_in(const struct replica *replica, uint32_t slot);

/* Adds the changes after `edition` to the reply. The arrays are valid for this event loop iteration. */
void map_fill(struct node *node, uint32_t edition, Client__HelloReply *reply);

#endif
