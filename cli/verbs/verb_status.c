/* SPDX-License-Identifier: Apache-2.0 */
/* status: every node as it sees itself. */
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/format/status/disk.h"
#include "cli/format/status/machine.h"
#include "cli/format/status/recovery_status.h"
#include "cli/format/status/spare_status.h"
#include "cli/format/status/status_groups.h"
#include "cli/format/status/tls_status.h"
#include "cli/output/document.h"
#include "cli/output/table.h"
#include "common/views/cluster_summary.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const struct column columns[] = {
	{"ENDPOINT", "endpoint", COLUMN_TEXT, 0},
	{"NODE", "node", COLUMN_COUNT, 0},
	{"ROLE", "role", COLUMN_TEXT, 0},
	{"TERM", "term", COLUMN_COUNT, 2},
	{"LEADER", "leader", COLUMN_COUNT, 0},
	{"LEASE", "lease_ms", COLUMN_DURATION, 3},
	{"RTT", "rtt_us", COLUMN_LATENCY, 1},
	{"COMMIT", "commit", COLUMN_COUNT, 4},
	{"APPLIED", "applied", COLUMN_COUNT, 0},
	{"LOG", "log", COLUMN_TEXT, 8},
	{"CHECKPOINT", "checkpoint", COLUMN_COUNT, 7},
	{"SESSIONS", "sessions", COLUMN_COUNT, 0},
	{"LOCKS", "locks", COLUMN_COUNT, 0},
	{"UPTIME", "uptime_ms", COLUMN_DURATION, 5},
	{"VERSION", "version", COLUMN_TEXT, 6},
	/* Seen where the state of affairs calls for them. */
	MACHINE_COLUMNS,
	DISK_COLUMN,
	COVER_COLUMN,
	GROUPS_COLUMN,
	{"SPARE", "spare", COLUMN_TEXT, 0},
	{"REASON", "reason", COLUMN_TEXT, 0},
};

const struct sheet node_sheet = {"nodes", columns, sizeof columns / sizeof *columns};

/* First and last entry, and what they take in memory. */
static void put_log(struct table *table, const struct lockd_node_info *node) {
	char text[80];

	(void)snprintf(text, sizeof text, "%" PRIu64 "-%" PRIu64 " (%" PRIu64 " KiB)", node->log_first, node->log_last,
		       (node->log_bytes + 1023) / 1024);
	table_put_text(table, text);
}

/* How long the leader's heartbeats to this node take there and back; 0: nobody knows. */
static uint32_t rtt_us(const struct lockd_node_list *list, uint32_t node) {
	for (size_t i = 0; i < list->n; i++)
		for (size_t j = 0; cluster_node_leads(&list->nodes[i]) && j < list->nodes[i].n_peers; j++)
			if (list->nodes[i].peers[j].node == node && list->nodes[i].node != node)
				return list->nodes[i].peers[j].rtt_us;
	return 0;
}

/* The leader's lease, the others' distance from it. */
static void put_nearness(struct table *table, const struct lockd_node_list *list, const struct lockd_node_info *node) {
	uint32_t rtt = rtt_us(list, node->node);

	if (!cluster_node_leads(node))
		table_put_text(table, NULL);
	else if (node->lease_ms == UINT32_MAX)
		table_put_text(table, "endless");
	else
		table_put_number(table, node->lease_ms);
	table_put_number_if(table, rtt != 0, rtt);
}

static void put_node(struct table *table, const struct lockd_node_list *list, const struct lockd_node_info *node,
		     uint64_t locks) {
	table_put_number(table, node->node);
	table_put_text(table, node->role);
	table_put_number(table, node->term);
	table_put_number_if(table, node->leader != 0, node->leader);
	put_nearness(table, list, node);
	table_put_number(table, node->commit);
	table_put_number(table, node->applied);
	put_log(table, node);
	table_put_number(table, node->checkpoint);
	table_put_number(table, node->sessions);
	table_put_number(table, locks);
	table_put_number(table, node->uptime_ms);
	table_put_text(table, node->version);
}

static void put_silent_node(struct table *table, const struct lockd_node_list *list,
			    const struct lockd_node_info *node) {
	table_put_number_if(table, node->node != 0, node->node);
	table_put_text(table, "unreachable");
	while (table->filled < node_sheet.n - 2)
		table_put_text(table, NULL);
	table_put_text(table, spare_status_describe(list, node->node));
	table_put_text(table, node->reason);
}

