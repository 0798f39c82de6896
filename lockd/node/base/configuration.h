/* SPDX-License-Identifier: Apache-2.0 */
/* Configurations: command.Configuration in entries and checkpoint headers, struct raft_configuration for the core, and
 * the addresses that the core does not care for. */
#ifndef LOCKD_NODE_CONFIGURATION_H
#define LOCKD_NODE_CONFIGURATION_H

#include "lockd/node/node.h"

#include <protobuf-c/protobuf-c.h>

struct node;
struct state;

/* The values of raft_member.tag and command.Member.spare. */
enum configuration_tag {
	CONFIGURATION_UNMARKED,
	CONFIGURATION_SPARE,    /* a learner that may replace a dead voter */
	CONFIGURATION_REPLACED, /* a spare that was a voter until another spare replaced it */
};

struct configuration {
	struct raft_configuration core;
	struct node_address addresses[RAFT_MEMBERS_MAX]; /* of core.members, by position; NULL: it gives none */
	raft_index follows; /* in further groups: the entry of the first group whose members these are */
	uint32_t copies;    /* voters of each further group; 0: all (group_voters.h) */
	uint32_t groups, dealt; /* of a founding entry that is being made, as in command.Configuration */
	struct node_bytes predecessors; /* likewise */
};

/* 0; -EBADMSG when the bytes are no valid configuration, -ENOTSUP when they are one of a later machine version than this
 * node knows. */
int configuration_unpack(struct node *node, const void *bytes, size_t n, struct raft_configuration *ret);
/* How many groups the cluster has, if that is its founding entry; 0: it is no valid configuration. */
uint32_t configuration_count_groups(struct node *node, struct node_bytes founding);
/* Among how many of them it divides the slots; 1 at least. */
uint32_t configuration_count_dealt(struct node *node, struct node_bytes founding);
/* Applies an entry without commands. The bootstrap entry sets the token floor and the first access rules. */
void configuration_apply(struct node *node, struct state *state, const struct node_entry *entry);
/* Whether a bootstrap entry has a token floor or rules. */
bool configuration_needs_version_15(struct node *node, struct node_bytes founding);
/* The principal of a bootstrap entry's last rule; empty without rules. Valid until the node next decodes an entry. */
struct node_bytes configuration_get_first_admin(struct node *node, struct node_bytes founding);
/* The cluster IDs that a bootstrap entry records as replaced, one after the other. Valid until the node next decodes a
 * configuration. */
struct node_bytes configuration_get_predecessors(struct node *node, struct node_bytes founding);
/* With addresses, which stand in memory of the turn. */
int configuration_read(struct node *node, struct node_bytes bytes, struct configuration *ret);
/* The same for an entry of the log, which is known to be valid. The result is in memory of the turn. */
struct configuration *configuration_from_log(struct node *node, struct node_bytes bytes);

/* An address as it stands in a message, in memory of the turn; NULL: it is empty. */
const char *configuration_text(struct node *node, ProtobufCBinaryData bytes);

/* In memory of the turn. */
struct node_bytes configuration_pack(struct node *node, const struct configuration *configuration);

/* The member with that id, or NULL. */
const struct raft_member *configuration_find(const struct raft_configuration *configuration, uint32_t node);
/* Whether the node is a member with this very store. */
bool configuration_has_store(const struct raft_configuration *configuration, uint32_t node,
			     const struct node_uuid *store);
/* Its position; -1: it is no member. */
int configuration_position(const struct raft_configuration *configuration, uint32_t node);
/* Appends a member without addresses; there must be room. */
void configuration_add(struct configuration *configuration, const struct raft_member *member);
/* What a joint one becomes. */
void configuration_leave(const struct configuration *joint, struct configuration *ret);
/* How many members have one of these roles. */
uint32_t configuration_count(const struct raft_configuration *configuration, uint8_t roles);

#endif
