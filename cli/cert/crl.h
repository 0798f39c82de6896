/* SPDX-License-Identifier: Apache-2.0 */
/* Creates and compares certificate revocation lists (CRLs). As in certificate.h, a failure ends the process. */
#ifndef CLI_CERT_CRL_H
#define CLI_CERT_CRL_H

#include "cli/cert/certificate.h"

/* Creates a list with the entries of `old`, `other` and `certs`, each of which may be NULL. The list is valid until the
 * CA expires, so it needs to be reissued only for a revocation or a renewal of the CA. */
X509_CRL *crl_new(X509_CRL *old, X509_CRL *other, const STACK_OF(X509) * certs, const struct signer *by);

bool crl_is_signed_by(X509_CRL *list, const X509 *ca);
/* `list` may be NULL. */
bool crl_revokes(X509_CRL *list, X509 *cert);
bool crls_revoke(const STACK_OF(X509_CRL) * lists, X509 *cert);

/* Returns the number of entries of `wanted` that `list` lacks. Both have the same issuer. */
size_t crl_count_missing(X509_CRL *list, X509_CRL *wanted);
/* Returns the number of entries of `wanted` that no list of the same issuer in `lists` has. */
size_t crls_count_missing(const STACK_OF(X509_CRL) * lists, X509_CRL *wanted);

#endif
