/* SPDX-License-Identifier: Apache-2.0 */
/* TLS 1.3 on byte buffers, for nodes and for the client library. This module does not use sockets, parse frames or
 * start threads. Both ends present a certificate, except with TLS_HTTPS_CLIENT.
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

#include "api/buffer.h"

#include <stddef.h>
#include <stdint.h>

/* Ends a message that begins like "expected a certificate ". */
#define TLS_PEM_FORMAT "in PEM format: UTF-8 text with complete, unindented blocks that each begin on a new line"

enum {
	TLS_HELLO_BYTES = 3,           /* enough to distinguish TLS from plaintext */
	TLS_PRINCIPAL_BYTES_MAX = 256, /* including the NUL; a client with a longer principal is refused */
	TLS_REASON_BYTES_MAX = 320,
	TLS_PATTERNS_BYTES_MAX = 4096, /* for tls_identity_restrict_nodes(), including the NUL */
};

/* The reason for closing a connection after tls_is_renewed(). The library of 0.9.0 compares this text. */
#define TLS_REASON_RENEWED "reconnecting with the renewed certificate"
/* The beginning of tls_reason() if the other end has refused this end's certificate. */
#define TLS_REASON_REJECTED "the peer rejected our certificate"
/* tls_reason() if this end does not trust the issuer of the other end's certificate. */
#define TLS_REASON_UNTRUSTED "the peer's certificate was not signed by a trusted CA"

/* The causes of a connection's end that callers tell apart. The TLS plug-in passes these values to the library. */
enum tls_failure {
	TLS_FAILURE_OTHER = 0,
	TLS_FAILURE_REJECTED = 1, /* TLS_REASON_REJECTED, unless a wrong clock or one of the causes below explains it */
	TLS_FAILURE_UNTRUSTED = 2,   /* TLS_REASON_UNTRUSTED */
	TLS_FAILURE_REVOKED = 3,     /* the other end knows that this end's certificate has been revoked */
	TLS_FAILURE_CA_REJECTED = 4, /* the other end does not trust the issuer of this end's certificate */
	TLS_FAILURE_NO_MEMORY = 5,   /* at this end */
};

/* ---- Identities ---- */

enum tls_role {
	TLS_NODE,
	TLS_USER,
	/* Dials by the rules of HTTPS: without a certificate, also with TLS 1.2, and any server with the host's name. It
	 * takes only tls_files.ca and tls_files.crl, and without the former it trusts the system's CAs. */
	TLS_HTTPS_CLIENT,
};

struct tls_files {
	const char *ca;          /* the trusted CAs: one or more certificates, PEM */
	const char *certificate; /* this identity's certificate, followed by any intermediate CAs, PEM */
	const char *key;         /* the private key, PEM, without a passphrase; must not be accessible to all users */
	const char *crl;         /* CRLs of any of the CAs in `ca` and `certificate`, PEM; NULL: none */
};

struct tls_identity;

/* Returns 0, or -EINVAL with a message in `ret_why` that names the file and the problem. An expired certificate is not
 * an error here, because the local clock may be wrong. The peer rejects it, and tls_identity_validity() reports it. */
int tls_identity_new(enum tls_role role, const struct tls_files *files, char ret_why[TLS_REASON_BYTES_MAX],
		     struct tls_identity **ret);
/* Creates a node identity that has the certificate and key of `base`, and reads only files->ca and files->crl. If
 * files->ca is NULL, it also has the CAs of `base`. Returns NULL on any error. */
struct tls_identity *tls_identity_derive(const struct tls_identity *base, const struct tls_files *files);
/* Creates a node identity from the files as `base` has read them, without the CRLs of tls_identity_enforce(). Returns
 * NULL if out of memory. */
struct tls_identity *tls_identity_copy(const struct tls_identity *base);
/* Makes a node identity, and those that are created from it, accept only matching principals as other nodes. Each
 * pattern ends in a newline, and is a principal or a prefix followed by '*'. Without patterns, every principal matches.
 * Call this before the identity is used. Stores the identity's own principal, and returns true if it matches. */
bool tls_identity_restrict_nodes(struct tls_identity *identity, const char *patterns,
				 char ret_principal[TLS_PRINCIPAL_BYTES_MAX]);
