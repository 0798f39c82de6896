/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_read_queue.h"

#include "lockd/node/replica.h"
#include "tests/sim/reports/verdict.h"

static void check_task(const struct node *node, const struct read_task *task) {
	const bool continues =
		node->turn.read_work >= node->config.read_work_per_turn && node->deadline <= node->clocks.mono;

	if (!task->queued || !(continues || task->client->stalled))
		verdict_fail(VERDICT_LIVENESS, "P21 read-left-waiting", "node %u neglects a read or watch of group %u",
			     node->id, task->replica->group);
}

/* NOLINTNEXTLINE(misc-no-recursion): the depth is that of a balanced tree */
static void check_watches(const struct node *node, const struct watch *watch) {
	for (; watch; watch = RB_RIGHT(watch, by_id)) {
		check_watches(node, RB_LEFT(watch, by_id));
		if (watch->task.queued || !(watch->is_prefix || watch->current) || !watch->task.replica->leading)
			check_task(node, &watch->task);
	}
}

void checker_read_queue_step(const struct node *node) {
	const struct query *query;

	for (size_t i = 0; i < node->n_replicas; i++) {
		check_watches(node, RB_ROOT(&node->replicas[i]->watches.by_id));
		TAILQ_FOREACH (query, &node->replicas[i]->queries.due, link)
			check_task(node, &query->task);
	}
}
