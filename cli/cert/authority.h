/* SPDX-License-Identifier: Apache-2.0 */
/* The directory of a certificate authority (CA):
 *
 *   ca.crt ca.key ca.crl    the CA that issues certificates (ca.h)
 *   next/ previous/         during its replacement, the other CA that is trusted (replacement.h)
 *   history                 the changes and choices so far (history.h)
 *   nodes/1/                the files for node 1: ca.crt, ca.crl, node.crt, node.key
 *   users/alice/            the files for user alice: ca.crt, ca.crl, user.crt, user.key
 *   gateways/HOST/          the files for a host's gateways: ca.crt, ca.crl, gateway.key, and for that key the server
 *                           certificate gateway.crt and the client certificate gateway-client.crt
 *   root-access/HOST/       the files for root on a host, whose identity is host:HOST: ca.crt, ca.crl, host.crt, host.key
 *   issued/SERIAL.crt       every certificate issued here, so that revoking a holder revokes all its certificates
 *   revoked/                the directories of revoked holders and of replaced CAs
 *
 * This module opens the directory. holder.h and revocation.h change it. Functions that can fail return 0, or print an
 * error and return an exit status. */
#ifndef CLI_CERT_AUTHORITY_H
#define CLI_CERT_AUTHORITY_H

#include "cli/cert/ca.h"
#include "cli/cert/history.h"

#define AUTHORITY "authority" /* names the CA in place of a holder */

struct authority {
	char directory[PATH_BYTES_MAX];
	int lock; /* the directory, held with flock() so that only one process changes it at a time */
	struct ca ca;
	struct ca next, previous; /* at most one has a certificate */
	struct history history;
};

/* Declares an authority that is closed at the end of the block, whether or not it has been opened. */
#define AUTHORITY_SCOPED(name) struct authority name __attribute__((cleanup(authority_close))) = {.lock = -1}

bool authority_exists(const char *directory);
int authority_open(const char *directory, struct authority *ret);
/* Creates the directory atomically, with a copy of the CA in `source`, or with a new CA if that is NULL. */
int authority_create(const char *directory, const char *source);
void authority_close(struct authority *authority);
/* Loads the CAs again after their files have changed. */
int authority_load_cas(struct authority *authority);

/* Adds a line to the history, unless `value` is the latest one. */
int authority_record(struct authority *authority, const char *subject, const char *property, const char *value);

/* Adds the certificate to issued/, unless it is there. */
int authority_keep(struct authority *authority, X509 *cert);
bool authority_has_kept(const struct authority *authority, const X509 *cert);
/* Gets all certificates issued to `who` (NULL: to any holder), unordered. The caller frees the stack and its
 * certificates, also after a failure. */
int authority_issued(const struct authority *authority, const char *who, STACK_OF(X509) * *ret);

#endif
