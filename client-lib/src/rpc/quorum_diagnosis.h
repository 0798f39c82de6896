/* SPDX-License-Identifier: Apache-2.0 */
/* Explains a missing leader by what the connected nodes report, and by the number of voters that the client can reach,
 * directly or through a proxy. All functions require the client's mutex. */
#ifndef CLIENT_LIB_RPC_QUORUM_DIAGNOSIS_H
#define CLIENT_LIB_RPC_QUORUM_DIAGNOSIS_H

#include "api/client.pb-c.h"
#include "api/limits.h"

#include <stddef.h>
#include <stdint.h>

struct lockd__node;
struct lockd__group;

#define LOCKD__LEADER_UNREACHED "no connection to the leader"

/* The voters of a group, as last reported by a node during the search for a leader. */
struct lockd__voters {
	uint32_t nodes[LIMIT_NODES_MAX];
	size_t n; /* 0: unknown */
};

void lockd__quorum_note_voters(struct lockd__voters *voters, const Client__NodeStatus *status);

/* Returns the leader that any connected node names, or 0. */
uint32_t lockd__quorum_find_named_leader(const struct lockd__group *group);

/* Returns that node if the client lacks a leader only because it is not connected there, or else NULL. */
const struct lockd__node *lockd__quorum_find_unreached_leader(const struct lockd__group *group);

/* If the client cannot reach the named leader, or if none is named and at most half of the voters are reachable, writes
 * the cause and returns true. */
bool lockd__quorum_describe_loss(const struct lockd__group *group, char *text, size_t n);

/* Whether the group has no leader, and at least half of the connected members have a full disk. */
bool lockd__quorum_lacks_space(const struct lockd__group *group);

#endif
