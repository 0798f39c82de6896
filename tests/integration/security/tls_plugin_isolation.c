/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the TLS plug-in is isolated from another OpenSSL in the same program. This program exports functions with
 * OpenSSL's names, which abort if they are called, and then takes a lock. */
#include <lockd/lockd.h>

#include <stdio.h>
#include <stdlib.h>

#define OTHERS(name)                                                                                                   \
	void name(void);                                                                                               \
	void name(void) {                                                                                              \
		(void)fputs("the program's own " #name "() was called\n", stderr);                                     \
		abort();                                                                                               \
	}

OTHERS(OPENSSL_init_ssl)
OTHERS(OPENSSL_init_crypto)
OTHERS(ERR_clear_error)
OTHERS(SSL_CTX_new)
OTHERS(SSL_new)
OTHERS(SSL_do_handshake)
OTHERS(CRYPTO_malloc)
OTHERS(EVP_PKEY_free)
OTHERS(X509_free)

int main(void) {
	struct lockd_client *client;
	struct lockd_session *session;
	struct lockd_grant grant;
	char error[512];
	int r;

	if (lockd_open(NULL, &client) != LOCKD_OK)
		return 3;
	r = lockd_session_open(client, NULL, 10000, &session);
	if (r == LOCKD_OK)
		r = lockd_acquire(session, "other-openssl", NULL, LOCKD_TRY, 10000, &grant);
	if (r != LOCKD_OK) {
		lockd_last_error(client, error, sizeof error);
		(void)fprintf(stderr, "%s; %s\n", lockd_status_text(r), error);
	}
	lockd_close(client);
	return r;
}
