/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies clients' certificates against a CA file and a CRL file. The gateways verify each request against the current
 * files, so that a revocation also affects open connections. */
#ifndef GATEWAYS_BASE_CLIENT_TRUST_H
#define GATEWAYS_BASE_CLIENT_TRUST_H

#include <gnutls/gnutls.h>
#include <stdbool.h>

struct client_trust;

/* `crl_path` may be NULL. Returns 0, or an exit status after printing an error. */
int client_trust_read(const char *ca_path, const char *crl_path, struct client_trust **ret);
/* NULL is ignored. */
void client_trust_free(struct client_trust *trust);

enum client_verdict {
	CLIENT_TRUSTED,
	CLIENT_UNTRUSTED, /* not issued by the CA, or not valid at this time */
	CLIENT_REVOKED,   /* a CRL lists the certificate, or any CA between it and the root */
};

/* `chain` contains DER certificates, beginning with the client's own. */
enum client_verdict client_trust_verify(const struct client_trust *trust, const gnutls_datum_t *chain, unsigned n);
/* Returns whether the CRLs revoke a certificate in the PEM file `path`, or a CA above it. */
bool client_trust_file_is_revoked(const char *path, const char *ca_path, const char *crl_path);

#endif
