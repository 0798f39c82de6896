/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/tls_transport.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <poll.h>
#include <sys/socket.h>

enum {
	/* Another connection can need a few iterations of the event loop between two I/O operations. */
	IDLE_ATTEMPTS = 8,
	/* libmicrohttpd's timeouts are late by this much at most. */
	SLEEP_MS_MAX = 250,
};

/* Counts the transfers and sleeps of all connections on this event thread. */
static thread_local uint64_t progress;

static ssize_t note_result(struct tls_transport *transport, ssize_t result) {
	if (result >= 0 || errno != EAGAIN || transport->epoll_fd < 0) {
		progress++;
		return result;
	}
	transport->attempts = transport->progress == progress ? transport->attempts + 1 : 1;
	transport->progress = progress;
	if (transport->attempts >= IDLE_ATTEMPTS) {
		(void)poll(&(struct pollfd){.fd = transport->epoll_fd, .events = POLLIN}, 1, SLEEP_MS_MAX);
		progress++; /* the other stalled connections must not sleep before the loop has seen the event */
		errno = EAGAIN;
	}
	return result;
}

static ssize_t pull(gnutls_transport_ptr_t user, void *data, size_t bytes) {
	struct tls_transport *transport = user;
	const ssize_t n = recv(transport->fd, data, bytes, 0);

	/* A client that has given up in the listen queue gets no handshake, which would delay those behind it. */
	if (n > 0 && !transport->has_received &&
	    poll(&(struct pollfd){.fd = transport->fd, .events = POLLRDHUP}, 1, 0) > 0)
		return note_result(transport, 0);
	transport->has_received |= n > 0;
	return note_result(transport, n);
}

static ssize_t push(gnutls_transport_ptr_t user, const giovec_t *parts, int n) {
	const struct msghdr message = {.msg_iov = (struct iovec *)parts, .msg_iovlen = (size_t)n};
	struct tls_transport *transport = user;

	return note_result(transport, sendmsg(transport->fd, &message, MSG_NOSIGNAL));
}

/* GnuTLS requires this function together with pull(). The socket never blocks, so pull() may always be tried. */
static int await_input(gnutls_transport_ptr_t user, unsigned timeout_ms) {
	(void)user;
	(void)timeout_ms;
	return 1;
}

gnutls_session_t tls_transport_detach(struct MHD_Connection *connection) {
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
	gnutls_session_t tls = info ? info->tls_session : NULL;

	if (tls)
		((struct tls_transport *)gnutls_transport_get_ptr(tls))->epoll_fd = -1;
	return tls;
}

void tls_transport_attach(struct tls_transport *transport, struct MHD_Connection *connection) {
	/* Since libmicrohttpd 1.0, the next query overwrites the result, so each value is copied at once. */
	const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
	gnutls_session_t tls = info ? info->tls_session : NULL;
	struct MHD_Daemon *daemon = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_DAEMON)->daemon;

	if (!tls)
		return;
	*transport = (struct tls_transport){
		.fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
		.epoll_fd = MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd,
	};
	gnutls_transport_set_ptr(tls, transport);
	gnutls_transport_set_pull_function(tls, pull);
	gnutls_transport_set_pull_timeout_function(tls, await_input);
	gnutls_transport_set_vec_push_function(tls, push);
}
