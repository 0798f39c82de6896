/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies clients' certificates against a CA file and a CRL file. The gateways verify each request against the current
 * files, so that a revocation also affects open connections. */
#ifndef GATEWAYS_BASE_CLIENT_TRUST_H
#define GATEWAYS_BASE_CLIENT_TRUST_H

#include "gateways/base/identity.h"

#include <gnutls/gnutls.h>
#include <stdbool.h>

struct client_trust;

/* `crl_path` may be NULL. Returns 0, or an exit status after printing an error. */
int client_trust_read(const char *ca_path, const char *crl_path, struct client_trust **ret);
/* NULL is ignored. */
void client_trust_free(struct client_trust *trust);

/* `chain` contains DER certificates, beginning with the client's own. The result has a name even after a refusal, but
 * not without the key usage clientAuth. A revocation of any CA in the chain counts. */
struct identity client_trust_verify(const struct client_trust *trust, const gnutls_datum_t *chain, unsigned n,
				    int64_t now);
/* Returns whether the CRLs revoke a certificate in the PEM file `path`, or a CA above it. */
bool client_trust_file_is_revoked(const char *path, const char *ca_path, const char *crl_path);

#endif
