/* SPDX-License-Identifier: Apache-2.0 */
/* health: whether the cluster grants locks and all members take part, as an exit status for scripts. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/clock.h"
#include "cli/base/cluster_summary.h"
#include "cli/base/escape.h"
#include "cli/base/report.h"
#include "cli/output/document.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

enum { RETRY_MS = 100 };

/* Returns the time after which an election should be over, or 0 if no node responds. */
static int64_t examine(struct lockd_client *client, int timeout_ms, struct cluster_summary *ret) {
	struct lockd_node_list *list;
	enum lockd_status status = lockd_nodes(client, timeout_ms, &list);
	int64_t election_ms = 0;
	char reason[256];

	if (status) {
		lockd_last_error(client, reason, sizeof reason);
		cluster_summarize_failure(*reason ? reason : lockd_status_text(status), ret);
		return 0;
	}
	cluster_summarize(list, ret);
	for (size_t i = 0; i < list->n; i++)
		if (2 * (int64_t)list->nodes[i].election_ms_max > election_ms)
			election_ms = 2 * (int64_t)list->nodes[i].election_ms_max;
	lockd_node_list_free(list);
	return election_ms;
}

static void print_summary(const struct cluster_summary *summary) {
	printf("%s", cluster_health_name(summary->health));
	if (summary->health != CLUSTER_UNAVAILABLE) {
		printf(": %" PRIu32 " of %" PRIu32 " voters %s up, and ", summary->voters_up, summary->voters,
		       summary->voters_up == 1 ? "is" : "are");
		if (summary->n_groups > 1)
			printf("all %" PRIu32 " groups have a leader\n", summary->n_groups);
		else
			printf("node %" PRIu32 " is the leader\n", summary->groups[0].leader);
	}
	for (size_t i = 0; i < summary->n_problems; i++)
		visible_print("%s%s\n", i == 0 && summary->health == CLUSTER_UNAVAILABLE ? ": " : "",
			      summary->problems[i].text);
}

int verb_health(const struct arguments *arguments) {
	static const int exit_statuses[] = {
		[CLUSTER_DEGRADED] = EXIT_DEGRADED, [CLUSTER_UNAVAILABLE] = EXIT_UNREACHABLE};
	struct cluster_summary summary;
	struct lockd_client *client;
	int64_t began_ms = clock_ms(), patience_ms;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	/* An election is no outage, so wait for its result if enough voters are up. */
	patience_ms = examine(client, arguments->timeout_ms, &summary);
	if (arguments->timeout_ms != LOCKD_FOREVER && patience_ms > arguments->timeout_ms)
		patience_ms = arguments->timeout_ms;
	while (summary.health == CLUSTER_UNAVAILABLE && summary.voters_up > summary.voters / 2 &&
	       clock_ms() - began_ms < patience_ms) {
		(void)poll(NULL, 0, RETRY_MS);
		(void)examine(client, arguments->timeout_ms, &summary);
	}
	lockd_close(client);

	if (arguments_given(arguments, OPTION_JSON))
		r = document_print(cluster_summary_document(&summary), DOCUMENT_INDENTED);
	else
		print_summary(&summary);
	if (r == 0)
		r = report_stdout();
	return r ? r : exit_statuses[summary.health];
}
