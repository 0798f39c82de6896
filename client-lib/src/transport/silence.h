/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a connection that has stopped answering, until it answers again or is replaced (ADR 77).
 *
 * The endpoint treats a silent connection as a failed one: it dials again, directly or through a proxy. But the socket
 * stays open, and its requests and subscriptions stay with it. Input before the new connection's HELLO_REPLY undoes the
 * failure, so a short outage costs no handshake and repeats no request. All functions require the client's mutex. */
#ifndef CLIENT_LIB_TRANSPORT_SILENCE_H
#define CLIENT_LIB_TRANSPORT_SILENCE_H

#include "client-lib/src/transport/connection.h"

/* Sets a greeted connection aside, or closes it. `failure` is what its endpoint reports. */
void lockd__silence_begin(struct lockd__connection *connection, enum lockd__failure failure);

/* A silent connection has input. Makes it its endpoint's connection again, or closes it if it has been superseded. */
void lockd__silence_end(struct lockd__connection *connection);

/* Closes the silent connections that are superseded, or have reached LIMIT_SILENCE_MS. Returns when to call again. */
int64_t lockd__silence_tick(struct lockd_client *client, int64_t now_us);

#endif
