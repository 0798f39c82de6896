/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which CRLs a union keeps, and what an identity then enforces. */
#include "certificate_generator.h"

#include <openssl/pem.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { USERS = 6, LISTS = 6, SEEDS = 24, ORDERS = 4, FILE_BYTES_MAX = 4096 };

static const struct certificate *ca, *node, *users[USERS];
static struct tls_identity *base; /* has no CRL file */

static struct buffer read_file(const char *path) {
	struct buffer text = {.bytes = malloc(FILE_BYTES_MAX)};
	FILE *file = fopen(path, "re");

	assert_non_null(file);
	text.n = fread(text.bytes, 1, FILE_BYTES_MAX, file);
	(void)fclose(file);
	return text;
}

/* Bit i of `set` stands for users[i]. */
static struct buffer make_list(unsigned set, long issued) {
	const struct certificate *revoked[USERS];
	size_t n = 0;

	for (unsigned i = 0; i < USERS; i++)
		if (set >> i & 1)
			revoked[n++] = users[i];
	return read_file(certificates_revoke_all(ca, revoked, n, issued, DAY));
}

/* Adds `text` to the union, and returns the validity of a copy of `identity` that enforces it. */
static struct tls_validity add(const struct tls_identity *identity, struct tls_crl_union *all, struct buffer text) {
	const struct buffer inputs[] = {all->pem, text};
	struct tls_identity *copy = tls_identity_copy(identity);
	struct tls_validity validity;

	assert_int_equal(tls_identity_enforce(copy, inputs, 2, all), 0);
	validity = tls_identity_validity(copy);
	tls_identity_free(copy);
	free(inputs[0].bytes);
	return validity;
}

static unsigned draw(uint64_t *seed, unsigned bound) {
	*seed = *seed * 6364136223846793005U + 1442695040888963407U;
	return (unsigned)(*seed >> 33) % bound;
}

static struct tls_crl_union add_shuffled(struct buffer *lists, uint64_t *seed, unsigned set) {
	struct tls_crl_union all = {0};
	struct tls_validity validity;

	for (unsigned i = 0; i < LISTS; i++) {
		unsigned other = i + draw(seed, LISTS - i);
		struct buffer list = lists[other];

		lists[other] = lists[i];
		lists[i] = list;
		validity = add(base, &all, list);
	}
	assert_int_equal(validity.missing_revocations, __builtin_popcount(set));
	assert_true(validity.crl_end == INT64_MAX);
	return all;
}

static void test_crl_union__converges_after_any_order_of_arrival(void **state) {
	(void)state;
	for (uint64_t first = 1; first <= SEEDS; first++) {
		struct buffer lists[LISTS];
		struct tls_crl_union expected;
		uint64_t seed = first;
		unsigned all = 0, set = 0;

		for (int i = 0; i < LISTS; i++) {
			if (draw(&seed, 4) > 0) { /* otherwise the previous entries are issued again */
				set = draw(&seed, 1 << USERS);
				set &= draw(&seed, 1 << USERS);
			}
			lists[i] = make_list(set, -(long)draw(&seed, 3) * DAY);
			all |= set;
		}
		expected = add_shuffled(lists, &seed, all);
		for (int i = 0; i < ORDERS; i++) {
			struct tls_crl_union got = add_shuffled(lists, &seed, all);

			assert_int_equal(add(base, &got, expected.pem).missing_revocations, __builtin_popcount(all));
			(void)add(base, &expected, got.pem);
			if (got.pem.n != expected.pem.n ||
			    (got.pem.n > 0 && memcmp(got.pem.bytes, expected.pem.bytes, got.pem.n) != 0))
				fail_msg("seed %d", (int)first);
			free(got.pem.bytes);
		}
		free(expected.pem.bytes);
		for (int i = 0; i < LISTS; i++)
			free(lists[i].bytes);
	}
}

static void test_crl_union__drops_lists_that_others_cover_together(void **state) {
	struct tls_crl_union all = {0};
	size_t needed_bytes = 0;

	(void)state;
	for (int day = 0; day < 4; day++) {
		struct buffer list = make_list(7U << day, (day - 4L) * DAY);

		assert_int_equal(add(base, &all, list).missing_revocations, 3 + day);
		needed_bytes += day == 0 || day == 3 ? list.n : 0;
		free(list.bytes);
	}
	assert_int_equal(all.pem.n, needed_bytes);
	assert_int_equal(add(base, &all, (struct buffer){0}).missing_revocations, USERS);
	free(all.pem.bytes);
}

