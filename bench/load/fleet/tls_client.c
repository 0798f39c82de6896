/* SPDX-License-Identifier: Apache-2.0 */
/* The section numbers refer to RFC 8446. */
#include "tls_client.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>

enum { RECORD_ALERT = 21, RECORD_HANDSHAKE = 22, RECORD_DATA = 23, RECORD_BYTES_MAX = 1 << 14 };
enum {
	CLIENT_HELLO = 1,
	SERVER_HELLO = 2,
	NEW_SESSION_TICKET = 4,
	CERTIFICATE = 11,
	CERTIFICATE_REQUEST = 13,
	CERTIFICATE_VERIFY = 15,
	FINISHED = 20,
};
enum { EXTENSION_PSK = 41, EXTENSION_KEY_SHARE = 51 };
enum { LEGACY_VERSION = 0x0303, AES_256_GCM_SHA384 = 0x1302, ECDSA_P256_SHA256 = 0x0403 };
enum { MESSAGE_HEADER_BYTES = 4, RANDOM_BYTES = 32, SHARE_BYTES = 32, BINDERS_BYTES = 3 + HASH_BYTES };

static struct {
	EVP_PKEY_CTX *exchange;
	uint8_t share[SHARE_BYTES];
	EVP_PKEY *key;
	uint8_t *certificate;
	int certificate_bytes;
} identity;

bool tls_client_load(const char *certificate_path, const char *key_path) {
	BIO *certificate_file = BIO_new_file(certificate_path, "r"), *key_file = BIO_new_file(key_path, "r");
	X509 *certificate = certificate_file ? PEM_read_bio_X509(certificate_file, NULL, NULL, NULL) : NULL;
	EVP_PKEY *share = EVP_PKEY_Q_keygen(NULL, NULL, "X25519");

	identity.key = key_file ? PEM_read_bio_PrivateKey(key_file, NULL, NULL, NULL) : NULL;
	identity.certificate_bytes = certificate ? i2d_X509(certificate, &identity.certificate) : 0;
	identity.exchange = EVP_PKEY_CTX_new(share, NULL);
	EVP_PKEY_get_raw_public_key(share, identity.share, &(size_t){SHARE_BYTES});
	EVP_PKEY_free(share);
	X509_free(certificate);
	BIO_free(certificate_file);
	BIO_free(key_file);
	return identity.certificate_bytes > 0 && identity.key && EVP_PKEY_is_a(identity.key, "EC") &&
	       EVP_PKEY_derive_init(identity.exchange) == 1;
}

void tls_client_deinit(struct tls_client *tls) {
	free(tls->input.bytes);
	free(tls->output.bytes);
}

static uint32_t get_number(const uint8_t *bytes, int width) {
	uint32_t number = 0;

	for (int i = 0; i < width; i++)
		number = number << 8 | bytes[i];
	return number;
}

/* ---- Sending ---------------------------------------------------------------------------------------------------- */

/* Reserves a length field. The result is for end_length(), which sets it to the number of bytes that have followed. */
static size_t begin_length(struct buffer *buffer, int width) {
	buffer_put_number(buffer, 0, width);
	return buffer->n;
}

static void end_length(struct buffer *buffer, size_t start, int width) {
	for (int i = 0; i < width; i++)
		buffer->bytes[start - 1 - i] = (uint8_t)((buffer->n - start) >> 8 * i);
}

static void put_record_header(struct buffer *output, uint8_t type, size_t n) {
	buffer_put_number(output, type, 1);
	buffer_put_number(output, LEGACY_VERSION, 2);
	buffer_put_number(output, n, 2);
}

static void send_encrypted(struct tls_client *tls, uint8_t type, const uint8_t *bytes, size_t n) {
	size_t start = tls->output.n;

	put_record_header(&tls->output, RECORD_DATA, n + 1 + TAG_BYTES);
	buffer_put(&tls->output, bytes, n);
	*buffer_extend(&tls->output, 1 + TAG_BYTES) = type;
	tls_keys_encrypt(&tls->out, tls->output.bytes + start, n + 1);
}

