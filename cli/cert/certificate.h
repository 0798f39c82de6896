/* SPDX-License-Identifier: Apache-2.0 */
/* Creates and inspects the certificates with which nodes and clients authenticate each other.
 *
 * Three fields define a certificate's role. The extended key usage prevents a user from impersonating a node. The first
 * URI among the subject alternative names is the identity (node:1, user:alice). A node's other alternative names are
 * the hosts at which it may accept connections.
 *
 * These functions fail only if memory or random numbers are unavailable, or if OpenSSL is unusable. The process then
 * exits with an error message. This module writes no files. */
#ifndef CLI_CERT_CERTIFICATE_H
#define CLI_CERT_CERTIFICATE_H

#include "cli/cert/hosts.h"

#include <openssl/x509.h>
#include <stdio.h>

enum {
	WHO_BYTES_MAX = 5 + 64 + 1, /* "user:" and a name */
	SERIAL_BYTES_MAX = 2 * 20 + 1,
	DATE_BYTES_MAX = 11, /* "2027-01-31" */
};

/* Who signs: `cert` is NULL while it makes itself. */
struct signer {
	X509 *cert;
	EVP_PKEY *key;
};

EVP_PKEY *certificate_new_key(void);

/* An authority of its own. */
X509 *certificate_new_authority(EVP_PKEY *key, int days);
/* `who` is "node:ID" with hosts, or "user:NAME", whose hosts are NULL. It ends with its signer's at the latest. */
X509 *certificate_new(const char *who, const struct hosts *hosts, EVP_PKEY *key, int days, const struct signer *by);
/* The same names, uses and key for another time. An authority signs itself. */
X509 *certificate_renew(const X509 *old, int days, const struct signer *by);

/* What an unexpired or expired certificate says. false: it says no "node:…" or "user:…". */
bool certificate_who(const X509 *cert, char ret[WHO_BYTES_MAX]);
void certificate_hosts(const X509 *cert, struct hosts *ret);
void certificate_serial(const X509 *cert, char ret[SERIAL_BYTES_MAX]);
void certificate_end(const X509 *cert, char ret[DATE_BYTES_MAX]);
/* Days between its two dates. */
int certificate_days(const X509 *cert);
/* Seconds until it ends; negative: since. */
long long certificate_left_s(const X509 *cert);

/* An empty list, or what stands in `old` and these certificates. It has no end before the authority's own, so that it need not be
 * made anew while nobody is revoked. */
X509_CRL *certificate_revoke(const X509_CRL *old, X509 *const *certs, size_t n, const struct signer *by);

/* Ends the process with what OpenSSL says. */
void certificate_fail(const char *what) __attribute__((noreturn));

#endif
