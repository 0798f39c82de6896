/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/read_queue.h"

#include "lockd/node/replica.h"

enum { WORK_PER_STEP = 20, WORK_PER_FRAME = 50, QUANTA_PER_TURN = 32 };

static size_t counted_work(const struct node *node) {
	return node->reads.examined + node->turn.client_bytes + WORK_PER_FRAME * node->turn.n_client_frames;
}

static size_t quantum(const struct node *node) {
	return node->config.read_work_per_turn / QUANTA_PER_TURN + 1;
}

void read_queue_update(struct node *node, struct client *client) {
	struct connection_reads *reads = &client->reads;
	struct usage *usage = client->usage;
	const bool ready = !client->stalled && !(TAILQ_EMPTY(&reads->tasks[0]) && TAILQ_EMPTY(&reads->tasks[1]));

	if (ready == reads->queued)
		return;
	reads->queued = ready;
	if (TAILQ_EMPTY(&usage->reads.clients)) {
		TAILQ_INIT(&usage->reads.clients);
		TAILQ_INSERT_TAIL(&node->reads.principals, usage, reads.link);
	}
	if (ready)
		TAILQ_INSERT_TAIL(&usage->reads.clients, client, reads.link);
	else
		TAILQ_REMOVE(&usage->reads.clients, client, reads.link);
	if (TAILQ_EMPTY(&usage->reads.clients))
		TAILQ_REMOVE(&node->reads.principals, usage, reads.link);
}

void read_queue_add(struct read_task *task) {
	if (task->queued)
		return;
	task->queued = true;
	TAILQ_INSERT_TAIL(&task->client->reads.tasks[task->is_watch], task, link);
	read_queue_update(task->replica->node, task->client);
}

void read_queue_remove(struct read_task *task) {
	if (!task->queued)
		return;
	task->queued = false;
	TAILQ_REMOVE(&task->client->reads.tasks[task->is_watch], task, link);
	read_queue_update(task->replica->node, task->client);
}

bool read_queue_may_continue(const struct node *node) {
	return counted_work(node) - node->reads.began < quantum(node);
}

bool read_queue_begin_step(struct node *node, const struct client *client) {
	node->reads.began = counted_work(node);
	return !client->stalled && node->turn.read_work < node->config.read_work_per_turn / 2;
}

size_t read_queue_end_step(struct node *node) {
	const size_t work = WORK_PER_STEP + counted_work(node) - node->reads.began;

	node->turn.read_work += work;
	return work;
}

static struct read_task *take_task(struct usage *usage) {
	struct client *client = TAILQ_FIRST(&usage->reads.clients);
	struct read_task *task = TAILQ_FIRST(&client->reads.tasks[client->reads.watch_is_next]);

	if (!task)
		task = TAILQ_FIRST(&client->reads.tasks[!client->reads.watch_is_next]);
	client->reads.watch_is_next = !task->is_watch;
	TAILQ_REMOVE(&usage->reads.clients, client, reads.link);
	TAILQ_INSERT_TAIL(&usage->reads.clients, client, reads.link);
	read_queue_remove(task);
	return task;
}

void read_queue_run(struct node *node) {
	struct read_task *task;
	struct usage *usage;

	while ((usage = TAILQ_FIRST(&node->reads.principals))) {
		if (node->turn.read_work >= node->config.read_work_per_turn) {
			node->stirred = true;
			return;
		}
		if (usage->reads.credit <= 0) {
			usage->reads.credit += (int64_t)quantum(node);
			TAILQ_REMOVE(&node->reads.principals, usage, reads.link);
			TAILQ_INSERT_TAIL(&node->reads.principals, usage, reads.link);
			continue;
		}
		task = take_task(usage);
		node->reads.began = counted_work(node);
		task->step(task);
		usage->reads.credit -= (int64_t)read_queue_end_step(node);
	}
}