static bool all_answered(const struct lockd_node_list *list) {
	for (size_t i = 0; i < list->n; i++)
		if (list->nodes[i].status)
			return false;
	return true;
}

static bool versions_differ(const struct lockd_node_list *list) {
	const char *first = NULL;

	for (size_t i = 0; i < list->n; i++) {
		if (list->nodes[i].status || !list->nodes[i].version[0])
			continue;
		if (!first)
			first = list->nodes[i].version;
		else if (strcmp(first, list->nodes[i].version) != 0)
			return true;
	}
	return false;
}

/* Makes a narrow terminal keep VERSION, if necessary at the expense of the counts of sessions and locks. */
static void prefer_version(struct column *shown, size_t n) {
	for (size_t i = 0; i < n; i++)
		if (strcmp(shown[i].key, "version") == 0)
			shown[i].spare = 0;
		else if (strcmp(shown[i].key, "sessions") == 0 || strcmp(shown[i].key, "locks") == 0)
			shown[i].spare = 1;
}

static int print_nodes(const struct lockd_node_list *list, const struct cluster_summary *summary, const char *output) {
	struct column shown[sizeof columns / sizeof *columns];
	const struct sheet sheet = {node_sheet.name, shown, node_sheet.n};
	struct table table;

	memcpy(shown, columns, sizeof columns);
	if (versions_differ(list))
		prefer_version(shown, sheet.n);
	table_init(&table, &sheet, output, false);
	for (size_t i = 0; i < list->n; i++) {
		const struct lockd_node_info *node = &list->nodes[i];

		table_begin_line(&table);
		table_put_text(&table, node->endpoint);
		if (node->status) {
			put_silent_node(&table, list, node);
			continue;
		}
		put_node(&table, list, node, cluster_node_locks(list, i, summary));
		machine_put(&table, node);
		disk_put(&table, node);
		cover_put(&table, list, i);
		groups_put(&table, list, i);
		table_put_text(&table, spare_status_describe(list, node->node));
		table_put_text(&table, NULL);
	}
	if (machine_is_settled(list)) {
		table_hide(&table, "machine_version");
		table_hide(&table, "machine_version_max");
	}
	if (disk_is_plain(list))
		table_hide(&table, "disk");
	if (cover_is_plain(list))
		table_hide(&table, "tls");
	if (groups_are_one(list))
		table_hide(&table, "leads");
	if (!spare_status_has_any(list))
		table_hide(&table, "spare");
	if (all_answered(list))
		table_hide(&table, "reason");
	return table_print(&table);
}

static json_t *peer_document(const struct lockd_peer_info *peer) {
	return json_pack("{s:I, s:o, s:o, s:o, s:b, s:I, s:I, s:I, s:o, s:I, s:b, s:b, s:b}", "node",
			 (json_int_t)peer->node, "peer_address", document_text(peer->peer_address), "client_address",
			 document_text(peer->client_address), "store", document_text(peer->store), "voter", peer->voter,
			 "roles", (json_int_t)peer->roles, "priority", (json_int_t)peer->priority, "match",
			 (json_int_t)peer->match, "contact_ms",
			 peer->contact_ms < 0 ? json_null() : json_integer(peer->contact_ms), "rtt_us",
			 (json_int_t)peer->rtt_us, "caught_up", peer->caught_up, "unfit", peer->unfit, "snapshot",
			 peer->snapshot);
}

static json_t *lease_document(const struct lockd_node_info *node) {
	return node->lease_ms == UINT32_MAX ? json_null() : json_integer(node->lease_ms);
}

static json_t *times_document(const struct lockd_node_info *node) {
	return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "heartbeat_ms", (json_int_t)node->heartbeat_ms, "promise_ms",
			 (json_int_t)node->promise_ms, "drift_ppm", (json_int_t)node->drift_ppm, "election_ms_min",
			 (json_int_t)node->election_ms_min, "election_ms_max", (json_int_t)node->election_ms_max,
			 "ttl_ms_min", (json_int_t)node->ttl_ms_min);
}

