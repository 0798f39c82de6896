/* SPDX-License-Identifier: Apache-2.0 */
/* Parsing a bundle takes 75 ms, so it is done only if the hashed directory does not verify the chain. The bundle is read
 * at once, because the process may lose access to both. */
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

	while (input && (each = PEM_read_bio_X509_AUX(input, NULL, NULL, (char[]){""}))) {
		(void)X509_STORE_add_cert(store, each);
		X509_free(each);
	}
	BIO_free(input);
}

/* A verification can run only once, so this makes its own. */
static bool is_trusted(const X509_STORE_CTX *verification) {
	X509_STORE_CTX *trial = X509_STORE_CTX_new();
	const bool is_valid = trial &&
			      X509_STORE_CTX_init(trial, X509_STORE_CTX_get0_store(verification),
						  X509_STORE_CTX_get0_cert(verification),
						  X509_STORE_CTX_get0_untrusted(verification)) == 1 &&
			      X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(trial),
						     X509_STORE_CTX_get0_param(verification)) == 1 &&
			      X509_verify_cert(trial) == 1;

	X509_STORE_CTX_free(trial);
	return is_valid;
}

static int verify(X509_STORE_CTX *verification, void *arg) {
	struct tls_identity *identity = arg;

	if (!identity->bundle)
		identity->bundle = read_bundle();
	(void)ERR_set_mark();
	if (identity->bundle && *identity->bundle && !is_trusted(verification)) {
		parse_bundle(identity->bundle, X509_STORE_CTX_get0_store(verification));
		*identity->bundle = '\0';
	}
	(void)ERR_pop_to_mark();
	return X509_verify_cert(verification);
}

void system_roots_use(struct tls_identity *identity) {
	identity->bundle = read_bundle();
	(void)SSL_CTX_load_verify_dir(identity->context, system_ca_directory());
	/* As in curl, a trusted certificate need not be a root. */
	(void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(identity->context), X509_V_FLAG_PARTIAL_CHAIN);
	SSL_CTX_set_cert_verify_callback(identity->context, verify, identity);
}
