/* SPDX-License-Identifier: Apache-2.0 */
/* OpenSSL's own defaults are those of the system that built it, which the static lockctl may not run on. Reading a
 * bundle takes 75 ms, whereas a hashed directory is read only as far as a chain needs it. */
#include "system_roots.h"

#include <openssl/err.h>
#include <stdlib.h>

static void load_bundle(X509_STORE *store) {
	static const char *const usual[] = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
					    "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"};
	const char *named = secure_getenv("SSL_CERT_FILE");
	bool is_done = named && *named;

	(void)ERR_set_mark();
	if (is_done)
		(void)X509_STORE_load_file(store, named);
	for (size_t i = 0; !is_done && i < sizeof usual / sizeof *usual; i++)
		is_done = X509_STORE_load_file(store, usual[i]) == 1;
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
	const char *directories = secure_getenv("SSL_CERT_DIR");

	(void)SSL_CTX_load_verify_dir(context, directories && *directories ? directories : "/etc/ssl/certs");
	SSL_CTX_set_cert_verify_callback(context, verify, context);
}
