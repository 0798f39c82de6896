/* SPDX-License-Identifier: Apache-2.0 */
/* The open HTTP connections. At the limit, a new connection replaces the one that has been idle for the longest time,
 * so idle or slow clients cannot keep a holder from renewing its lease. The reserve spares the users who have few idle
 * connections, so one user cannot make the others reconnect. All functions are thread-safe. */
#ifndef GATEWAYS_HTTP_PROTOCOL_CONNECTIONS_H
#define GATEWAYS_HTTP_PROTOCOL_CONNECTIONS_H

#include <microhttpd.h>
#include <stdint.h>

struct credentials;
struct user;

/* Logs a warning if the limit on open files allows fewer than WEB_CONNECTIONS_MAX connections.
 * Returns false if out of memory. */
bool connections_start(bool has_tunnels);
/* Also valid if the start has failed or has not happened. */
void connections_stop(void);

/* Includes the reserve. */
unsigned connections_max(void);

/* New HTTPS connections use these credentials instead of the daemon's. Takes over the reference. */
void connections_set_credentials(struct credentials *credentials);

/* The callback for MHD_OPTION_NOTIFY_CONNECTION. */
void connections_notify(void *user, struct MHD_Connection *handle, void **state,
			enum MHD_ConnectionNotificationCode code);
/* Connections are numbered consecutively from 1. Returns 0 if this one could not be recorded for lack of memory. */
uint64_t connections_number(struct MHD_Connection *handle);
uint64_t connections_last_number(void);
/* Marks the connection as idle and last used by `user` or, with NULL, as busy. A busy connection is never replaced. */
void connections_set_idle(struct MHD_Connection *handle, struct user *user);
/* Closes the idle connections of removed users. Call it periodically. */
void connections_sweep(void);
/* Call when a connection is about to be closed with unread input. Discards that input for a short time, because the
 * kernel would otherwise reset the connection, and the client could lose the response. */
void connections_linger(struct MHD_Connection *handle);

#endif
