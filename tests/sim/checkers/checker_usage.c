/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_usage.h"

#include "api/share.h"
#include "lockd/node/replica.h"
#include "lockd/node/serve/admission.h"
#include "tests/sim/reports/verdict.h"

#include <lockd/status.h>

static void expect(bool holds, const char *what) {
	if (!holds)
		verdict_fail(VERDICT_SAFETY, "P21 usage-miscounted", "a usage record is wrong about %s", what);
}

static size_t count_sessions(const struct query_list *list, const struct usage *usage) {
	const struct query *query;
	size_t n = 0;

	TAILQ_FOREACH (query, list, link)
		if (query->kind == QUERY_KEEP_ALIVE && query->asker.usage == usage)
			n += query->sessions;
	return n;
}

static void check_record(const struct node *node, const struct usage *usage) {
	size_t clients = 0, sockets = 0, requests = 0, sessions = 0, backups = 0;
	const size_t *used = usage->used;

	for (const struct client *client = node->clients; client; client = client->hh.next) {
		if (client->usage != usage)
			continue;
		expect(!client->greeted || client->sockets == 1, "an admitted connection");
		clients++;
		sockets += client->sockets;
		requests += client->requests;
	}
	for (size_t i = 0; i < node->n_replicas; i++)
		sessions += count_sessions(&node->replicas[i]->queries.keep_alives, usage) +
			    count_sessions(&node->replicas[i]->queries.renewing, usage);
	for (size_t i = 0; i < NODE_BACKUPS_MAX; i++)
		backups += node->backups.items[i].phase != BACKUP_NONE && node->backups.items[i].usage == usage;
	expect(used[USAGE_CONNECTIONS] == sockets, "connections");
	expect(used[USAGE_KEEP_ALIVES] == sessions, "keep-alives");
	expect(used[USAGE_BACKUPS] == backups, "backups");
	/* The requests of closed connections count too. Each holds a reference. */
	expect(used[USAGE_REQUESTS] >= requests, "requests");
	expect(usage->references >= clients + used[USAGE_REQUESTS] + backups, "references");
	expect(used[USAGE_REQUESTS] > 0 || used[USAGE_REQUEST_BYTES] + used[USAGE_RELEASES] == 0, "settled requests");
}

static void check_newcomer(const struct node *node) {
	static struct usage unused;
	static const struct client client = {.usage = &unused};
	static const Client__Request request = {.body_case = CLIENT__REQUEST__BODY_SHOW};
	const size_t used = node->usages.used[USAGE_REQUESTS];
	const char *text;

	if (used > 0 && used < share_capacity(node->config.pending_requests_max) &&
	    admission_check_read(node->replicas[0], &client, &request, 1, &text) == LOCKD_BUSY)
		verdict_fail(VERDICT_LIVENESS, "P21 principal-shut-out",
			     "node %u refuses a principal without requests, although its reserve has room", node->id);
}

void checker_usage_step(const struct node *node) {
	size_t sums[USAGE_RESOURCES] = {0};

	for (const struct usage *usage = node->usages.by_principal; usage; usage = usage->hh.next) {
		check_record(node, usage);
		for (size_t i = 0; i < USAGE_RESOURCES; i++)
			sums[i] += usage->used[i];
	}
	expect(memcmp(sums, node->usages.used, sizeof sums) == 0, "its part of the node's totals");
	check_newcomer(node);
}