/* Whether the principal matches the patterns. Without any, it must be the identity's own, or both are node:ID. */
bool tls_identity_knows_node(const struct tls_identity *identity, const char *principal);
const char *tls_identity_node_patterns(const struct tls_identity *identity);
/* Returns true if the identities have the same CAs and revocations, with the same earliest expiry and the same number of
 * missing revocations. */
bool tls_identity_has_same_trust(const struct tls_identity *a, const struct tls_identity *b);
/* Connections that were created from the identity remain usable. Accepts NULL. */
void tls_identity_free(struct tls_identity *identity);

/* Times are in seconds since the Unix epoch. */
struct tls_validity {
	int64_t begin, end;          /* the period in which a node's certificate and all CAs above it are valid */
	int64_t ca_end;              /* the earliest expiry of a trusted CA that may be in use */
	int64_t crl_end;             /* the earliest next update of a CRL, or INT64_MAX; an expired CRL still applies */
	bool revoked;                /* the CRLs revoke the node's certificate or a CA above it */
	uint64_t trusted_cas;        /* a digest of the keys of the trusted CAs, in any order */
	uint64_t issuer;             /* a digest of the key of the CA that has signed the certificate */
	uint64_t replaced_ca;        /* such a digest of a trusted CA that is being replaced; 0: none */
	int64_t warning, ca_warning; /* when the warnings about `end` and `ca_end` begin */
	uint32_t missing_revocations; /* the enforced revocations that the CRL file lacks */
};

/* For an identity of the role TLS_USER, only `begin`, `end` and `revoked` have a meaning. */
struct tls_validity tls_identity_validity(const struct tls_identity *identity);
/* Returns true if the identity's certificate is valid for the host of "host:port". */
bool tls_identity_is_at(const struct tls_identity *identity, const char *address);
/* Returns true if the certificates of the identities have a host in common. */
bool tls_identity_shares_host(const struct tls_identity *a, const struct tls_identity *b);
/* Returns the hosts of the certificate for messages: separated by commas, and possibly truncated. */
const char *tls_identity_hosts(const struct tls_identity *identity);

/* ---- The union of CRLs ---- */

enum {
	TLS_UNION_CRLS_MAX = 256,
	TLS_UNION_BYTES_MAX = 16 << 20,
	TLS_UNION_SENT_BYTES_MAX = 1000 << 10,
};

/* CRLs that each have an entry that the others lack. The same CRLs always give the same bytes. Where a limit applies,
 * the CRLs that were issued last are preferred. */
struct tls_crl_union {
	struct buffer pem;  /* the owner frees pem.bytes */
	size_t sent_bytes;  /* a prefix of `pem` with whole CRLs, at most TLS_UNION_SENT_BYTES_MAX */
	unsigned n_unsent;  /* the CRLs after that prefix */
	unsigned n_excess;  /* the CRLs that were left out because of the other two limits */
	unsigned n_ignored; /* the CRLs of the input that are unreadable, or not signed by a CA of the identity */
};

/* Forms the union of the node identity's CRL file and the CRLs in the PEM texts `inputs`, and makes the identity enforce
 * it. Call this at most once, before the identity is used. Returns 0, or -ENOMEM, after which the identity must not be
 * used. */
int tls_identity_enforce(struct tls_identity *identity, const struct buffer *inputs, size_t n_inputs,
			 struct tls_crl_union *ret);

/* ---- Clients of another TLS library ---- */

struct tls_verifier;

enum tls_verifier_result {
	TLS_VERIFIER_NO_MEMORY = -3,
	TLS_VERIFIER_BAD_CAS,
	TLS_VERIFIER_BAD_CRLS,
	TLS_VERIFIER_OK,
	TLS_VERIFIER_FOREIGN_CRLS, /* a success, but none of the CAs has signed a CRL */
};

struct tls_verdict {
	const char *refusal; /* a static text with the cause and the remedy; NULL: the chain is valid */
	bool is_revoked, is_premature;
	int64_t end; /* of a valid chain: the earliest expiry of its certificates */
};

/* Takes PEM texts that are followed by a NUL; `crl_text` may be NULL. Unlike a node's files, they may contain a trusted
 * certificate that is not a CA's, and CRLs of other CAs. */
enum tls_verifier_result tls_verifier_new(const struct buffer *ca_text, const struct buffer *crl_text,
					  struct tls_verifier **ret);
