/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/cluster_summary.h"
#include "common/net/address.h"
#include "common/views/swaps.h"

#include <inttypes.h>
#include <lockd/admin.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	LAG_ENTRIES_MAX = 10000, /* as in the alert LockdNodeLags */
	/* A node's peers dial it again within a second, and the health reports take another to show the new links. */
	STARTING_MS = 5000,
	JOINING_MS = 5000, /* An uninitialised node repeats its request to join every second. */
	OVERLOAD_BYTES = 192,
	/* The N of releases 0.N: the oldest that nodes accept as a peer, and the oldest that is supported. */
	RELEASE_ACCEPTED_MIN = 5,
	RELEASE_SUPPORTED_MIN = 9,
};

__attribute__((format(printf, 4, 5))) static void
add_problem(struct cluster_summary *summary, enum cluster_problem_kind kind, uint32_t node, const char *format, ...) {
	enum cluster_health health =
		kind == PROBLEM_MEMBER || kind == PROBLEM_CLUSTERS ? CLUSTER_DEGRADED : CLUSTER_UNAVAILABLE;
	struct cluster_problem *problem = &summary->problems[summary->n_problems];
	va_list arguments;

	if (health > summary->health)
		summary->health = health;
	if (summary->n_problems == CLUSTER_PROBLEMS_MAX)
		return;
	summary->n_problems++;
	problem->kind = kind;
	problem->node = node;
	va_start(arguments, format);
	(void)vsnprintf(problem->text, sizeof problem->text, format, arguments);
	va_end(arguments);
}

/* Gets a node's replica of group `number`. Returns false if the node reports none. */
static bool get_replica(const struct lockd_node_list *list, size_t row, uint32_t number, struct lockd_group *ret) {
	const struct lockd_node_info *node = &list->nodes[row];

	*ret = (struct lockd_group){.size = sizeof *ret,
				    .leader = node->leader,
				    .role = node->role,
				    .term = node->term,
				    .commit = node->commit,
				    .applied = node->applied,
				    .locks = node->locks,
				    .seats = node->seats};
	return node->status == LOCKD_OK && (number == 1 || lockd_node_group(list, row, number - 2, ret) == LOCKD_OK);
}

const struct lockd_node_info *cluster_find_responding(const struct lockd_node_list *list, uint32_t id) {
	for (const struct lockd_node_info *node = list->nodes; node < list->nodes + list->n; node++)
		if (node->node == id && node->status == LOCKD_OK)
			return node;
	return NULL;
}

static bool is_initialised(const struct lockd_node_info *node) {
	return node->status == LOCKD_OK && node->n_peers > 0;
}

/* Returns the node whose report on the group is the most current, or NULL if no node has the group. A restarted node
 * may have applied nothing yet, so an uninitialised one must not win a tie. */
static const struct lockd_node_info *summarize_group(const struct lockd_node_list *list, uint32_t number,
						     struct group_summary *ret) {
	const struct lockd_node_info *source = NULL;
	struct lockd_group replica;

	for (size_t row = 0; row < list->n; row++) {
		bool leads;

		if (!get_replica(list, row, number, &replica))
			continue;
		leads = replica.leader != 0 && replica.leader == list->nodes[row].node;
		if (source && (is_initialised(source) || !is_initialised(&list->nodes[row])) &&
		    (ret->leader ? !leads || replica.term <= ret->term : !leads && replica.applied <= ret->applied))
			continue;
		source = &list->nodes[row];
		*ret = (struct group_summary){
			.leader = leads ? replica.leader : 0,
			.silent_leader = cluster_find_responding(list, replica.leader) ? 0 : replica.leader,
			.term = replica.term,
			.commit = replica.commit,
			.applied = replica.applied,
			.sessions = lockd_node_sessions(list, row, number),
			.locks = replica.locks,
			.waiting = replica.seats};
	}
	return source;
}