void tls_client_send(struct tls_client *tls, const uint8_t *bytes, size_t n) {
	for (size_t at = 0; at < n; at += RECORD_BYTES_MAX)
		send_encrypted(tls, RECORD_DATA, bytes + at, n - at < RECORD_BYTES_MAX ? n - at : RECORD_BYTES_MAX);
}

/* The result is valid until the next call. */
static struct buffer *begin_message(uint8_t type) {
	static struct buffer message;

	message.n = 0;
	buffer_put_number(&message, type, 1);
	begin_length(&message, 3);
	return &message;
}

static void send_message(struct tls_client *tls, struct buffer *message) {
	end_length(message, MESSAGE_HEADER_BYTES, 3);
	SHA384_Update(&tls->transcript, message->bytes, message->n);
	send_encrypted(tls, RECORD_HANDSHAKE, message->bytes, message->n);
}

/* Section 4.2.11. Leaves the binder to sign_ticket(). */
static void put_ticket(struct buffer *hello, const struct tls_ticket *ticket) {
	size_t extension, identities;

	buffer_put_number(hello, EXTENSION_PSK, 2);
	extension = begin_length(hello, 2);
	identities = begin_length(hello, 2);
	buffer_put_number(hello, ticket->identity.n, 2);
	buffer_put(hello, ticket->identity.bytes, ticket->identity.n);
	buffer_put_number(hello, ticket->age_add, 4);
	end_length(hello, identities, 2);
	buffer_put_number(hello, 1 + HASH_BYTES, 2);
	buffer_put_number(hello, HASH_BYTES, 1);
	buffer_extend(hello, HASH_BYTES);
	end_length(hello, extension, 2);
}

static void sign_ticket(struct tls_client *tls, struct buffer *hello) {
	uint8_t binder_key[HASH_BYTES];
	SHA512_CTX truncated;

	SHA384_Init(&truncated);
	SHA384_Update(&truncated, hello->bytes, hello->n - BINDERS_BYTES);
	tls_keys_early_secret(tls->ticket->psk, tls->secret);
	tls_keys_derive(tls->secret, "res binder", NULL, binder_key);
	tls_keys_finished(binder_key, &truncated, hello->bytes + hello->n - HASH_BYTES);
}

/* Section 4.1.2. */
void tls_client_start(struct tls_client *tls, struct tls_ticket *ticket) {
	static const uint8_t fixed_extensions[] = {
		0, 43, 0, 3,  2, 3,  4,             /* supported_versions: TLS 1.3 */
		0, 10, 0, 4,  0, 2,  0, 29,         /* supported_groups: X25519 */
		0, 13, 0, 4,  0, 2,  4, 3,          /* signature_algorithms: ECDSA with P-256 */
		0, 45, 0, 2,  1, 1,                 /* psk_key_exchange_modes: with a key exchange */
		0, 51, 0, 38, 0, 36, 0, 29, 0, 32}; /* key_share: X25519, whose key follows */
	struct buffer *hello = begin_message(CLIENT_HELLO);
	size_t extensions;

	tls->ticket = ticket;
	buffer_put_number(hello, LEGACY_VERSION, 2);
	for (int i = 0; i < RANDOM_BYTES; i++)
		buffer_put_number(hello, random(), 1);
	buffer_put_number(hello, 0, 1); /* no session ID */
	buffer_put_number(hello, 2, 2);
	buffer_put_number(hello, AES_256_GCM_SHA384, 2);
	buffer_put_number(hello, 0x0100, 2); /* no compression */
	extensions = begin_length(hello, 2);
	buffer_put(hello, fixed_extensions, sizeof fixed_extensions);
	buffer_put(hello, identity.share, SHARE_BYTES);
	if (ticket->identity.n > 0)
		put_ticket(hello, ticket);
	end_length(hello, extensions, 2);
	end_length(hello, MESSAGE_HEADER_BYTES, 3);
	if (ticket->identity.n > 0)
		sign_ticket(tls, hello);

	SHA384_Init(&tls->transcript);
	SHA384_Update(&tls->transcript, hello->bytes, hello->n);
	put_record_header(&tls->output, RECORD_HANDSHAKE, hello->n);
	buffer_put(&tls->output, hello->bytes, hello->n);
}

