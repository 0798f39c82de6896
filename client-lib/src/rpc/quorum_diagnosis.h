/* SPDX-License-Identifier: Apache-2.0 */
/* Explains a missing leader by the number of voters that the client can reach, directly or through a proxy. */
#ifndef CLIENT_LIB_RPC_QUORUM_DIAGNOSIS_H
#define CLIENT_LIB_RPC_QUORUM_DIAGNOSIS_H

#include "api/client.pb-c.h"
#include "api/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct lockd__group;

/* The voters of a group, as last reported by a node during the search for a leader. */
struct lockd__voters {
	uint32_t nodes[LIMIT_NODES_MAX];
	size_t n; /* 0: unknown */
};

void lockd__quorum_note_voters(struct lockd__voters *voters, const Client__NodeStatus *status);

/* If the group has no leader and at most half of its voters are reachable, writes the cause and the remedy and returns
 * true. Requires the client's mutex. */
bool lockd__quorum_describe_loss(const struct lockd__group *group, char *text, size_t n);

#endif
