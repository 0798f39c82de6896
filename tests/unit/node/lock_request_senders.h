/* SPDX-License-Identifier: Apache-2.0 */
/* Requests of machine version 4, as tests send them. */
#ifndef TESTS_NODE_LOCK_REQUEST_SENDERS_H
#define TESTS_NODE_LOCK_REQUEST_SENDERS_H

#include "cluster.h"

/* Found, raised to what this program knows, and with a session of connection 5; its SessionId.opened. */
uint64_t terms_begin(struct cluster *cluster, size_t nodes);

/* Asks for one lock alone; the rest of `take` is as the caller has filled it. */
void terms_send_take(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id, uint64_t opened,
		     uint64_t sequence, const char *name, const Command__Take *take);
void terms_send_give(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id, uint64_t opened,
		     uint64_t sequence, uint64_t target, uint32_t rest_ms);
void terms_send_attend(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
		       uint64_t opened);
void terms_send_watch(struct cluster *cluster, uint32_t node, node_connection connection, uint64_t id,
		      const char *prefix, uint64_t after);

#endif
