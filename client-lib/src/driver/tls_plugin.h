/* SPDX-License-Identifier: Apache-2.0 */
/* The TLS plug-in, a shared object that is loaded when a client first needs it. Programs that do not use TLS do
 * not load OpenSSL, and programs with their own copy of OpenSSL do not conflict with it.
 *
 * The library and the plug-in may be of different versions, so members are only ever appended to this interface, and
 * the library refuses a plug-in whose `size` is too small. The functions correspond to those in tls/tls.h. */
#ifndef CLIENT_LIB_DRIVER_TLS_PLUGIN_H
#define CLIENT_LIB_DRIVER_TLS_PLUGIN_H

#include "tls/tls.h"

#include <stddef.h>
#include <stdint.h>

#define LOCKD__PLUGIN_FILE "liblockd-tls.so.0"
#define LOCKD__PLUGIN_SYMBOL "lockd_tls_plugin"

enum { LOCKD__PLUGIN_WHY_BYTES_MAX = 320 };

/* Allocated and freed by the plug-in. */
struct lockd__plugin_buffer {
	uint8_t *bytes;
	size_t n, max;
};

struct lockd__plugin {
	size_t size;
	void (*free_buffer)(struct lockd__plugin_buffer *buffer);

	/* Only the library of 0.9.0 calls this. */
	void *(*new_identity)(const char *ca, const char *certificate, const char *key, char *why);
	void (*free_identity)(struct tls_identity *identity);

	/* Returns NULL if out of memory or if the process is exiting. */
	struct tls *(*dial)(struct tls_identity *identity, const char *address);
	void (*free)(struct tls *tls);
	int (*receive)(void *tls, const void *bytes, size_t n, struct lockd__plugin_buffer *plain);
	int (*send)(void *tls, const void *plain, size_t n, struct lockd__plugin_buffer *out);
	size_t (*owed_bytes)(const struct tls *tls);
	bool (*is_ready)(const struct tls *tls);
	const char *(*reason)(const struct tls *tls);

	/* `crl` may be NULL. On failure, returns NULL and writes the reason to `why` (LOCKD__PLUGIN_WHY_BYTES_MAX bytes). */
	void *(*new_identity_with_crl)(const char *ca, const char *certificate, const char *key, const char *crl,
				       char *why);
	const char *(*find_distrust)(const void *tls, const void *identity);
	enum tls_failure (*get_failure)(const void *tls);

	/* The same for a gateway. Both files may be NULL. */
	void *(*new_https_identity)(const char *ca, const char *crl, char *why);
	const char *renewed; /* the pointer that find_distrust() returns if only the own certificate has changed */

	void (*end_thread)(void *unused);
};

/* Loads the plug-in, which is never unloaded. On failure, returns NULL and writes the reason to `why`
 * (LOCKD__PLUGIN_WHY_BYTES_MAX bytes). */
const struct lockd__plugin *lockd__plugin_load(char *why);

#endif
