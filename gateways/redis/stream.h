/* SPDX-License-Identifier: Apache-2.0 */
/* The non-blocking socket of a client, with or without TLS. */
#ifndef GATEWAYS_REDIS_STREAM_H
#define GATEWAYS_REDIS_STREAM_H

#include "gateways/base/tls_files.h"

#include <sys/types.h>

struct stream {
	int fd;
	struct credentials *credentials;
	gnutls_session_t tls; /* NULL: no TLS */
	enum { STREAM_NEW, STREAM_HANDSHAKE, STREAM_READY } state;
};

enum {
	STREAM_AGAIN = -1,
	STREAM_FAILED = -2,
	STREAM_NOT_TLS = -3, /* the client has begun without TLS; the stream continues as a plain one */
};

/* Takes ownership of the socket. Returns false if out of memory. Call stream_deinit() in both cases. */
bool stream_init(struct stream *stream, int fd, struct credentials *credentials);
void stream_deinit(struct stream *stream);

/* Continues the handshake if necessary. Returns the number of bytes, 0 at the end of the stream, or one of the values
 * above. */
ssize_t stream_read(struct stream *stream, void *bytes, size_t n);
/* After STREAM_AGAIN, the next call must begin with the same bytes. */
ssize_t stream_write(struct stream *stream, const void *bytes, size_t n);
/* Ends the output. The stream continues as a plain one, so that the remaining input can be discarded. */
void stream_shut_down(struct stream *stream);

/* The times since the socket last received and sent data. They are upper bounds. */
struct silence {
	unsigned received_ms, sent_ms;
};

/* Whether the client has closed the connection, or its sending side. The kernel answers this, so it includes what has
 * arrived while this process was paused. */
bool stream_is_closed(const struct stream *stream, struct silence *ret);

/* Whether stream_read() has input even if the socket has none. */
bool stream_has_input(const struct stream *stream);
/* Whether stream_read() waits until the socket is writable. */
bool stream_awaits_output(const struct stream *stream);

#endif
