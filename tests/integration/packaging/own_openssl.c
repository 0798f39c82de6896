/* SPDX-License-Identifier: Apache-2.0 */
/* A program that links the system's OpenSSL keeps it, while the archive's liblockd takes a lock over TLS. */
#include <lockd/lockd.h>

#include <dlfcn.h>
#include <openssl/ssl.h>
#include <stdio.h>

static int work(void *user, struct lockd_hold *hold) {
	void *bundled = dlopen("libcrypto-lockd.so.3", RTLD_LAZY | RTLD_NOLOAD);
	void *by_name = dlopen("libcrypto.so.3", RTLD_LAZY);
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	int is_separate =
		context && bundled && by_name && by_name != bundled && OPENSSL_version_minor() == OPENSSL_VERSION_MINOR;

	(void)user;
	(void)hold;
	SSL_CTX_free(context);
	(void)printf("%s; the bundled copy is %s\n", OpenSSL_version(OPENSSL_VERSION), bundled ? "loaded" : "missing");
	return is_separate ? LOCKD_OK : LOCKD_CANCELLED;
}

int main(void) {
	struct lockd_client *client;
	int result = lockd_open(NULL, &client);

	if (result == LOCKD_OK) {
		result = lockd_run(client, "own-openssl", 60000, NULL, work, NULL);
		lockd_close(client);
	}
	(void)printf("%s\n", lockd_status_text(result));
	return result != LOCKD_OK;
}
