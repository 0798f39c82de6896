/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP server. One event thread serves all connections; see scheduler.h for handlers that wait or block. */
#ifndef GATEWAYS_HTTP_SERVER_H
#define GATEWAYS_HTTP_SERVER_H

#include "gateways/http/protocol/web.h"

struct server;

/* Starts serving on options->listen. Returns 0, or an exit status after printing an error. */
int server_start(struct web *web, struct server **ret);
/* Reloads the HTTPS files for new connections. If a file is invalid, prints an error, keeps its previous contents and
 * returns false. */
bool server_reload(struct server *server);
/* Reloads the HTTPS files that have changed. Call it periodically. */
void server_poll_files(struct server *server);

/* Returns the bound address as "http://HOST:PORT". */
const char *server_address(const struct server *server);
/* Returns when the last request is answered. */
void server_stop(struct server *server);

#endif
