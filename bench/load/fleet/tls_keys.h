/* SPDX-License-Identifier: Apache-2.0 */
/* The key schedule and record protection of TLS_AES_256_GCM_SHA384 (RFC 8446, sections 7.1 and 5.2). */
#ifndef BENCH_FLEET_TLS_KEYS_H
#define BENCH_FLEET_TLS_KEYS_H

/* The deprecated SHA-384 functions need no allocation, and their state can be copied. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>
#include <stdint.h>

enum { HASH_BYTES = SHA384_DIGEST_LENGTH, RECORD_HEADER_BYTES = 5, TAG_BYTES = 16 };

/* The keys of one direction. */
struct tls_keys {
	uint8_t secret[HASH_BYTES], key[32], iv[12];
	uint64_t sequence;
};

/* In these functions, secrets and hashes have HASH_BYTES, and a NULL input stands for that many zeros. */

void tls_keys_early_secret(const uint8_t *psk, uint8_t *ret_secret);
/* Replaces the early secret with the handshake secret, or that with the master secret. */
void tls_keys_next_secret(uint8_t *secret, const uint8_t *input, size_t n);
/* HKDF-Expand-Label. `n` is at most 255, and `n_wanted` at most HASH_BYTES. */
void tls_keys_expand(const uint8_t *secret, const char *label, const uint8_t *context, size_t n, size_t n_wanted,
		     uint8_t *ret);
/* Derive-Secret. A NULL transcript is empty. */
void tls_keys_derive(const uint8_t *secret, const char *label, const SHA512_CTX *transcript, uint8_t *ret_secret);
void tls_keys_hash(const SHA512_CTX *transcript, uint8_t *ret_hash);
/* The contents of a Finished message or a PSK binder. */
void tls_keys_finished(const uint8_t *secret, const SHA512_CTX *transcript, uint8_t *ret_hash);

void tls_keys_init(struct tls_keys *keys, const uint8_t *secret, const char *label, const SHA512_CTX *transcript);
/* Both work in place on a record that consists of a header, `n` bytes and the tag. */
void tls_keys_encrypt(struct tls_keys *keys, uint8_t *record, size_t n);
bool tls_keys_decrypt(struct tls_keys *keys, uint8_t *record, size_t n);

#endif