/* Several rows can have the same node ID. An initialised node is preferred, then any that responds. */
static const struct lockd_node_info *find_node(const struct lockd_node_list *list, uint32_t id) {
	const struct lockd_node_info *found = NULL;

	for (const struct lockd_node_info *node = list->nodes; node < list->nodes + list->n; node++)
		if (node->node == id && (!found || found->status != LOCKD_OK || is_initialised(node)))
			found = node;
	return found;
}

static bool is_starting(const struct lockd_node_list *list, uint32_t id) {
	const struct lockd_node_info *node = find_node(list, id);

	return node && node->status == LOCKD_OK && node->uptime_ms < STARTING_MS;
}

/* Returns false unless node `id` reports a long iteration of its event loop. 0 stands for any node. */
static bool describe_overload(const struct lockd_node_list *list, uint32_t id, char ret[OVERLOAD_BYTES]) {
	for (size_t row = 0; row < list->n; row++) {
		struct lockd_protection report = {.size = sizeof report};

		if ((id != 0 && list->nodes[row].node != id) || lockd_node_protection(list, row, &report) != LOCKD_OK ||
		    report.long_iteration_ms == 0)
			continue;
		(void)snprintf(ret, OVERLOAD_BYTES,
			       "node %" PRIu32 " is overloaded: an iteration of its event loop took %" PRIu32
			       " ms (work: %.16s), which can cause elections; check its log, its CPU and its clients",
			       list->nodes[row].node, report.long_iteration_ms, report.long_iteration_work);
		return true;
	}
	return false;
}

static const struct cluster_exclusion *find_exclusion(const struct cluster_summary *summary, uint32_t node) {
	for (size_t i = 0; i < summary->n_exclusions; i++)
		if (summary->exclusions[i].member.node == node)
			return &summary->exclusions[i];
	return NULL;
}

static void add_quorum(const struct lockd_node_list *list, uint32_t group, struct cluster_summary *summary) {
	struct lockd_quorum quorum = {.size = sizeof quorum, .tolerance = -1};

	(void)lockd_group_quorum(list, group, &quorum); /* Without a leader, the initial values apply. */
	if (group == 1 || quorum.tolerance < summary->tolerance) {
		summary->tolerance = quorum.tolerance;
		summary->weakest_group = group;
	}
	for (size_t i = 0; i < quorum.n_members && summary->n_exclusions < LOCKD_QUORUM_MEMBERS_MAX; i++)
		if (quorum.members[i].condition != LOCKD_CONDITION_OK &&
		    !find_exclusion(summary, quorum.members[i].node))
			summary->exclusions[summary->n_exclusions++] =
				(struct cluster_exclusion){.member = quorum.members[i], .group = group};
}

/* `source` is the node that describes the membership. Only a leader knows its last contact with the members. */
static bool is_up(const struct lockd_node_list *list, const struct lockd_node_info *source,
		  const struct lockd_peer_info *member, const struct cluster_summary *summary) {
	const struct lockd_node_info *node = find_node(list, member->node);
	const struct cluster_exclusion *exclusion = find_exclusion(summary, member->node);
	bool led = source->leader == source->node;
	bool gone = exclusion && exclusion->group == 1 && exclusion->member.condition == LOCKD_CONDITION_UNREACHABLE;

	if (led && !gone && member->contact_ms >= 0 && member->contact_ms <= source->election_ms_max)
		return true;
	return node && is_initialised(node) && (!led || node->leader == source->node);
}

/* Returns a node that keeps the uninitialised nodes from bootstrapping a cluster, or 0. */
static uint32_t find_join_only(const struct lockd_node_list *list) {
	for (size_t row = 0; row < list->n; row++) {
		struct lockd_protection report = {.size = sizeof report};

		if (lockd_node_protection(list, row, &report) == LOCKD_OK && report.join_only)
			return list->nodes[row].node;
	}
	return 0;
}