/* Section 4.4.2. */
static void send_certificate(struct tls_client *tls) {
	struct buffer *message = begin_message(CERTIFICATE);
	size_t list;

	buffer_put_number(message, 0, 1); /* no request context */
	list = begin_length(message, 3);
	buffer_put_number(message, identity.certificate_bytes, 3);
	buffer_put(message, identity.certificate, identity.certificate_bytes);
	buffer_put_number(message, 0, 2); /* no extensions */
	end_length(message, list, 3);
	send_message(tls, message);
}

/* Section 4.4.3. */
static void send_certificate_verify(struct tls_client *tls) {
	static const char context[] = "TLS 1.3, client CertificateVerify";
	enum { PADDING_BYTES = 64 };
	uint8_t text[PADDING_BYTES + sizeof context + HASH_BYTES], signature[128];
	struct buffer *message = begin_message(CERTIFICATE_VERIFY);
	EVP_MD_CTX *signer = EVP_MD_CTX_new();
	size_t n = sizeof signature;

	memset(text, ' ', PADDING_BYTES);
	memcpy(text + PADDING_BYTES, context, sizeof context);
	tls_keys_hash(&tls->transcript, text + PADDING_BYTES + sizeof context);
	if (EVP_DigestSignInit(signer, NULL, EVP_sha256(), NULL, identity.key) != 1 ||
	    EVP_DigestSign(signer, signature, &n, text, sizeof text) != 1)
		abort();
	EVP_MD_CTX_free(signer);

	buffer_put_number(message, ECDSA_P256_SHA256, 2);
	buffer_put_number(message, n, 2);
	buffer_put(message, signature, n);
	send_message(tls, message);
}

static void finish_handshake(struct tls_client *tls) {
	SHA512_CTX at_server_finished = tls->transcript;
	struct buffer *message;

	if (tls->certificate_requested) {
		send_certificate(tls);
		send_certificate_verify(tls);
	}
	message = begin_message(FINISHED);
	tls_keys_finished(tls->out.secret, &tls->transcript, buffer_extend(message, HASH_BYTES));
	send_message(tls, message);

	tls_keys_next_secret(tls->secret, NULL, HASH_BYTES);
	tls_keys_init(&tls->in, tls->secret, "s ap traffic", &at_server_finished);
	tls_keys_init(&tls->out, tls->secret, "c ap traffic", &at_server_finished);
	tls_keys_derive(tls->secret, "res master", &tls->transcript, tls->secret);
	tls->ready = true;
}

/* ---- Receiving -------------------------------------------------------------------------------------------------- */

/* Section 4.1.3. Without a session ID, the extensions have a fixed offset. */
static bool take_server_hello(struct tls_client *tls, const uint8_t *body, size_t n) {
	enum { EXTENSIONS_AT = 2 + RANDOM_BYTES + 1 + 2 + 1 + 2 };
	uint8_t shared[SHARE_BYTES];
	EVP_PKEY *peer = NULL;
	bool agreed;

	for (size_t at = EXTENSIONS_AT, length; at + 4 <= n; at += 4 + length) {
		uint32_t type = get_number(body + at, 2);

		length = get_number(body + at + 2, 2);
		if (type == EXTENSION_PSK)
			tls->resumed = true;
		if (type == EXTENSION_KEY_SHARE && length == 4 + SHARE_BYTES)
			peer = EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, NULL, body + at + 8, SHARE_BYTES);
	}
	agreed = peer && EVP_PKEY_derive_set_peer_ex(identity.exchange, peer, 0) == 1 &&
		 EVP_PKEY_derive(identity.exchange, shared, &(size_t){sizeof shared}) == 1;
	EVP_PKEY_free(peer);
	if (!agreed)
		return false;

	if (!tls->resumed)
		tls_keys_early_secret(NULL, tls->secret);
	tls_keys_next_secret(tls->secret, shared, sizeof shared);
	tls_keys_init(&tls->in, tls->secret, "s hs traffic", &tls->transcript);
	tls_keys_init(&tls->out, tls->secret, "c hs traffic", &tls->transcript);
	return true;
}

