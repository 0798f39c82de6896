/* SPDX-License-Identifier: Apache-2.0 */
/* cluster …: who the members are, and who leads; looking at both and changing them. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/delayed_report.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/format/status/machine.h"
#include "cli/format/status/spare_status.h"
#include "cli/output/document.h"
#include "cli/output/table.h"
#include "common/views/cluster_summary.h"
#include "common/views/swaps.h"

#include <inttypes.h>
#include <lockd/admin.h>
#include <lockd/groups.h>
#include <stdio.h>
#include <string.h>

/* ---- Looking ---------------------------------------------------------------------------------------------------- */

static const struct column member_columns[] = {
	{"NODE", "node", COLUMN_COUNT, 0},
	{"ROLE", "role", COLUMN_TEXT, 0},
	{"PRIORITY", "priority", COLUMN_COUNT, 3},
	{"PEER ADDRESS", "peer_address", COLUMN_TEXT, 1},
	{"CLIENT ADDRESS", "client_address", COLUMN_TEXT, 0},
	{"LAG", "lag", COLUMN_COUNT, 0},
	{"RTT", "rtt_us", COLUMN_LATENCY, 2},
	{"CONTACT", "contact_ms", COLUMN_DURATION, 0},
	{"ELIGIBLE", "fit", COLUMN_BOOL, 0},
	MACHINE_COLUMNS,
	{"SPARE", "spare", COLUMN_BOOL, 0},
	/* For people only where they ask for them: too much for a line. */
	{"CAUGHT UP", "caught_up", COLUMN_BOOL, 0},
	{"SNAPSHOT", "snapshot", COLUMN_BOOL, 0},
	{"DIRECTORY ID", "store", COLUMN_TEXT, 0},
};

const struct sheet member_sheet = {"members", member_columns, sizeof member_columns / sizeof *member_columns};

static const struct column candidate_columns[] = {
	{"WAITING TO BE ADDED", "node", COLUMN_COUNT, 0},
	{"PEER ADDRESS", "peer_address", COLUMN_TEXT, 0},
	{"CLIENT ADDRESS", "client_address", COLUMN_TEXT, 0},
	{"CONTACT", "age_ms", COLUMN_DURATION, 0},
};

static const struct sheet candidate_sheet = {"candidates", candidate_columns,
					     sizeof candidate_columns / sizeof *candidate_columns};

/* The node that knows most: the leader, the one of the latest term if several say so; else who answered with the latest
 * term. NULL: nobody answered. */
static const struct lockd_node_info *best_view(const struct lockd_node_list *list) {
	const struct lockd_node_info *best = NULL;

	for (size_t i = 0; i < list->n; i++) {
		const struct lockd_node_info *node = &list->nodes[i];

		if (node->status != LOCKD_OK || node->n_peers == 0)
			continue;
		if (!best || cluster_node_leads(node) > cluster_node_leads(best) ||
		    (cluster_node_leads(node) == cluster_node_leads(best) && node->term > best->term))
			best = node;
	}
	return best;
}

static const char *role_of(const struct lockd_node_info *view, const struct lockd_peer_info *peer) {
	bool coming = view->joint && (peer->roles & LOCKD_ROLE_VOTER) && !(peer->roles & LOCKD_ROLE_OUTGOING);
	bool going = (peer->roles & LOCKD_ROLE_OUTGOING) && !(peer->roles & LOCKD_ROLE_VOTER);

	if (peer->node == view->leader)
		return going ? "leader, leaving" : "leader";
	if (going)
		return "leaving";
	if (coming)
		return "joining";
	if (peer->roles & LOCKD_ROLE_LOST)
		return "returning";
	return peer->voter ? "voter" : "learner";
}

/* What only a leader knows of the others, and what it does not measure of itself. */
static void put_following(struct table *table, const struct lockd_node_info *view, const struct lockd_peer_info *peer) {
	bool itself = peer->node == view->node, known = cluster_node_leads(view);

	table_put_number_if(table, known && (itself || peer->contact_ms >= 0),
			    itself || peer->match > view->log_last ? 0 : view->log_last - peer->match);
	table_put_number_if(table, known && !itself && peer->rtt_us, peer->rtt_us);
	table_put_number_if(table, known && !itself && peer->contact_ms >= 0, (uint64_t)peer->contact_ms);
	if (itself)
		table_put_bool(table, view->fit);
	else if (known && peer->contact_ms >= 0) /* of who is silent, what it said last does not hold any more */
		table_put_bool(table, !peer->unfit && peer->contact_ms <= view->election_ms_max);
	else
		table_put_text(table, NULL);
}

