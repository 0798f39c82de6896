/* SPDX-License-Identifier: Apache-2.0 */
/* Run with jemalloc preloaded. Takes a lock over TLS, then uses the OpenSSL that the plug-in has loaded, as another
 * library in the program might, and checks that OpenSSL allocates from jemalloc too. */
#include <lockd/lockd.h>

#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

enum { BLOCK_BYTES = 1 << 20 };

static uint64_t jemalloc_bytes(void) {
	int (*mallctl)(const char *, void *, size_t *, void *, size_t) = dlsym(RTLD_DEFAULT, "mallctl");
	uint64_t bytes = 0;
	size_t size = sizeof bytes;

	if (!mallctl || mallctl("thread.allocated", &bytes, &size, NULL, 0) != 0)
		abort();
	return bytes;
}

int main(void) {
	void *(*crypto_malloc)(size_t, const char *, int);
	struct lockd_client *client;
	struct lockd_session *session;
	struct lockd_grant grant;
	void *plugin, *block;
	uint64_t before;

	if (lockd_open(NULL, &client) != LOCKD_OK || lockd_session_open(client, NULL, 10000, &session) != LOCKD_OK ||
	    lockd_acquire(session, "other-allocator", NULL, LOCKD_TRY, 10000, &grant) != LOCKD_OK ||
	    lockd_session_close(session, 10000) != LOCKD_OK)
		return 1;
	lockd_close(client);

	plugin = dlopen("liblockd-tls.so.0", RTLD_NOW | RTLD_NOLOAD);
	crypto_malloc = plugin ? dlsym(plugin, "CRYPTO_malloc") : NULL;
	if (!crypto_malloc)
		return 2;
	before = jemalloc_bytes();
	block = crypto_malloc(BLOCK_BYTES, __FILE__, __LINE__);
	if (jemalloc_bytes() - before < BLOCK_BYTES) {
		(void)fputs("OpenSSL does not use the program's allocator\n", stderr);
		return 3;
	}
	free(block);
	return 0;
}
