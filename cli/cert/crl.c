/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cert/crl.h"

#include <openssl/x509v3.h>
#include <sys/param.h>

static void must(bool done) {
	if (!done)
		certificate_fail("cannot create a revocation list");
}

static bool has_serial(X509_CRL *list, const ASN1_INTEGER *serial) {
	X509_REVOKED *entry;

	return list && X509_CRL_get0_by_serial(list, &entry, serial) == 1;
}

/* Skips the entries that `except` has. */
static void add_entries(X509_CRL *list, X509_CRL *from, X509_CRL *except) {
	const STACK_OF(X509_REVOKED) *entries = from ? X509_CRL_get_REVOKED(from) : NULL;

	for (int i = 0; i < sk_X509_REVOKED_num(entries); i++) {
		const X509_REVOKED *entry = sk_X509_REVOKED_value(entries, i);

		if (!has_serial(except, X509_REVOKED_get0_serialNumber(entry)))
			must(X509_CRL_add0_revoked(list, X509_REVOKED_dup(entry)) == 1);
	}
}

static void add_certificate(X509_CRL *list, X509 *cert, ASN1_TIME *now) {
	X509_REVOKED *entry = X509_REVOKED_new();

	must(entry && X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(cert)) == 1 &&
	     X509_REVOKED_set_revocationDate(entry, now) == 1 && X509_CRL_add0_revoked(list, entry) == 1);
}

static long number_of(const X509_CRL *list) {
	ASN1_INTEGER *number = list ? X509_CRL_get_ext_d2i(list, NID_crl_number, NULL, NULL) : NULL;
	const long value = number ? ASN1_INTEGER_get(number) : 0;

	ASN1_INTEGER_free(number);
	return value;
}

X509_CRL *crl_new(X509_CRL *old, X509_CRL *other, const STACK_OF(X509) * certs, const struct signer *by) {
	ASN1_TIME *now = X509_gmtime_adj(NULL, 0), *before = X509_gmtime_adj(NULL, -EARLIER_S);
	ASN1_INTEGER *number = ASN1_INTEGER_new();
	X509_CRL *list = X509_CRL_new();

	must(list && now && before && number && X509_CRL_set_version(list, X509_CRL_VERSION_2) == 1 &&
	     X509_CRL_set_issuer_name(list, X509_get_subject_name(by->cert)) == 1 &&
	     X509_CRL_set1_lastUpdate(list, before) == 1 &&
	     X509_CRL_set1_nextUpdate(list, X509_get0_notAfter(by->cert)) == 1);
	add_entries(list, old, NULL);
	add_entries(list, other, old);
	for (int i = 0; i < sk_X509_num(certs); i++)
		add_certificate(list, sk_X509_value(certs, i), now);
	must(ASN1_INTEGER_set(number, MAX(number_of(old), number_of(other)) + 1) == 1 &&
	     X509_CRL_add1_ext_i2d(list, NID_crl_number, number, 0, 0) == 1 && X509_CRL_sort(list) == 1 &&
	     X509_CRL_sign(list, by->key, certificate_digest_for(by->key)) > 0);
	ASN1_INTEGER_free(number);
	ASN1_TIME_free(now);
	ASN1_TIME_free(before);
	return list;
}

bool crl_is_signed_by(X509_CRL *list, const X509 *ca) {
	return X509_NAME_cmp(X509_CRL_get_issuer(list), X509_get_subject_name(ca)) == 0 &&
	       X509_CRL_verify(list, X509_get0_pubkey(ca)) == 1;
}

bool crl_revokes(X509_CRL *list, X509 *cert) {
	X509_REVOKED *entry;

	return list && X509_CRL_get0_by_cert(list, &entry, cert) == 1;
}

bool crls_revoke(const STACK_OF(X509_CRL) * lists, X509 *cert) {
	for (int i = 0; i < sk_X509_CRL_num(lists); i++)
		if (crl_revokes(sk_X509_CRL_value(lists, i), cert))
			return true;
	return false;
}

size_t crl_count_missing(X509_CRL *list, X509_CRL *wanted) {
	const STACK_OF(X509_REVOKED) *entries = wanted ? X509_CRL_get_REVOKED(wanted) : NULL;
	size_t n = 0;

	for (int i = 0; i < sk_X509_REVOKED_num(entries); i++)
		n += !has_serial(list, X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i)));
	return n;
}

size_t crls_count_missing(const STACK_OF(X509_CRL) * lists, X509_CRL *wanted) {
	const STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(wanted);
	size_t n = 0;

	for (int i = 0; i < sk_X509_REVOKED_num(entries); i++) {
		const ASN1_INTEGER *serial = X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i));
		bool found = false;

		for (int k = 0; !found && k < sk_X509_CRL_num(lists); k++) {
			X509_CRL *list = sk_X509_CRL_value(lists, k);

			found = X509_CRL_cmp(list, wanted) == 0 && has_serial(list, serial);
		}
		n += !found;
	}
	return n;
}
