/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/client_trust.h"
#include "cli/base/report.h"
#include "gateways/base/log.h"
#include "gateways/base/program.h"
#include "tls/tls.h"

#include <errno.h>
#include <gnutls/x509.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CHAIN_MAX = 16 };

struct client_trust {
	gnutls_x509_trust_list_t list;
	gnutls_x509_crt_t *cas; /* the array is owned by this struct, and the certificates by `list` */
	gnutls_x509_crl_t *crls;
	unsigned n_cas, n_crls;
};

static bool load_file(const char *path, gnutls_datum_t *ret) {
	if (access(path, R_OK) < 0)
		report("cannot read %s: %s", path, strerror(errno));
	else if (gnutls_load_file(path, ret) < 0)
		report("cannot read %s: check that it is a regular file", path);
	else
		return true;
	return false;
}

static bool read_cas(struct client_trust *trust, const char *path) {
	gnutls_datum_t text;
	int r;

	if (!load_file(path, &text))
		return false;
	r = gnutls_x509_crt_list_import2(&trust->cas, &trust->n_cas, &text, GNUTLS_X509_FMT_PEM, 0);
	gnutls_free(text.data);
	if (r >= 0 && trust->n_cas > 0 &&
	    gnutls_x509_trust_list_add_cas(trust->list, trust->cas, trust->n_cas, 0) == (int)trust->n_cas)
		return true;
	report("cannot load %s: expected CA certificates in PEM format", path);
	return false;
}

static bool is_from_known_ca(const struct client_trust *trust, gnutls_x509_crl_t crl) {
	for (unsigned i = 0; i < trust->n_cas; i++)
		if (gnutls_x509_crl_check_issuer(crl, trust->cas[i]))
			return true;
	return false;
}

/* A CRL can only deny access, so it is applied even if it is outdated or its issuer is unknown. */
static bool read_crls(struct client_trust *trust, const char *path) {
	gnutls_datum_t text;
	int r;

	if (!load_file(path, &text))
		return false;
	r = gnutls_x509_crl_list_import2(&trust->crls, &trust->n_crls, &text, GNUTLS_X509_FMT_PEM, 0);
	gnutls_free(text.data);
	if (r < 0 || trust->n_crls == 0) {
		trust->n_crls = 0;
		report("cannot load %s: expected certificate revocation lists in PEM format", path);
		return false;
	}
	return true;
}

static int load(const char *ca_path, const char *crl_path, struct client_trust **ret) {
	struct client_trust *trust = calloc(1, sizeof *trust);

	if (!trust || gnutls_x509_trust_list_init(&trust->list, 0) < 0) {
		report("cannot load %s: out of memory", ca_path);
		free(trust);
		return EXIT_OTHER;
	}
	if (!read_cas(trust, ca_path) || (crl_path && !read_crls(trust, crl_path))) {
		client_trust_free(trust);
		return EXIT_USAGE;
	}
	*ret = trust;
	return 0;
}

int client_trust_read(const char *ca_path, const char *crl_path, struct client_trust **ret) {
	int r = load(ca_path, crl_path, ret);
	bool known = false;

	if (r || !crl_path)
		return r;
	for (unsigned i = 0; i < (*ret)->n_crls; i++)
		known = known || is_from_known_ca(*ret, (*ret)->crls[i]);
	if (!known)
		gateway_log(LOG_LEVEL_WARNING,
			    "no revocation list in %s was issued by a CA in --%s-ca; check that it is the right file",
			    crl_path, program.tls_prefix);
	return 0;
}

void client_trust_free(struct client_trust *trust) {
	if (!trust)
		return;
	for (unsigned i = 0; i < trust->n_crls; i++)
		gnutls_x509_crl_deinit(trust->crls[i]);
	gnutls_free(trust->crls);
	gnutls_x509_trust_list_deinit(trust->list, 1);
	gnutls_free(trust->cas);
	free(trust);
}

/* Also checks the issuers in the CA file. GnuTLS stops at the first trusted one, which can be a revoked intermediate. */
static bool is_revoked(const struct client_trust *trust, gnutls_x509_crt_t certificate) {
	for (int depth = 0; depth < CHAIN_MAX; depth++) {
		for (unsigned i = 0; i < trust->n_crls; i++)
			if (gnutls_x509_crt_check_revocation(certificate, &trust->crls[i], 1) != 0)
				return true;
		if (gnutls_x509_crt_check_issuer(certificate, certificate) ||
		    gnutls_x509_trust_list_get_issuer(trust->list, certificate, &certificate, 0) < 0)
			break;
	}
	return false;
}

/* Returns the first expiry from `now` on, or `until` if that is earlier. */
static int64_t next_expiry(const gnutls_x509_crt_t *certificates, unsigned n, int64_t now, int64_t until) {
	for (unsigned i = 0; i < n; i++) {
		const int64_t expired = (int64_t)gnutls_x509_crt_get_expiration_time(certificates[i]) + 1;

		if (now < expired && expired < until)
			until = expired;
	}
	return until;
}

struct identity client_trust_verify(const struct client_trust *trust, const gnutls_datum_t *chain, unsigned n,
				    int64_t now) {
	gnutls_x509_crt_t certificates[CHAIN_MAX];
	struct identity identity = {.until = next_expiry(trust->cas, trust->n_cas, now, INT64_MAX)};
	unsigned n_parsed = 0, faults = 0;
	bool valid = n <= CHAIN_MAX;

	for (; valid && n_parsed < n && gnutls_x509_crt_init(&certificates[n_parsed]) == 0; n_parsed++)
		valid = gnutls_x509_crt_import(certificates[n_parsed], &chain[n_parsed], GNUTLS_X509_FMT_DER) == 0;
	identity.is_premature = valid && n_parsed > 0 && gnutls_x509_crt_get_activation_time(certificates[0]) > now;
	valid = valid && n_parsed == n &&
		gnutls_x509_trust_list_verify_crt(trust->list, certificates, n, 0, &faults, NULL) == 0 && faults == 0;
	identity.until = next_expiry(certificates, valid ? n : 0, now, identity.until);
	for (unsigned i = 0; i < n_parsed; i++) {
		identity.is_revoked |= valid && is_revoked(trust, certificates[i]);
		gnutls_x509_crt_deinit(certificates[i]);
	}
	if (identity.is_revoked)
		identity.refusal = "the client certificate or its CA is revoked";
	else if (identity.is_premature)
		identity.refusal = "the client certificate is not valid yet; check the clocks";
	else if (faults & GNUTLS_CERT_EXPIRED)
		identity.refusal = "the client certificate or its CA has expired; connect with a new one";
	else if (!valid)
		identity.refusal =
			"no trusted CA has issued the client certificate; check its chain and the gateway's CA file";
	tls_client_principal(chain->data, chain->size, identity.name);
	return identity;
}

bool client_trust_file_is_revoked(const char *path, const char *ca_path, const char *crl_path) {
	struct client_trust *trust = NULL;
	gnutls_x509_crt_t *chain;
	gnutls_datum_t text;
	bool revoked = false;
	unsigned n;

	if (!load_file(path, &text))
		return false;
	if (load(ca_path, crl_path, &trust) == 0 &&
	    gnutls_x509_crt_list_import2(&chain, &n, &text, GNUTLS_X509_FMT_PEM, 0) >= 0) {
		for (unsigned i = 0; i < n; i++) {
			revoked = revoked || is_revoked(trust, chain[i]);
			gnutls_x509_crt_deinit(chain[i]);
		}
		gnutls_free(chain);
	}
	client_trust_free(trust);
	gnutls_free(text.data);
	return revoked;
}
