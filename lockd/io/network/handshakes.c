/* SPDX-License-Identifier: Apache-2.0 */
#include "handshakes.h"

#include "lockd/io/logging/fatal.h"

#include <assert.h>
#include <string.h>
#include <unistd.h>

void handshakes_init(struct handshakes *handshakes) {
	*handshakes = (struct handshakes){0};
	STAILQ_INIT(&handshakes->nodes);
	STAILQ_INIT(&handshakes->clients);
	pthread_mutex_init(&handshakes->lock, NULL);
	pthread_cond_init(&handshakes->wake, NULL);
}

/* Requires the lock. Returns NULL if both queues are empty. */
static struct handshake *take_next(struct handshakes *handshakes) {
	bool client_waits = !STAILQ_EMPTY(&handshakes->clients);
	bool for_client = client_waits &&
			  (STAILQ_EMPTY(&handshakes->nodes) || handshakes->node_steps == HANDSHAKES_NODE_STEPS_MAX);
	struct handshake_list *list = for_client ? &handshakes->clients : &handshakes->nodes;
	struct handshake *handshake = STAILQ_FIRST(list);

	if (handshake)
		STAILQ_REMOVE_HEAD(list, next);
	handshakes->node_steps = client_waits && !for_client ? handshakes->node_steps + 1 : 0;
	return handshake;
}

static void *work(void *arg) {
	struct handshakes *handshakes = arg;
	struct handshake *handshake;

	pthread_mutex_lock(&handshakes->lock);
	while (!handshakes->ending) {
		handshake = take_next(handshakes);
		if (!handshake) {
			pthread_cond_wait(&handshakes->wake, &handshakes->lock);
			continue;
		}
		pthread_mutex_unlock(&handshakes->lock);
		handshake->go_on(handshake); /* may free the handshake */
		pthread_mutex_lock(&handshakes->lock);
	}
	pthread_mutex_unlock(&handshakes->lock);
	return NULL;
}

void handshakes_start(struct handshakes *handshakes) {
	long processors = sysconf(_SC_NPROCESSORS_ONLN);
	int wanted = processors < 4                            ? 1
		     : processors / 2 < HANDSHAKES_THREADS_MAX ? (int)processors / 2
							       : HANDSHAKES_THREADS_MAX;

	while (handshakes->n_threads < wanted) {
		int r = pthread_create(&handshakes->threads[handshakes->n_threads], NULL, work, handshakes);

		if (r != 0)
			fatal_stop("reason=\"the TLS thread could not be started\" error=\"%s\"", strerror(r));
		handshakes->n_threads++;
	}
}

void handshakes_deinit(struct handshakes *handshakes) {
	pthread_mutex_lock(&handshakes->lock);
	assert(STAILQ_EMPTY(&handshakes->nodes));
	assert(STAILQ_EMPTY(&handshakes->clients));
	handshakes->ending = true;
	pthread_cond_broadcast(&handshakes->wake);
	pthread_mutex_unlock(&handshakes->lock);
	for (int i = 0; i < handshakes->n_threads; i++)
		(void)pthread_join(handshakes->threads[i], NULL);
	pthread_cond_destroy(&handshakes->wake);
	pthread_mutex_destroy(&handshakes->lock);
}

void handshakes_add(struct handshakes *handshakes, struct handshake *handshake) {
	struct handshake_list *list = handshake->between_nodes ? &handshakes->nodes : &handshakes->clients;

	pthread_mutex_lock(&handshakes->lock);
	if (!handshake->between_nodes && handshake->steps > 0 && handshake->steps <= HANDSHAKES_PREFERRED_STEPS_MAX)
		STAILQ_INSERT_HEAD(list, handshake, next);
	else
		STAILQ_INSERT_TAIL(list, handshake, next);
	handshake->steps++;
	pthread_mutex_unlock(&handshakes->lock);
	pthread_cond_signal(&handshakes->wake);
}
