/* SPDX-License-Identifier: Apache-2.0 */
/* Reading a bundle takes 75 ms, whereas a hashed directory is read only as far as a chain needs it. */
#include "system_roots.h"
#include "system_paths.h"

#include <openssl/err.h>

static void load_bundle(X509_STORE *store) {
	const char *path = system_ca_file();

	(void)ERR_set_mark();
	if (path)
		(void)X509_STORE_load_file(store, path);
	(void)ERR_pop_to_mark();
}

static int verify(X509_STORE_CTX *verification, void *context) {
	const STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(verification);
	X509 *issuer = NULL;

	for (int i = 0; !issuer && i < sk_X509_num(sent); i++)
		(void)X509_STORE_CTX_get1_issuer(&issuer, verification, sk_X509_value(sent, i));
	if (!issuer && !SSL_CTX_get_app_data(context)) {
		(void)SSL_CTX_set_app_data(context, context); /* marks the bundle as loaded */
		load_bundle(X509_STORE_CTX_get0_store(verification));
	}
	X509_free(issuer);
	return X509_verify_cert(verification);
}

void system_roots_use(SSL_CTX *context) {
	(void)SSL_CTX_load_verify_dir(context, system_ca_directory());
	SSL_CTX_set_cert_verify_callback(context, verify, context);
}
