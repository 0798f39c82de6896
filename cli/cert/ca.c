/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/ca.h"

#include "cli/base/report.h"
#include "cli/cert/crl.h"

#include <openssl/x509v3.h>
#include <string.h>

int ca_create(const char *directory) {
	struct signer signer = {.key = certificate_new_key()};
	X509_CRL *list;
	int r;

	signer.cert = certificate_new_authority(signer.key, AUTHORITY_DAYS);
	list = crl_new(NULL, NULL, NULL, &signer);
	if ((r = files_replace_key(directory, "ca.key", signer.key)) == 0 &&
	    (r = files_replace_certificate(directory, "ca.crt", signer.cert, NULL)) == 0)
		r = files_replace_list(directory, "ca.crl", list, NULL);
	X509_CRL_free(list);
	X509_free(signer.cert);
	EVP_PKEY_free(signer.key);
	return r;
}

int ca_copy(const char *source, const char *directory) {
	static const char *const names[] = {"ca.key", "ca.crl", "ca.crt"};
	char path[PATH_BYTES_MAX];
	int r = 0;

	for (size_t i = 0; r == 0 && i < sizeof names / sizeof *names; i++)
		if ((r = files_path(path, source, names[i], NULL)) == 0 && files_are_there(path))
			r = files_copy(path, directory, names[i]);
	return r;
}

/* ---- Loading ---------------------------------------------------------------------------------------------------- */

/* The signer is the certificate that matches the key, or else the CRL, wherever it is in the file. */
static void find_signer(struct ca *ca) {
	int at = 0;

	for (int i = sk_X509_num(ca->others) - 1; i >= 0; i--) {
		const X509 *cert = sk_X509_value(ca->others, i);

		if (ca->signer.key ? X509_check_private_key(cert, ca->signer.key) == 1
				   : ca->list && crl_is_signed_by(ca->list, cert))
			at = i;
	}
	ca->signer.cert = sk_X509_delete(ca->others, at);
	if (X509_self_signed(ca->signer.cert, 0) == 1)
		return;
	ca->chain = sk_X509_dup(ca->others);
	if (!ca->chain || sk_X509_unshift(ca->chain, ca->signer.cert) == 0)
		certificate_fail("cannot store the CA's certificate chain");
}

int ca_load(const char *directory, struct ca *ret) {
	char cert[PATH_BYTES_MAX], key[PATH_BYTES_MAX], list[PATH_BYTES_MAX];
	int r;

	*ret = (struct ca){0};
	if ((r = files_path(cert, directory, "ca.crt", NULL)) || (r = files_path(key, directory, "ca.key", NULL)) ||
	    (r = files_path(list, directory, "ca.crl", NULL)) || (r = files_read_certificates(cert, &ret->others)) ||
	    (files_are_there(key) && (r = files_read_key(key, &ret->signer.key))) ||
	    (r = files_read_list(list, &ret->list)))
		return r;
	memcpy(ret->directory, directory, strlen(directory) + 1);
	find_signer(ret);
	if (X509_check_ca(ret->signer.cert) == 0) {
		report("cert: %s: not a CA certificate (CA:TRUE is missing)", cert);
		return EXIT_OTHER;
	}
	if (ret->signer.key && X509_check_private_key(ret->signer.cert, ret->signer.key) != 1) {
		report("cert: %s: ca.key does not match ca.crt; restore the right key, or move this one away and "
		       "replace the CA with 'lockctl cert replace-ca'",
		       directory);
		return EXIT_OTHER;
	}
	return ret->list ? 0 : ca_revoke(ret, NULL, NULL);
}

void ca_close(struct ca *ca) {
	X509_free(ca->signer.cert);
	EVP_PKEY_free(ca->signer.key);
	X509_CRL_free(ca->list);
	sk_X509_free(ca->chain);
	sk_X509_pop_free(ca->others, X509_free);
	*ca = (struct ca){0};
}

/* ---- Signing ---------------------------------------------------------------------------------------------------- */

int ca_require_key(const struct ca *ca) {
	if (ca->signer.key)
		return 0;
	report("cert: %s/ca.key does not exist, so the CA cannot sign; restore that file, or replace the CA up to the "
	       "step 'switch' of 'lockctl cert replace-ca'",
	       ca->directory);
	return EXIT_OTHER;
}

bool ca_has_issued(const struct ca *ca, X509 *cert) {
	return ca->signer.cert && certificate_is_signed_by(cert, ca->signer.cert);
}

bool ca_limits(const struct ca *ca, const X509 *cert) {
	return certificate_left_s(ca->signer.cert) - certificate_left_s(cert) < DAY_S / 2;
}

int ca_revoke(struct ca *ca, X509_CRL *other, const STACK_OF(X509) * certs) {
	X509_CRL *list;
	int r = ca_require_key(ca);

	if (r)
		return r;
	list = crl_new(ca->list, other, certs, &ca->signer);
	X509_CRL_free(ca->list);
	ca->list = list;
	return files_replace_list(ca->directory, "ca.crl", list, NULL);
}

int ca_replace_certificate(struct ca *ca, X509 *cert) {
	int r;

	if (ca->chain)
		(void)sk_X509_set(ca->chain, 0, cert);
	X509_free(ca->signer.cert);
	ca->signer.cert = cert;
	r = files_replace_certificate(ca->directory, "ca.crt", cert, ca->others);
	/* The CRL would otherwise be outdated at the CA's previous expiry. */
	return r || !ca->signer.key ? r : ca_revoke(ca, NULL, NULL);
}

/* ---- Strict clients --------------------------------------------------------------------------------------------- */

/* Returns what the CA certificate lacks, or NULL. */
static const char *find_missing_extension(X509 *cert) {
	/* OpenSSL 4 does not set EXFLAG_BCONS_CRITICAL. */
	const int constraints = X509_get_ext_by_NID(cert, NID_basic_constraints, -1);

	if (constraints < 0 || !X509_EXTENSION_get_critical(X509_get_ext(cert, constraints)))
		return "critical basic constraints";
	if (!(X509_get_extension_flags(cert) & EXFLAG_KUSAGE))
		return "key usage";
	if (!X509_get0_subject_key_id(cert))
		return "subject key identifier";
	if (X509_self_signed(cert, 0) != 1 && !X509_get0_authority_key_id(cert))
		return "authority key identifier";
	return NULL;
}

void ca_warn_of_strict_clients(const struct ca *ca) {
	const char *missing = find_missing_extension(ca->signer.cert);

	for (int i = 1; !missing && i < sk_X509_num(ca->chain); i++)
		missing = find_missing_extension(sk_X509_value(ca->chain, i));
	if (missing)
		report("cert: warning: a CA certificate in %s/ca.crt has no %s, so clients that verify strictly, such as "
		       "Python 3.13, reject the gateways; reissue it with critical basicConstraints, "
		       "keyUsage=keyCertSign,cRLSign and key identifiers, or let lockctl create a CA",
		       ca->directory, missing);
}
