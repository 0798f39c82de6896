/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies clients' certificates against a CA file and a CRL file. The gateways verify each request against the current
 * files, so that a revocation also affects open connections. */
#ifndef GATEWAYS_BASE_CLIENT_TRUST_H
#define GATEWAYS_BASE_CLIENT_TRUST_H

#include "gateways/base/identity.h"
#include "tls/tls.h"

#include <gnutls/gnutls.h>

/* `crl_path` may be NULL. Returns false after printing an error. */
bool client_trust_read(const char *ca_path, const char *crl_path, struct tls_verifier **ret);
/* `chain` contains DER certificates, beginning with the client's own. The result has a name even after a refusal, but
 * not without the key usage clientAuth. A revocation of any CA in the chain counts. */
struct identity client_trust_verify(const struct tls_verifier *verifier, const gnutls_datum_t *chain, unsigned n,
				    int64_t now);

#endif
