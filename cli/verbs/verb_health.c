/* SPDX-License-Identifier: Apache-2.0 */
/* health: whether the cluster grants locks and all members take part, or whether a node can be stopped, as
 * an exit status for scripts. */
#include "cli/args/arguments.h"
#include "cli/base/delayed_report.h"
#include "cli/base/report.h"
#include "cli/output/document.h"
#include "common/system/clock.h"
#include "common/text/escape.h"
#include "common/views/cluster_summary.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

enum {
	RETRY_MS = 100,
	/* An idle node probes its disk every 2 s, and reports a stall 4 s later. */
	CONFIRMATION_MS_MAX = 7000,
	/* The wait for reconnecting clients without --wait. With the default max-connections, the leader ends it sooner. */
	CLIENTS_MS_MAX = 120000,
};

struct examination {
	struct cluster_summary summary;
	int64_t election_ms; /* the time after which an election should be over; 0: no node responds */
	/* For --can-stop. */
	bool is_member, cannot_restart;
	uint32_t needed_by;   /* a group that has no quorum without the node; 0: none */
	bool leads;           /* the node leads that group, and cannot reach a voter that is up */
	uint32_t unconfirmed; /* a voter that is needed, but has given no evidence since the command began; 0: none */
	uint32_t incomplete, missing_clients; /* another voter to which that many clients are still reconnecting */
};

static bool reports_failing_restart(const struct lockd_node_list *list, uint32_t node) {
	char words[48];

	(void)snprintf(words, sizeof words, "node %" PRIu32 " cannot restart", node);
	for (size_t row = 0; row < list->n; row++) {
		struct lockd_protection report = {.size = sizeof report};

		(void)lockd_node_protection(list, row, &report); /* A failure leaves no text. */
		if (report.ignored_settings && strstr(report.ignored_settings, words))
			return true;
	}
	return false;
}

/* The nodes notice a failure only after some seconds. An approval therefore rests on evidence that is at most
 * `within_ms` old, which covers every failure that began before the command. */
static void examine_stop(const struct lockd_node_list *list, uint32_t node, uint32_t within_ms,
			 struct examination *result) {
	result->cannot_restart = reports_failing_restart(list, node);
	for (uint32_t group = 1; group <= result->summary.n_groups; group++) {
		struct lockd_quorum quorum = {.size = sizeof quorum};
		bool confirmed = lockd_group_can_stop(list, group, node, within_ms);

		(void)lockd_group_quorum(list, group, &quorum); /* Without a leader, there are no members. */
		if (result->needed_by == 0 && !lockd_group_can_stop(list, group, node, UINT32_MAX))
			result->needed_by = group;
		for (const struct lockd_quorum_member *m = quorum.members; m < quorum.members + quorum.n_members; m++) {
			result->is_member = result->is_member || m->node == node;
			if (result->needed_by == group && result->summary.groups[group - 1].leader == node &&
			    m->condition == LOCKD_CONDITION_DISCONNECTED)
				result->leads = true;
			if (!confirmed && m->node != node && m->condition == LOCKD_CONDITION_OK &&
			    m->confirmed_ms > within_ms)
				result->unconfirmed = m->node;
			if (m->node != node && (m->roles & LOCKD_ROLE_VOTER) &&
			    quorum.missing_clients[m - quorum.members] > result->missing_clients) {
				result->incomplete = m->node;
				result->missing_clients = quorum.missing_clients[m - quorum.members];
			}
		}
	}
}

static void examine(struct lockd_client *client, const struct arguments *arguments, int64_t elapsed_ms,
		    struct examination *ret) {
	struct lockd_node_list *list;
	enum lockd_status status = lockd_nodes(client, arguments->timeout_ms, &list);
	char reason[256];

	*ret = (struct examination){0};
	if (status) {
		lockd_last_error(client, reason, sizeof reason);
		cluster_summarize_failure(*reason ? reason : lockd_status_text(status), &ret->summary);
		return;
	}
	cluster_summarize(list, &ret->summary);
	for (size_t i = 0; i < list->n; i++)
		if (2 * (int64_t)list->nodes[i].election_ms_max > ret->election_ms)
			ret->election_ms = 2 * (int64_t)list->nodes[i].election_ms_max;
	if (arguments->can_stop)
		examine_stop(list, (uint32_t)arguments->can_stop, (uint32_t)elapsed_ms, ret);
	lockd_node_list_free(list);
}

/* Whether the stop is unsafe whatever the other voters are still to confirm. */
static bool is_refused(const struct examination *result) {
	return result->needed_by || result->cannot_restart;
}

static int exit_status_for(const struct examination *result, const struct arguments *arguments) {
	if (result->summary.health == CLUSTER_UNAVAILABLE)
		return EXIT_UNREACHABLE;
	if (!arguments->can_stop || result->summary.several_clusters)
		return result->summary.health == CLUSTER_OK ? 0 : EXIT_DEGRADED;
	if (!result->is_member)
		return EXIT_USAGE;
	return is_refused(result) || result->unconfirmed || result->incomplete ? EXIT_DEGRADED : 0;
}

/* Whether an election, or the return of a node, may be about to end. Neither is worth reporting. */
static bool is_settling(const struct cluster_summary *summary) {
	if (summary->health == CLUSTER_UNAVAILABLE)
		return summary->voters_up > summary->voters / 2;
	for (size_t i = 0; i < summary->n_exclusions; i++) {
		enum lockd_condition condition = summary->exclusions[i].member.condition;

		if (condition == LOCKD_CONDITION_CATCHING_UP || condition == LOCKD_CONDITION_DISCONNECTED ||
		    (condition == LOCKD_CONDITION_UNREACHABLE && summary->voters_up == summary->voters))
			return true;
	}
	return false;
}

