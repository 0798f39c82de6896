/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/tls_dates.h"
#include "tls/expiry_warning.h"

#include <gnutls/x509.h>
#include <string.h>
#include <sys/param.h>

static bool have_same_key(gnutls_x509_crt_t a, gnutls_x509_crt_t b) {
	unsigned char id_a[32], id_b[32];
	size_t n_a = sizeof id_a, n_b = sizeof id_b;

	return gnutls_x509_crt_get_key_id(a, GNUTLS_KEYID_USE_SHA256, id_a, &n_a) == 0 &&
	       gnutls_x509_crt_get_key_id(b, GNUTLS_KEYID_USE_SHA256, id_b, &n_b) == 0 && !memcmp(id_a, id_b, n_a);
}

/* A file may contain a CA together with its renewals, which have the same key. */
static bool is_renewed(const gnutls_x509_crt_t *all, unsigned n, gnutls_x509_crt_t certificate) {
	const time_t end = gnutls_x509_crt_get_expiration_time(certificate);

	for (unsigned i = 0; i < n; i++)
		if (gnutls_x509_crt_get_expiration_time(all[i]) > end && have_same_key(all[i], certificate))
			return true;
	return false;
}

static uint64_t read_key_id(gnutls_x509_crt_t certificate,
			    int (*get)(gnutls_x509_crt_t, void *, size_t *, unsigned *)) {
	uint64_t id[8] = {0};

	return get(certificate, id, &(size_t){sizeof id}, NULL) < 0 ? 0 : id[0];
}

static bool read_certificates(const gnutls_datum_t *text, bool (*is_issuer)(uint64_t), struct tls_dates *dates) {
	gnutls_x509_crt_t *all;
	int64_t last_end = 0;
	unsigned n;

	if (gnutls_x509_crt_list_import2(&all, &n, text, GNUTLS_X509_FMT_PEM, 0) < 0)
		return false;
	for (unsigned i = 0; i < n; i++)
		last_end = MAX(last_end, gnutls_x509_crt_get_expiration_time(all[i]));
	for (unsigned i = 0; i < n; i++) {
		const int64_t begin = gnutls_x509_crt_get_activation_time(all[i]);
		const int64_t end = gnutls_x509_crt_get_expiration_time(all[i]);

		dates->begin = MAX(dates->begin, begin);
		dates->issuer = read_key_id(all[i], gnutls_x509_crt_get_authority_key_id);
		if (is_issuer && end < last_end && !tls_reports_unused_ca(begin, end, time(NULL)) &&
		    !is_issuer(read_key_id(all[i], gnutls_x509_crt_get_subject_key_id)))
			continue;
		if (end < 0 || is_renewed(all, n, all[i]))
			continue;
		dates->end = MIN(dates->end, end);
		dates->warning = MIN(dates->warning, tls_warning_time(begin, end));
	}
	for (unsigned i = 0; i < n; i++)
		gnutls_x509_crt_deinit(all[i]);
	gnutls_free(all);
	return n > 0;
}

static bool read_crls(const gnutls_datum_t *text, struct tls_dates *dates) {
	gnutls_x509_crl_t *all;
	unsigned n;

	if (gnutls_x509_crl_list_import2(&all, &n, text, GNUTLS_X509_FMT_PEM, 0) < 0)
		return false;
	for (unsigned i = 0; i < n; i++) {
		const int64_t end = gnutls_x509_crl_get_next_update(all[i]);

		if (end >= 0)
			dates->warning = dates->end = MIN(dates->end, end);
		gnutls_x509_crl_deinit(all[i]);
	}
	gnutls_free(all);
	return n > 0;
}

bool tls_dates_read(const char *path, enum tls_file_kind kind, bool (*is_issuer)(uint64_t), struct tls_dates *ret) {
	struct tls_dates dates = {.end = INT64_MAX, .warning = INT64_MAX};
	gnutls_datum_t text;
	bool found;

	if (gnutls_load_file(path, &text) < 0)
		return false;
	found = kind == TLS_FILE_CRL ? read_crls(&text, &dates)
				     : read_certificates(&text, kind == TLS_FILE_CA ? is_issuer : NULL, &dates);
	gnutls_free(text.data);
	if (found)
		*ret = kind == TLS_FILE_CERTIFICATE ? dates
						    : (struct tls_dates){.end = dates.end, .warning = dates.warning};
	return found;
}
