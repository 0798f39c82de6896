/* SPDX-License-Identifier: Apache-2.0 */
/* The socket I/O of HTTPS connections, which suspends a TLS handshake until its socket is ready.
 *
 * With epoll, libmicrohttpd treats a connection as ready for its whole handshake, and retries it without pause. Its
 * poll() mode does not, but then every request costs time for each open connection. */
#ifndef GATEWAYS_HTTP_PROTOCOL_TLS_TRANSPORT_H
#define GATEWAYS_HTTP_PROTOCOL_TLS_TRANSPORT_H

#include "gateways/http/protocol/suspension.h"

#include <gnutls/gnutls.h>

struct tls_transport {
	gnutls_session_t tls;
	struct MHD_Connection *connection; /* NULL once the handshake is known to be complete */
	int64_t until_ms;                  /* for the handshake */
	struct suspension suspension;
	bool has_received;
};

/* Does nothing for plain HTTP. Call it when the connection starts. `transport` must live until it is closed. */
void tls_transport_attach(struct tls_transport *transport, struct MHD_Connection *connection);
/* Returns NULL for plain HTTP. Another thread may use the session while the connection is suspended. */
gnutls_session_t tls_transport_session(struct MHD_Connection *connection);

#endif