static void check_quorum(const struct lockd_node_list *list, const struct lockd_node_info *source,
			 struct cluster_summary *summary) {
	char missing[128] = "", overload[OVERLOAD_BYTES];
	uint32_t starting = 0;
	size_t used = 0;

	for (const struct lockd_peer_info *member = source->peers; member < source->peers + source->n_peers; member++) {
		if (!member->voter)
			continue;
		summary->voters++;
		if (is_starting(list, member->node))
			starting = member->node;
		if (is_up(list, source, member, summary))
			summary->voters_up++;
		else if (used < sizeof missing)
			used += (size_t)snprintf(missing + used, sizeof missing - used, "%s%" PRIu32, used ? ", " : "",
						 member->node);
	}
	if (summary->groups[0].leader != 0)
		return;
	if (summary->voters == 0 && find_join_only(list))
		add_problem(
			summary, PROBLEM_NO_LEADER, 0,
			"no responding node belongs to a cluster, and node %" PRIu32 " bootstraps none after a reset "
			"or a failed restore; add it to a running cluster, or restore a backup; for an empty cluster, "
			"stop it and run 'lockd reset --start-over'",
			find_join_only(list));
	else if (summary->voters == 0)
		add_problem(
			summary, PROBLEM_NO_LEADER, 0,
			"no responding node belongs to a cluster, and the data directory of node %" PRIu32 " is empty; "
			"if it has lost its data, run 'lockctl cluster remove %" PRIu32
			"', then 'lockctl cluster add %" PRIu32 "' "
			"on another node; for a new cluster, start every node that has a peer line in lockd.conf; otherwise check the endpoints",
			source->node, source->node, source->node);
	else if (summary->groups[0].silent_leader)
		add_problem(summary, PROBLEM_NO_LEADER, 0,
			    "no connection to the leader: node %" PRIu32
			    " does not answer this client, but node %" PRIu32
			    " follows it; check that node and the network to it",
			    summary->groups[0].silent_leader, source->node);
	else if (summary->voters_up <= summary->voters / 2)
		add_problem(summary, PROBLEM_NO_LEADER, 0,
			    "no quorum: %" PRIu32 " of %" PRIu32 " voters %s up; start or reconnect node%s %s (if "
			    "lost permanently, see FORCED RECOVERY in lockd(8))",
			    summary->voters_up, summary->voters, summary->voters_up == 1 ? "is" : "are",
			    summary->voters - summary->voters_up == 1 ? "" : "s", missing);
	else if (describe_overload(list, 0, overload))
		add_problem(summary, PROBLEM_NO_LEADER, 0, "no leader: %s", overload);
	else if (starting)
		add_problem(summary, PROBLEM_NO_LEADER, 0,
			    "no leader: %" PRIu32 " of %" PRIu32 " voters are up, but node %" PRIu32
			    " has just started; wait a few seconds for the election",
			    summary->voters_up, summary->voters, starting);
	else
		add_problem(summary, PROBLEM_NO_LEADER, 0,
			    "no leader: %" PRIu32 " of %" PRIu32 " voters are up but have not elected a leader; if "
			    "this persists, check their disks and the network between them",
			    summary->voters_up, summary->voters);
}

static void check_commit(struct cluster_summary *summary) {
	char name[32] = "the cluster";

	if (summary->tolerance >= 0 || summary->health == CLUSTER_UNAVAILABLE)
		return;
	if (summary->n_groups > 1)
		(void)snprintf(name, sizeof name, "group %" PRIu32, summary->weakest_group);
	add_problem(summary, PROBLEM_NO_COMMIT, 0,
		    "%s grants no locks, because too few voters can store log entries; fix the problems of its nodes",
		    name);
}

