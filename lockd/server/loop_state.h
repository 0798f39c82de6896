/* SPDX-License-Identifier: Apache-2.0 */
/* The event loop's state, private to lockd/server. loop.c runs the iterations, startup.c creates and destroys the state,
 * and cluster_check.c checks the configuration against the cluster. */
#ifndef LOCKD_SERVER_LOOP_STATE_H
#define LOCKD_SERVER_LOOP_STATE_H

#include "backup_files.h"
#include "client_connections.h"
#include "lockd/io/checkpointer.h"
#include "lockd/io/listener.h"
#include "lockd/io/storage.h"
#include "lockd/io/write_time.h"
#include "lockd/peers/founding.h"
#include "lockd/peers/peers.h"
#include "loop.h"
#include "quorum_log.h"
#include "systemd_watchdog.h"
#include "web.h"

#include <pthread.h>

enum stage {
	STAGE_SERVING,
	STAGE_STOPPING, /* the node gives up leadership and answers what it admitted */
	STAGE_CLOSING,  /* connections send what they have and close */
};

struct loop {
	struct config config;
	struct node_address addresses[LIMIT_NODES_MAX]; /* of config.node */
	struct store *store;
	struct node *node;
	struct inbox inbox;
	struct security security;
	struct listener peer_listener, client_listener;
	struct listener local_listener; /* a Unix socket; its `listener` is NULL: none */
	struct peers peers;
	struct client_connections clients;
	struct founding founding;
	struct backup_files backups;
	struct storage *storage;
	struct write_time write_time;
	struct checkpointer *checkpointer;
	struct web *web; /* NULL: nobody may ask */
	pthread_mutex_t state_db;
	pthread_t thread;
	bool started;
	bool reachable; /* from other machines */

	struct events events;
	struct inbox_list items; /* of this turn; freed behind the step */
	struct raft_clocks clocks;
	raft_usec deadline; /* of the next turn */
	enum stage stage;
	raft_usec stage_until;
	bool node_stopped;
	bool ready;
	bool restoring;        /* the store stands in the place of a damaged one, and has not been caught up */
	raft_usec full_since;  /* 0: the log's disk has room */
	raft_usec surveyed_at; /* 0: not yet */
	struct watchdog watchdog;
	struct quorum_log quorum_log;
	struct inbox_item stop;
};

/* The thread of the loop: turns that are due, until the loop has stopped. */
void *loop_run(void *loop);
/* Tells those who read metrics how things stand. Needs loop->web. */
void loop_publish_survey(struct loop *loop);

#endif
