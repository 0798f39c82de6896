/* SPDX-License-Identifier: Apache-2.0 */
/* A thread pool for TLS handshakes. A handshake takes about 2 ms, so 3,000 clients that reconnect at once
 * cause six seconds of work. That work must not occupy nng's few threads, which also deliver heartbeats and run the
 * event loop.
 *
 * Handshakes between nodes go first, because no client can be served until the nodes have elected a leader. A
 * client's handshake that has begun goes before new ones, so that its work is not lost to a timeout. */
#ifndef LOCKD_IO_HANDSHAKES_H
#define LOCKD_IO_HANDSHAKES_H

#include <bsd/sys/queue.h>
#include <pthread.h>

enum {
	HANDSHAKES_THREADS_MAX = 4,
	/* Consecutive steps for nodes while a client waits, so that a flood on the peer port cannot starve clients. */
	HANDSHAKES_NODE_STEPS_MAX = 16,
	/* Further steps queue like a new handshake, so that a peer gains nothing by sending single bytes. */
	HANDSHAKES_PREFERRED_STEPS_MAX = 3,
};

/* Embedded in a connection that needs a handshake. */
struct handshake {
	STAILQ_ENTRY(handshake) next;
	void (*go_on)(struct handshake *handshake); /* runs the next step on a pool thread, with no lock held */
	bool between_nodes;
	unsigned steps; /* queued so far */
};

STAILQ_HEAD(handshake_list, handshake);

struct handshakes {
	pthread_t threads[HANDSHAKES_THREADS_MAX];
	int n_threads;
	pthread_mutex_t lock; /* protects the fields below */
	pthread_cond_t wake;
	struct handshake_list nodes, clients; /* each is served from its head */
	unsigned node_steps;                  /* taken ahead of the first waiting client */
	bool ending;
};

void handshakes_init(struct handshakes *handshakes);
/* Starts one thread per two processors, from 1 to HANDSHAKES_THREADS_MAX. Further calls have no effect. */
void handshakes_start(struct handshakes *handshakes);
/* The queues must be empty. */
void handshakes_deinit(struct handshakes *handshakes);

/* May be called from any thread. */
void handshakes_add(struct handshakes *handshakes, struct handshake *handshake);

#endif