/* Returns false if the member counts towards every quorum. */
static bool explain_exclusion(struct cluster_summary *summary, uint32_t id) {
	const struct cluster_exclusion *exclusion = find_exclusion(summary, id);
	const char *text;

	if (!exclusion)
		return false;
	switch (exclusion->member.condition) {
	case LOCKD_CONDITION_DISCONNECTED:
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32 " is not connected to node %" PRIu32 "; check the network between them", id,
			    exclusion->member.peer);
		return true;
	case LOCKD_CONDITION_UNREACHABLE:
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32 " is not answering node %" PRIu32 ", the leader of group %" PRIu32
			    "; check the network between them",
			    id, summary->groups[exclusion->group - 1].leader, exclusion->group);
		return true;
	case LOCKD_CONDITION_STOPPING: text = "shutting down; start it again"; break;
	case LOCKD_CONDITION_DISK_STALLED: text = "stalled: its disk does not complete writes; check the disk"; break;
	case LOCKD_CONDITION_DISK_FULL:
		text = "unable to write to its disk; free space or inodes, and see its log";
		break;
	case LOCKD_CONDITION_DATA_MISSING:
		text = "running on data that was deleted, replaced or hidden; do not stop it, and run 'lockctl backup "
		       "FILE' now";
		break;
	case LOCKD_CONDITION_SNAPSHOT: text = "receiving a snapshot; wait until it has caught up"; break;
	case LOCKD_CONDITION_CATCHING_UP: text = "catching up with the log; if this lasts, check its disk"; break;
	case LOCKD_CONDITION_LAGGING: text = "several seconds behind; if this lasts, check its disk and network"; break;
	default: text = "not counted towards a quorum; upgrade lockctl to see the cause";
	}
	add_problem(summary, PROBLEM_MEMBER, id, "node %" PRIu32 " is %s", id, text);
	return true;
}

static void check_groups(const struct lockd_node_list *list, const struct lockd_node_info *source,
			 struct cluster_summary *summary) {
	for (uint32_t group = 1; group <= summary->n_groups && summary->voters_up > summary->voters / 2; group++) {
		struct lockd_recovery recovery = {.size = sizeof recovery};

		if (group > 1 && summary->groups[group - 1].leader == 0)
			add_problem(summary, PROBLEM_NO_LEADER, 0,
				    "group %" PRIu32
				    " has no leader and cannot grant locks; run 'lockctl cluster groups' "
				    "to list its nodes",
				    group);
		if (lockd_node_recovery(list, (size_t)(source - list->nodes), group, &recovery) == LOCKD_OK)
			add_problem(summary, PROBLEM_RECOVERY, 0,
				    "group %" PRIu32 " grants no locks %s; see 'lockctl status'", group,
				    recovery.running ? "while it is being recovered"
						     : "during the waiting period after a recovery");
		summary->groups[group - 1].waiting_period_ms = recovery.running ? 0 : recovery.wait_ms;
	}
}

/* Returns false unless a member's missing contact is explained by the start of that member, or of the other node. */
static bool explain_start(const struct lockd_node_list *list, struct cluster_summary *summary, uint32_t id, bool up) {
	const struct cluster_exclusion *exclusion = find_exclusion(summary, id);
	enum lockd_condition condition = exclusion ? exclusion->member.condition : LOCKD_CONDITION_OK;
	uint32_t other = summary->groups[exclusion ? exclusion->group - 1 : 0].leader;

	if (condition == LOCKD_CONDITION_DISCONNECTED)
		other = exclusion->member.peer;
	else if (up && condition != LOCKD_CONDITION_UNREACHABLE && condition != LOCKD_CONDITION_CATCHING_UP)
		return false;
	if (is_starting(list, id))
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32 " has just started and is still joining the others; wait a few seconds",
			    id);
	else if (is_starting(list, other))
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32 " is still connecting to node %" PRIu32
			    ", which has just started; wait a few seconds",
			    id, other);
	else
		return false;
	return true;
}

static void check_disk_speed(const struct lockd_node_list *list, struct cluster_summary *summary) {
	struct lockd_quorum quorum = {.size = sizeof quorum};

	(void)lockd_group_quorum(list, 1, &quorum); /* Without a leader, there are no members. */
	for (size_t i = 0; i < quorum.n_members; i++)
		if (quorum.slow_write_ms[i] > 0 && !cluster_node_problem(summary, quorum.members[i].node))
			add_problem(summary, PROBLEM_MEMBER, quorum.members[i].node,
				    "node %" PRIu32 " is slow: its disk takes %" PRIu32
				    " ms for a write, so it leaves leadership to the others; check the disk",
				    quorum.members[i].node, quorum.slow_write_ms[i]);
}

