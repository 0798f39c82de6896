/* SPDX-License-Identifier: Apache-2.0 */
/* Scheduling of reads, watches and catch-ups, for all groups of a node.
 *
 * They run last in an event loop iteration, step by step, until its budget is spent. Work is counted in the units of
 * enum state_work: what the state machine examines, plus the output. Principals get equal amounts of work (deficit
 * round robin). The connections of a principal alternate, and so do a connection's requests and its watches. The tasks
 * of a stalled connection wait until it reads again. */
#ifndef LOCKD_NODE_BASE_READ_QUEUE_H
#define LOCKD_NODE_BASE_READ_QUEUE_H

#include <bsd/sys/queue.h>
#include <stddef.h>
#include <stdint.h>

struct client;
struct node;
struct replica;
struct usage;

/* The first member of the object that it advances. */
struct read_task {
	TAILQ_ENTRY(read_task) link;
	/* Does a bounded amount of work. The task is not queued meanwhile, and may add or free itself. */
	void (*step)(struct read_task *task);
	struct replica *replica;
	struct client *client;
	bool is_watch, queued;
};

struct connection_reads {
	TAILQ_ENTRY(client) link;
	TAILQ_HEAD(, read_task) tasks[2]; /* indexed by is_watch */
	bool queued, watch_is_next;
};

struct principal_reads {
	TAILQ_ENTRY(usage) link;
	TAILQ_HEAD(, client) clients;
	int64_t credit;
};

struct read_queue {
	TAILQ_HEAD(, usage) principals;
	size_t examined; /* a counter that the state machines increase; only its differences matter */
	size_t began;    /* the counted work when the current step began */
};

/* Both do nothing if the task is already in that state. */
void read_queue_add(struct read_task *task);
void read_queue_remove(struct read_task *task);
/* Call when client->stalled has changed. */
void read_queue_update(struct node *node, struct client *client);
void read_queue_run(struct node *node);
/* Whether the current step may examine another entry. */
bool read_queue_may_continue(const struct node *node);

/* Half of the budget is available without queueing. If the first returns true, do one step and call the second. */
bool read_queue_begin_step(struct node *node, const struct client *client);
size_t read_queue_end_step(struct node *node);

#endif
