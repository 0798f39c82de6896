/* SPDX-License-Identifier: Apache-2.0 */
#include "certificate_generator.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

enum { FILES_MAX = 256 };

static char directory[] = "/tmp/lockd-test-tls-XXXXXX";
static char files[FILES_MAX][160];
static struct certificate certificates[FILES_MAX];
static int n_files, n_certificates;

void certificates_begin(void) {
	assert_non_null(mkdtemp(directory));
}

void certificates_end(void) {
	for (int i = 0; i < n_files; i++)
		unlink(files[i]);
	for (int i = 0; i < n_certificates; i++) {
		X509_free(certificates[i].x509);
		EVP_PKEY_free(certificates[i].key);
	}
	rmdir(directory);
}

static const char *new_file(FILE **ret) {
	char *path = files[n_files];

	assert_true(n_files < FILES_MAX);
	snprintf(path, sizeof files[0], "%s/%d.pem", directory, n_files++);
	*ret = fopen(path, "w");
	assert_non_null(*ret);
	assert_int_equal(fchmod(fileno(*ret), 0600), 0);
	return path;
}

const char *certificates_write(const char *text) {
	FILE *file;
	const char *path = new_file(&file);

	fputs(text, file);
	fclose(file);
	return path;
}

const char *certificates_join(const char *first, const char *second) {
	const char *const paths[] = {first, second};
	char text[16384];
	size_t n = 0;

	for (int i = 0; i < 2; i++) {
		FILE *file = fopen(paths[i], "r");

		assert_non_null(file);
		n += fread(text + n, 1, sizeof text - 1 - n, file);
		fclose(file);
	}
	text[n] = '\0';
	return certificates_write(text);
}

static void add_extension(X509 *certificate, X509 *issuer, int nid, const char *value) {
	X509V3_CTX context;
	X509_EXTENSION *extension;

	X509V3_set_ctx_nodb(&context);
	X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
	extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
	assert_non_null(extension);
	assert_int_equal(X509_add_ext(certificate, extension, -1), 1);
	X509_EXTENSION_free(extension);
}

static void save(struct certificate *certificate) {
	FILE *file;

	snprintf(certificate->file, sizeof certificate->file, "%s", new_file(&file));
	assert_int_equal(PEM_write_X509(file, certificate->x509), 1);
	fclose(file);
	snprintf(certificate->key_file, sizeof certificate->key_file, "%s", new_file(&file));
	assert_int_equal(PEM_write_PrivateKey(file, certificate->key, NULL, NULL, 0, NULL, NULL), 1);
	fclose(file);
}

const struct certificate *certificate_make(const struct certificate_spec *spec, const struct certificate *issuer) {
	struct certificate *result = &certificates[n_certificates++];
	X509 *x509 = X509_new(), *signer = issuer ? issuer->x509 : x509;
	bool is_current = spec->from == 0 && spec->to == 0, is_ca = !issuer || spec->is_ca;

	assert_true(n_certificates <= FILES_MAX);
	*result = (struct certificate){.x509 = x509, .key = EVP_EC_gen("P-256")};
	X509_set_version(x509, X509_VERSION_3);
	ASN1_INTEGER_set(X509_get_serialNumber(x509), n_certificates);
	X509_gmtime_adj(X509_getm_notBefore(x509), is_current ? -DAY : spec->from);
	X509_gmtime_adj(X509_getm_notAfter(x509), is_current ? DAY : spec->to);
	if (spec->name) {
		const unsigned char *text = (const unsigned char *)spec->name;
		X509_NAME *subject = X509_NAME_new();

		assert_int_equal(X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, text, -1, -1, 0), 1);
		X509_set_subject_name(x509, subject);
		X509_NAME_free(subject);
	}
	X509_set_pubkey(x509, result->key);
	X509_set_issuer_name(x509, X509_get_subject_name(signer));
	add_extension(x509, signer, NID_basic_constraints, is_ca ? "critical,CA:TRUE" : "critical,CA:FALSE");
	if (is_ca)
		add_extension(x509, signer, NID_key_usage, "critical,keyCertSign,cRLSign");
	if (spec->names)
		add_extension(x509, signer, NID_subject_alt_name, spec->names);
	if (spec->use)
		add_extension(x509, signer, NID_ext_key_usage, spec->use);
	assert_true(X509_sign(x509, issuer ? issuer->key : result->key, EVP_sha256()) > 0);
	save(result);
	return result;
}

const char *certificates_revoke(const struct certificate *ca, const struct certificate *revoked, long to) {
	return certificates_revoke_all(ca, &revoked, revoked ? 1 : 0, -DAY, to);
}

const char *certificates_revoke_all(const struct certificate *ca, const struct certificate *const *revoked, size_t n,
				    long from, long to) {
	X509_CRL *crl = X509_CRL_new();
	ASN1_TIME *time = X509_gmtime_adj(NULL, from);
	const char *path;
	FILE *file;

	X509_CRL_set_version(crl, X509_CRL_VERSION_2);
	X509_CRL_set_issuer_name(crl, X509_get_subject_name(ca->x509));
	X509_CRL_set1_lastUpdate(crl, time);
	for (size_t i = 0; i < n; i++) {
		X509_REVOKED *entry = X509_REVOKED_new();

		X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(revoked[i]->x509));
		X509_REVOKED_set_revocationDate(entry, time);
		X509_CRL_add0_revoked(crl, entry);
	}
	X509_gmtime_adj(time, to);
	X509_CRL_set1_nextUpdate(crl, time);
	ASN1_TIME_free(time);
	assert_true(X509_CRL_sign(crl, ca->key, EVP_sha256()) > 0);
	path = new_file(&file);
	assert_int_equal(PEM_write_X509_CRL(file, crl), 1);
	fclose(file);
	X509_CRL_free(crl);
	return path;
}

struct tls_identity *identity_of(enum tls_role role, const struct certificate *own, const struct certificate *ca,
				 const char *crl) {
	struct tls_files paths = {.ca = ca->file, .certificate = own->file, .key = own->key_file, .crl = crl};
	struct tls_identity *identity;
	char reason[TLS_REASON_BYTES_MAX] = "";

	if (tls_identity_new(role, &paths, reason, &identity) < 0)
		fail_msg("%s", reason);
	return identity;
}