static struct lockd_protection get_report(const struct lockd_node_list *list, const struct lockd_node_info *node) {
	struct lockd_protection report = {.size = sizeof report};

	(void)lockd_node_protection(list, (size_t)(node - list->nodes), &report); /* The row exists. */
	return report;
}

/* The library and a node refuse each other if their cluster IDs differ. A client that has not found a leader yet can
 * change its cluster, and may then have reports from both. */
static bool is_in_other_cluster(const struct lockd_node_list *list, const struct lockd_node_info *node,
				const struct lockd_node_info *source) {
	if (node->status != LOCKD_OK)
		return get_report(list, node).other_cluster;
	return *node->incarnation && *source->incarnation && strcmp(node->incarnation, source->incarnation) != 0;
}

static void check_clusters(const struct lockd_node_list *list, const struct lockd_node_info *source,
			   struct cluster_summary *summary) {
	for (const struct lockd_node_info *node = list->nodes; node < list->nodes + list->n; node++) {
		if (!is_in_other_cluster(list, node, source))
			continue;
		summary->several_clusters = true;
		add_problem(summary, PROBLEM_CLUSTERS, 0,
			    "%.80s and %.80s belong to different clusters, which can grant the same locks; after a "
			    "recovery or restore, stop and reset the old nodes (see SUPERSEDED CLUSTER in lockd(8)), "
			    "and otherwise correct the endpoints",
			    source->endpoint, node->endpoint);
		return;
	}
}

/* Whether the node reports a release before 0.`minor`. */
static bool is_older_than(const struct lockd_node_info *node, long minor) {
	return node->status == LOCKD_OK && strncmp(node->version, "0.", 2) == 0 &&
	       strtol(node->version + 2, NULL, 10) < minor;
}

/* An uninitialised node refuses the handshake of a client that already knows the cluster ID. No node proxies for it, so
 * a client of a Unix socket or a load balancer sees only its requests to join. */
static bool is_reported_empty(const struct lockd_node_list *list, const struct lockd_node_info *node,
			      const struct lockd_node_info *source, const struct lockd_peer_info *member) {
	for (size_t i = 0; i < source->n_candidates; i++)
		if (source->candidates[i].node == member->node && source->candidates[i].age_ms < JOINING_MS &&
		    strcmp(source->candidates[i].peer_address, member->peer_address) == 0)
			return true;
	return node && get_report(list, node).uninitialised;
}

static void check_member(const struct lockd_node_list *list, const struct lockd_node_info *source,
			 const struct lockd_peer_info *member, struct cluster_summary *summary) {
	const struct lockd_node_info *node = find_node(list, member->node);
	const struct cluster_exclusion *exclusion = find_exclusion(summary, member->node);
	bool responds = node && node->status == LOCKD_OK, up = is_up(list, source, member, summary);
	/* A stalled disk also keeps a node from answering a new leader. */
	bool stalled = exclusion && exclusion->member.condition == LOCKD_CONDITION_DISK_STALLED;
	bool is_empty = responds ? !is_initialised(node) : is_reported_empty(list, node, source, member);
	bool silent = !up || (exclusion && (exclusion->member.condition == LOCKD_CONDITION_UNREACHABLE ||
					    exclusion->member.condition == LOCKD_CONDITION_DISCONNECTED));
	char overload[OVERLOAD_BYTES];
	uint32_t id = member->node;

	if (responds && is_older_than(node, RELEASE_ACCEPTED_MIN))
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32
			    " runs a release that is too old for this cluster; upgrade lockd on it, and restart it",
			    id);
	else if (responds && node->restoring)
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32 " is restoring its data from the other nodes; check its disk", id);
	else if (responds && node->disk_full)
		add_problem(summary, PROBLEM_MEMBER, id, "the disk of node %" PRIu32 " is full; free some space", id);
	else if (stalled)
		(void)explain_exclusion(summary, id);
	else if (!up && node && is_in_other_cluster(list, node, source))
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32 " belongs to another cluster; find out which of the two is in use", id);
	else if (!up && !responds && !is_empty && (member->roles & LOCKD_ROLE_REPLACED))
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32
			    " is unreachable (%.160s), and a spare has replaced it as a voter; start or remove it",
			    id, node ? node->reason : "no response");
	else if (!up && !responds && !is_empty)
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32 " is unreachable (%.160s); start or replace it", id,
			    node ? node->reason : "no response");
	else if (explain_start(list, summary, id, up))
		return;
	else if (!up && is_empty && (member->voter || (member->roles & LOCKD_ROLE_REPLACED)))
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32
			    " is running but not participating, because its data directory is empty; run "
			    "'lockctl cluster remove %" PRIu32 "', then 'lockctl cluster add %" PRIu32 "'",
			    id, id, id);
	else if (silent && describe_overload(list, id, overload))
		add_problem(summary, PROBLEM_MEMBER, id, "%s", overload);
	else if (!up)
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32
			    " is running but not participating, because the leader has no contact with it at "
			    "%.127s; check that address, the network and the node's log",
			    id, member->peer_address);
	else if (!explain_exclusion(summary, id) && source->leader == source->node && id != source->node &&
		 member->contact_ms >= 0 && source->commit > member->match + LAG_ENTRIES_MAX)
		add_problem(summary, PROBLEM_MEMBER, id,
			    "node %" PRIu32 " is %" PRIu64
			    " log entries behind; if this lasts, check its disk and network",
			    id, source->commit - member->match);
}

