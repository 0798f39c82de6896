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
};

enum holder_kind { HOLDER_NODE, HOLDER_USER, HOLDER_GATEWAY, HOLDER_INVALID };

/* Returns the kind of an identity such as "node:1", "user:alice" or "gateway:n1.example". */
enum holder_kind holder_kind_of(const char *who);
/* Returns the part of a valid identity after its first colon. */
const char *holder_name_of(const char *who);

/* The issuer of a certificate. `cert` is NULL for a self-signed certificate. */
struct signer {
	X509 *cert;
	EVP_PKEY *key;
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
/* Returns the seconds until expiry, which are negative if the certificate has expired. */
long long certificate_left_s(const X509 *cert);

/* Creates a revocation list from the entries of `old` (may be NULL) and `certs`. The list is valid until the CA
 * expires, so it needs to be reissued only for a revocation. */
X509_CRL *certificate_revoke(const X509_CRL *old, X509 *const *certs, size_t n, const struct signer *by);

/* Prints OpenSSL's error and exits. */
void certificate_fail(const char *what) __attribute__((noreturn));

#endif
