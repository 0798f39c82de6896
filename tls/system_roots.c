/* SPDX-License-Identifier: Apache-2.0 */
/* Parsing a bundle takes 75 ms, so it is done only if the hashed directory lacks the CA. The bundle is read at once,
 * because the process may lose access to both. */
#include "system_roots.h"
#include "pem.h"
#include "system_paths.h"

#include <openssl/err.h>
#include <openssl/pem.h>

static char *read_bundle(void) {
	const char *path = system_ca_file();
	size_t n;

	return path ? pem_read_file(path, &n) : NULL;
}

static void parse_bundle(const char *text, X509_STORE *store) {
	BIO *input = BIO_new_mem_buf(text, -1);
	X509 *each;

	(void)ERR_set_mark();
	while (input && (each = PEM_read_bio_X509_AUX(input, NULL, NULL, (char[]){""}))) {
		(void)X509_STORE_add_cert(store, each);
		X509_free(each);
	}
	(void)ERR_pop_to_mark();
	BIO_free(input);
}

static int verify(X509_STORE_CTX *verification, void *arg) {
	const STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(verification);
	struct tls_identity *identity = arg;
	X509 *issuer = NULL;

	for (int i = 0; !issuer && i < sk_X509_num(sent); i++)
		(void)X509_STORE_CTX_get1_issuer(&issuer, verification, sk_X509_value(sent, i));
	if (!issuer && !identity->bundle)
		identity->bundle = read_bundle();
	if (!issuer && identity->bundle && *identity->bundle) {
		parse_bundle(identity->bundle, X509_STORE_CTX_get0_store(verification));
		*identity->bundle = '\0';
	}
	X509_free(issuer);
	return X509_verify_cert(verification);
}

void system_roots_use(struct tls_identity *identity) {
	identity->bundle = read_bundle();
	(void)SSL_CTX_load_verify_dir(identity->context, system_ca_directory());
	SSL_CTX_set_cert_verify_callback(identity->context, verify, identity);
}