/* Returns how long after the start of the command a failed check is still repeated. */
static int64_t find_time_limit_ms(const struct examination *result, const struct arguments *arguments) {
	int64_t limit_ms = is_settling(&result->summary) ? result->election_ms : 0;

	if (arguments_given(arguments, OPTION_WAIT) && arguments->wait_ms == LOCKD_FOREVER)
		return INT64_MAX;
	if (arguments->timeout_ms != LOCKD_FOREVER && limit_ms > arguments->timeout_ms)
		limit_ms = arguments->timeout_ms;
	if (result->unconfirmed && !is_refused(result))
		limit_ms = CONFIRMATION_MS_MAX + result->election_ms;
	if (result->incomplete && !is_refused(result) && !arguments_given(arguments, OPTION_WAIT))
		limit_ms = CLIENTS_MS_MAX;
	return arguments_given(arguments, OPTION_WAIT) && arguments->wait_ms > limit_ms ? arguments->wait_ms : limit_ms;
}

static void print_summary(const struct cluster_summary *summary) {
	char tolerance[96];

	printf("%s", cluster_health_name(summary->health));
	if (summary->health != CLUSTER_UNAVAILABLE) {
		printf(": %" PRIu32 " of %" PRIu32 " voters %s up, and ", summary->voters_up, summary->voters,
		       summary->voters_up == 1 ? "is" : "are");
		if (summary->n_groups > 1)
			printf("all %" PRIu32 " groups have a leader\n", summary->n_groups);
		else
			printf("node %" PRIu32 " is the leader\n", summary->groups[0].leader);
		cluster_describe_tolerance(summary, tolerance, sizeof tolerance);
		printf("%s\n", tolerance);
	}
	for (size_t i = 0; i < summary->n_problems; i++)
		visible_print("%s%s\n", i == 0 && summary->health == CLUSTER_UNAVAILABLE ? ": " : "",
			      summary->problems[i].text);
	for (size_t i = 0; i < summary->warnings.n; i++)
		visible_print("warning: %s\n", summary->warnings.texts[i]);
}

static void describe_stop(const struct examination *result, uint64_t node, char *text, size_t n) {
	int used = snprintf(text, n, "node %" PRIu64 " cannot be stopped: ", node);

	if (result->summary.health == CLUSTER_UNAVAILABLE)
		(void)snprintf(text + used, n - (size_t)used, "the cluster is unavailable");
	else if (result->summary.several_clusters)
		(void)snprintf(text + used, n - (size_t)used, "nodes of different clusters respond");
	else if (result->leads)
		(void)snprintf(text + used, n - (size_t)used,
			       "it leads group %" PRIu32
			       " and cannot check the voter behind a broken link; repair the link first",
			       result->needed_by);
	else if (result->needed_by && result->summary.n_groups > 1)
		(void)snprintf(text + used, n - (size_t)used, "group %" PRIu32 " would lose its quorum",
			       result->needed_by);
	else if (result->needed_by)
		(void)snprintf(text + used, n - (size_t)used, "the cluster would lose its quorum");
	else if (result->cannot_restart)
		(void)snprintf(text + used, n - (size_t)used,
			       "it cannot restart with its present files; see the warning");
	else if (result->unconfirmed)
		(void)snprintf(text + used, n - (size_t)used,
			       "node %" PRIu32 " has not confirmed that its disk and connections work",
			       result->unconfirmed);
	else if (result->incomplete)
		(void)snprintf(text + used, n - (size_t)used,
			       "about %" PRIu32 " clients are still reconnecting to node %" PRIu32
			       "; use a longer --wait",
			       result->missing_clients, result->incomplete);
	else
		(void)snprintf(text, n, "node %" PRIu64 " can be stopped", node);
}

static int print_result(const struct examination *result, const struct arguments *arguments, int exit_status) {
	char answer[200] = "";
	json_t *document;

	if (arguments->can_stop)
		describe_stop(result, arguments->can_stop, answer, sizeof answer);
	if (!arguments_given(arguments, OPTION_JSON)) {
		print_summary(&result->summary);
		if (arguments->can_stop)
			printf("%s\n", answer);
		return report_stdout();
	}
	document = cluster_summary_document(&result->summary);
	if (arguments->can_stop)
		(void)json_object_set_new(document, "can_stop",
					  json_pack("{s:I, s:b, s:s}", "node", (json_int_t)arguments->can_stop, "safe",
						    exit_status == 0, "reason", answer));
	return document_print(document, DOCUMENT_INDENTED) ? EXIT_OTHER : report_stdout();
}

int verb_health(struct lockd_client *client, const struct arguments *arguments) {
	struct delayed_report delayed;
	struct examination result;
	int64_t began_ms = clock_ms();
	int exit_status, r;

	delayed_report_begin(&delayed, "health", arguments->wait_ms > 0 ? arguments->wait_ms : -1,
			     arguments->can_stop ? "confirmation that the node can be stopped" : "a healthy cluster");
	for (;;) {
		examine(client, arguments, clock_ms() - began_ms, &result);
		exit_status = exit_status_for(&result, arguments);
		if (exit_status == 0 || exit_status == EXIT_USAGE || is_shut_out(client) ||
		    clock_ms() - began_ms >= find_time_limit_ms(&result, arguments))
			break;
		(void)poll(NULL, 0, RETRY_MS);
	}
	delayed_report_end(&delayed);

	if (exit_status == EXIT_USAGE) {
		report("health: --can-stop: node %" PRIu64 " is not a member; 'lockctl cluster members' lists the IDs",
		       arguments->can_stop);
		return exit_status;
	}
	r = print_result(&result, arguments, exit_status);
	return r ? r : exit_status;
}