/* Accepts NULL. */
void tls_verifier_free(struct tls_verifier *verifier);
/* Verifies `n` DER certificates, the client's own first, as a node's handshake does. The client need not have a
 * principal. Stores it even after a refusal, or "" if the certificate has none or lacks clientAuth. */
struct tls_verdict tls_verify(const struct tls_verifier *verifier, const struct buffer *chain, size_t n, int64_t now,
			      char ret_principal[TLS_PRINCIPAL_BYTES_MAX]);

/* ---- Connections ---- */

enum tls_callers {
	TLS_ANY_CALLER, /* users and nodes; the certificate must contain a principal */
	TLS_NODES_ONLY,
};

struct tls;

/* Whether an inbound connection uses TLS. `bytes` are its first TLS_HELLO_BYTES. In a plaintext frame, the same bytes
 * would be a length above 64 KiB, which is not allowed for the first frame. */
bool tls_is_hello(const uint8_t *bytes);

/* Returns NULL if out of memory, or if the process is exiting. */
struct tls *tls_accept(struct tls_identity *identity, enum tls_callers callers);
/* `address` is "host:port", with an IPv6 address in brackets. The peer must have a node certificate for that host.
 * tls_send() returns the ClientHello immediately. Later connections to the same address resume the TLS session, which
 * is cheaper. */
struct tls *tls_dial(struct tls_identity *identity, const char *address);
void tls_free(struct tls *tls);

/* Frees OpenSSL's state for the calling thread. OpenSSL's own thread destructor takes a global lock, for which fork()
 * does not wait. If this module was the first to initialise OpenSSL, this runs by itself when a thread ends. */
void tls_end_thread(void *unused);

/* Consumes all `n` received bytes and appends their plaintext to `plain`. Returns 0, or -1 if the connection has ended.
 * In that case tls_reason() returns the cause, and tls_send() still returns the final alert for the peer. The dialling
 * end becomes ready before the peer has verified its certificate, so a rejection arrives later, instead of the first
 * reply. */
int tls_receive(struct tls *tls, const void *bytes, size_t n, struct buffer *plain);
/* Appends any pending TLS messages to `out`, followed by the `n` bytes of `plain` in encrypted form. `n` must be 0
 * until the connection is ready. Returns 0 or -1, like tls_receive(). */
int tls_send(struct tls *tls, const void *plain, size_t n, struct buffer *out);
/* Returns the size of the pending TLS messages that tls_send() has not returned yet. */
size_t tls_owed_bytes(const struct tls *tls);

/* Whether the handshake is complete and the peer is authenticated. The next three functions require this. */
bool tls_is_ready(const struct tls *tls);
/* Returns the first URI among the subject alternative names of the peer's certificate, or else its common names. A
 * node's certificate may have neither, and the result is then "". */
const char *tls_principal(const struct tls *tls);
/* Returns the earliest expiry in the peer's chain, in seconds since the Unix epoch. CAs from this end's CA file do not
 * count: they can be renewed while the connection is open, and tls_identity_validity() reports them. */
int64_t tls_peer_end(const struct tls *tls);
/* Returns when the warnings about that expiry begin. */
int64_t tls_peer_warning(const struct tls *tls);
/* Returns a digest of the key of the CA that has signed the peer's certificate, as in struct tls_validity. */
uint64_t tls_peer_issuer(const struct tls *tls);
/* Whether the peer's certificate is valid for the host of "host:port". The host must match a DNS name or an IP address
 * among the subject alternative names. Wildcards are not supported. */
bool tls_peer_is_at(const struct tls *tls, const char *address);

/* Checks the peer against the CAs, CRLs and node patterns of an identity that may be newer than the connection. Returns
 * NULL if the peer is still trusted or the handshake is incomplete, or else a static reason. Expiry is not checked. */
const char *tls_find_distrust(const struct tls *tls, const struct tls_identity *by);
/* For a user's connection. Returns true if `by` has a valid certificate for the same principal from another CA, or with
 * another expiry, the earlier of which is within the warning period. A new connection lets the node warn correctly. */
bool tls_is_renewed(const struct tls *tls, const struct tls_identity *by);

/* Returns why the connection has ended, as text that can follow "refused because" or "closed:". Empty until it ends. */
const char *tls_reason(const struct tls *tls);
enum tls_failure tls_get_failure(const struct tls *tls);

#endif
