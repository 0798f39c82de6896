/* SPDX-License-Identifier: Apache-2.0 */
#include "pem.h"

#include <openssl/pem.h>
#include <string.h>

static char no_passphrase[] = ""; /* keeps OpenSSL from prompting on the terminal */

static int count(const char *text, const char *part) {
	int n = 0;

	for (; (text = strstr(text, part)); text++)
		n++;
	return n;
}

/* OpenSSL takes a block for a comment if its first line is indented, truncated, or in another encoding. That would
 * shorten a list of revocations in silence, so each block's two labels must be accounted for. */
static bool is_all_read(const char *text, size_t n, const char *label_end, int n_read) {
	const char *newline = strrchr(text, '\n'), *rest = newline ? newline + 1 : text;

	return n_read > 0 && strlen(text) == n && count(text, label_end) == 2 * n_read &&
	       count(text, "-----BEGIN") == count(text, "-----END") &&
	       (!*rest || strncmp(rest, "-----BEGIN", strlen(rest)) != 0);
}

bool pem_read_certificates(const char *text, size_t n, STACK_OF(X509) * all) {
	BIO *input = BIO_new_mem_buf(text, -1);
	X509 *each = NULL;

	while (input && (each = PEM_read_bio_X509(input, NULL, NULL, no_passphrase)) && sk_X509_push(all, each) > 0)
		continue;
	X509_free(each);
	BIO_free(input);
	return is_all_read(text, n, "CERTIFICATE-----", sk_X509_num(all));
}

bool pem_read_crls(const char *text, size_t n, STACK_OF(X509_CRL) * all) {
	BIO *input = BIO_new_mem_buf(text, -1);
	X509_CRL *each = NULL;

	while (input && (each = PEM_read_bio_X509_CRL(input, NULL, NULL, no_passphrase)) &&
	       sk_X509_CRL_push(all, each) > 0)
		continue;
	X509_CRL_free(each);
	BIO_free(input);
	return is_all_read(text, n, "CRL-----", sk_X509_CRL_num(all));
}
