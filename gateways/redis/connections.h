/* SPDX-License-Identifier: Apache-2.0 */
/* The clients' connections. Each passes its requests to a pipeline. */
#ifndef GATEWAYS_REDIS_CONNECTIONS_H
#define GATEWAYS_REDIS_CONNECTIONS_H

#include "gateways/redis/commands/command.h"
#include "gateways/redis/stream.h"

void connections_init(struct gateway *gateway, int epoll_fd);
/* Takes ownership of the socket. `credentials` is NULL without TLS. */
void connections_add(int fd, const struct sockaddr *address, struct credentials *credentials);
/* Call it after each batch of events. Only this function frees connections. Returns whether any is still ready. */
bool connections_run_ready(void);
/* Closes the connections that have exceeded a time limit, or whose user was removed. Call it periodically. */
void connections_expire(void);
/* While the gateway is cut off, tells Sentinel's subscribers so. The event is repeated, because a client stays if it
 * finds no other gateway at first. Call it periodically. */
void connections_report_cut_off(void);
/* Makes each connection close after its running requests. */
void connections_stop(void);

#endif
