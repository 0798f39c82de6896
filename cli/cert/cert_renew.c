/* SPDX-License-Identifier: Apache-2.0 */
/* cert renew: new dates for the named certificates, or for those that are due. */
#include "cli/base/report.h"
#include "cli/cert/commands.h"
#include "cli/cert/issuing.h"
#include "cli/setup/instructions.h"

#include <stdlib.h>
#include <string.h>

static int renew_authority(struct authority *authority, int days) {
	char end[DATE_BYTES_MAX], serial[SERIAL_BYTES_MAX];
	struct ca *ca = &authority->ca;
	X509 *cert;
	int r;

	if (ca->chain) {
		report("cert renew: %s/ca.crt is an intermediate CA, which only its issuer can renew; replace that "
		       "file with the renewed CA certificate, then renew the node and user certificates",
		       authority->directory);
		return EXIT_USAGE;
	}
	if ((r = ca_require_key(ca)) || (r = authority_keep(authority, ca->signer.cert)))
		return r;
	days = days ? days : certificate_days(ca->signer.cert);
	cert = certificate_renew(ca->signer.cert, days > 0 ? days : 1, &(struct signer){.key = ca->signer.key});
	certificate_end(cert, end);
	certificate_serial(cert, serial);
	if ((r = ca_replace_certificate(ca, cert)) || (r = authority_record(authority, AUTHORITY, "issued", serial)) ||
	    (r = holders_update_trust(authority)))
		return r;
	printf("authority  %s  until %s: replace ca.crt and ca.crl on every host and client\n", authority->directory,
	       end);
	return 0;
}

/* Counts the renewal in *n. A certificate that ends with the CA would gain nothing. */
static int renew_if_due(struct authority *authority, const char *who, int days, size_t *n) {
	char named[WHO_BYTES_MAX];
	bool is_due, ends_with_ca;
	X509 *cert;
	int period, r;

	if ((r = holder_days(authority, who, &period)) || (r = holder_certificate(authority, who, &cert)))
		return r;
	is_due = certificate_who(cert, named) && /* not a certificate from another tool */
		 issuing_is_due(cert, period);
	ends_with_ca = ca_limits(&authority->ca, cert);
	X509_free(cert);
	if (is_due && ends_with_ca)
		issuing_warn_of_ca_expiry(authority);
	if (!is_due || ends_with_ca)
		return 0;
	++*n;
	return issuing_renew(authority, who, days);
}

/* A holder that fails must not let the certificates of the following holders expire. */
static int renew_due(struct authority *authority, int days, size_t *n) {
	struct holder_list list;
	int r = holder_list_read(authority, &list), failed = 0;

	for (size_t i = 0; r == 0 && i < list.n && (!failed || authority->ca.signer.key); i++)
		if (renew_if_due(authority, list.who[i], days, n) != 0)
			failed = EXIT_OTHER;
	free(list.who);
	return r ? r : failed;
}

/* The CA comes first, because its expiry limits the other certificates. */
static int renew_named(struct authority *authority, const struct arguments *arguments) {
	int r = 0;

	for (size_t i = 0; r == 0 && i < arguments->n_names; i++)
		if (strcmp(arguments->names[i], AUTHORITY) == 0)
			r = renew_authority(authority, (int)arguments->days);
	for (size_t i = 0; r == 0 && i < arguments->n_names; i++) {
		const char *who = arguments->names[i];

		if (strcmp(who, AUTHORITY) == 0)
			continue;
		if (!holder_exists(authority, who)) {
			report("cert renew: %s is revoked or unknown; see 'lockctl cert ls'", who);
			return EXIT_OTHER;
		}
		r = issuing_renew(authority, who, (int)arguments->days);
	}
	return r;
}

int cert_renew(const struct arguments *arguments) {
	AUTHORITY_SCOPED(authority);
	size_t n = arguments->n_names;
	int r = 0;

	for (size_t i = 0; r == 0 && i < n; i++)
		r = issuing_check_who(arguments, arguments->names[i], AUTHORITY);
	if (r == 0)
		r = authority_open(arguments->dir, &authority);
	if (r)
		return r;
	r = n > 0 ? renew_named(&authority, arguments) : renew_due(&authority, (int)arguments->days, &n);
	if (r == 0 && n > 0 && host_list_exists(arguments->dir))
		instructions_for_clients(arguments->dir);
	else if (r == 0 && n > 0)
		puts("\nThe keys are unchanged, so copy only the .crt files.\n"
		     "Nodes and clients reload changed files within seconds.");
	return r;
}
