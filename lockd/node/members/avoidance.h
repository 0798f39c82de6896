/* SPDX-License-Identifier: Apache-2.0 */
/* How long the other nodes keep the leadership away from this one because of its disk (ADR 41).
 *
 * A disk may be slow, or stall, only under the load of a leader, so good writes as a follower do not prove a repair.
 * The period of avoidance therefore doubles each time that the disk fails this node as a leader. Each node keeps its own
 * record in memory, and its health reports say whether it is avoided. */
#ifndef LOCKD_NODE_MEMBERS_AVOIDANCE_H
#define LOCKD_NODE_MEMBERS_AVOIDANCE_H

#include "lockd/node/node.h"

/* Times are on this node's monotonic clock. */
struct avoidance {
	uint32_t failures;    /* as a leader; the count stops at the longest period */
	raft_usec counted_at; /* the count last grew */
	raft_usec failed_at;  /* the start of the latest failure; 0: it is over */
	raft_usec until;      /* the end of the avoidance, and no earlier than the latest failure */
};

/* Call after disk_speed_advance(). */
void avoidance_advance(struct node *node);
/* This node hands over a group because its disk stalls. */
void avoidance_note_stall(struct node *node);

/* Whether the member is avoided. It may be this node. */
bool avoidance_applies(const struct node *node, uint32_t member);
/* Whether this leader has been slow for a whole period, after which an avoided successor is worth another try. */
bool avoidance_is_overridden(const struct node *node);

#endif
