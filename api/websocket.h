/* SPDX-License-Identifier: Apache-2.0 */
/* The framing of RFC 6455, for both ends of a tunnel (ADR 85). It performs no I/O and allocates nothing.
 *
 * Binary messages carry the client protocol, and their boundaries have no meaning. A text message of the client is a
 * new bearer token. The gateway answers it with WEBSOCKET_TOKEN_ACCEPTED, or with the reason for a refusal. */
#ifndef API_WEBSOCKET_H
#define API_WEBSOCKET_H

#include <stddef.h>
#include <stdint.h>

#define WEBSOCKET_PROTOCOL "lockd.v1"
#define WEBSOCKET_TOKEN_ACCEPTED "accepted"

enum {
	WEBSOCKET_HEADER_BYTES_MAX = 14,
	WEBSOCKET_CONTROL_BYTES_MAX = 125,
	WEBSOCKET_NONCE_BYTES = 16,
	WEBSOCKET_KEY_BYTES = 24,    /* of the nonce in base64 */
	WEBSOCKET_ACCEPT_BYTES = 28, /* of the header that answers it */
	/* The status codes of a close frame. */
	WEBSOCKET_GOING_AWAY = 1001,
	WEBSOCKET_REFUSED = 1008, /* the token is no longer valid */
	WEBSOCKET_FAILED = 1011,
};

enum websocket_opcode {
	WEBSOCKET_CONTINUATION = 0,
	WEBSOCKET_TEXT = 1,
	WEBSOCKET_BINARY = 2,
	WEBSOCKET_CLOSE = 8,
	WEBSOCKET_PING = 9,
	WEBSOCKET_PONG = 10,
};

/* Zero it, and set `is_server`. */
struct websocket_reader {
	bool is_server; /* the peer must mask its frames; otherwise it must not */
	bool in_payload;
	uint8_t header[WEBSOCKET_HEADER_BYTES_MAX], n_header;
	enum websocket_opcode message; /* of the unfinished data message; WEBSOCKET_CONTINUATION: there is none */
	uint64_t length, done;         /* of the frame's payload */
	uint8_t control[WEBSOCKET_CONTROL_BYTES_MAX];
};

/* A whole control frame, or a part of a data message. The bytes are valid until the next call. */
struct websocket_piece {
	enum websocket_opcode opcode;
	const uint8_t *bytes;
	size_t n;
	bool is_last; /* of its message */
};

/* Consumes a prefix of the input, which it unmasks in place, and advances *bytes and *n. Returns 1 with a piece, 0 if
 * it needs more input, or -1 for a malformed frame, after which the reader must not be used. */
int websocket_read(struct websocket_reader *reader, uint8_t **bytes, size_t *n, struct websocket_piece *ret);
/* Writes one message and returns its size. `out` needs n + WEBSOCKET_HEADER_BYTES_MAX bytes. `mask` has four bytes, and
 * is NULL for a server. */
size_t websocket_write(enum websocket_opcode opcode, const void *payload, size_t n, const void *mask, uint8_t *out);

/* Both terminate `out`. */
void websocket_base64(const void *bytes, size_t n, char *out);
void websocket_accept(const char *key, char out[WEBSOCKET_ACCEPT_BYTES + 1]);

#endif
