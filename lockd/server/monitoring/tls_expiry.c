/* SPDX-License-Identifier: Apache-2.0 */
#include "tls_expiry.h"

enum {
	HOUR_S = 60 * 60,
	INSTALLATION_S = 15 * 60, /* the time for a new CRL to reach every host, as in the alert LockdCrlBehind */
};

static void warn(const char *key, const char *file, int64_t left, const char *remedy) {
	if (left > 0)
		log_warning("%s expires soon; %s: %s=%s hours=%lld", key, remedy, key, file,
			    (long long)(left / HOUR_S));
	else
		log_warning("%s has expired; %s: %s=%s", key, remedy, key, file);
}

void tls_expiry_warn(struct tls_expiry *expiry, const struct config *config, const struct tls_validity *validity,
		     int64_t now) {
	if (tls_warning_take(&expiry->certificate, validity->warning, validity->end, now))
		warn("tls-cert", config->tls_cert, validity->end - now,
		     "renew the certificate or the CA in its chain, or peers and clients will refuse this node");
	if (tls_warning_take(&expiry->ca, validity->ca_warning, validity->ca_end, now))
		warn("tls-ca", config->tls_ca, validity->ca_end - now, "renew the CA, or remove it if it is unused");
	/* A CA may publish its next CRL at the last moment, and an outdated one still applies. */
	if (tls_warning_take(&expiry->crl, validity->crl_end, validity->crl_end, now))
		warn("tls-crl", config->tls_crl, validity->crl_end - now, "install a current CRL");
	if (validity->missing_revocations == 0)
		expiry->missing.due = now + INSTALLATION_S;
	else if (tls_warning_take(&expiry->missing, 0, 0, now))
		log_warning("tls-crl lacks revocations, which the node enforces anyway; install the current CRL (if it "
			    "comes from an outdated copy of the CA, repeat the revocations there first); or, if the CA "
			    "has only dropped expired certificates, set 'share-revocations = no' on every node and "
			    "reload: missing=%u",
			    validity->missing_revocations);
	if (!validity->revoked)
		expiry->revocation = (struct tls_warning){0};
	else if (tls_warning_take(&expiry->revocation, 0, 0, now))
		log_warning("tls-cert or a CA in its chain has been revoked; issue a new certificate: tls-cert=%s",
			    config->tls_cert);
}
