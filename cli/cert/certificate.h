/* SPDX-License-Identifier: Apache-2.0 */
/* Creates and inspects the certificates with which nodes and clients authenticate each other.
 *
 * Three fields define a certificate's role. The extended key usage prevents a user from impersonating a node. The first
 * URI among the subject alternative names is the identity (node:1, user:alice). A node's other alternative names are
 * the hosts at which it may accept connections. A certificate for both servers and clients is a node's, so a gateway
 * has one certificate for each use.
 *
 * These functions fail only if memory or random numbers are unavailable, or if OpenSSL is unusable. The process then
 * exits with an error message. This module writes no files. */
#ifndef CLI_CERT_CERTIFICATE_H
#define CLI_CERT_CERTIFICATE_H

#include "cli/cert/hosts.h"

#include <openssl/x509.h>
#include <stdio.h>

enum {
	WHO_BYTES_MAX = 8 + HOST_BYTES_MAX, /* "gateway:" and a host */
	SERIAL_BYTES_MAX = 2 * 20 + 1,
	DATE_BYTES_MAX = 11, /* "2027-01-31" */
	DAY_S = 24 * 60 * 60,
	/* Certificates and CRLs are backdated, so that a host whose clock is behind accepts a new one. */
	EARLIER_S = 60 * 60,
};

enum holder_kind { HOLDER_NODE, HOLDER_USER, HOLDER_GATEWAY, HOLDER_HOST /* root on a host */, HOLDER_INVALID };

/* Returns the kind of an identity such as "node:1", "user:alice" or "gateway:n1.example". */
enum holder_kind holder_kind_of(const char *who);
/* Returns the part of a valid identity after its first colon. */
const char *holder_name_of(const char *who);

/* Writes the identity with this kind and name. */
void holder_format(enum holder_kind kind, const char *name, char ret[WHO_BYTES_MAX]);

/* The issuer of a certificate. `cert` is NULL for a self-signed certificate. */
struct signer {
	X509 *cert;
	EVP_PKEY *key;
	const X509 *replaced; /* borrowed: the previous CA while it is still trusted, or NULL */
};

EVP_PKEY *certificate_new_key(void);

/* Creates a self-signed CA certificate. */
X509 *certificate_new_authority(EVP_PKEY *key, int days);
/* `hosts` is NULL for a client certificate. The certificate expires no later than its signer's. */
X509 *certificate_new(const char *who, const struct hosts *hosts, EVP_PKEY *key, int days, const struct signer *by);
/* Copies the names, extensions and key of `old` into a certificate with new dates. For a CA, by->cert is NULL. */
X509 *certificate_renew(const X509 *old, int days, const struct signer *by);

/* Gets the identity, even from an expired certificate. Returns false if it has none of a known kind. */
bool certificate_who(const X509 *cert, char ret[WHO_BYTES_MAX]);
void certificate_hosts(const X509 *cert, struct hosts *ret);
void certificate_serial(const X509 *cert, char ret[SERIAL_BYTES_MAX]);
void certificate_end(const X509 *cert, char ret[DATE_BYTES_MAX]);
/* Returns the length of the validity period in days. */
int certificate_days(const X509 *cert);
/* Whether the validity period is a whole number of days. Otherwise the expiry of the CA has shortened it. */
bool certificate_has_full_period(const X509 *cert);
/* Returns the seconds until expiry, which are negative if the certificate has expired. */
long long certificate_left_s(const X509 *cert);
/* Returns a positive number if `a` was issued after `b`, a negative one if before, and 0 if in the same second. */
int certificate_compare_age(const X509 *a, const X509 *b);
bool certificate_has_same_key(const X509 *a, const X509 *b);
bool certificate_is_signed_by(X509 *cert, const X509 *ca);
/* Returns the CA among `cas` that has signed the certificate, or NULL. */
X509 *certificate_find_signer(X509 *cert, const STACK_OF(X509) * cas);

/* Returns the digest for signatures with this key. */
const EVP_MD *certificate_digest_for(const EVP_PKEY *key);

/* Prints OpenSSL's error and exits. */
void certificate_fail(const char *what) __attribute__((noreturn));

#endif
