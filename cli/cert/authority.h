/* SPDX-License-Identifier: Apache-2.0 */
/* The directory of a certificate authority (CA):
 *
 *   ca.crt ca.key ca.crl    the CA's certificate, private key and certificate revocation list
 *   nodes/1/                the files for node 1: ca.crt, ca.crl, node.crt, node.key
 *   users/alice/            the files for user alice: ca.crt, ca.crl, user.crt, user.key
 *   gateways/HOST/          the files for a host's gateways: ca.crt, ca.crl, gateway.key, and for that key the server
 *                           certificate gateway.crt and the client certificate gateway-client.crt
 *   issued/SERIAL.crt       every certificate issued here, so that revoking a holder revokes all its certificates
 *   revoked/                the directories of revoked holders
 *
 * ca.crt and ca.key may come from an existing CA, with or without ca.crl. For an intermediate CA, ca.crt may also
 * contain the CAs above it, and each holder's certificate file ends with that chain.
 *
 * Each directory is created atomically with its files.
 * Keys are never overwritten. A certificate is overwritten only by its renewal, and the old one remains in
 * issued/. Functions return 0, or print an error and return an exit status. */
#ifndef CLI_CERT_AUTHORITY_H
#define CLI_CERT_AUTHORITY_H

#include "cli/cert/certificate.h"
#include "cli/cert/pem_files.h"

enum { AUTHORITY_DAYS = 3650 };

struct authority {
	char directory[PATH_BYTES_MAX];
	int lock; /* the directory, held with flock() so that only one process changes it at a time */
	struct signer signer;
	STACK_OF(X509) * others; /* the other certificates in ca.crt */
	STACK_OF(X509) * chain;  /* borrowed: the signer and `others` if it is an intermediate CA, or else NULL */
	X509_CRL *list;          /* the certificate revocation list */
};

/* Certificates of one holder, or of all. */
struct issued {
	X509 **certs;
	size_t n;
};

int authority_open(const char *directory, struct authority *ret);
/* Creates the CA if it does not exist, and sets *ret_made accordingly. */
int authority_open_or_make(const char *directory, int days, struct authority *ret, bool *ret_made);
void authority_close(struct authority *authority);

/* Gets the directory of the holder `who`, which is an identity such as "node:1" or "user:alice". */
int authority_directory_of(const struct authority *authority, const char *who, char ret[PATH_BYTES_MAX]);
/* Whether the holder has a directory, which a revocation removes. */
bool authority_has_holder(const struct authority *authority, const char *who);
/* Reads the holder's current certificate; of a gateway, the server certificate. */
int authority_certificate_of(const struct authority *authority, const char *who, X509 **ret);

/* Creates a key and a certificate for a new holder. */
int authority_issue(struct authority *authority, const char *who, const struct hosts *hosts, int days, X509 **ret);
/* Replaces the holder's certificate with `cert`, which must be for the same key. */
int authority_replace(struct authority *authority, const char *who, X509 *cert);
/* Renews the CA's own certificate, keeping its name and key. */
int authority_renew(struct authority *authority, int days);

/* Gets all certificates issued to `who` (NULL: to any holder), unordered. Free the result with issued_free(). */
int authority_issued(const struct authority *authority, const char *who, struct issued *ret);
void issued_free(struct issued *issued);
bool authority_has_revoked(const struct authority *authority, const X509 *cert);

/* Revokes all certificates issued to `who`, including expired ones, because connections outlive them. Sets *ret_n to
 * the number revoked, and moves the holder's directory to revoked/. */
int authority_revoke(struct authority *authority, const char *who, size_t *ret_n);

#endif
