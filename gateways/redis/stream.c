/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/stream.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { TLS_HANDSHAKE_RECORD = 0x16 };

bool stream_init(struct stream *stream, int fd, struct credentials *credentials) {
	*stream =
		(struct stream){.fd = fd, .credentials = credentials, .state = credentials ? STREAM_NEW : STREAM_READY};
	if (!credentials)
		return true;
	credentials->refs++;
	if (gnutls_init(&stream->tls, GNUTLS_SERVER | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL) < 0) {
		stream->tls = NULL;
		return false;
	}
	gnutls_transport_set_int(stream->tls, fd);
	gnutls_certificate_send_x509_rdn_sequence(stream->tls, 1); /* name no CAs, also after a reload */
	/* users_find() verifies the certificate for each command. */
	if (credentials->ca)
		gnutls_certificate_server_set_request(stream->tls, GNUTLS_CERT_REQUEST);
	return gnutls_priority_set_direct(stream->tls, TLS_PRIORITIES, NULL) >= 0 &&
	       gnutls_credentials_set(stream->tls, GNUTLS_CRD_CERTIFICATE, credentials->parsed) >= 0;
}

static void end_tls(struct stream *stream) {
	if (stream->tls)
		gnutls_deinit(stream->tls);
	stream->tls = NULL;
	stream->state = STREAM_READY;
}

void stream_deinit(struct stream *stream) {
	end_tls(stream);
	credentials_unref(stream->credentials);
	(void)close(stream->fd);
}

static ssize_t plain_result(ssize_t n) {
	return n >= 0 ? n : errno == EAGAIN || errno == EINTR ? STREAM_AGAIN : STREAM_FAILED;
}

static ssize_t tls_result(ssize_t n) {
	return n >= 0 ? n : n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED ? STREAM_AGAIN : STREAM_FAILED;
}

/* Returns a positive number when the handshake is complete. */
static ssize_t shake_hands(struct stream *stream) {
	unsigned char first;
	ssize_t r;

	if (stream->state == STREAM_NEW) {
		r = plain_result(recv(stream->fd, &first, 1, MSG_PEEK));
		if (r <= 0)
			return r;
		if (first != TLS_HANDSHAKE_RECORD) {
			end_tls(stream);
			return STREAM_NOT_TLS;
		}
		/* A client that has given up in the listen queue gets no handshake, which would delay the others. */
		if (stream_is_closed(stream, &(struct silence){0}))
			return STREAM_FAILED;
		stream->state = STREAM_HANDSHAKE;
	}
	r = gnutls_handshake(stream->tls);
	if (tls_result(r) == STREAM_FAILED)
		(void)gnutls_alert_send_appropriate(stream->tls, (int)r);
	if (r < 0)
		return tls_result(r);
	stream->state = STREAM_READY;
	return 1;
}

ssize_t stream_read(struct stream *stream, void *bytes, size_t n) {
	ssize_t r = stream->state == STREAM_READY ? 1 : shake_hands(stream);

	if (r <= 0)
		return r;
	if (!stream->tls)
		return plain_result(recv(stream->fd, bytes, n, 0));
	r = gnutls_record_recv(stream->tls, bytes, n);
	return r == GNUTLS_E_PREMATURE_TERMINATION ? 0 : tls_result(r);
}

ssize_t stream_write(struct stream *stream, const void *bytes, size_t n) {
	if (stream->tls)
		return tls_result(gnutls_record_send(stream->tls, bytes, n));
	return plain_result(send(stream->fd, bytes, n, MSG_NOSIGNAL));
}

void stream_shut_down(struct stream *stream) {
	if (stream->tls && stream->state == STREAM_READY)
		(void)gnutls_bye(stream->tls, GNUTLS_SHUT_WR); /* the client may have left already */
	end_tls(stream);
	(void)shutdown(stream->fd, SHUT_WR);
}

bool stream_is_closed(const struct stream *stream, struct silence *ret) {
	struct timespec tick = {0}; /* the resolution of the kernel's times */
	struct tcp_info info;
	socklen_t n = sizeof info;

	if (getsockopt(stream->fd, IPPROTO_TCP, TCP_INFO, &info, &n) < 0 || info.tcpi_state == TCP_ESTABLISHED)
		return false;
	(void)clock_getres(CLOCK_MONOTONIC_COARSE, &tick);
	ret->received_ms = info.tcpi_last_data_recv + (unsigned)(tick.tv_nsec / 1000000) + 1;
	ret->sent_ms = info.tcpi_last_data_sent + (unsigned)(tick.tv_nsec / 1000000) + 1;
	return true;
}

bool stream_has_input(const struct stream *stream) {
	return stream->tls && gnutls_record_check_pending(stream->tls) > 0;
}

bool stream_awaits_output(const struct stream *stream) {
	return stream->state == STREAM_HANDSHAKE && gnutls_record_get_direction(stream->tls) == 1;
}