/* The handshakes cannot tell these releases from a supported one. */
static void warn_of_releases(const struct lockd_node_list *list, struct warnings *warnings) {
	for (const struct lockd_node_info *node = list->nodes; node < list->nodes + list->n; node++)
		if (is_older_than(node, RELEASE_SUPPORTED_MIN) && !is_older_than(node, RELEASE_ACCEPTED_MIN))
			warnings_append(warnings_begin(warnings),
					"node %" PRIu32 " runs release %.40s, but only 0.%d.0 and later are supported; "
					"upgrade lockd on it, and restart it",
					node->node, node->version, RELEASE_SUPPORTED_MIN);
}

static void warn_of_backups(const struct lockd_node_list *list, struct warnings *warnings) {
	for (size_t row = 0; row < list->n; row++) {
		struct lockd_protection protection = {.size = sizeof protection};

		if (lockd_node_protection(list, row, &protection) == LOCKD_OK && protection.backup_failed)
			warnings_append(warnings_begin(warnings),
					"the last backup on the host of node %" PRIu32 " has failed; fix the error in "
					"'journalctl -u lockd-backup' there, and run 'systemctl start lockd-backup'",
					list->nodes[row].node);
	}
}

static void warn_of_settings(const struct lockd_node_list *list, struct warnings *warnings) {
	bool is_open = false;

	for (size_t row = 0; row < list->n; row++) {
		struct lockd_protection report = {.size = sizeof report};

		(void)lockd_node_protection(list, row, &report); /* A failure leaves no text. */
		is_open = is_open || report.open;
		for (const char *line = report.ignored_settings, *end; line && (end = strchr(line, '\n'));
		     line = end + 1)
			warnings_append(warnings_begin(warnings), "%.*s", (int)(end - line), line);
	}
	if (is_open)
		warnings_append(warnings_begin(warnings),
				"the cluster is open to the network: TLS is not required, so any host that reaches it "
				"can take locks and change the membership; SECURITY.md has the steps to close it");
}

static bool is_loopback(const struct lockd_peer_info *member, bool for_clients) {
	return address_is_loopback(for_clients ? member->client_address : member->peer_address);
}

