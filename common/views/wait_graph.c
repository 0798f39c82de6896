/* SPDX-License-Identifier: Apache-2.0 */
#include "common/views/wait_graph.h"

#include "common/system/clock.h"
#include "common/views/holder_process.h"

#include <string.h>

static_assert(WAIT_GRAPH_LOCKS_MAX <= 64, "a set of locks is a uint64_t");

enum { CYCLE_MS_MIN = 1000 };

struct search {
	struct wait_graph *graph;
	struct lockd_client *client;
	int64_t deadline_ms;
};

/* Returns `condition`, and marks the graph as incomplete if it is false. */
static bool require(struct wait_graph *graph, bool condition) {
	graph->incomplete |= !condition;
	return condition;
}

/* Returns NULL if the lock is free or cannot be read. */
static struct lockd_views *read_lock(const struct search *search, const char *name) {
	const int64_t left_ms = search->deadline_ms - clock_ms();
	struct lockd_views *views = NULL;
	enum lockd_status status =
		left_ms > 0 ? lockd_look(search->client, name, NULL, (int)left_ms, &views) : LOCKD_DEADLINE;

	(void)require(search->graph, status == LOCKD_OK || status == LOCKD_NOT_FOUND);
	return views;
}

/* Reads the lock unless the graph has it. A failed read takes an index too, which limits the number of reads. */
static bool find_lock(const struct search *search, const struct lockd_view *row, size_t *ret_index) {
	struct wait_graph *graph = search->graph;
	size_t i = 0;

	while (i < graph->n_locks && strcmp(graph->locks[i]->name, row->name) != 0)
		i++;
	if (!require(graph, i < WAIT_GRAPH_LOCKS_MAX))
		return false;
	if (i == graph->n_locks) {
		graph->reads[i] = read_lock(search, row->name);
		graph->locks[graph->n_locks++] = graph->reads[i] ? graph->reads[i]->views[0] : row;
	}
	*ret_index = i;
	return true;
}

static bool match_process(const struct lockd_view *held, const struct lockd_view *awaited, struct wait_edge *edge) {
	for (size_t i = 0; i < held->n_holders; i++)
		for (size_t j = 0; j < awaited->n_waiters; j++) {
			edge->holder = held->holders[i];
			edge->waiter = awaited->waiters[j];
			if (!edge->holder->detached && holder_process_is_same(edge->holder, edge->waiter))
				return true;
		}
	return false;
}

static void add_edges(const struct search *search, size_t from) {
	struct wait_graph *graph = search->graph;
	const struct lockd_view *held = graph->locks[from];
	uint64_t linked = UINT64_C(1) << from;

	(void)require(graph, held->n_holders == held->grants);
	for (size_t i = 0; i < graph->waits->n && require(graph, clock_ms() < search->deadline_ms); i++) {
		const struct lockd_view *row = graph->waits->views[i];
		struct wait_edge edge = {.from = from};

		(void)require(graph, row->n_waiters >= row->waiting);
		if (match_process(held, row, &edge) && find_lock(search, row, &edge.to) && !(linked >> edge.to & 1) &&
		    require(graph, graph->n_edges < WAIT_GRAPH_EDGES_MAX)) {
			linked |= UINT64_C(1) << edge.to;
			graph->edges[graph->n_edges++] = edge;
		}
	}
}

static bool still_holds(const struct lockd_view *lock, const struct lockd_person *holder) {
	for (size_t i = 0; i < lock->n_holders; i++)
		if (lock->holders[i]->token == holder->token && strcmp(lock->holders[i]->session, holder->session) == 0)
			return true;
	return false;
}

/* The reads are not atomic, so processes that take busy locks one after another could appear to form a cycle. */
static void drop_released(const struct search *search) {
	struct wait_graph *graph = search->graph;
	struct lockd_views *again = NULL;
	size_t kept = 0, from = SIZE_MAX;

	for (size_t i = 0; i < graph->n_edges; i++) {
		if (graph->edges[i].from != from) {
			from = graph->edges[i].from;
			lockd_views_free(again);
			again = read_lock(search, graph->locks[from]->name);
		}
		if (again && still_holds(again->views[0], graph->edges[i].holder))
			graph->edges[kept++] = graph->edges[i];
	}
	lockd_views_free(again);
	graph->n_edges = kept;
}

/* The independent threads of a pool form cycles all the time, but only for as long as each holds its lock. */
static bool has_lasted(const struct wait_graph *graph, const struct wait_edge *edge) {
	return graph->locks[edge->from]->held_ms >= CYCLE_MS_MIN && edge->waiter->waited_ms >= CYCLE_MS_MIN;
}

static void mark_cycles(struct wait_graph *graph) {
	uint64_t reachable[WAIT_GRAPH_LOCKS_MAX] = {0};
	const struct wait_edge *end = graph->edges + graph->n_edges;

	for (size_t round = 0; round < graph->n_locks; round++)
		for (const struct wait_edge *edge = graph->edges; edge < end; edge++)
			if (has_lasted(graph, edge))
				reachable[edge->from] |= UINT64_C(1) << edge->to | reachable[edge->to];
	for (struct wait_edge *edge = graph->edges; edge < end; edge++) {
		edge->in_cycle = has_lasted(graph, edge) && reachable[edge->to] >> edge->from & 1;
		graph->has_cycle |= edge->in_cycle;
	}
}

void wait_graph_init(struct wait_graph *graph, struct lockd_client *client, const struct lockd_view *start,
		     int timeout_ms) {
	const int limit_ms = timeout_ms >= 0 && timeout_ms < WAIT_GRAPH_MS_MAX ? timeout_ms : WAIT_GRAPH_MS_MAX;
	const int reserve_ms = limit_ms / 4; /* for drop_released() */
	struct search search = {graph, client, clock_ms() + limit_ms - reserve_ms};
	uint64_t visited = 1;
	int incomplete = 0;

	*graph = (struct wait_graph){.locks = {start}, .n_locks = 1};
	if (start->n_holders == 0 ||
	    !require(graph, lockd_look_waits(client, limit_ms - reserve_ms, &graph->waits, &incomplete) == LOCKD_OK))
		return;
	graph->incomplete = incomplete;
	add_edges(&search, 0);
	for (size_t i = 0; i < graph->n_edges; i++) {
		if (!(visited >> graph->edges[i].to & 1))
			add_edges(&search, graph->edges[i].to);
		visited |= UINT64_C(1) << graph->edges[i].to;
	}
	search.deadline_ms += reserve_ms;
	drop_released(&search);
	mark_cycles(graph);
}

void wait_graph_deinit(struct wait_graph *graph) {
	for (size_t i = 0; i < graph->n_locks; i++)
		lockd_views_free(graph->reads[i]);
	lockd_views_free(graph->waits);
}
