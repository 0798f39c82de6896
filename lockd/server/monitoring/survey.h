/* SPDX-License-Identifier: Apache-2.0 */
/* How a node stands at the end of a turn: plain numbers that another thread may read at leisure. */
#ifndef LOCKD_SERVER_SURVEY_H
#define LOCKD_SERVER_SURVEY_H

#include "lockd/node/node.h"
#include "lockd/node/serve/client_expiry.h"
#include "lockd/peers/peers.h"
#include "lockd/server/client_connections.h"
#include "lockd/state/state.h"

enum {
	/* An older survey says that the loop stands still: while anybody may ask it takes one every second, busy or
	   not. */
	SURVEY_STALE_MS = 10000,
};

struct survey_peer {
	uint32_t node;
	bool connected; /* in both directions */
	bool followed;  /* this node leads, and knows: */
	struct raft_peer progress;
};

/* A voter that does not count towards the quorum of a group that this node leads. */
struct survey_exclusion {
	uint32_t node;
	enum quorum_condition condition;
};

struct survey_quorum {
	uint32_t group;
	int tolerance;
};

struct survey_tls {
	bool enabled;
	bool reload_failed;
	struct tls_validity validity; /* if enabled */
	struct client_expiry clients; /* if enabled */
	int64_t now;                  /* seconds since the Unix epoch */
};

struct survey {
	uint32_t node;
	bool blank;           /* belongs to no cluster */
	bool member;          /* the latest configuration names it */
	bool learner;         /* a member that does not vote */
	bool stopping;        /* SIGTERM has come */
	bool superseded;      /* a recovery or restore has replaced the cluster */
	raft_usec clock_gained; /* the node's clocks, on which its peers' times are, lag by this much */

	raft_usec taken;      /* mono, as all times here */
	raft_usec full_since; /* 0: the log's disk has room */
	raft_usec owed_since; /* the disk owes an answer (storage_waits_since()); UINT64_MAX: it owes none */
	enum quorum_condition condition, verdict; /* node_get_condition(), node_get_verdict() */
	enum quorum_condition learner_verdict;    /* if learner: node_get_learner_verdict() */
	uint64_t failovers;
	raft_usec waiting_period; /* the longest time left in the groups that this node leads */
	bool backup_failed;
	bool config_rejected;
	bool names_principals; /* metrics-principals */
	struct latency iterations;
	struct raft_status raft;
	raft_index applied;
	struct state_counts counts;
	struct node_tally tally;
	uint32_t connections; /* of clients */
	struct survey_tls tls;
	size_t n_peers;
	struct survey_peer peers[RAFT_MEMBERS_MAX];
	size_t n_groups; /* beside the first one, of which all above is */
	struct node_part groups[LIMIT_GROUPS_MAX - 1];
	size_t n_quorums, n_exclusions;
	struct survey_quorum quorums[LIMIT_GROUPS_MAX]; /* of the groups that this node leads */
	struct survey_exclusion exclusions[RAFT_MEMBERS_MAX];
};

/* Fills in what node, peers and clients know; the rest is the caller's. */
void survey_take(uint32_t self, const struct node *node, const struct peers *peers,
		 const struct client_connections *clients, struct survey *ret);

/* NULL: the node knows a leader and counts towards a quorum. Otherwise why not, in a few words. */
const char *survey_why_not_ready(const struct survey *survey, raft_usec now);
/* The same for a voter. For a learner, NULL means that it has caught up in every group. */
const char *survey_why_not_working_member(const struct survey *survey, raft_usec now);
/* NULL: the node does what it can. Otherwise what ails it: not that the others are away. */
const char *survey_why_not_healthy(const struct survey *survey, raft_usec now);

#endif
