/* SPDX-License-Identifier: Apache-2.0 */
/* The event loop's state, private to lockd/server. loop.c runs the iterations, startup.c creates and destroys the state,
 * and cluster_check.c checks the configuration against the cluster. */
#ifndef LOCKD_SERVER_LOOP_STATE_H
#define LOCKD_SERVER_LOOP_STATE_H

#include "backup_files.h"
#include "client_connections.h"
#include "lockd/io/disk/checkpointer.h"
#include "lockd/io/disk/disk_probe.h"
#include "lockd/io/disk/last_write_time.h"
#include "lockd/io/disk/storage.h"
#include "lockd/io/network/listener.h"
#include "lockd/io/system/clock_slew.h"
#include "lockd/peers/founding.h"
#include "lockd/peers/peers.h"
#include "lockd/server/monitoring/backup_status.h"
#include "lockd/server/monitoring/ignored_settings.h"
#include "lockd/server/monitoring/iterations.h"
#include "lockd/server/monitoring/quorum_log.h"
#include "lockd/server/monitoring/systemd_watchdog.h"
#include "lockd/server/monitoring/tls_report.h"
#include "lockd/server/monitoring/web.h"
#include "loop.h"
#include "shared_revocations.h"

#include <pthread.h>

enum stage {
	STAGE_SERVING,
	STAGE_STOPPING, /* the node gives up leadership and answers the requests that it has admitted */
	STAGE_CLOSING,  /* connections flush their output and close */
};

struct loop {
	struct config config;
	struct node_address addresses[LIMIT_NODES_MAX]; /* of config.node */
	struct store *store;
	struct node *node;
	struct inbox inbox;
	struct security security;
	struct shared_revocations revocations; /* the event loop uses only its `exchange` */
	struct listener peer_listener, client_listener;
	struct listener local_listener; /* a Unix socket; its `listener` is NULL if none is configured */
	struct peers peers;
	struct client_connections clients;
	struct founding founding;
	struct backup_files backups;
	struct storage *storage;
	struct write_time write_time;
	struct disk_probe *disk_probe;
	struct checkpointer *checkpointer;
	struct web *web; /* NULL: metrics are not served */
	pthread_mutex_t state_db;
	pthread_t thread;
	bool started;
	bool reachable; /* a listener is reachable from other machines */

	struct events events;
	struct inbox_list items;    /* of this iteration; freed after the node's step */
	struct inbox_list deferred; /* input of clients, left for the next iteration */
	struct raft_clocks clocks;
	struct clock_slew slew; /* the node's clocks are behind `clocks` by slew.gained */
	raft_usec deadline;     /* of the next iteration */
	enum stage stage;
	raft_usec stage_until;
	raft_usec proxies_due; /* when to check that proxying nodes are still members; 0: no check is pending */
	bool node_stopped;
	bool log_pending; /* as in struct node_effects */
	bool superseded;  /* the node has stopped serving for good (superseded.h) */
	bool ready;
	bool restoring;        /* the store replaces a corrupt one and has not caught up yet */
	raft_usec full_since;  /* when the log's disk became full; 0: it has space */
	raft_usec surveyed_at; /* time of the last metrics snapshot; 0: none yet */
	size_t labels_logged;  /* the number of principals whose metric label is in the log */
	struct iterations iterations;
	struct ignored_settings ignored_settings;
	struct watchdog watchdog;
	struct quorum_log quorum_log;
	struct tls_report tls_report;
	struct backup_status backup_status;
	atomic_bool config_rejected; /* by the last reload, which the main thread runs */
	struct inbox_item stop;
};

/* The event loop's thread function. Runs iterations as they become due, until the loop has stopped. */
void *loop_run(void *loop);
/* Publishes a metrics snapshot. loop->web must not be NULL. */
void loop_publish_survey(struct loop *loop);

#endif
