/* SPDX-License-Identifier: Apache-2.0 */
/* A thread pool for TLS handshakes. A handshake takes about a millisecond, so 3,000 clients that reconnect at once
 * cause three seconds of work. That work must not occupy nng's few threads, which also deliver heartbeats and run the
 * event loop. */
#ifndef LOCKD_IO_HANDSHAKES_H
#define LOCKD_IO_HANDSHAKES_H

#include <bsd/sys/queue.h>
#include <pthread.h>
#include <stdbool.h>

enum { HANDSHAKES_THREADS_MAX = 4 };

/* Embedded in what has a handshake before it. */
struct handshake {
	STAILQ_ENTRY(handshake) next;
	void (*go_on)(struct handshake *handshake); /* the next step; on one of these threads, without any lock */
};

STAILQ_HEAD(handshake_list, handshake);

struct handshakes {
	pthread_t threads[HANDSHAKES_THREADS_MAX];
	int n_threads;
	pthread_mutex_t lock; /* protects all below */
	pthread_cond_t wake;
	struct handshake_list list; /* first come, first served */
	bool ending;
};

void handshakes_init(struct handshakes *handshakes);
/* Half as many threads as there are processors; again: nothing happens. */
void handshakes_start(struct handshakes *handshakes);
/* Nothing is left to do. */
void handshakes_deinit(struct handshakes *handshakes);

/* Any thread. */
void handshakes_add(struct handshakes *handshakes, struct handshake *handshake);

#endif
