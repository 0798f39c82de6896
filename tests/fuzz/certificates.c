/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the code that reads a peer certificate's names, dates and key usages before its signature is verified. */
#include "tests/fuzz/target.h"

#include "api/text.h"
#include "tls/certificate.h"
#include "tls/exit_guard.h"

#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

enum { PRINCIPAL_BYTES_MAX = 40 };

static void read_names(const X509 *certificate) {
	static const char *const addresses[] = {"host:7600", "[::1]:7600", "127.0.0.1:7600", "a.b.:1", "", ":", "[]:1"};
	char principal[PRINCIPAL_BYTES_MAX], before[32], after[32];

	if (certificate_principal(certificate, principal, sizeof principal)) {
		REQUIRE(memchr(principal, '\0', sizeof principal));
		REQUIRE(text_is_valid(principal, strlen(principal)));
	}
	for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++)
		REQUIRE(!certificate_is_at(certificate, addresses[i]) || strlen(addresses[i]) > 4);
	certificate_date(X509_get0_notBefore(certificate), before);
	certificate_date(X509_get0_notAfter(certificate), after);
	REQUIRE(*before && *after);
	if (certificate_is_current(certificate))
		REQUIRE(certificate_time(X509_get0_notBefore(certificate)) <
			certificate_time(X509_get0_notAfter(certificate)));
}

void target_run(const uint8_t *bytes, size_t n) {
	X509 *certificate;

	REQUIRE(exit_guard_enter());
	certificate = d2i_X509(NULL, &bytes, (long)n);
	if (certificate) {
		(void)certificate_is_for(certificate, CERTIFICATE_CLIENT);
		(void)certificate_is_for(certificate, CERTIFICATE_SERVER);
		read_names(certificate);
	}
	X509_free(certificate);
	exit_guard_leave();
}

static void add(X509 *certificate, int kind, const char *value) {
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, kind, value);

	REQUIRE(extension && X509_add_ext(certificate, extension, -1) == 1);
	X509_EXTENSION_free(extension);
}

/* The key is fixed and Ed25519 signatures are deterministic, so a seed always produces the same certificate. */
static size_t sign(X509 *certificate, uint8_t *out, size_t room) {
	static const uint8_t secret[32] = {1};
	EVP_PKEY *key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, secret, sizeof secret);
	int n;

	REQUIRE(key && X509_set_pubkey(certificate, key) == 1 && X509_sign(certificate, key, NULL) > 0);
	EVP_PKEY_free(key);
	n = i2d_X509(certificate, NULL);
	if (n <= 0 || (size_t)n > room)
		return 0;
	return (size_t)i2d_X509(certificate, &out);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	static const char *const names[] = {"DNS:host", "IP:127.0.0.1,URI:lockd:alice", "URI:x,DNS:a.b",
					    "IP:::1,email:a@b", "DNS:*.b,RID:1.2.3.4"};
	static const char *const uses[] = {"serverAuth,clientAuth", "clientAuth", "codeSigning"};
	X509 *certificate;
	char common[64];
	size_t n;

	REQUIRE(exit_guard_enter());
	certificate = X509_new();
	(void)X509_set_version(certificate, X509_VERSION_3);
	(void)ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1);
	(void)ASN1_TIME_set(X509_getm_notBefore(certificate), (time_t)prng_range(prng, 0, 1u << 31));
	(void)ASN1_TIME_set(X509_getm_notAfter(certificate), (time_t)prng_range(prng, 0, 1ull << 33));
	(void)snprintf(common, sizeof common, "%.*s", (int)prng_range(prng, 0, 60),
		       "alice, whose common name is as long as one can be: sixty-four.");
	if (*common) {
		X509_NAME *subject = X509_NAME_new();

		(void)X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const uint8_t *)common, -1, -1, 0);
		while (prng_chance(prng, 400000))
			(void)X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const uint8_t *)"a/b", -1, -1,
							 0);
		(void)X509_set_subject_name(certificate, subject);
		X509_NAME_free(subject);
	}
	if (prng_chance(prng, 800000))
		add(certificate, NID_subject_alt_name, names[prng_range(prng, 0, sizeof names / sizeof *names - 1)]);
	if (prng_chance(prng, 800000))
		add(certificate, NID_ext_key_usage, uses[prng_range(prng, 0, sizeof uses / sizeof *uses - 1)]);
	n = sign(certificate, out, room);
	X509_free(certificate);
	exit_guard_leave();
	return n;
}
