/* SPDX-License-Identifier: Apache-2.0 */
#include "pem.h"

#include <errno.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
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

/* The text ends behind the first NUL byte, which makes it invalid. */
char *pem_read_file(const char *path, size_t *ret_n) {
	FILE *file = fopen(path, "re");
	char *text = NULL;
	size_t size = 0;
	ssize_t n;
	int error;

	if (!file)
		return NULL;
	n = getdelim(&text, &size, '\0', file);
	error = ferror(file) || (n < 0 && !feof(file)) ? errno : 0;
	(void)fclose(file);
	*ret_n = n > 0 ? (size_t)n : 0;
	if (n > 0 && !error)
		return text;
	free(text);
	errno = error;
	return error ? NULL : strdup("");
}