static void put_member(struct table *table, const struct lockd_node_list *list, const struct lockd_node_info *view,
		       const struct lockd_peer_info *peer) {
	table_begin_line(table);
	table_put_number(table, peer->node);
	table_put_text(table, role_of(view, peer));
	table_put_number(table, peer->priority);
	table_put_text(table, peer->peer_address);
	table_put_text(table, peer->client_address);
	put_following(table, view, peer);
	machine_put(table, cluster_find_responding(list, peer->node));
	table_put_bool(table, (peer->roles & LOCKD_ROLE_SPARE) != 0);
	table_put_bool(table, peer->caught_up || peer->node == view->leader);
	table_put_bool(table, peer->snapshot);
	table_put_text(table, peer->store);
}

static json_t *candidates_document(const struct lockd_node_info *view) {
	json_t *candidates = json_array();

	for (size_t i = 0; i < view->n_candidates; i++) {
		const struct lockd_candidate_info *candidate = &view->candidates[i];

		(void)json_array_append_new(candidates,
					    json_pack("{s:I, s:o, s:o, s:o, s:I}", "node", (json_int_t)candidate->node,
						      "peer_address", document_text(candidate->peer_address),
						      "client_address", document_text(candidate->client_address),
						      "store", document_text(candidate->store), "age_ms",
						      (json_int_t)candidate->age_ms));
	}
	return candidates;
}

static json_t *view_document(const struct lockd_node_info *view) {
	return json_pack("{s:I, s:I, s:I, s:I, s:b, s:I, s:o}", "answered_by", (json_int_t)view->node, "leader",
			 (json_int_t)view->leader, "term", (json_int_t)view->term, "configuration_index",
			 (json_int_t)view->configuration_index, "joint", view->joint, "transfer_to",
			 (json_int_t)view->transfer_to, "candidates", candidates_document(view));
}

static int print_members(const struct lockd_node_list *list, const struct lockd_node_info *view,
			 const struct arguments *arguments) {
	static const char *const details[] = {"caught_up", "snapshot", "store"};
	bool json = arguments_given(arguments, OPTION_JSON);
	struct table table;

	table_init(&table, &member_sheet, arguments->output, json);
	for (size_t i = 0; i < view->n_peers; i++)
		put_member(&table, list, view, &view->peers[i]);
	for (size_t i = 0; i < sizeof details / sizeof *details; i++)
		table_hide(&table, details[i]);
	if (machine_is_settled(list)) {
		table_hide(&table, "machine_version");
		table_hide(&table, "machine_version_max");
	}
	if (!spare_status_has_any(list))
		table_hide(&table, "spare");
	if (json)
		table_set_rest(&table, view_document(view));
	return table_print(&table);
}

static int print_candidates(const struct lockd_node_info *view) {
	struct table table;

	if (view->n_candidates == 0)
		return 0;
	(void)putchar('\n');
	table_init(&table, &candidate_sheet, NULL, false);
	for (size_t i = 0; i < view->n_candidates; i++) {
		table_begin_line(&table);
		table_put_number(&table, view->candidates[i].node);
		table_put_text(&table, view->candidates[i].peer_address);
		table_put_text(&table, view->candidates[i].client_address);
		table_put_number(&table, view->candidates[i].age_ms);
	}
	return table_print(&table);
}

static int print_view(const struct lockd_node_list *list, const struct lockd_node_info *view,
		      const struct arguments *arguments) {
	bool json = arguments_given(arguments, OPTION_JSON);
	int r = print_members(list, view, arguments);
	struct cluster_summary summary;

	if (r == 0 && !json)
		r = print_candidates(view);
	if (r)
		return r;
	if (!cluster_node_leads(view)) {
		report("cluster members: no leader responded; showing the view of node %" PRIu32 ", which may be stale",
		       view->node);
		cluster_summarize(list, &summary);
		if (summary.voters_up <= summary.voters / 2)
			report("cluster members: %s", summary.problems[0].text);
		return EXIT_UNREACHABLE;
	}
	if (view->joint && !json)
		report("cluster members: a membership change is in progress");
	return 0;
}

int verb_cluster_members(struct lockd_client *client, const struct arguments *arguments) {
	const struct lockd_node_info *view;
	SCOPED(lockd_node_list, list);
	enum lockd_status status;

	status = lockd_nodes(client, arguments->timeout_ms, &list);
	if (status)
		return report_status(client, "cluster members", status);
	view = best_view(list);
	if (view)
		return print_view(list, view, arguments);
	report("cluster members: none of the responding nodes is a cluster member; check the endpoints");
	return EXIT_UNREACHABLE;
}

/* ---- Changing --------------------------------------------------------------------------------------------------- */