static json_t *node_document(const struct lockd_node_list *list, size_t row) {
	const struct lockd_node_info *node = &list->nodes[row];
	json_t *document, *peers;

	document = json_pack("{s:o, s:s, s:o}", "endpoint", document_text(node->endpoint), "status",
			     lockd_status_name(node->status), "reason", document_text(node->reason));
	if (node->status)
		return document;

	peers = json_array();
	for (size_t i = 0; i < node->n_peers; i++)
		(void)json_array_append_new(peers, peer_document(&node->peers[i]));
	(void)json_object_update_new(
		document,
		json_pack("{s:I, s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "node", (json_int_t)node->node,
			  "role", document_text(node->role), "term", (json_int_t)node->term, "leader",
			  (json_int_t)node->leader, "commit", (json_int_t)node->commit, "applied",
			  (json_int_t)node->applied, "log_first", (json_int_t)node->log_first, "log_last",
			  (json_int_t)node->log_last, "log_bytes", (json_int_t)node->log_bytes, "checkpoint",
			  (json_int_t)node->checkpoint, "uptime_ms", (json_int_t)node->uptime_ms));
	(void)json_object_update_new(
		document,
		json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:o}", "sessions", (json_int_t)node->sessions,
			  "locks", (json_int_t)node->locks, "seats", (json_int_t)node->seats, "pending",
			  (json_int_t)node->pending, "group", (json_int_t)node->group, "epoch", (json_int_t)node->epoch,
			  "version", document_text(node->version), "incarnation", document_text(node->incarnation),
			  "state_hash", document_text(node->state_hash), "peers", peers));
	(void)json_object_update_new(document,
				     json_pack("{s:I, s:b, s:I, s:o, s:b, s:o, s:o, s:o}", "configuration_index",
					       (json_int_t)node->configuration_index, "joint", node->joint,
					       "transfer_to", (json_int_t)node->transfer_to, "lease_ms",
					       lease_document(node), "fit", node->fit, "times", times_document(node),
					       "machine_version", machine_document(node->machine_version),
					       "machine_version_max", machine_document(node->machine_version_max)));
	(void)json_object_update_new(document, disk_document(node));
	(void)json_object_update_new(document, cover_document(list, row));
	groups_add_to(document, list, row);
	return document;
}

static int print_nodes_document(const struct lockd_node_list *list, const struct cluster_summary *summary) {
	json_t *nodes = json_array(), *document;

	for (size_t i = 0; i < list->n; i++)
		(void)json_array_append_new(nodes, node_document(list, i));
	document = json_pack("{s:o, s:o}", "nodes", nodes, "cluster", cluster_summary_document(summary));
	return document_print(spare_status_add_to(recovery_status_add_to(document, list), list), DOCUMENT_INDENTED);
}

static void report_health(const struct cluster_summary *summary) {
	char tolerance[96];

	(void)fflush(stdout); /* Print the table first. A write error stays set on the stream. */
	for (size_t i = 0; i < summary->n_problems; i++)
		if (summary->problems[i].kind != PROBLEM_RECOVERY)
			report("status: %s", summary->problems[i].text);
	for (size_t i = 0; i < summary->warnings.n; i++)
		report("status: warning: %s", summary->warnings.texts[i]);
	/* A script that gets no warning should find nothing on standard error. */
	if (summary->tolerance < 0 || (summary->n_problems == 0 && !isatty(STDERR_FILENO)))
		return;
	cluster_describe_tolerance(summary, tolerance, sizeof tolerance);
	report("status: %s", tolerance);
}

int verb_status(struct lockd_client *client, const struct arguments *arguments) {
	SCOPED(lockd_node_list, list);
	struct cluster_summary summary;
	enum lockd_status status;
	int r;

	status = lockd_nodes(client, arguments->timeout_ms, &list);
	if (status)
		return report_status(client, "status", status);
	cluster_summarize(list, &summary);
	r = arguments_given(arguments, OPTION_JSON) ? print_nodes_document(list, &summary)
						    : print_nodes(list, &summary, arguments->output);
	if (!arguments_given(arguments, OPTION_JSON)) {
		report_health(&summary);
		recovery_status_report(list, "status");
	}
	return r == 0 && summary.several_clusters ? EXIT_DEGRADED : r;
}
