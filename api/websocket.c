/* SPDX-License-Identifier: Apache-2.0 */
#include "api/websocket.h"

#include <sha1.h>
#include <string.h>

enum { FINAL = 0x80, RESERVED = 0x70, OPCODE = 0x0f, MASKED = 0x80, LENGTH = 0x7f, MASK_BYTES = 4 };

static size_t extended_length_bytes(const uint8_t *header) {
	const unsigned code = header[1] & LENGTH;

	return code == 127 ? 8 : code == 126 ? 2 : 0;
}

static bool has_header(const struct websocket_reader *reader) {
	const uint8_t *header = reader->header;

	return reader->n_header >= 2 &&
	       reader->n_header == 2 + extended_length_bytes(header) + (header[1] & MASKED ? MASK_BYTES : 0);
}

/* Returns false if the header is malformed. */
static bool begin_payload(struct websocket_reader *reader) {
	const uint8_t *header = reader->header;
	const enum websocket_opcode opcode = header[0] & OPCODE;

	reader->length = extended_length_bytes(header) ? 0 : header[1] & LENGTH;
	for (size_t i = 0; i < extended_length_bytes(header); i++)
		reader->length = reader->length << 8 | header[2 + i];
	reader->done = 0;
	reader->in_payload = true;
	if (header[0] & RESERVED || !(header[1] & MASKED) == reader->is_server)
		return false;
	if (opcode >= WEBSOCKET_CLOSE)
		return opcode <= WEBSOCKET_PONG && header[0] & FINAL && reader->length <= WEBSOCKET_CONTROL_BYTES_MAX;
	if (reader->message != WEBSOCKET_CONTINUATION)
		return opcode == WEBSOCKET_CONTINUATION;
	reader->message = opcode;
	return opcode == WEBSOCKET_TEXT || opcode == WEBSOCKET_BINARY;
}

int websocket_read(struct websocket_reader *reader, uint8_t **bytes, size_t *n, struct websocket_piece *ret) {
	enum websocket_opcode opcode;
	uint8_t *payload;
	size_t taken;

	while (!reader->in_payload && *n > 0) {
		reader->header[reader->n_header++] = *(*bytes)++;
		--*n;
		if (has_header(reader) && !begin_payload(reader))
			return -1;
	}
	if (!reader->in_payload || (*n == 0 && reader->length > 0))
		return 0;
	opcode = reader->header[0] & OPCODE;
	payload = *bytes;
	taken = reader->length - reader->done < *n ? (size_t)(reader->length - reader->done) : *n;
	for (size_t i = 0; reader->is_server && i < taken; i++)
		payload[i] ^= reader->header[reader->n_header - MASK_BYTES + (reader->done + i) % MASK_BYTES];
	if (opcode >= WEBSOCKET_CLOSE)
		memcpy(reader->control + reader->done, payload, taken);
	*bytes += taken;
	*n -= taken;
	reader->done += taken;
	reader->in_payload = reader->done < reader->length;
	if (!reader->in_payload)
		reader->n_header = 0;
	if (opcode >= WEBSOCKET_CLOSE) {
		*ret = (struct websocket_piece){opcode, reader->control, (size_t)reader->length, true};
		return !reader->in_payload;
	}
	*ret = (struct websocket_piece){reader->message, payload, taken,
					!reader->in_payload && reader->header[0] & FINAL};
	if (ret->is_last)
		reader->message = WEBSOCKET_CONTINUATION;
	return 1;
}

size_t websocket_write(enum websocket_opcode opcode, const void *payload, size_t n, const void *mask, uint8_t *out) {
	const size_t extension = n < 126 ? 0 : n <= UINT16_MAX ? 2 : 8;
	uint8_t *at = out;

	*at++ = (uint8_t)(FINAL | opcode);
	*at++ = (uint8_t)((mask ? MASKED : 0) | (extension == 0 ? n : extension == 2 ? 126 : 127));
	for (size_t i = extension; i-- > 0;)
		*at++ = (uint8_t)((uint64_t)n >> 8 * i);
	if (mask)
		at = (uint8_t *)memcpy(at, mask, MASK_BYTES) + MASK_BYTES;
	memcpy(at, payload, n);
	for (size_t i = 0; mask && i < n; i++)
		at[i] ^= ((const uint8_t *)mask)[i % MASK_BYTES];
	return (size_t)(at - out) + n;
}

void websocket_base64(const void *bytes, size_t n, char *out) {
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	const uint8_t *in = bytes;

	for (size_t i = 0; i < n; i += 3) {
		const unsigned group = in[i] << 16 | (i + 1 < n ? in[i + 1] << 8 : 0) | (i + 2 < n ? in[i + 2] : 0);

		for (size_t j = 0; j < 4; j++)
			*out++ = (char)(i + j <= n ? digits[group >> (18 - 6 * j) & 63] : '=');
	}
	*out = '\0';
}

void websocket_accept(const char *key, char out[WEBSOCKET_ACCEPT_BYTES + 1]) {
	static const char guid[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
	uint8_t digest[SHA1_DIGEST_LENGTH];
	SHA1_CTX context;

	SHA1Init(&context);
	SHA1Update(&context, (const uint8_t *)key, strlen(key));
	SHA1Update(&context, (const uint8_t *)guid, strlen(guid));
	SHA1Final(digest, &context);
	websocket_base64(digest, sizeof digest, out);
}