/* If all members have loopback addresses, they share a host, or each serves only the clients on its own. */
static void warn_of_loopback(const struct lockd_node_info *source, bool for_clients, struct warnings *warnings) {
	const struct lockd_peer_info *end = source->peers + source->n_peers, *m;
	const char *kind = for_clients ? "client" : "peer";
	bool has_remote = false;

	for (m = source->peers; m < end; m++)
		has_remote = has_remote || !is_loopback(m, for_clients);
	for (m = source->peers; has_remote && m < end; m++)
		if (is_loopback(m, for_clients))
			warnings_append(warnings_begin(warnings),
					"node %" PRIu32 " is recorded at the loopback address %s, which other hosts "
					"cannot reach; run 'lockctl cluster address %" PRIu32
					" --%s-address HOST:PORT'",
					m->node, for_clients ? m->client_address : m->peer_address, m->node, kind);
}

/* Returns whether it has warned. A member that is down or slow at present is reported as a problem instead. */
static bool warn_of_takeovers(const struct lockd_node_list *list, uint32_t group, struct warnings *warnings) {
	struct lockd_quorum quorum = {.size = sizeof quorum};
	size_t before = warnings->n;

	(void)lockd_group_quorum(list, group, &quorum); /* Without a leader, there are no members. */
	for (size_t i = 0; i < quorum.n_members; i++) {
		const char *cause = NULL;

		if (quorum.takeover[i] == LOCKD_TAKEOVER_UNSTEADY)
			cause = "its replies are often late or lost; check its network and load";
		if (quorum.takeover[i] == LOCKD_TAKEOVER_AVOIDED)
			cause = "its disk has been slow or faulty; wait up to 64 minutes, or restart it after a repair";
		if (cause && quorum.members[i].condition == LOCKD_CONDITION_OK && quorum.slow_write_ms[i] == 0)
			warnings_append(warnings_begin(warnings),
					"node %" PRIu32
					" has a higher priority than the leader, but does not take over, "
					"because %s",
					quorum.members[i].node, cause);
	}
	return warnings->n > before;
}

void cluster_collect_warnings(const struct lockd_node_list *list, enum client_naming naming, struct warnings *ret) {
	struct group_summary first = {0};
	const struct lockd_node_info *source = summarize_group(list, 1, &first);
	char overload[OVERLOAD_BYTES];

	tls_warnings_collect(list, naming, ret);
	warn_of_releases(list, ret);
	warn_of_backups(list, ret);
	if (describe_overload(list, 0, overload))
		warnings_append(warnings_begin(ret), "%s", overload);
	if (source) {
		swaps_warn(list, source, ret);
		warn_of_loopback(source, false, ret);
		warn_of_loopback(source, true, ret);
	}
	for (uint32_t group = 1; summarize_group(list, group, &first); group++)
		if (warn_of_takeovers(list, group, ret))
			break;
	warn_of_settings(list, ret);
}

void cluster_summarize(const struct lockd_node_list *list, struct cluster_summary *ret) {
	const struct lockd_node_info *source;

	*ret = (struct cluster_summary){0};
	source = summarize_group(list, 1, &ret->groups[0]);
	if (!source) {
		cluster_summarize_failure("no response", ret);
		return;
	}
	do {
		const struct group_summary *group = &ret->groups[ret->n_groups++];

		ret->sessions += group->sessions;
		ret->locks += group->locks;
		ret->waiting += group->waiting;
		ret->commit += group->commit;
	} while (ret->n_groups < LOCKD_GROUPS_MAX &&
		 summarize_group(list, ret->n_groups + 1, &ret->groups[ret->n_groups]));

	for (uint32_t group = 1; group <= ret->n_groups; group++)
		add_quorum(list, group, ret);
	check_clusters(list, source, ret);
	check_quorum(list, source, ret);
	check_groups(list, source, ret);
	check_commit(ret);
	for (size_t i = 0; i < source->n_peers; i++)
		check_member(list, source, &source->peers[i], ret);
	check_disk_speed(list, ret);
	cluster_collect_warnings(list, CLIENTS_NAMED, &ret->warnings);
}

void cluster_summarize_failure(const char *reason, struct cluster_summary *ret) {
	*ret = (struct cluster_summary){.tolerance = -1};
	add_problem(ret, PROBLEM_NO_LEADER, 0,
		    "no node is reachable; check the nodes, the endpoints and the credentials (%s)", reason);
}

