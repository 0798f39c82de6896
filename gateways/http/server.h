/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP server. One event thread serves all connections; see scheduler.h for handlers that wait or block. */
#ifndef GATEWAYS_HTTP_SERVER_H
#define GATEWAYS_HTTP_SERVER_H

#include "gateways/http/protocol/web.h"

/* Starts serving on options->listen. Returns 0, or an exit status after printing an error. */
int server_start(struct web *web);
/* Reloads the HTTPS files for new connections. If a file is invalid, prints an error, keeps its previous contents and
 * returns false. */
bool server_reload(void);
/* Reloads the HTTPS files that have changed. Call it periodically. */
void server_poll_files(void);

/* Returns when the last request is answered. Call it after a failed start too. */
void server_stop(void);

#endif
