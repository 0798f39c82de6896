/* SPDX-License-Identifier: Apache-2.0 */
/* The wait-for graph that starts at one lock, for `lockctl why` and the status page. An edge leads from a lock to another
 * one for which a holder's process is waiting. A cycle is only a possible deadlock, because the threads of a process
 * can be independent. All reads use the caller's handle, so the nodes apply the caller's access rules. */
#ifndef COMMON_VIEWS_WAIT_GRAPH_H
#define COMMON_VIEWS_WAIT_GRAPH_H

#include <lockd/lockd.h>

enum { WAIT_GRAPH_LOCKS_MAX = 64, WAIT_GRAPH_EDGES_MAX = 128, WAIT_GRAPH_MS_MAX = 4000 };

struct wait_edge {
	size_t from, to;                            /* indexes into `locks`; never equal */
	const struct lockd_person *holder, *waiter; /* one process, as holder of `from` and as waiter for `to` */
	bool in_cycle;
};

struct wait_graph {
	const struct lockd_view *locks[WAIT_GRAPH_LOCKS_MAX];
	struct wait_edge edges[WAIT_GRAPH_EDGES_MAX]; /* in breadth-first order; at most one for a pair of locks */
	size_t n_locks, n_edges;
	bool has_cycle;
	bool incomplete; /* a limit was reached or a read failed, so edges may be missing */
	struct lockd_views *waits, *reads[WAIT_GRAPH_LOCKS_MAX]; /* own the memory of `locks` and `edges` */
};

/* The graph borrows `start`, which is a result of lockd_look(). */
void wait_graph_init(struct wait_graph *graph, struct lockd_client *client, const struct lockd_view *start,
		     int timeout_ms);
void wait_graph_deinit(struct wait_graph *graph);

#endif
