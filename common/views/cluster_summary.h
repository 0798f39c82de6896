/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a cluster as a whole, derived from the reports of its nodes. lockctl status, health and top and
 * lockd-web all use it, so that they agree. */
#ifndef COMMON_VIEWS_CLUSTER_SUMMARY_H
#define COMMON_VIEWS_CLUSTER_SUMMARY_H

#include "common/views/tls_warnings.h"

#include <jansson.h>
#include <lockd/groups.h>

enum { CLUSTER_PROBLEMS_MAX = 32, CLUSTER_PROBLEM_BYTES_MAX = 384 };

enum cluster_health {
	CLUSTER_OK,
	CLUSTER_DEGRADED,    /* every group grants locks, but a member has a problem */
	CLUSTER_UNAVAILABLE, /* at least one group grants no locks */
};

enum cluster_problem_kind { PROBLEM_NO_LEADER, PROBLEM_NO_COMMIT, PROBLEM_RECOVERY, PROBLEM_MEMBER, PROBLEM_CLUSTERS };

struct cluster_problem {
	enum cluster_problem_kind kind;
	uint32_t node;                        /* PROBLEM_MEMBER */
	char text[CLUSTER_PROBLEM_BYTES_MAX]; /* the cause and the remedy, separated by the first "; " */
};

/* The counts are those of the leader or, without one, of the most advanced replica. */
struct group_summary {
	uint32_t leader;        /* 0: no responding node leads the group */
	uint32_t silent_leader; /* without one: a node that does not respond, but that another names as the leader */
	uint64_t term, commit, applied, sessions, locks, waiting;
	uint32_t waiting_period_ms; /* the time left of the waiting period after a recovery; 0: none */
};

/* A member that does not count towards the quorum of some group. */
struct cluster_exclusion {
	struct lockd_quorum_member member;
	uint32_t group; /* the first such group */
};

struct cluster_summary {
	enum cluster_health health;
	bool several_clusters; /* the nodes that respond are not all in one cluster */
	uint32_t voters, voters_up;
	int tolerance; /* how many more nodes can fail: the minimum over all groups; -1: a group has no quorum */
	uint32_t weakest_group; /* the first group with that tolerance */
	size_t n_exclusions;
	struct cluster_exclusion exclusions[LOCKD_QUORUM_MEMBERS_MAX];
	uint64_t sessions;               /* including leases by name, but not sub-sessions */
	uint64_t locks, waiting, commit; /* sums over all groups; a lock with several holders counts once per holder */
	uint32_t n_groups;
	struct group_summary groups[LOCKD_GROUPS_MAX]; /* starting with group 1 */
	size_t n_problems;
	struct cluster_problem problems[CLUSTER_PROBLEMS_MAX]; /* the most serious first */
	struct warnings warnings;                              /* they do not affect the health */
};

void cluster_summarize(const struct lockd_node_list *list, struct cluster_summary *ret);

/* Collects only the warnings. A summary has them with CLIENTS_NAMED. */
void cluster_collect_warnings(const struct lockd_node_list *list, enum client_naming naming, struct warnings *ret);

/* Summarizes a cluster of which no node responds, for the given reason. */
void cluster_summarize_failure(const char *reason, struct cluster_summary *ret);

/* Returns the locks in one node's replicas of all groups. For a standby replica, the group's count is used. */
uint64_t cluster_node_locks(const struct lockd_node_list *list, size_t row, const struct cluster_summary *summary);

/* Whether the node has responded, and claims to lead group 1. */
bool cluster_node_leads(const struct lockd_node_info *node);

/* Returns the node that claims to lead group 1 in the highest term, or NULL. */
const struct lockd_node_info *cluster_find_leader(const struct lockd_node_list *list);
/* Returns the node's own report, or NULL if it has not responded. */
const struct lockd_node_info *cluster_find_responding(const struct lockd_node_list *list, uint32_t id);

/* Returns the member as the node `view` reports it, or NULL. `view` may be NULL. */
const struct lockd_peer_info *cluster_find_member(const struct lockd_node_info *view, uint32_t node);

/* Returns the problem of a member, or NULL if it has none. */
const char *cluster_node_problem(const struct cluster_summary *summary, uint32_t node);

const char *cluster_health_name(enum cluster_health health);

/* Writes a phrase such as "1 more node can fail". The tolerance must not be negative. */
void cluster_describe_tolerance(const struct cluster_summary *summary, char *text, size_t n);

/* Returns an object with health, problems, warnings, failure_tolerance, excluded, voters, voters_up, sessions, locks,
 * waiting and groups, or NULL if out of memory. */
json_t *cluster_summary_document(const struct cluster_summary *summary);

#endif