/* Section 4.6.1. */
static void take_ticket(struct tls_client *tls, const uint8_t *body) {
	const uint8_t nonce_bytes = body[8], *nonce = body + 9, *name = nonce + nonce_bytes;
	struct tls_ticket *ticket = tls->ticket;

	ticket->age_add = get_number(body + 4, 4);
	tls_keys_expand(tls->secret, "resumption", nonce, nonce_bytes, HASH_BYTES, ticket->psk);
	ticket->identity.n = 0;
	buffer_put(&ticket->identity, name + 2, get_number(name, 2));
}

static bool take_message(struct tls_client *tls, const uint8_t *message, size_t body_bytes) {
	const uint8_t *body = message + MESSAGE_HEADER_BYTES;

	if (!tls->ready)
		SHA384_Update(&tls->transcript, message, MESSAGE_HEADER_BYTES + body_bytes);
	switch (message[0]) {
	case SERVER_HELLO: return take_server_hello(tls, body, body_bytes);
	case CERTIFICATE_REQUEST: tls->certificate_requested = true; break;
	case FINISHED: finish_handshake(tls); break;
	case NEW_SESSION_TICKET: take_ticket(tls, body); break;
	default: break;
	}
	return true;
}

/* A message must not span records. */
static bool take_messages(struct tls_client *tls, const uint8_t *bytes, size_t n) {
	while (n >= MESSAGE_HEADER_BYTES) {
		size_t body_bytes = get_number(bytes + 1, 3);

		if (body_bytes > n - MESSAGE_HEADER_BYTES || !take_message(tls, bytes, body_bytes))
			return false;
		bytes += MESSAGE_HEADER_BYTES + body_bytes;
		n -= MESSAGE_HEADER_BYTES + body_bytes;
	}
	return n == 0;
}

static bool take_record(struct tls_client *tls, uint8_t *record, size_t n, struct buffer *plaintext) {
	uint8_t type = record[0], *body = record + RECORD_HEADER_BYTES;

	if (type == RECORD_DATA) {
		if (n <= TAG_BYTES || !tls_keys_decrypt(&tls->in, record, n - TAG_BYTES))
			return false;
		/* The real type is the last byte before the padding. */
		n -= TAG_BYTES + 1;
		while (n > 0 && body[n] == 0)
			n--;
		type = body[n];
	}
	if (type == RECORD_DATA)
		buffer_put(plaintext, body, n);
	return type == RECORD_HANDSHAKE ? take_messages(tls, body, n) : type != RECORD_ALERT;
}

bool tls_client_receive(struct tls_client *tls, const uint8_t *bytes, size_t n, struct buffer *plaintext) {
	struct buffer *input = &tls->input;
	size_t at = 0;

	buffer_put(input, bytes, n);
	while (input->n - at >= RECORD_HEADER_BYTES) {
		size_t body_bytes = get_number(input->bytes + at + 3, 2);

		if (body_bytes > input->n - at - RECORD_HEADER_BYTES)
			break;
		if (!take_record(tls, input->bytes + at, body_bytes, plaintext))
			return false;
		at += RECORD_HEADER_BYTES + body_bytes;
	}
	buffer_consume(input, at, SIZE_MAX);
	return true;
}
