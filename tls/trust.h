/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a verified certificate chain is trusted under a set of CAs and certificate revocation lists (CRLs).
 *
 * The decision is made during the handshake, and again for every open connection when the files change. It therefore
 * works on digests and verifies no signatures: a node can check thousands of connections without stalling, and a
 * session ticket can carry the chain of a resumed connection.
 *
 * A CA without a CRL revokes nothing, and an expired CRL still applies. Call these functions only inside the exit guard
 * (exit_guard.h). */
#ifndef TLS_TRUST_H
#define TLS_TRUST_H

#include <openssl/sha.h>
#include <openssl/x509.h>
#include <stddef.h>
#include <stdint.h>

enum { TRUST_CHAIN_MAX = 10 };

struct trust_digest {
	uint8_t bytes[SHA256_DIGEST_LENGTH];
};

/* A verified chain, from the leaf to the trust anchor. It contains no pointers. */
struct trust_chain {
	int64_t verified; /* seconds since the Unix epoch */
	int64_t end;      /* the earliest expiry of its certificates */
	int64_t sent_end; /* the same without the certificates from the CA file, which can be renewed later */
	int64_t warning;  /* the earliest tls_warning_time() of the certificates that count for sent_end */
	uint64_t n;
	struct trust_link {
		struct trust_digest key;    /* of the public key */
		struct trust_digest serial; /* of the issuer's public key and the serial number; zero for the anchor */
	} links[TRUST_CHAIN_MAX];
};

/* Starts zeroed. */
struct trust {
	struct trust_anchor {
		struct trust_digest key;
		bool revoked;
		_Atomic bool needed; /* by the node's own chain, or by a chain in trust_check() that outlives it */
		int64_t begin, end;  /* including its renewals; set only for a node */
	} *anchors;
	size_t n_anchors;
	struct trust_digest *revoked; /* like trust_link.serial; sorted and distinct */
	size_t n_revoked;
};

enum trust_verdict { TRUST_VALID, TRUST_REVOKED, TRUST_UNKNOWN_CA };

/* Returns the CA among `issuers` that has signed the CRL, or NULL. */
const X509 *trust_find_signer(X509_CRL *crl, const STACK_OF(X509) * issuers);
/* These return false if out of memory. Set the anchors after adding CRLs. `issuers` are all known CA certificates: an
 * anchor is revoked if it or one of its issuers is. A repeated call must have the same anchors. Without a
 * `signer`, a CRL applies to every CA with its issuer's name, but only in trust_revokes() and for anchors. */
bool trust_add_crl(struct trust *trust, X509_CRL *crl, const X509 *signer);
bool trust_add_revocations(struct trust *trust, const struct trust *from);
bool trust_set_anchors(struct trust *trust, const STACK_OF(X509) * anchors, const STACK_OF(X509) * issuers);
void trust_deinit(struct trust *trust);
/* Returns 1 if the certificate or a CA above it among `issuers` is revoked, 0 if not, and -1 if out of memory.
 * `issuers` may be NULL. */
int trust_revokes(const struct trust *trust, X509 *certificate, const STACK_OF(X509) * issuers);
/* Makes OpenSSL's verification end at any of the anchors. Returns false if out of memory. */
bool trust_fill_store(X509_STORE *store, const STACK_OF(X509) * anchors);
/* Returns the index of `serial` in trust->revoked, which must contain it. */
size_t trust_find_revocation(const struct trust *trust, const struct trust_digest *serial);
/* Returns true if `all` has every revocation of `some`. */
bool trust_includes_revocations(const struct trust *all, const struct trust *some);
bool trust_equals(const struct trust *a, const struct trust *b);

/* Returns 64 bits of a digest, for comparisons between nodes. */
uint64_t trust_digest_prefix(const struct trust_digest *digest);
/* Returns such a digest of the key that has signed the chain's first certificate. */
uint64_t trust_digest_issuer(const struct trust_chain *chain);
/* Returns a digest of the anchors' keys that ignores their order and duplicates. */
uint64_t trust_digest_anchors(const struct trust *trust);

/* Takes the chain of a successful verification. Returns false if it is too long, or if out of memory. */
bool trust_chain_init(struct trust_chain *chain, const X509_STORE_CTX *verification);
/* Returns the size of the part of the struct that is in use. */
size_t trust_chain_bytes(const struct trust_chain *chain);

enum trust_verdict trust_check(const struct trust *trust, const struct trust_chain *chain);
/* Applies lockd's own checks to a chain that OpenSSL has verified. Returns 0 or an X509_V_ERR_ value. */
int trust_accept(const struct trust *trust, const X509_STORE_CTX *verification, bool is_client,
		 struct trust_chain *ret);

#endif
