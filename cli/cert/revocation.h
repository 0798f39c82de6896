/* SPDX-License-Identifier: Apache-2.0 */
/* Revokes holders, and reinstates them. A serial number never leaves the CRL, because nodes enforce the union of all
 * CRLs that they have seen. Functions that can fail return 0, or print an error and return an exit status. */
#ifndef CLI_CERT_REVOCATION_H
#define CLI_CERT_REVOCATION_H

#include "cli/cert/authority.h"

/* Whether a CRL lists the certificate, or its CA is no longer trusted. */
bool revocation_covers(const struct authority *authority, X509 *cert);

/* Revokes all certificates issued to `who`, including expired ones, because connections outlive them, and moves the
 * holder's directory to revoked/. Sets *ret_n to the number revoked. */
int revocation_revoke(struct authority *authority, const char *who, size_t *ret_n);
/* Only moves the directory, if the holder has one. */
int revocation_set_aside(struct authority *authority, const char *who);

/* Restores the last directory of a revoked holder, with a new certificate. */
int revocation_reinstate(struct authority *authority, const char *who, X509 **ret);

#endif
