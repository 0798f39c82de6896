/* SPDX-License-Identifier: Apache-2.0 */
#include "tls_keys.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const uint8_t zeros[HASH_BYTES];

static void hash_with_key(const uint8_t *key, uint8_t pad, const uint8_t *text, size_t n, uint8_t *ret_hash) {
	uint8_t block[SHA512_CBLOCK];
	SHA512_CTX sha;

	for (size_t i = 0; i < sizeof block; i++)
		block[i] = (i < HASH_BYTES ? key[i] : 0) ^ pad;
	SHA384_Init(&sha);
	SHA384_Update(&sha, block, sizeof block);
	SHA384_Update(&sha, text, n);
	SHA384_Final(ret_hash, &sha);
}

static void hmac(const uint8_t *key, const uint8_t *text, size_t n, uint8_t *ret_hash) {
	uint8_t inner[HASH_BYTES];

	hash_with_key(key, 0x36, text, n, inner);
	hash_with_key(key, 0x5c, inner, sizeof inner, ret_hash);
}

void tls_keys_early_secret(const uint8_t *psk, uint8_t *ret_secret) {
	hmac(zeros, psk ? psk : zeros, HASH_BYTES, ret_secret);
}

void tls_keys_next_secret(uint8_t *secret, const uint8_t *input, size_t n) {
	uint8_t salt[HASH_BYTES];

	tls_keys_derive(secret, "derived", NULL, salt);
	hmac(salt, input ? input : zeros, n, secret);
}

void tls_keys_expand(const uint8_t *secret, const char *label, const uint8_t *context, size_t n, size_t n_wanted,
		     uint8_t *ret) {
	uint8_t info[320] = {0, (uint8_t)n_wanted}, block[HASH_BYTES];
	size_t at;

	info[2] = (uint8_t)snprintf((char *)info + 3, sizeof info - 3, "tls13 %s", label);
	at = 3 + info[2];
	info[at++] = (uint8_t)n;
	memcpy(info + at, context, n);
	info[at + n] = 1; /* the number of HKDF's only block */
	hmac(secret, info, at + n + 1, block);
	memcpy(ret, block, n_wanted);
}

void tls_keys_hash(const SHA512_CTX *transcript, uint8_t *ret_hash) {
	SHA512_CTX copy;

	if (transcript)
		copy = *transcript;
	else
		SHA384_Init(&copy);
	SHA384_Final(ret_hash, &copy);
}

void tls_keys_derive(const uint8_t *secret, const char *label, const SHA512_CTX *transcript, uint8_t *ret_secret) {
	uint8_t hash[HASH_BYTES];

	tls_keys_hash(transcript, hash);
	tls_keys_expand(secret, label, hash, sizeof hash, HASH_BYTES, ret_secret);
}

void tls_keys_finished(const uint8_t *secret, const SHA512_CTX *transcript, uint8_t *ret_hash) {
	uint8_t key[HASH_BYTES], hash[HASH_BYTES];

	tls_keys_expand(secret, "finished", zeros, 0, sizeof key, key);
	tls_keys_hash(transcript, hash);
	hmac(key, hash, sizeof hash, ret_hash);
}

void tls_keys_init(struct tls_keys *keys, const uint8_t *secret, const char *label, const SHA512_CTX *transcript) {
	tls_keys_derive(secret, label, transcript, keys->secret);
	tls_keys_expand(keys->secret, "key", zeros, 0, sizeof keys->key, keys->key);
	tls_keys_expand(keys->secret, "iv", zeros, 0, sizeof keys->iv, keys->iv);
	keys->sequence = 0;
}

/* Processes a record up to its tag, with the cipher that all connections share. Returns that cipher. */
static EVP_CIPHER_CTX *apply_cipher(struct tls_keys *keys, uint8_t *record, size_t n, int encrypt) {
	static EVP_CIPHER_CTX *cipher;
	uint8_t nonce[sizeof keys->iv], *body = record + RECORD_HEADER_BYTES;
	int done;

	if (!cipher) {
		cipher = EVP_CIPHER_CTX_new();
		if (!cipher || !EVP_CipherInit_ex2(cipher, EVP_aes_256_gcm(), NULL, NULL, encrypt, NULL))
			abort();
	}
	memcpy(nonce, keys->iv, sizeof nonce);
	for (size_t i = 0; i < sizeof keys->sequence; i++)
		nonce[sizeof nonce - 1 - i] ^= (uint8_t)(keys->sequence >> 8 * i);
	keys->sequence++;
	EVP_CipherInit_ex2(cipher, NULL, keys->key, nonce, encrypt, NULL);
	EVP_CipherUpdate(cipher, NULL, &done, record, RECORD_HEADER_BYTES);
	EVP_CipherUpdate(cipher, body, &done, body, (int)n);
	return cipher;
}

void tls_keys_encrypt(struct tls_keys *keys, uint8_t *record, size_t n) {
	EVP_CIPHER_CTX *cipher = apply_cipher(keys, record, n, 1);
	uint8_t *tag = record + RECORD_HEADER_BYTES + n;

	EVP_CipherFinal_ex(cipher, tag, &(int){0});
	EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, tag);
}

bool tls_keys_decrypt(struct tls_keys *keys, uint8_t *record, size_t n) {
	EVP_CIPHER_CTX *cipher = apply_cipher(keys, record, n, 0);
	uint8_t *tag = record + RECORD_HEADER_BYTES + n;

	EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag);
	return EVP_CipherFinal_ex(cipher, tag, &(int){0}) == 1;
}
