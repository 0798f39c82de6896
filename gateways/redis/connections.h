/* SPDX-License-Identifier: Apache-2.0 */
/* The clients' connections. Each passes its requests to a pipeline. */
#ifndef GATEWAYS_REDIS_CONNECTIONS_H
#define GATEWAYS_REDIS_CONNECTIONS_H

#include "gateways/redis/commands/command.h"
#include "gateways/redis/stream.h"

#include <bsd/sys/queue.h>

TAILQ_HEAD(connection_list, connection);

struct connections {
	struct gateway *gateway;
	int epoll_fd;
	uint64_t last_id;
	struct connection_list all;   /* oldest first */
	struct connection_list ready; /* have work that needs no event, or can be freed */
	int64_t down_event_ms;        /* the earliest time for the next one */
};

void connections_init(struct connections *connections, struct gateway *gateway, int epoll_fd);
/* Takes ownership of the socket. `credentials` is NULL without TLS. */
void connections_add(struct connections *connections, int fd, const struct sockaddr *address,
		     struct credentials *credentials);
/* Call it after each batch of events. Only this function frees connections. Returns whether any is still ready. */
bool connections_run_ready(struct connections *connections);
/* Closes the connections that have exceeded a time limit, or whose user was removed. Call it periodically. */
void connections_expire(struct connections *connections);
/* While the gateway is cut off, tells Sentinel's subscribers so. The event is repeated, because a client stays if it
 * finds no other gateway at first. Call it periodically. */
void connections_report_cut_off(struct connections *connections);
/* Makes each connection close after its running requests. */
void connections_stop(struct connections *connections);

#endif
