/* SPDX-License-Identifier: Apache-2.0 */
/* Rolling upgrades. Every message of a node names the latest machine version that it knows. Once every member of the
 * latest configuration, learners and both halves of a joint one included, has named a later version than the present
 * one under this leader, the leader raises the machine to it with a logged command: from there on the log may hold what
 * that version brought. A node that knows less stops at that command; it cannot be one of those members.
 *
 * Every supported release knows UPGRADE_VERSION_MIN. A new leader raises its group to that version without asking the
 * members, and serves only afterwards. Only the state machine therefore depends on earlier versions. */
#ifndef LOCKD_NODE_UPGRADE_H
#define LOCKD_NODE_UPGRADE_H

#include "lockd/node/node.h"

struct replica;

enum { UPGRADE_VERSION_MIN = 14 };

struct upgrade {
	/* What members said to this leader. Not kept from before: since then they may have been restarted with an older
	 * program. */
	struct upgrade_word {
		uint32_t node; /* 0: unused */
		struct raft_uuid store;
		uint32_t version;
	} words[RAFT_MEMBERS_MAX];
	uint32_t proposed; /* in this term; 0: nothing */
	raft_usec began;   /* when this node became the leader */
};

/* This node has become the leader. */
void upgrade_begin(struct replica *replica);
/* Leader: a message of that store says so. */
void upgrade_hear(struct replica *replica, uint32_t node, const struct node_uuid *store, uint32_t version);
/* Leader that has applied an entry of its term: returns whether the group has the minimum version, and otherwise
 * proposes it. Every new group starts at version 1. */
bool upgrade_reach_minimum(struct replica *replica);
/* Whether group 1 has a rule that this group's version cannot store. Copies of the rules must then wait. */
bool upgrade_lags_rules(const struct replica *replica);
/* Leader: proposes the version that all members know, if it is a later one. */
void upgrade_advance(struct replica *replica);
/* Leader: whether the version is about to rise, or may rise as soon as the remaining members have reported theirs. */
bool upgrade_is_expected(struct replica *replica);

/* Writes why an entry, for which state_apply() gave `r`, ends this process. */
void upgrade_explain(const struct replica *replica, raft_index index, int r, char *text, size_t n);
/* Likewise for an entry that is a configuration of a later version. */
void upgrade_explain_configuration(const struct replica *replica, raft_index index, char *text, size_t n);
/* Whether a checkpoint under that version can be used here; false with the reason in `text`. */
bool upgrade_check_checkpoint(const struct replica *replica, uint32_t version, char *text, size_t n);

#endif