static int send_change(struct lockd_client *client, const struct arguments *arguments,
		       const struct lockd_member_change *changes, size_t n) {
	struct delayed_report delayed;
	enum lockd_status status;

	delayed_report_begin(&delayed, arguments->verb->name, arguments->timeout_ms,
			     "the membership change; 'lockctl cluster members' shows its progress");
	status = lockd_change_members(client, changes, n, arguments->timeout_ms);
	delayed_report_end(&delayed);
	return status ? report_refusal(client, arguments->verb->name, "cluster members", status) : 0;
}

/* Returns a voter that the leader does not reach, or 0. */
static uint32_t find_dead_voter(const struct lockd_node_list *list, const struct lockd_node_info *leader) {
	struct lockd_quorum quorum = {.size = sizeof quorum};

	(void)lockd_group_quorum(list, 1, &quorum); /* On an error, there are no members. */
	for (size_t i = 0; i < quorum.n_members; i++) {
		const struct lockd_quorum_member *member = &quorum.members[i];
		const struct lockd_node_info *node = cluster_find_responding(list, member->node);

		if ((member->roles & LOCKD_ROLE_VOTER) && member->condition == LOCKD_CONDITION_UNREACHABLE &&
		    !(node && node->leader == leader->node))
			return member->node;
	}
	return 0;
}

/* A dead voter still counts when the size of a majority is calculated. */
static void warn_of_dead_voter(const struct lockd_node_list *list, const struct lockd_node_info *view,
			       const struct arguments *arguments, uint32_t added) {
	const struct lockd_peer_info *member = cluster_find_member(view, added);
	uint32_t dead = cluster_node_leads(view) && !(member && member->voter) ? find_dead_voter(list, view) : 0;
	uint32_t voters = 1;

	for (size_t i = 0; dead && i < view->n_peers; i++)
		voters += view->peers[i].voter != 0;
	if (dead)
		report("%s: warning: node %" PRIu32 " does not respond but remains a voter, so a majority will be "
		       "%" PRIu32 " of %" PRIu32 " voters; if it is lost, run 'lockctl cluster replace %" PRIu32
		       " %" PRIu32 "'",
		       arguments->verb->name, dead, voters / 2 + 1, voters, dead, added);
}

/* `before` is the status of the nodes before the change, or NULL if none has responded. */
static int change_and_warn(struct lockd_client *client, const struct arguments *arguments,
			   const struct lockd_node_list *before, const struct lockd_member_change *changes, size_t n) {
	const struct lockd_node_info *view = before ? best_view(before) : NULL;
	struct warnings warnings = {0};
	int r;

	if (view && n == 1 && changes->kind == LOCKD_MEMBER_VOTER)
		warn_of_dead_voter(before, view, arguments, changes->node);
	r = send_change(client, arguments, changes, n);
	if ((r == 0 || r == EXIT_UNREACHABLE) && view)
		swaps_warn_of_change(before, view, changes, n, &warnings);
	for (size_t i = 0; i < warnings.n; i++)
		report("%s: warning: %s%s", arguments->verb->name, r ? "if the change is made after all: " : "",
		       warnings.texts[i]);
	return r;
}

static int change(const struct arguments *arguments, const struct lockd_member_change *changes, size_t n) {
	enum { STATUS_TIMEOUT_MS = 2000 };
	int timeout_ms = arguments->timeout_ms, r;
	SCOPED(lockd_node_list, before);
	struct lockd_client *client;

	r = connection_open(arguments, &client);
	if (r)
		return r;
	if (timeout_ms == LOCKD_FOREVER || timeout_ms > STATUS_TIMEOUT_MS)
		timeout_ms = STATUS_TIMEOUT_MS;
	/* The status is only for warnings, so an error does not matter. */
	if (changes->kind != LOCKD_MEMBER_SAME)
		(void)lockd_nodes(client, timeout_ms, &before);
	r = change_and_warn(client, arguments, before, changes, n);
	lockd_close(client);
	return r;
}

static int change_one(const struct arguments *arguments, enum lockd_member_kind kind) {
	const struct lockd_member_change one = {
		.kind = kind,
		.node = arguments->numbers[0],
		.set_priority = arguments_given(arguments, OPTION_PRIORITY),
		.priority = arguments->priority,
		.peer_address = arguments->peer_address,
		.client_address = arguments->client_address,
	};

	return change(arguments, &one, 1);
}

int verb_cluster_set_role(const struct arguments *arguments) {
	return change_one(arguments,
			  arguments_given(arguments, OPTION_LEARNER) ? LOCKD_MEMBER_LEARNER : arguments->verb->role);
}

