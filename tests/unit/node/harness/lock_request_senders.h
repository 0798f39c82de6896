/* SPDX-License-Identifier: Apache-2.0 */
/* Test helpers that send the requests introduced in state machine version 4: Take, Give, Attend and Watch. */
#ifndef TESTS_NODE_LOCK_REQUEST_SENDERS_H
#define TESTS_NODE_LOCK_REQUEST_SENDERS_H

#include "cluster.h"

/* Bootstraps a cluster, waits for state machine version 4 or later, and opens a session on connection 5 of the leader.
 * Returns the session's SessionId.opened. */
uint64_t lock_request_setup(struct cluster *cluster, size_t nodes);

/* Requests the exclusive lock `name`. The other fields of the request are copied from `take`. */
void lock_request_acquire(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			  uint64_t opened, uint64_t sequence, const char *name, const Command__Take *take);
/* Releases the locks of the request with sequence number `target`, with a cooldown of `cooldown_ms`. */
void lock_request_release(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			  uint64_t opened, uint64_t sequence, uint64_t target, uint32_t cooldown_ms);
/* Subscribes the session to recalls. */
void lock_request_subscribe(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			    uint64_t opened);
void lock_request_watch(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
			const char *prefix, uint64_t after);

#endif
