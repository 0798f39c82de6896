/* SPDX-License-Identifier: Apache-2.0 */
/* A TLS 1.3 client for load tests on one machine. The server does all the work of an ordinary handshake, but the client
 * leaves it most of the shared cores: it DOES NOT VERIFY THE SERVER, and has one key share for all connections. It also
 * expects well-formed messages. Never use it for anything else.
 *
 * It supports only X25519, TLS_AES_256_GCM_SHA384 and a P-256 certificate, as `lockctl setup` creates it. */
#ifndef BENCH_FLEET_TLS_CLIENT_H
#define BENCH_FLEET_TLS_CLIENT_H

#include "buffer.h"
#include "tls_keys.h"

/* A server's latest session ticket. It is initialised to zero, and an empty identity means that there is none. */
struct tls_ticket {
	struct buffer identity;
	uint8_t psk[HASH_BYTES];
	uint32_t age_add;
};

/* One connection. It is initialised to zero. */
struct tls_client {
	struct buffer output; /* records that the caller must send and consume */
	bool ready;           /* the handshake is complete */
	bool resumed;

	struct buffer input; /* an incomplete record */
	struct tls_ticket *ticket;
	SHA512_CTX transcript;
	uint8_t secret[HASH_BYTES]; /* the current stage of the key schedule; finally the resumption secret */
	struct tls_keys in, out;
	bool certificate_requested;
};

/* Loads the PEM files for all later handshakes of the process. Returns false if they are unusable. */
bool tls_client_load(const char *certificate_path, const char *key_path);

/* Begins a handshake. The connection offers and replaces `ticket`, which must outlive it. */
void tls_client_start(struct tls_client *tls, struct tls_ticket *ticket);
void tls_client_deinit(struct tls_client *tls);

/* Requires `ready`. */
void tls_client_send(struct tls_client *tls, const uint8_t *bytes, size_t n);

/* Appends the decrypted data to `plaintext`. Returns false after an alert or an error. */
bool tls_client_receive(struct tls_client *tls, const uint8_t *bytes, size_t n, struct buffer *plaintext);

#endif
