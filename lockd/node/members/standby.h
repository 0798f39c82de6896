/* SPDX-License-Identifier: Apache-2.0 */
/* Standby replicas. A voter of the cluster that does not vote in a group (group_voters.h) is a standby in that group: a
 * learner that receives heartbeats but normally no entries. This is why adding nodes adds capacity.
 *
 * A standby receives entries until it has applied the latest required entry (a change of members, access rules or state
 * machine version, or a step of a move). It also receives them while reads wait on it or the group changes its members
 * or slots, and for a short time afterwards. It catches up like any follower, from the log or a snapshot.
 *
 * Raft and the other groups see only a lagging learner, so the safety of a grant never depends on this module. A
 * learner of the cluster is not a standby and receives all entries. */
#ifndef LOCKD_NODE_MEMBERS_STANDBY_H
#define LOCKD_NODE_MEMBERS_STANDBY_H

#include "api/peer.pb-c.h"
#include "lockd/node/node.h"

struct replica;

/* The leader's record of its standbys. */
struct bystanders {
	raft_index required;   /* latest entry that every member needs; followers track it too */
	raft_usec awake_until; /* mono; until then every standby receives all entries */
	struct standby_peer {
		raft_index applied;    /* as reported by the peer */
		raft_usec awake_until; /* mono */
		raft_usec stats_at;    /* mono; when slot statistics are next due */
	} peers[RAFT_MEMBERS_MAX];     /* by position in the latest configuration */
};

/* This node's own state as a standby. */
struct bystander {
	bool is;
	/* The leader's applied index and the boot clock time of that report (0: never). A follower of a busy log never
	 * reaches the latest report, so it keeps an earlier one as its goal. */
	struct standby_report {
		raft_index applied;
		raft_usec at;
	} latest, goal;
	raft_usec current_at; /* time of the latest report that it has reached; kept by every follower */
};

/* Requires all members, including standbys, to receive the log up to `index`. */
void bystanders_note_news(struct replica *replica, raft_index index);
/* Discards the peers' reports after a change of leader or membership. */
void bystanders_forget(struct replica *replica);
void standby_wake(struct replica *replica);
/* On the leader: whether to withhold entries and snapshots from the member at `position`. */
bool bystanders_spare(const struct replica *replica, uint16_t position);

/* Write and read the standby fields of a peer message, in groups other than 1. */
void bystander_pack(struct replica *replica, Peer__Message *out);
void bystander_hear(struct replica *replica, const Peer__Message *in);

/* Updates whether this node is a standby, and the age of its state (replica.contact). Called after entries are applied
 * in a group other than 1. */
void bystander_advance(struct replica *replica);
/* Whether this replica is a standby whose state is older than the minimum election timeout. */
bool bystander_is_behind(const struct replica *replica);
/* Whether the node has heard from the group's leader, or has started it, within the time that an election can take. */
bool group_is_available(const struct replica *replica);
/* Returns the group's leader, or 0. A learner never campaigns, so Raft alone would keep reporting a failed leader. */
uint32_t bystander_find_leader(const struct replica *replica);

#endif