static void test_crl_union__skips_foreign_and_corrupt_lists(void **state) {
	const struct certificate *foreign = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	const char *corrupt = certificates_write("-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n");
	const char *ignored = certificates_join(certificates_revoke(foreign, users[0], DAY), corrupt);
	struct buffer text = read_file(certificates_join(ignored, certificates_revoke(ca, node, DAY)));
	struct tls_crl_union all = {0};
	struct tls_validity validity = add(base, &all, text);

	(void)state;
	assert_int_equal(all.n_ignored, 2);
	assert_int_equal(validity.missing_revocations, 1);
	assert_true(validity.revoked);
	free(text.bytes);
	free(all.pem.bytes);
}

static void test_crl_union__replaces_a_subset_and_counts_what_the_file_lacks(void **state) {
	struct tls_identity *identity = identity_of(TLS_NODE, node, ca, certificates_revoke(ca, users[0], DAY));
	struct buffer older = make_list(7, -9L * DAY);
	struct tls_crl_union all = {0};

	(void)state;
	assert_int_equal(add(identity, &all, older).missing_revocations, 2);
	assert_int_equal(all.pem.n, older.n);
	free(older.bytes);
	free(all.pem.bytes);
	tls_identity_free(identity);
}

static void test_crl_union__enforces_a_list_that_is_too_large_to_send(void **state) {
	enum { ENTRIES = 40000 };
	struct buffer small = make_list(1, -DAY);
	X509_CRL *crl = X509_CRL_new();
	BIO *pem = BIO_new(BIO_s_mem());
	ASN1_INTEGER *serial = ASN1_INTEGER_new();
	struct buffer large = {0};
	struct tls_crl_union all = {0};

	(void)state;
	X509_CRL_set_issuer_name(crl, X509_get_subject_name(ca->x509));
	X509_CRL_set1_lastUpdate(crl, X509_get0_notAfter(ca->x509));
	for (long i = 0; i < ENTRIES; i++) {
		X509_REVOKED *entry = X509_REVOKED_new();

		ASN1_INTEGER_set(serial, 1000000 + i);
		X509_REVOKED_set_serialNumber(entry, serial);
		X509_REVOKED_set_revocationDate(entry, X509_getm_notBefore(ca->x509));
		X509_CRL_add0_revoked(crl, entry);
	}
	assert_true(X509_CRL_sign(crl, ca->key, EVP_sha256()) > 0);
	assert_int_equal(PEM_write_bio_X509_CRL(pem, crl), 1);
	large.n = (size_t)BIO_get_mem_data(pem, &large.bytes);

	(void)add(base, &all, small);
	assert_int_equal(add(base, &all, large).missing_revocations, ENTRIES + 1);
	assert_int_equal(all.n_unsent, 1);
	assert_int_equal(all.sent_bytes, small.n);
	assert_memory_equal(all.pem.bytes, small.bytes, small.n);
	free(all.pem.bytes);
	free(small.bytes);
	ASN1_INTEGER_free(serial);
	BIO_free(pem);
	X509_CRL_free(crl);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_crl_union__drops_lists_that_others_cover_together),
		cmocka_unit_test(test_crl_union__skips_foreign_and_corrupt_lists),
		cmocka_unit_test(test_crl_union__replaces_a_subset_and_counts_what_the_file_lacks),
		cmocka_unit_test(test_crl_union__converges_after_any_order_of_arrival),
		cmocka_unit_test(test_crl_union__enforces_a_list_that_is_too_large_to_send),
	};
	int failed;

	certificates_begin();
	ca = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	node = certificate_make(&(struct certificate_spec){.name = "n", .names = "DNS:n", .use = NODE_KEY_USAGE}, ca);
	for (int i = 0; i < USERS; i++)
		users[i] = certificate_make(&(struct certificate_spec){.name = "u", .use = USER_KEY_USAGE}, ca);
	base = identity_of(TLS_NODE, node, ca, NULL);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	tls_identity_free(base);
	certificates_end();
	return failed;
}
