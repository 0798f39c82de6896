/* SPDX-License-Identifier: Apache-2.0 */
/* TLS 1.3 on byte buffers, for nodes and for the client library. This module does not use sockets, parse frames or
 * start threads. Both ends always present a certificate.
 *
 *   identity   the CA file, certificate and key, loaded once and shared by many connections and threads
 *   tls        one connection: the caller passes in received bytes and takes out the bytes to send
 *
 *     received bytes → tls_receive() → plaintext
 *     plaintext      → tls_send()    → bytes for the stream
 *
 * The caller must protect each struct tls with one mutex for both directions, because they share state. Avoid a mutex
 * that other work waits for: a record takes a microsecond, but a handshake takes a millisecond. The output of
 * tls_send() must reach the stream completely and in order. Therefore encrypt as the last step, between filling a
 * buffer and sending it, where a cancelled send can resume at the byte where it stopped.
 *
 * Extended key usages are required and determine a certificate's role. A node's certificate has serverAuth and
 * clientAuth, and a user's has only clientAuth. The certificate's subject is never matched against the host name.
 *
 * Every call fails once exit() has begun, because OpenSSL frees its state while other threads still run. A process may
 * fork, but the child must create its own identities. */
#ifndef TLS_TLS_H
#define TLS_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
	TLS_HELLO_BYTES = 3,           /* that tell TLS from a plain connection */
	TLS_PRINCIPAL_BYTES_MAX = 256, /* with the zero at the end; whoever has a longer one is refused */
	TLS_REASON_BYTES_MAX = 320,
};

/* The beginning of tls_reason() if the other end has refused this end's certificate. */
#define TLS_REASON_REJECTED "the peer rejected our certificate"

/* Grown with realloc(). Whoever has it frees `bytes`. */
struct tls_buffer {
	uint8_t *bytes;
	size_t n, max;
};

/* ---- Identities ---- */

enum tls_role { TLS_NODE, TLS_USER };

struct tls_files {
	const char *ca;          /* whom to trust: one or more certificates, PEM */
	const char *certificate; /* one's own, then those between it and the authority, PEM */
	const char *key;         /* its private key, PEM, without passphrase; others on the machine must not read it */
	const char *crl;         /* CRLs of any of the CAs in `ca` and `certificate`, PEM; NULL: none */
};

struct tls_identity;

/* 0, or -EINVAL with `ret_why`: a sentence that names the file and what is wrong with it. Certificates that have expired
 * are no error here, since a clock may be wrong, too: the other end says so, and tls_identity_validity() tells. */
int tls_identity_new(enum tls_role role, const struct tls_files *files, char ret_why[TLS_REASON_BYTES_MAX],
		     struct tls_identity **ret);
/* Creates a node identity that has the certificate and key of `base`, and reads only files->ca and files->crl. If
 * files->ca is NULL, it also has the CAs of `base`. Returns NULL on any error. */
struct tls_identity *tls_identity_derive(const struct tls_identity *base, const struct tls_files *files);
/* Returns true if the identities have the same CAs and revocations, with the same earliest expiry. */
bool tls_identity_has_same_trust(const struct tls_identity *a, const struct tls_identity *b);
/* Connections that were made with it live on. NULL is fine. */
void tls_identity_free(struct tls_identity *identity);

/* Times are in seconds since the Unix epoch. */
struct tls_validity {
	int64_t begin, end; /* the period in which a node's certificate and all CAs above it are valid */
	int64_t ca_end;     /* the earliest expiry of a trusted CA */
	int64_t crl_end;    /* the earliest next update of a CRL, or INT64_MAX; an expired CRL still applies */
	bool revoked;       /* the CRLs revoke the node's certificate or a CA above it */
};

/* Only for identities of the role TLS_NODE. */
struct tls_validity tls_identity_validity(const struct tls_identity *identity);
/* Returns true if the identity's certificate is valid for the host of "host:port". */
bool tls_identity_is_at(const struct tls_identity *identity, const char *address);
/* Returns true if the certificates of the identities have a host in common. */
bool tls_identity_shares_host(const struct tls_identity *a, const struct tls_identity *b);
/* Returns the hosts of the certificate for messages: separated by commas, and possibly truncated. */
const char *tls_identity_hosts(const struct tls_identity *identity);

/* ---- Connections ---- */

enum tls_callers {
	TLS_ANY_CALLER, /* users and nodes; the principal must have a name */
	TLS_NODES_ONLY,
};

struct tls;

/* Whether somebody who connected wants TLS; `bytes` are the first TLS_HELLO_BYTES. As the length of a plain frame they
 * would be one above 64 KiB, which nobody may send as his first. */
bool tls_is_hello(const uint8_t *bytes);

/* NULL: out of memory, or the process ends. */
struct tls *tls_accept(struct tls_identity *identity, enum tls_callers callers);
/* `address` is "host:port" (IPv6 in brackets), and the other end must have a node's certificate for that host. Its hello
 * can be taken at once with tls_send(). A later connection to the same address costs less: it resumes. */
struct tls *tls_dial(struct tls_identity *identity, const char *address);
void tls_free(struct tls *tls);

/* Takes all `n` bytes that arrived and appends what they hold to `plain`. 0, or -1 when the connection is over:
 * tls_reason() says why, and tls_send() still has the last words, which tell the other end. The one who dialled is ready
 * before the other end has judged its certificate: a refusal comes later, in the place of the first answer. */
int tls_receive(struct tls *tls, const void *bytes, size_t n, struct tls_buffer *plain);
/* Appends to `out` what TLS itself has to say, then `n` plain bytes, which only a ready connection may send. 0, or -1 as
 * above. */
int tls_send(struct tls *tls, const void *plain, size_t n, struct tls_buffer *out);
/* What TLS itself has to say, and tls_send() has not taken yet. */
size_t tls_owed_bytes(const struct tls *tls);

/* The handshake is done, and the other end is who it must be. From then on: */
bool tls_is_ready(const struct tls *tls);
/* who it is: the first URI among the alternative names of its certificate, else the common name, else "" (a node), */
const char *tls_principal(const struct tls *tls);
/* until when its certificate is valid, in seconds since 1970, */
int64_t tls_peer_end(const struct tls *tls);
/* whether its certificate is one for the host of "host:port": a DNS name or address among the alternative names, letter by
 * letter, without wildcards. */
bool tls_peer_is_at(const struct tls *tls, const char *address);

/* Checks the peer's chain against the CAs and CRLs of an identity that may be newer than the connection. Returns NULL
 * if the peer is still trusted or the handshake is not complete, or else a static reason. Expiry is not checked. */
const char *tls_find_distrust(const struct tls *tls, const struct tls_identity *by);

/* Why it is over, in words that go on from "refused because …" or "closed: …". Empty while it is not. */
const char *tls_reason(const struct tls *tls);

#endif
