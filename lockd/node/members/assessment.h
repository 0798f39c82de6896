/* SPDX-License-Identifier: Apache-2.0 */
/* Which members of a group count towards a quorum (api/quorum.h). The leader decides this from the progress of
 * replication and from the health reports (health.h). It tells each member its *verdict*, because a follower cannot
 * know how far behind it is. */
#ifndef LOCKD_NODE_MEMBERS_ASSESSMENT_H
#define LOCKD_NODE_MEMBERS_ASSESSMENT_H

#include "api/client.pb-c.h"
#include "lockd/node/node.h"

struct replica;

struct assessment {
	/* On the leader. */
	raft_usec began; /* mono; when this node became the leader */
	/* Replication is timed in rounds, as in dissertation §4.2.1. The core's own rounds end after an election
	 * timeout, which is less than a slow disk takes for one sync. */
	struct assessed_member {
		uint32_t node;
		raft_index goal;      /* the current round ends when the member has stored this entry; 0: no round */
		raft_usec goal_since; /* mono */
		raft_usec current_at; /* it has stored every entry that the leader had at this time; 0: unknown */
		uint8_t last_round;   /* QUORUM_OK or QUORUM_LAGGING; QUORUM_UNKNOWN: none has ended */
		uint8_t verdict;      /* at the last check */
	} members[RAFT_MEMBERS_MAX];  /* by position in the latest configuration */

	uint8_t verdict;        /* the latest on this node from any leader; QUORUM_UNKNOWN: none since the start */
	bool transferred;       /* this node's last campaign was requested by the previous leader */
	raft_term stalled_term; /* the last term in which it handed over because of its disk */
	uint64_t failovers;     /* as in struct node_part */
};

/* Called when this node becomes the leader. */
void assessment_begin(struct replica *replica);
/* Called for each Raft message that this replica sends. */
void assessment_note_message(struct replica *replica, const struct raft_message *message);

/* Times the rounds. Returns whether a verdict has changed. */
bool assessment_advance(struct replica *replica);

/* Returns QUORUM_UNKNOWN if this node does not lead the group, or has no verdict on the member yet. */
uint8_t assessment_get_verdict(const struct replica *replica, uint32_t member);
void assessment_hear_verdict(struct replica *replica, uint32_t from, uint8_t verdict);

/* Adds this node's condition, and its reports on the groups that it leads. */
void assessment_fill_status(struct node *node, Client__NodeStatus *status);

#endif
