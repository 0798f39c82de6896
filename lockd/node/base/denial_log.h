/* SPDX-License-Identifier: Apache-2.0 */
/* Logs requests that the access rules deny. The number of lines per period is limited for the node, and to a smaller
 * number for each connection, so that one client that retries in a loop does not hide the others. Principals share the
 * node's lines as in api/share.h. */
#ifndef LOCKD_NODE_BASE_DENIAL_LOG_H
#define LOCKD_NODE_BASE_DENIAL_LOG_H

#include "api/client.pb-c.h"
#include "lockd/node/node.h"

struct replica;

enum { DENIAL_LOG_PERIOD_MS = 10000, DENIAL_LOG_LINES_PER_NODE = 20, DENIAL_LOG_LINES_PER_CONNECTION = 3 };

/* Starts zeroed. */
struct denial_budget {
	raft_usec until; /* the end of the current period */
	uint32_t lines;  /* logged in it */
};

struct denial_log {
	struct denial_budget budget;
	uint64_t unreported; /* denials since the last line */
};

/* `name` is the lock, or empty if the request has none. */
void denial_log_write(struct replica *replica, node_connection connection, const char *verb, struct node_bytes name);
void denial_log_request(struct replica *replica, node_connection connection, const Client__Request *request);
/* For a request that the state machine denied. `batch` is a packed command.Batch with its command. */
void denial_log_command(struct replica *replica, node_connection connection, struct node_bytes batch);

#endif
