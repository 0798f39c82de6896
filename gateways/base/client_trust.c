/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/client_trust.h"
#include "common/report.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

enum { CHAIN_MAX = 16 }; /* bounds the work that an unauthenticated client causes */

static_assert((int)LIMIT_PRINCIPAL_BYTES_MAX >= (int)TLS_PRINCIPAL_BYTES_MAX, "identity.name holds any principal");

/* The data ends with a NUL. */
static bool load_file(const char *path, gnutls_datum_t *ret) {
	if (access(path, R_OK) < 0)
		report("cannot read %s: %s", path, strerror(errno));
	else if (gnutls_load_file(path, ret) < 0)
		report("cannot read %s: check that it is a regular file", path);
	else
		return true;
	return false;
}

bool client_trust_read(const char *ca_path, const char *crl_path, struct tls_verifier **ret) {
	gnutls_datum_t cas = {0}, crls = {0};
	const bool loaded = load_file(ca_path, &cas) && (!crl_path || load_file(crl_path, &crls));
	const struct buffer ca_text = {.bytes = cas.data, .n = cas.size},
			    crl_text = {.bytes = crls.data, .n = crls.size};
	const int r = loaded ? tls_verifier_new(&ca_text, crl_path ? &crl_text : NULL, ret) : TLS_VERIFIER_OK;

	gnutls_free(cas.data);
	gnutls_free(crls.data);
	if (r == TLS_VERIFIER_NO_MEMORY)
		report("cannot load %s: out of memory", ca_path);
	else if (r == TLS_VERIFIER_BAD_CAS)
		report("cannot load %s: expected CA certificates " TLS_PEM_FORMAT, ca_path);
	else if (r == TLS_VERIFIER_BAD_CRLS)
		report("cannot load %s: expected certificate revocation lists " TLS_PEM_FORMAT, crl_path);
	else if (r == TLS_VERIFIER_FOREIGN_CRLS)
		gateway_log(LOG_LEVEL_WARNING,
			    "no revocation list in %s was issued by a CA in --%s-ca; check that it is the right file",
			    crl_path, program.tls_prefix);
	return loaded && r >= 0;
}

struct identity client_trust_verify(const struct tls_verifier *verifier, const gnutls_datum_t *chain, unsigned n,
				    int64_t now) {
	struct buffer certificates[CHAIN_MAX];
	struct identity identity = {0};
	struct tls_verdict verdict;

	n = n < CHAIN_MAX ? n : CHAIN_MAX;
	for (unsigned i = 0; i < n; i++)
		certificates[i] = (struct buffer){.bytes = chain[i].data, .n = chain[i].size};
	verdict = tls_verify(verifier, certificates, n, now, identity.name);
	identity.refusal = verdict.refusal;
	identity.is_revoked = verdict.is_revoked;
	identity.is_premature = verdict.is_premature;
	identity.until = verdict.end;
	return identity;
}
