/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a program that relies on the default address from moving to the cluster of lockctl.conf unnoticed (ADR 88).
 *
 * A client whose endpoints come from that file also dials 127.0.0.1:7600, until a node of its own cluster has answered
 * there. While a node of another cluster answers, acquires end with WRONG_CLUSTER. Held locks are not affected. */
#ifndef CLIENT_LIB_DRIVER_LOCAL_NODE_H
#define CLIENT_LIB_DRIVER_LOCAL_NODE_H

#include "client-lib/src/transport/transport.h"

#define LOCKD__LOCAL_ADDRESS "127.0.0.1:7600"

struct lockd__local_node {
	char file[160];          /* that has named the endpoints; empty: there is nothing to check */
	char origin[768];        /* the addition to a connection error */
	struct lockd__path path; /* `is_reached`: the node of the open connection has reported a cluster ID */
	int64_t dial_us, pause_us;
	int64_t patience_end_us; /* the first acquires wait for the node's answer until then; 0: not dialled yet */
	bool is_foreign;
};

/* `node` must be zeroed. */
void lockd__local_node_start(struct lockd__local_node *node, struct lockd_client *client, const char *file);

/* Returns the time of the next call. Requires the client's mutex, and may release it. */
int64_t lockd__local_node_tick(struct lockd__local_node *node, struct lockd_client *client);

#endif
