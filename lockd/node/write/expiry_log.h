/* SPDX-License-Identifier: Apache-2.0 */
/* Logs the holders that expire or reach their max-hold, with the leader's observations; see LOGGING in lockd(8). Each
 * class of holders has its own rate limit, so that routine expiries cannot hide the others. Principals share each
 * limit as in api/share.h. */
#ifndef LOCKD_NODE_WRITE_EXPIRY_LOG_H
#define LOCKD_NODE_WRITE_EXPIRY_LOG_H

#include "lockd/node/node.h"

struct client;
struct replica;

enum { EXPIRY_LOG_PERIOD_MS = 60000, EXPIRY_LOG_LINES = 100, EXPIRY_LOG_ROUTINE_LINES = 10, EXPIRY_LOG_CLOSED = 1024 };

enum expiry_class {
	EXPIRY_SESSION,
	EXPIRY_LEASE,
	EXPIRY_LEASE_OR_KEY, /* this leader has seen no request that would tell them apart */
	EXPIRY_REDIS_KEY,    /* this class and the following ones are routine */
	EXPIRY_UNCLAIMED,
	EXPIRY_MAX_HOLD,
	EXPIRY_CLASSES,
};

struct closed_connection {
	node_connection connection;
	raft_usec received_at, closed_at; /* boot clock */
	char address[64];
};

/* Starts zeroed. */
struct expiry_log {
	raft_usec period_end;         /* mono; 0: no period is running */
	size_t lines[EXPIRY_CLASSES]; /* logged in this period */
	uint32_t paused_ms;           /* total time for which this node did not run; wraps around */
	size_t n_closed;
	struct closed_connection closed[EXPIRY_LOG_CLOSED]; /* a ring of the latest ones */
};

/* Call on a leader after it has applied the entry, and before the outcomes remove the sessions' timers. */
void expiry_log_write(struct replica *replica, const struct node_entry *entry);
void expiry_log_note_closed(struct node *node, const struct client *client);
/* Reports the omitted lines when the period is over or the node stops. The node's other timers call it often enough. */
void expiry_log_advance(struct node *node);

#endif
