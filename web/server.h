/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP server. One event thread serves all connections; see scheduler.h for handlers that wait or block. */
#ifndef WEB_SERVER_H
#define WEB_SERVER_H

#include "web/http/web.h"

struct server;

/* Starts serving on options->listen. Returns 0, or an exit status after printing an error. */
int server_start(struct web *web, struct server **ret);
/* Reloads the HTTPS certificate, key and CA. Existing connections close after their next response. On failure, prints
 * an error, changes nothing and returns false. */
bool server_reload(struct server *server);
/* Frees replaced listeners that have no connections. Returns whether any replaced listeners remain. */
bool server_sweep(struct server *server);

/* "http://HOST:PORT", as bound. */
const char *server_address(const struct server *server);
/* Returns when the last request is answered. */
void server_stop(struct server *server);

#endif