/* A spare may already have taken over from the old node. Replacing that node must then not add a voter, even if the
 * command is repeated. */
static void inherit(const struct lockd_node_info *view, uint32_t old_node, struct lockd_member_change *change) {
	const struct lockd_peer_info *old = cluster_find_member(view, old_node), *present = cluster_find_member(view, change->node);
	const struct lockd_peer_info *model = old ? old : present;

	if (model && (model->roles & LOCKD_ROLE_SPARE) && !(present && present->voter))
		change->kind = LOCKD_MEMBER_SPARE;
	if (old && old->priority > 0) {
		change->set_priority = 1;
		change->priority = old->priority;
	}
}

static enum lockd_status read_members(struct lockd_client *client, const struct arguments *arguments,
				      struct lockd_node_list **ret) {
	struct lockd_node_list *list;
	enum lockd_status status = lockd_nodes(client, arguments->timeout_ms, &list);

	if (status)
		return status;
	if (!best_view(list)) {
		lockd_node_list_free(list);
		return LOCKD_UNREACHABLE;
	}
	*ret = list;
	return LOCKD_OK;
}

/* Unlike lockd_nodes(), a read waits for nodes that are still starting. Any answer to it shows that one is up. */
static enum lockd_status wait_for_members(struct lockd_client *client, const struct arguments *arguments,
					  struct lockd_node_list **ret) {
	SCOPED(lockd_layout, layout);
	enum lockd_status status = read_members(client, arguments, ret);

	if (status != LOCKD_UNREACHABLE)
		return status;
	status = lockd_get_layout(client, arguments->timeout_ms, &layout);
	return status == LOCKD_UNREACHABLE ? status : read_members(client, arguments, ret);
}

int verb_cluster_replace(const struct arguments *arguments) {
	SCOPED(lockd_node_list, before);
	struct lockd_client *client;
	enum lockd_status status;
	int r;
	struct lockd_member_change both[] = {
		{.kind = LOCKD_MEMBER_ABSENT, .node = arguments->numbers[0]},
		{.kind = LOCKD_MEMBER_VOTER, .node = arguments->numbers[1]},
	};

	if (both[0].node == both[1].node) {
		report("cluster replace: OLD and NEW are both node %" PRIu32 "; give the new node a different ID",
		       both[0].node);
		return EXIT_USAGE;
	}
	r = connection_open(arguments, &client);
	if (r)
		return r;
	status = wait_for_members(client, arguments, &before);
	if (status) {
		r = report_status(client, arguments->verb->name, status);
	} else {
		inherit(best_view(before), both[0].node, &both[1]);
		r = change_and_warn(client, arguments, before, both, 2);
	}
	lockd_close(client);
	return r;
}

int verb_cluster_change(const struct arguments *arguments) {
	return change(arguments, arguments->changes, arguments->n_changes);
}

int verb_cluster_address(const struct arguments *arguments) {
	if (!arguments->peer_address && !arguments->client_address) {
		report("cluster address: no address is given; specify --peer-address, --client-address or both");
		return EXIT_USAGE;
	}
	return change_one(arguments, LOCKD_MEMBER_SAME);
}

int verb_cluster_prefer(const struct arguments *arguments) {
	const struct lockd_member_change one = {
		.kind = LOCKD_MEMBER_SAME,
		.node = arguments->numbers[0],
		.set_priority = 1,
		.priority = arguments->numbers[1],
	};

	return change(arguments, &one, 1);
}

/* `target` is 0 if the previous leader chose its successor. */
static void print_new_leader(struct lockd_client *client, uint32_t target) {
	enum { TIMEOUT_MS = 1000 };
	struct cluster_summary summary = {0};
	SCOPED(lockd_node_list, list);
	const char *group;

	if (lockd_nodes(client, TIMEOUT_MS, &list) == LOCKD_OK)
		cluster_summarize(list, &summary);
	group = summary.n_groups > 1 ? " of group 1" : "";
	if (target || summary.groups[0].leader)
		printf("node %" PRIu32 " is the leader%s\n", target ? target : summary.groups[0].leader, group);
	else
		printf("leadership%s was transferred\n", group);
}

int verb_cluster_transfer(struct lockd_client *client, const struct arguments *arguments) {
	struct delayed_report delayed;
	enum lockd_status status;

	delayed_report_begin(&delayed, arguments->verb->name, arguments->timeout_ms, "the new leader to take over");
	status = lockd_transfer_leader(client, arguments->numbers[0], arguments->timeout_ms);
	delayed_report_end(&delayed);
	if (status)
		return report_refusal(client, arguments->verb->name, "cluster members", status);
	print_new_leader(client, arguments->numbers[0]);
	return 0;
}
