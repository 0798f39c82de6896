/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/tls_dates.h"
#include "tls/expiry_warning.h"
#include "tls/summary.h"

#include <gnutls/gnutls.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

/* A file may contain a CA together with its renewals, which have the same key. */
static bool is_renewed(const struct tls_summaries *all, const struct tls_summary *certificate) {
	for (size_t i = 0; i < all->n; i++)
		if (all->at[i].end > certificate->end && !memcmp(all->at[i].key, certificate->key, TLS_DIGEST_BYTES))
			return true;
	return false;
}

static bool read_certificates(const gnutls_datum_t *text, bool (*is_issuer)(uint64_t), struct tls_dates *dates) {
	const struct tls_summaries all = tls_summarize_pem((const char *)text->data, text->size);
	int64_t last_end = 0;

	for (size_t i = 0; i < all.n; i++)
		last_end = MAX(last_end, all.at[i].end);
	for (size_t i = 0; i < all.n; i++) {
		const struct tls_summary *each = &all.at[i];

		dates->begin = MAX(dates->begin, each->begin);
		dates->issuer = each->issuer_id;
		if (is_issuer && each->end < last_end && !tls_reports_unused_ca(each->begin, each->end, time(NULL)) &&
		    !is_issuer(each->key_id))
			continue;
		if (is_renewed(&all, each))
			continue;
		dates->end = MIN(dates->end, each->end);
		dates->warning = MIN(dates->warning, tls_warning_time(each->begin, each->end));
	}
	free(all.at);
	return all.n > 0;
}

static bool read_crls(const gnutls_datum_t *text, struct tls_dates *dates) {
	dates->warning = dates->end = tls_next_crl_update((const char *)text->data, text->size);
	return dates->end >= 0;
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
