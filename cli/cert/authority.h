/* SPDX-License-Identifier: Apache-2.0 */
/* The directory of a certificate authority (CA):
 *
 *   ca.crt ca.key ca.crl    the CA's certificate, private key and certificate revocation list
 *   nodes/1/                the files for node 1: ca.crt, ca.crl, node.crt, node.key
 *   users/alice/            the files for user alice: ca.crt, ca.crl, user.crt, user.key
 *   issued/SERIAL.crt       every certificate issued here, so that revoking a holder revokes all its certificates
 *   revoked/                the directories of revoked nodes and users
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
#include "cli/cert/files.h"

struct authority {
	char folder[PATH_BYTES_MAX];
	int lock; /* the folder itself, locked: one process at a time changes it */
	struct signer signer;
	STACK_OF(X509) * others; /* the other certificates in ca.crt */
	STACK_OF(X509) * chain;  /* borrowed: the signer and `others` if it is an intermediate CA, or else NULL */
	X509_CRL *list;          /* of those whom it has revoked */
};

/* Certificates of one holder, or of all. */
struct issued {
	X509 **certs;
	size_t n;
};

int authority_open(const char *folder, struct authority *ret);
/* Makes it where there is none; *ret_made says so. */
int authority_open_or_make(const char *folder, int days, struct authority *ret, bool *ret_made);
void authority_close(struct authority *authority);

/* The folder of "node:1", "user:alice", below that of the authority. */
int authority_folder_of(const struct authority *authority, const char *who, char ret[PATH_BYTES_MAX]);
/* The certificate in it. */
int authority_certificate_of(const struct authority *authority, const char *who, X509 **ret);

/* A key and a certificate for somebody who has none. */
int authority_issue(struct authority *authority, const char *who, const struct hosts *hosts, int days, X509 **ret);
/* This one in the place of the one that the holder has, for the same key. */
int authority_replace(struct authority *authority, const char *who, X509 *cert);
/* The authority for longer, by the same name and key. */
int authority_renew(struct authority *authority, int days);

/* All that were issued to `who`, NULL: to anybody; in no order. issued_free() ends it. */
int authority_issued(const struct authority *authority, const char *who, struct issued *ret);
void issued_free(struct issued *issued);
bool authority_has_revoked(const struct authority *authority, const X509 *cert);

/* Revokes all that `who` was issued. Expired certificates are included, because connections outlive them.
 * *ret_n says how many. The folder goes to revoked/. */
int authority_revoke(struct authority *authority, const char *who, size_t *ret_n);

#endif
