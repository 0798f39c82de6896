/* SPDX-License-Identifier: Apache-2.0 */
#include "superseded.h"

#include "lockd/io/logging/fatal.h"
#include "lockd/io/logging/log.h"
#include "lockd/peers/succession.h"
#include "loop_state.h"

/* The connections close first, so that nothing that the node still does can reach a client or a peer. */
static void stop_serving(struct loop *loop) {
	loop->superseded = loop->peers.superseded = true;
	loop->clients.wrong_cluster = SUCCESSION_REFUSAL;
	client_connections_close(&loop->clients);
	peers_close(&loop->peers);
	events_add(&loop->events, NODE_STOP);
	log_error("superseded: node=%u successor=%s reason=\"a recovery or restore has replaced this cluster, so the "
		  "node has stopped serving\" next=\"stop the node, run lockd reset, start it and add it to the new "
		  "cluster; if the replacement was a mistake, see SUPERSEDED CLUSTER in lockd(8)\"",
		  loop->config.node.node, loop->peers.own.superseded_at);
}

void superseded_begin(struct loop *loop) {
	struct store_error error;

	stop_serving(loop);
	if (store_mark_superseded(loop->store, loop->peers.own.superseded_at, &error) != 0)
		log_error("cannot mark the data directory as superseded; run lockd reset before you restart the node: "
			  "reason=\"%s\"",
			  error.text);
}

void superseded_resume(struct loop *loop) {
	struct hello *own = &loop->peers.own;
	struct store_error error;
	int r = store_check_superseded(loop->store, own->superseded_at, sizeof own->superseded_at, &error);

	if (r == STORE_SUPERSEDED)
		stop_serving(loop);
	else if (r != 0)
		fatal_stop("reason=\"%s\"", error.text);
}
