/* SPDX-License-Identifier: Apache-2.0 */
#include "summary.h"

#include "certificate.h"
#include "exit_guard.h"
#include "pem.h"

#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static uint64_t start_of(const ASN1_OCTET_STRING *id) {
	uint64_t start = 0;

	if (id && ASN1_STRING_length(id) > 0)
		memcpy(&start, ASN1_STRING_get0_data(id), MIN(sizeof start, (size_t)ASN1_STRING_length(id)));
	return start;
}

static struct tls_summary summarize(X509 *certificate) {
	struct tls_summary summary = {
		.begin = certificate_time(X509_get0_notBefore(certificate)),
		.end = certificate_time(X509_get0_notAfter(certificate)),
		.key_id = start_of(X509_get0_subject_key_id(certificate)),
		.issuer_id = start_of(X509_get0_authority_key_id(certificate)),
		.is_for_servers = (X509_get_extended_key_usage(certificate) & (XKU_SSL_SERVER | XKU_ANYEKU)) != 0,
	};

	summary.is_parsed = X509_digest(certificate, EVP_sha256(), summary.digest, NULL) == 1 &&
			    ASN1_item_digest(ASN1_ITEM_rptr(X509_PUBKEY), EVP_sha256(),
					     X509_get_X509_PUBKEY(certificate), summary.key, NULL) == 1;
	return summary;
}

struct tls_summary tls_summarize_der(const unsigned char *der, size_t n) {
	struct tls_summary summary = {0};

	if (exit_guard_enter()) {
		X509 *certificate = d2i_X509(NULL, &der, (long)n);

		if (certificate)
			summary = summarize(certificate);
		X509_free(certificate);
		exit_guard_leave();
	}
	return summary;
}

struct tls_summaries tls_summarize_pem(const char *text, size_t n) {
	struct tls_summaries summaries = {0};

	if (exit_guard_enter()) {
		STACK_OF(X509) *all = sk_X509_new_null();
		const bool is_complete = all && pem_read_certificates(text, n, all);

		summaries.at = sk_X509_num(all) > 0 ? calloc((size_t)sk_X509_num(all), sizeof *summaries.at) : NULL;
		summaries.is_complete = is_complete && summaries.at;
		for (int i = 0; summaries.at && i < sk_X509_num(all); i++)
			summaries.at[summaries.n++] = summarize(sk_X509_value(all, i));
		sk_X509_pop_free(all, X509_free);
		exit_guard_leave();
	}
	return summaries;
}

int64_t tls_next_crl_update(const char *text, size_t n) {
	int64_t earliest = -1;

	if (exit_guard_enter()) {
		STACK_OF(X509_CRL) *all = sk_X509_CRL_new_null();

		if (all)
			(void)pem_read_crls(text, n, all); /* the code that enforces the lists reports their faults */
		for (int i = 0; i < sk_X509_CRL_num(all); i++) {
			const ASN1_TIME *next = X509_CRL_get0_nextUpdate(sk_X509_CRL_value(all, i));
			const int64_t end = next ? certificate_time(next) : INT64_MAX;

			earliest = i == 0 ? end : MIN(earliest, end);
		}
		sk_X509_CRL_pop_free(all, X509_CRL_free);
		exit_guard_leave();
	}
	return earliest;
}

/* Whether `other` is valid for any host name or address of `named`, or `named` has none. */
static bool covers_a_host(X509 *other, const X509 *named) {
	GENERAL_NAMES *names = X509_get_ext_d2i(named, NID_subject_alt_name, NULL, NULL);
	bool has_hosts = false, covers = false;

	for (int i = 0; !covers && i < sk_GENERAL_NAME_num(names); i++) {
		int type;
		const ASN1_STRING *name = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);

		if (type == GEN_DNS || type == GEN_IPADD) {
			const unsigned char *bytes = ASN1_STRING_get0_data(name);
			const size_t n = (size_t)ASN1_STRING_length(name);

			has_hosts = true;
			covers = (type == GEN_DNS ? X509_check_host(other, (const char *)bytes, n, 0, NULL)
						  : X509_check_ip(other, bytes, n, 0)) == 1;
		}
	}
	GENERAL_NAMES_free(names);
	return covers || !has_hosts;
}

bool tls_hosts_overlap(const char *a, const char *b) {
	bool overlap = false;

	if (exit_guard_enter()) {
		STACK_OF(X509) *of_a = sk_X509_new_null(), *of_b = sk_X509_new_null();

		overlap = of_a && of_b && pem_read_certificates(a, strlen(a), of_a) &&
			  pem_read_certificates(b, strlen(b), of_b) &&
			  (covers_a_host(sk_X509_value(of_a, 0), sk_X509_value(of_b, 0)) ||
			   covers_a_host(sk_X509_value(of_b, 0), sk_X509_value(of_a, 0)));
		sk_X509_pop_free(of_a, X509_free);
		sk_X509_pop_free(of_b, X509_free);
		exit_guard_leave();
	}
	return overlap;
}
