/* SPDX-License-Identifier: Apache-2.0 */
#include "superseded.h"

#include "common/log/log.h"
#include "lockd/io/logging/fatal.h"
#include "lockd/peers/succession.h"
#include "loop_state.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

/* Serializes the updates of the file `successors`. */
static pthread_mutex_t successors_mutex = PTHREAD_MUTEX_INITIALIZER;

/* The connections close first, so that nothing that the node still does can reach a client or a peer. */
static void stop_serving(struct loop *loop) {
	loop->superseded = true;
	loop->clients.wrong_cluster = SUCCESSION_REFUSAL;
	client_connections_close(&loop->clients);
	peers_close(&loop->peers);
	events_add(&loop->events, NODE_STOP);
	log_error("superseded: node=%u successor=%s reason=\"a recovery or restore has replaced this cluster, so the "
		  "node has stopped serving\" next=\"stop the node, run lockd reset, start it and add it to the new "
		  "cluster; if the replacement was a mistake, see SUPERSEDED CLUSTER in lockd(8)\"",
		  loop->config.node.node, loop->peers.own.superseded_at);
}

static int add_successor(const char *data, const struct successor *successor, struct store_error *error) {
	int r;

	(void)pthread_mutex_lock(&successors_mutex);
	r = successors_add(data, successor, error);
	(void)pthread_mutex_unlock(&successors_mutex);
	return r;
}

static void remember(const struct loop *loop, const struct successor *successor) {
	struct store_error error;

	if (add_successor(loop->config.data, successor, &error) != 0)
		log_warning("cannot record the successor; to undo the stop, stop all nodes before you start any: "
			    "reason=\"%s\"",
			    error.text);
}

void superseded_begin(struct loop *loop) {
	const struct hello *own = &loop->peers.own;
	struct successor successor = {.cluster = own->successor, .round = own->successor_round};
	struct store_error error;

	stop_serving(loop);
	(void)snprintf(successor.address, sizeof successor.address, "%s", own->superseded_at);
	if (successors_write_marker(loop->config.data, &successor, &error) == 0)
		remember(loop, &successor);
	else
		log_error("cannot mark the data directory as superseded; run lockd reset before you restart the node: "
			  "reason=\"%s\"",
			  error.text);
}

void superseded_resume(struct loop *loop) {
	struct successor successor;
	struct store_error error;
	int r = store_check_superseded(loop->store, successor.address, sizeof successor.address, &error);

	if (r == 0) {
		successors_read(loop->config.data, &loop->peers.own.undone);
		return;
	}
	if (r != STORE_SUPERSEDED)
		fatal_stop("reason=\"%s\"", error.text);
	successors_read_marker(loop->config.data, &successor);
	succession_announce(&loop->peers, &successor);
	stop_serving(loop);
	/* An earlier release may have written the marker, or a crash may have followed it. */
	remember(loop, &successor);
}

struct undo {
	char data[CONFIG_TEXT_BYTES_MAX];
	struct successors undone;
};

/* Failures are ignored, because the peers pass the entries on again after a restart. */
static void *write_undo(void *argument) {
	struct undo *undo = argument;
	struct store_error error;

	for (size_t i = 0; i < undo->undone.n; i++)
		(void)add_successor(undo->data, &undo->undone.all[i], &error);
	free(undo);
	return NULL;
}

void superseded_save_undo(struct loop *loop) {
	struct undo *undo = fatal_alloc(sizeof *undo);
	pthread_t thread;

	loop->peers.undone_is_unsaved = false;
	(void)snprintf(undo->data, sizeof undo->data, "%s", loop->config.data);
	undo->undone = loop->peers.own.undone;
	if (pthread_create(&thread, NULL, write_undo, undo) == 0)
		(void)pthread_detach(thread);
	else
		free(undo);
}