uint64_t cluster_node_locks(const struct lockd_node_list *list, size_t row, const struct cluster_summary *summary) {
	struct lockd_group replica;
	uint64_t locks = 0;

	for (uint32_t group = 1; group <= summary->n_groups && get_replica(list, row, group, &replica); group++)
		locks += strcmp(replica.role, "bystander") == 0 ? summary->groups[group - 1].locks : replica.locks;
	return locks;
}

bool cluster_node_leads(const struct lockd_node_info *node) {
	return node->status == LOCKD_OK && node->leader != 0 && node->leader == node->node;
}

const struct lockd_node_info *cluster_find_leader(const struct lockd_node_list *list) {
	const struct lockd_node_info *leader = NULL;

	for (size_t i = 0; i < list->n; i++)
		if (cluster_node_leads(&list->nodes[i]) && (!leader || list->nodes[i].term > leader->term))
			leader = &list->nodes[i];
	return leader;
}

const struct lockd_peer_info *cluster_find_member(const struct lockd_node_info *view, uint32_t node) {
	for (size_t i = 0; view && i < view->n_peers; i++)
		if (view->peers[i].node == node)
			return &view->peers[i];
	return NULL;
}

const char *cluster_node_problem(const struct cluster_summary *summary, uint32_t node) {
	for (size_t i = 0; i < summary->n_problems; i++)
		if (summary->problems[i].kind == PROBLEM_MEMBER && summary->problems[i].node == node)
			return summary->problems[i].text;
	return NULL;
}

const char *cluster_health_name(enum cluster_health health) {
	return health == CLUSTER_OK ? "ok" : health == CLUSTER_DEGRADED ? "degraded" : "unavailable";
}

void cluster_describe_tolerance(const struct cluster_summary *summary, char *text, size_t n) {
	if (summary->tolerance == 0)
		(void)snprintf(text, n, "no more nodes can fail");
	else
		(void)snprintf(text, n, "%d more node%s can fail", summary->tolerance,
			       summary->tolerance == 1 ? "" : "s");
}

static json_t *exclusions_document(const struct cluster_summary *summary) {
	json_t *list = json_array();

	for (size_t i = 0; i < summary->n_exclusions; i++) {
		const struct lockd_quorum_member *member = &summary->exclusions[i].member;

		if (member->roles & (LOCKD_ROLE_VOTER | LOCKD_ROLE_OUTGOING))
			(void)json_array_append_new(list, json_pack("{s:I, s:s}", "node", (json_int_t)member->node,
								    "cause", lockd_condition_name(member->condition)));
	}
	return list;
}

json_t *cluster_summary_document(const struct cluster_summary *summary) {
	json_t *problems = json_array(), *groups = json_array();

	for (size_t i = 0; i < summary->n_problems; i++)
		(void)json_array_append_new(problems, json_string(summary->problems[i].text));
	for (uint32_t i = 0; i < summary->n_groups; i++) {
		const struct group_summary *group = &summary->groups[i];

		(void)json_array_append_new(groups,
					    json_pack("{s:I, s:o, s:I, s:I, s:I}", "group", (json_int_t)i + 1, "leader",
						      group->leader ? json_integer(group->leader) : json_null(), "term",
						      (json_int_t)group->term, "locks", (json_int_t)group->locks,
						      "waiting", (json_int_t)group->waiting));
	}
	return json_pack("{s:s, s:o, s:i, s:o, s:I, s:I, s:I, s:I, s:I, s:o, s:o}", "health",
			 cluster_health_name(summary->health), "problems", problems, "failure_tolerance",
			 summary->tolerance, "excluded", exclusions_document(summary), "voters",
			 (json_int_t)summary->voters, "voters_up", (json_int_t)summary->voters_up, "sessions",
			 (json_int_t)summary->sessions, "locks", (json_int_t)summary->locks, "waiting",
			 (json_int_t)summary->waiting, "groups", groups, "warnings",
			 warnings_document(&summary->warnings));
}
