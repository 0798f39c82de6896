/* SPDX-License-Identifier: Apache-2.0 */
/* PEM files as the gateways read them. */
#include "certificate_generator.h"
#include "tls/summary.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { TEXT_BYTES = 4096 };

static size_t read_file(const char *path, char text[TEXT_BYTES]) {
	FILE *file = fopen(path, "re");
	size_t n;

	assert_non_null(file);
	n = fread(text, 1, TEXT_BYTES - 1, file);
	text[n] = '\0';
	assert_int_equal(fclose(file), 0);
	return n;
}

/* In `layout`, B is the block; C has CRLF line ends, I is indented, U is in UTF-16, G lacks the last newline, H is its
 * first half, L ends within its label, and D has a damaged byte. Other characters stand for themselves. */
static struct buffer compose(const char *layout, const char *block) {
	const size_t n = strlen(block);
	struct buffer text = {0};

	for (const char *kind = layout; *kind; kind++) {
		const size_t length = *kind == 'G' ? n - 1 : *kind == 'H' ? n / 2 : *kind == 'L' ? 14 : n;

		if (!strchr("BCIUGHLD", *kind)) {
			buffer_append(&text, kind, 1);
			continue;
		}
		for (size_t i = 0; i < length; i++) {
			buffer_append(&text, "  ", *kind == 'I' && (i == 0 || block[i - 1] == '\n') ? 2 : 0);
			buffer_append(&text, "\r", *kind == 'C' && block[i] == '\n');
			buffer_append(&text, *kind == 'D' && i == 40 ? "?" : block + i, 1);
			buffer_append(&text, "", *kind == 'U');
		}
	}
	buffer_append(&text, "", 1);
	assert_false(text.failed);
	text.n--;
	return text;
}

static void expect_result(const char *layout, struct buffer cas, struct buffer crls, int expected) {
	struct tls_verifier *verifier = NULL;
	const int result = tls_verifier_new(&cas, &crls, &verifier);

	if (result != expected)
		fail_msg("'%s' gives %d instead of %d", layout, result, expected);
	tls_verifier_free(verifier);
	buffer_deinit(&cas);
	buffer_deinit(&crls);
}

static void check_layout(const char *layout, bool is_valid) {
	const struct certificate *ca = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	char certificate[TEXT_BYTES], crl[TEXT_BYTES];

	read_file(ca->file, certificate);
	read_file(certificates_revoke(ca, NULL, DAY), crl);
	expect_result(layout, compose(layout, certificate), compose("B", crl),
		      is_valid ? TLS_VERIFIER_OK : TLS_VERIFIER_BAD_CAS);
	expect_result(layout, compose("B", certificate), compose(layout, crl),
		      is_valid ? TLS_VERIFIER_OK : TLS_VERIFIER_BAD_CRLS);
}

static void test_pem__refuses_a_file_with_a_skipped_or_damaged_block(void **state) {
	static const char *const layouts[] = {"",   "text\n", "I",   "BI", "IB", "GB", "BGB",  "U",         "BU",
					      "UB", "BH",     "BHB", "BL", "BD", "DB", "B---", "B\xff\xfeU"};

	(void)state;
	for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++)
		check_layout(layouts[i], false);
}

static void test_pem__reads_files_as_editors_save_them(void **state) {
	static const char *const layouts[] = {"B",
					      "BG",
					      "CC",
					      "\n\nB\r\n\r\nC\n",
					      "# z\xfcrich\nBtext\nB",
					      "\357\273\277C\357\273\277C",
					      "\357\273\277\r\nC"};

	(void)state;
	for (size_t i = 0; i < sizeof layouts / sizeof *layouts; i++)
		check_layout(layouts[i], true);
}

static void test_pem__finds_a_certificate_after_its_key(void **state) {
	const struct certificate *ca = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	const struct certificate *user = certificate_make(&(struct certificate_spec){.use = USER_KEY_USAGE}, ca);
	char text[TEXT_BYTES];
	const size_t n = read_file(certificates_join(user->key_file, certificates_join(user->file, ca->file)), text);
	const struct tls_summaries all = tls_summarize_pem(text, n);

	(void)state;
	assert_true(all.is_complete);
	assert_int_equal(all.n, 2);
	assert_false(all.at[0].is_for_servers);
	assert_true(all.at[1].is_for_servers);
	assert_memory_not_equal(all.at[0].key, all.at[1].key, TLS_DIGEST_BYTES);
	free(all.at);
}

static bool overlap(const char *names_a, const char *names_b) {
	const struct certificate *ca = certificate_make(&(struct certificate_spec){.name = "ca"}, NULL);
	char a[TEXT_BYTES], b[TEXT_BYTES];

	read_file(certificate_make(&(struct certificate_spec){.name = "a", .names = names_a}, ca)->file, a);
	read_file(certificate_make(&(struct certificate_spec){.name = "b", .names = names_b}, ca)->file, b);
	return tls_hosts_overlap(a, b);
}

static void test_pem__compares_the_hosts_of_certificates(void **state) {
	(void)state;
	assert_false(overlap("DNS:a.corp.test,IP:127.0.0.1", "DNS:b.corp.test,IP:127.0.0.2"));
	assert_true(overlap("DNS:a.corp.test", "DNS:*.corp.test"));
	assert_true(overlap("DNS:*.corp.test", "DNS:*.corp.test"));
	assert_true(overlap("DNS:a.corp.test,IP:::1", "IP:::1"));
	assert_true(overlap("URI:spiffe://corp/a", "DNS:b.corp.test"));
}

static int set_up(void **state) {
	(void)state;
	certificates_begin();
	return 0;
}

static int tear_down(void **state) {
	(void)state;
	certificates_end();
	return 0;
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_pem__refuses_a_file_with_a_skipped_or_damaged_block),
		cmocka_unit_test(test_pem__reads_files_as_editors_save_them),
		cmocka_unit_test(test_pem__finds_a_certificate_after_its_key),
		cmocka_unit_test(test_pem__compares_the_hosts_of_certificates),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
