/* SPDX-License-Identifier: Apache-2.0 */
/* The host that is shown with the locks and sessions of an HTTP client. */
#ifndef GATEWAYS_HTTP_PROTOCOL_CLIENT_ADDRESS_H
#define GATEWAYS_HTTP_PROTOCOL_CLIENT_ADDRESS_H

#include "api/limits.h"

#include <microhttpd.h>
#include <netinet/in.h>

/* Returns the address of the connection's other end. */
struct in6_addr client_peer(struct MHD_Connection *connection);
/* Returns the client's IP address and any workload in `text`, or NULL for a client on this host without a workload. A
 * proxy can name the client in X-Forwarded-For. Any client can send that header, so the result must not be used for
 * access control. */
const char *client_address(struct MHD_Connection *connection, const char *workload, char text[LIMIT_HOST_BYTES_MAX]);

#endif
