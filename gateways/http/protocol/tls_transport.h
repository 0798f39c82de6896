/* SPDX-License-Identifier: Apache-2.0 */
/* The socket I/O of HTTPS connections, which lets the event thread sleep during TLS handshakes.
 *
 * With epoll, libmicrohttpd treats a connection as ready for its whole handshake, and retries it without pause. Its
 * poll() mode does not, but then every request costs time for each open connection. These functions notice when the
 * event loop repeats without any I/O, and wait for the loop's next event in its place. */
#ifndef GATEWAYS_HTTP_PROTOCOL_TLS_TRANSPORT_H
#define GATEWAYS_HTTP_PROTOCOL_TLS_TRANSPORT_H

#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <stdint.h>

struct tls_transport {
	int fd;
	int epoll_fd; /* -1: the event thread no longer serves the connection */
	bool has_received;
	uint64_t progress; /* the event thread's count at this connection's last failed attempt */
	unsigned attempts; /* failed attempts at that count */
};

/* Does nothing for plain HTTP. Call it when the connection starts. `transport` must live until it is closed. */
void tls_transport_attach(struct tls_transport *transport, struct MHD_Connection *connection);
/* Returns the TLS session of a suspended connection for use on another thread, or NULL for plain HTTP. */
gnutls_session_t tls_transport_detach(struct MHD_Connection *connection);

#endif
