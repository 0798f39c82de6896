/* SPDX-License-Identifier: Apache-2.0 */
/* Every problem with a TLS file produces an error message that names the file. */
#include "certificate_generator.h"

#include <openssl/pem.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

static const struct certificate *authority, *node, *user;

static void expect(enum tls_role role, struct tls_files files, const char *file, const char *words) {
	struct tls_identity *identity = NULL;
	char why[TLS_REASON_BYTES_MAX] = "";

	files.ca = files.ca ? files.ca : authority->file;
	files.certificate = files.certificate ? files.certificate : node->file;
	files.key = files.key ? files.key : node->key_file;
	assert_true(tls_identity_new(role, &files, why, &identity) < 0);
	assert_null(identity);
	if (!file || strncmp(why, file, strlen(file)) != 0 || !strstr(why, words))
		fail_msg("\"%s\" should begin with %s and say \"%s\"", why, file, words);
}

static void test_credential_files__names_the_file_that_is_wrong(void **state) {
	const char *empty = certificates_write("");

	(void)state;
	expect(TLS_NODE, (struct tls_files){.ca = "/nowhere/ca"}, "/nowhere/ca", "No such file");
	expect(TLS_NODE, (struct tls_files){.certificate = "/nowhere/crt"}, "/nowhere/crt", "No such file");
	expect(TLS_NODE, (struct tls_files){.key = "/nowhere/key"}, "/nowhere/key", "No such file");
	expect(TLS_NODE, (struct tls_files){.crl = "/nowhere/crl"}, "/nowhere/crl", "No such file");
	expect(TLS_NODE, (struct tls_files){.ca = empty}, empty, "contains no certificate");
	expect(TLS_NODE, (struct tls_files){.ca = "/tmp"}, "/tmp", "Is a directory");
	expect(TLS_NODE, (struct tls_files){.certificate = empty}, empty, "contains no certificate");
	expect(TLS_NODE, (struct tls_files){.key = empty}, empty, "contains no private key");
	expect(TLS_NODE, (struct tls_files){.crl = empty}, empty, "contains no certificate revocation list");
	empty = certificates_write("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
	expect(TLS_NODE, (struct tls_files){.ca = empty}, empty, "contains no certificate");
}

/* Returns a file with the contents of `path`, and then a copy in which each line has a prefix and each byte a suffix. */
static const char *append_altered_copy(const char *path, const char *line_prefix, size_t nul_bytes) {
	const char *result = certificates_join(path, certificates_write(""));
	FILE *in = fopen(path, "re"), *out = fopen(result, "ae");

	for (int c, previous = '\n'; (c = getc(in)) != EOF; previous = c) {
		assert_true(fprintf(out, "%s%c", previous == '\n' ? line_prefix : "", c) > 0);
		assert_int_equal(fwrite("", 1, nul_bytes, out), nul_bytes);
	}
	assert_int_equal(fclose(in) | fclose(out), 0);
	return result;
}

/* OpenSSL takes such a block for a comment. A skipped CRL would admit a revoked user. */
static void test_credential_files__skips_no_block_that_is_indented_or_in_utf16(void **state) {
	const char *list = certificates_revoke(authority, user, DAY);

	(void)state;
	for (size_t is_utf16 = 0; is_utf16 <= 1; is_utf16++) {
		const char *crl = append_altered_copy(list, is_utf16 ? "" : "  ", is_utf16);
		const char *ca = append_altered_copy(authority->file, is_utf16 ? "" : "  ", is_utf16);

		expect(TLS_NODE, (struct tls_files){.crl = crl}, crl, "a certificate revocation list cannot be read");
		expect(TLS_USER, (struct tls_files){.crl = crl}, crl, "a certificate revocation list cannot be read");
		expect(TLS_NODE, (struct tls_files){.ca = ca}, ca, "a certificate cannot be read");
	}
}

static void test_credential_files__tells_files_that_do_not_fit_together(void **state) {
	const struct certificate *other = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	const char *list = certificates_revoke(other, NULL, DAY);

	(void)state;
	expect(TLS_NODE, (struct tls_files){.key = user->key_file}, user->key_file, "key does not match");
	expect(TLS_NODE, (struct tls_files){.ca = user->file}, user->file, "is not a CA certificate");
	expect(TLS_NODE, (struct tls_files){.ca = other->file}, node->file, "was not signed by a CA in");
	expect(TLS_NODE, (struct tls_files){.crl = list}, list, "was not signed by a CA in");
}

static void test_credential_files__wants_a_node_to_have_a_nodes_certificate(void **state) {
	const struct certificate *unmarked =
		certificate_make(&(struct certificate_spec){.name = "n1", .names = "DNS:n1"}, authority);

	(void)state;
	expect(TLS_NODE, (struct tls_files){.certificate = user->file}, user->file, "is a client certificate");
	expect(TLS_NODE, (struct tls_files){.certificate = unmarked->file}, unmarked->file,
	       "clientAuth and serverAuth");
	expect(TLS_USER, (struct tls_files){.certificate = unmarked->file}, unmarked->file, "must include clientAuth");
}

static void test_credential_files__asks_nobody_for_a_passphrase(void **state) {
	const char *path = certificates_write("");
	FILE *file = fopen(path, "w");

	(void)state;
	assert_int_equal(
		PEM_write_PrivateKey(file, node->key, EVP_aes_128_cbc(), (const unsigned char *)"word", 4, NULL, NULL),
		1);
	fclose(file);
	expect(TLS_NODE, (struct tls_files){.key = path}, path, "passphrase");
}

static void test_credential_files__refuses_a_key_that_all_can_read(void **state) {
	(void)state;
	assert_int_equal(chmod(node->key_file, 0644), 0);
	expect(TLS_NODE, (struct tls_files){0}, node->key_file, "chmod o=");
	assert_int_equal(chmod(node->key_file, 0640), 0);
	tls_identity_free(identity_of(TLS_NODE, node, authority, NULL));
}

static void test_credential_files__tells_when_it_ends(void **state) {
	struct tls_identity *identity = identity_of(TLS_NODE, node, authority, NULL);

	(void)state;
	assert_true(tls_identity_validity(identity).crl_end == INT64_MAX);
	assert_in_range(tls_identity_validity(identity).end, time(NULL) + DAY - 600, time(NULL) + DAY);
	tls_identity_free(identity);
	identity = identity_of(TLS_NODE, node, authority, certificates_revoke(authority, NULL, DAY / 2));
	assert_in_range(tls_identity_validity(identity).crl_end, time(NULL) + DAY / 2 - 600, time(NULL) + DAY / 2);
	tls_identity_free(identity);
}

static void test_credential_files__ends_with_the_first_ca_of_its_chain(void **state) {
	const struct certificate *issuing = certificate_make(
		&(struct certificate_spec){.name = "issuing", .is_ca = true, .from = -60, .to = 3600}, authority);
	struct certificate own =
		*certificate_make(&(struct certificate_spec){.use = NODE_KEY_USAGE, .name = "n"}, issuing);
	struct tls_identity *identity;
	struct tls_validity validity;

	(void)state;
	snprintf(own.file, sizeof own.file, "%s", certificates_join(own.file, issuing->file));
	identity = identity_of(TLS_NODE, &own, authority, NULL);
	validity = tls_identity_validity(identity);
	assert_in_range(validity.begin, time(NULL) - 660, time(NULL) - 60);
	assert_in_range(validity.end, time(NULL) + 3000, time(NULL) + 3600);
	assert_in_range(validity.ca_end, time(NULL) + DAY - 600, time(NULL) + DAY);
	assert_false(validity.revoked);
	tls_identity_free(identity);
	identity = identity_of(TLS_NODE, &own, authority, certificates_revoke(authority, issuing, DAY));
	assert_true(tls_identity_validity(identity).revoked);
	tls_identity_free(identity);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_credential_files__names_the_file_that_is_wrong),
		cmocka_unit_test(test_credential_files__skips_no_block_that_is_indented_or_in_utf16),
		cmocka_unit_test(test_credential_files__tells_files_that_do_not_fit_together),
		cmocka_unit_test(test_credential_files__wants_a_node_to_have_a_nodes_certificate),
		cmocka_unit_test(test_credential_files__asks_nobody_for_a_passphrase),
		cmocka_unit_test(test_credential_files__refuses_a_key_that_all_can_read),
		cmocka_unit_test(test_credential_files__tells_when_it_ends),
		cmocka_unit_test(test_credential_files__ends_with_the_first_ca_of_its_chain),
	};
	int failed;

	certificates_begin();
	authority = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	node = certificate_make(&(struct certificate_spec){.name = "n1", .names = "DNS:n1", .use = NODE_KEY_USAGE},
				authority);
	user = certificate_make(&(struct certificate_spec){.name = "alice", .use = USER_KEY_USAGE}, authority);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	certificates_end();
	return failed;
}
