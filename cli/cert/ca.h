/* SPDX-License-Identifier: Apache-2.0 */
/* One certificate authority (CA), stored in a directory as ca.crt, ca.key and ca.crl.
 *
 * ca.crt and ca.key may come from an existing CA, with or without ca.crl. For an intermediate CA, ca.crt may also
 * contain the CAs above it. A CA whose key is lost can be read, but signs nothing.
 *
 * Functions that can fail return 0, or print an error and return an exit status. */
#ifndef CLI_CERT_CA_H
#define CLI_CERT_CA_H

#include "cli/cert/certificate.h"
#include "cli/cert/pem_files.h"

enum { AUTHORITY_DAYS = 3650 };

struct ca {
	char directory[PATH_BYTES_MAX];
	struct signer signer;    /* the key is NULL if ca.key does not exist */
	STACK_OF(X509) * others; /* the other certificates in ca.crt */
	STACK_OF(X509) * chain;  /* borrowed: the signer and `others` if it is an intermediate CA, or else NULL */
	X509_CRL *list;          /* the certificate revocation list */
};

/* Writes the files of a new CA into an empty directory. */
int ca_create(const char *directory);
/* Copies the files of a CA into another directory, and replaces those that exist there. */
int ca_copy(const char *source, const char *directory);

/* Call ca_close() also after a failure. */
int ca_load(const char *directory, struct ca *ret);
void ca_close(struct ca *ca);

/* Fails, with the remedies, if the CA cannot sign. */
int ca_require_key(const struct ca *ca);
/* Whether the CA is loaded and has signed the certificate. */
bool ca_has_issued(const struct ca *ca, X509 *cert);

/* Whether the certificate ends with the CA, or so shortly before it that a renewal would be useless. */
bool ca_limits(const struct ca *ca, const X509 *cert);

/* Issues a CRL that also has the entries of `other` and the `certs`. Both may be NULL. */
int ca_revoke(struct ca *ca, X509_CRL *other, const STACK_OF(X509) * certs);
/* Replaces the CA's certificate with one for the same name and key, and takes ownership of it. */
int ca_replace_certificate(struct ca *ca, X509 *cert);

/* Warns if clients that verify strictly, as Python does since 3.13, reject the certificates of this CA. */
void ca_warn_of_strict_clients(const struct ca *ca);

#endif
