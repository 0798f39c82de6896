/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/revocation.h"

#include "cli/base/report.h"
#include "cli/cert/crl.h"
#include "cli/cert/directory.h"
#include "cli/cert/holder.h"

#include <string.h>

bool revocation_covers(const struct authority *authority, X509 *cert) {
	if (ca_has_issued(&authority->ca, cert))
		return crl_revokes(authority->ca.list, cert);
	return !ca_has_issued(&authority->previous, cert) || crl_revokes(authority->previous.list, cert);
}

int revocation_set_aside(struct authority *authority, const char *who) {
	char directory[PATH_BYTES_MAX], revoked[PATH_BYTES_MAX], aside[PATH_BYTES_MAX];
	char name[WHO_BYTES_MAX + 16], serial[SERIAL_BYTES_MAX];
	X509 *cert;
	int r;

	if (!holder_exists(authority, who))
		return 0;
	if ((r = holder_certificate(authority, who, &cert)))
		return r;
	certificate_serial(cert, serial);
	X509_free(cert);
	(void)snprintf(name, sizeof name, "%s.%.8s", who, serial);
	*strchr(name, ':') = '-';
	if ((r = directory_enter(authority->directory, "revoked", revoked)) ||
	    (r = files_path(aside, revoked, name, NULL)) || (r = holder_directory(authority, who, directory)))
		return r;
	/* The operator has copied the directory back after an earlier revocation. */
	if (files_are_there(aside))
		directory_remove(aside);
	return rename(directory, aside) == 0 ? 0 : files_fail(aside);
}

/* Adds the number of newly revoked certificates to *n. */
static int revoke_under(struct authority *authority, struct ca *ca, const char *who, const STACK_OF(X509) * issued,
			size_t *n) {
	STACK_OF(X509) *valid = sk_X509_new_null();
	int r = 0;

	for (int i = 0; i < sk_X509_num(issued); i++) {
		X509 *cert = sk_X509_value(issued, i);

		if (ca_has_issued(ca, cert) && !crl_revokes(ca->list, cert) && (!valid || !sk_X509_push(valid, cert)))
			certificate_fail("cannot list the certificates");
	}
	if (sk_X509_num(valid) > 0 && ca == &authority->previous && !ca->signer.key) {
		report("cert: warning: the previous CA has no key, so its certificate for %s stays valid until you "
		       "install the step 'lockctl cert replace-ca finish'",
		       who);
	} else if (sk_X509_num(valid) > 0) {
		r = ca_revoke(ca, NULL, valid);
		*n += r ? 0 : (size_t)sk_X509_num(valid);
	}
	sk_X509_free(valid);
	return r;
}

/* The serial number identifies the key that a reinstatement restores. */
static int record(struct authority *authority, const char *who) {
	char serial[SERIAL_BYTES_MAX] = "all";
	X509 *cert = NULL;
	int r = holder_exists(authority, who) ? holder_certificate(authority, who, &cert) : 0;

	if (cert)
		certificate_serial(cert, serial);
	X509_free(cert);
	return r ? r : history_add(&authority->history, authority->directory, who, "revoked", serial);
}

int revocation_revoke(struct authority *authority, const char *who, size_t *ret_n) {
	STACK_OF(X509) * issued;
	int r = authority_issued(authority, who, &issued);

	*ret_n = 0;
	if (r == 0 && (r = revoke_under(authority, &authority->ca, who, issued, ret_n)) == 0)
		r = revoke_under(authority, &authority->previous, who, issued, ret_n);
	if (r == 0 && sk_X509_num(issued) > 0 && (*ret_n > 0 || holder_exists(authority, who)))
		r = record(authority, who);
	/* This also completes a revocation that was interrupted after the CRL had been written. */
	if (r == 0 && sk_X509_num(issued) > 0 && (r = revocation_set_aside(authority, who)) == 0)
		r = holders_update_trust(authority);
	sk_X509_pop_free(issued, X509_free);
	return r;
}

int revocation_reinstate(struct authority *authority, const char *who, X509 **ret) {
	char directory[PATH_BYTES_MAX];
	X509 *cert;
	int r;

	if (holder_exists(authority, who)) {
		report("cert reinstate: %s is not revoked, or has a new key already", who);
		return EXIT_NOTHING;
	}
	if ((r = ca_require_key(&authority->ca)) || (r = holder_last_certificate(authority, who, directory, &cert)))
		return r;
	if (!cert) {
		report("cert reinstate: %s/revoked has no key of %s; check the name with 'lockctl cert ls', or add the "
		       "holder again",
		       authority->directory, who);
		return EXIT_NOTHING;
	}
	X509_free(cert);
	r = holder_adopt(authority, who, directory);
	return r ? r : holder_renew(authority, who, 0, ret);
}
