/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/tls_transport.h"
#include "common/system/clock.h"
#include "gateways/http/base/limits.h"

#include <errno.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>

/* GnuTLS has no description of a session until its handshake is complete. */
static bool is_shaking_hands(struct tls_transport *transport) {
	char *description = transport->connection ? gnutls_session_get_desc(transport->tls) : NULL;

	if (description)
		transport->connection = NULL;
	gnutls_free(description);
	return transport->connection != NULL;
}

/* GnuTLS returns EAGAIN straight to libmicrohttpd, which checks for a suspension before its next step, as it does after
 * its own callbacks. A handshake that is late, or that would wait during a shutdown, fails. */
static ssize_t suspend_if_blocked(struct tls_transport *transport, ssize_t result, uint32_t events) {
	bool waits = true;

	if (result >= 0 || errno != EAGAIN)
		return result;
	if (is_shaking_hands(transport) &&
	    !MHD_get_connection_info(transport->connection, MHD_CONNECTION_INFO_CONNECTION_SUSPENDED)->suspended) {
		transport->suspension.events = events;
		waits = clock_ms() < transport->until_ms &&
			suspension_begin(&transport->suspension, transport->connection, transport->until_ms, true);
	}
	errno = waits ? EAGAIN : ETIMEDOUT;
	return result;
}

static ssize_t pull(gnutls_transport_ptr_t user, void *data, size_t bytes) {
	struct tls_transport *transport = user;
	const ssize_t n = recv(transport->suspension.fd, data, bytes, 0);

	/* A client that has given up in the listen queue gets no handshake, which would delay those behind it. */
	if (n > 0 && !transport->has_received &&
	    poll(&(struct pollfd){.fd = transport->suspension.fd, .events = POLLRDHUP}, 1, 0) > 0)
		return 0;
	transport->has_received |= n > 0;
	return suspend_if_blocked(transport, n, EPOLLIN);
}

static ssize_t push(gnutls_transport_ptr_t user, const giovec_t *parts, int n) {
	const struct msghdr message = {.msg_iov = (struct iovec *)parts, .msg_iovlen = (size_t)n};
	struct tls_transport *transport = user;

	return suspend_if_blocked(transport, sendmsg(transport->suspension.fd, &message, MSG_NOSIGNAL), EPOLLOUT);
}

/* GnuTLS requires this function together with pull(). The socket never blocks, so pull() may always be tried. */
static int await_input(gnutls_transport_ptr_t, unsigned) {
	return 1;
}

gnutls_session_t tls_transport_session(struct MHD_Connection *connection) {
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

	return info ? info->tls_session : NULL;
}

void tls_transport_attach(struct tls_transport *transport, struct MHD_Connection *connection) {
	gnutls_session_t tls = tls_transport_session(connection);

	if (!tls)
		return;
	*transport = (struct tls_transport){
		.tls = tls,
		.connection = connection,
		.until_ms = clock_ms() + (int64_t)WEB_IDLE_S * 1000,
		.suspension.fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
	};
	gnutls_transport_set_ptr(tls, transport);
	gnutls_transport_set_pull_function(tls, pull);
	gnutls_transport_set_pull_timeout_function(tls, await_input);
	gnutls_transport_set_vec_push_function(tls, push);
}
