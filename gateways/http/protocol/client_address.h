/* SPDX-License-Identifier: Apache-2.0 */
/* The host that is shown with the locks and sessions of an HTTP client. */
#ifndef GATEWAYS_HTTP_PROTOCOL_CLIENT_ADDRESS_H
#define GATEWAYS_HTTP_PROTOCOL_CLIENT_ADDRESS_H

#include <microhttpd.h>
#include <netinet/in.h>

/* Returns the client's IP address in `text`, or NULL if the client runs on this host. A proxy can name the client in
 * X-Forwarded-For. Any client can send that header, so the result must not be used for access control. */
const char *client_address(struct MHD_Connection *connection, char text[INET6_ADDRSTRLEN]);

#endif
