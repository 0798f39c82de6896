/* SPDX-License-Identifier: Apache-2.0 */
/* The TLS plug-in, a shared object that is loaded when a connection first needs it. Programs that do not use TLS do
 * not load OpenSSL, and programs with their own copy of OpenSSL do not conflict with it.
 *
 * The library and the plug-in may be of different versions, so members are only ever appended to this interface, and
 * `size` shows which are present. The functions correspond to those in tls/tls.h. */
#ifndef CLIENT_LIB_DRIVER_TLS_PLUGIN_H
#define CLIENT_LIB_DRIVER_TLS_PLUGIN_H

#include "tls/tls.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LOCKD__PLUGIN_FILE "liblockd-tls.so.0"
#define LOCKD__PLUGIN_SYMBOL "lockd_tls_plugin"

enum { LOCKD__PLUGIN_WHY_BYTES_MAX = 320 };

/* Allocated and freed by the plug-in. Older plug-ins may use a different malloc() than the program. */
struct lockd__plugin_buffer {
	uint8_t *bytes;
	size_t n, max;
};

struct lockd__plugin {
	size_t size;
	void (*free_buffer)(struct lockd__plugin_buffer *buffer);

	/* On failure, returns NULL and writes the reason to `why` (LOCKD__PLUGIN_WHY_BYTES_MAX bytes). */
	void *(*new_identity)(const char *ca, const char *certificate, const char *key, char *why);
	void (*free_identity)(void *identity);

	/* Returns NULL if out of memory or if the process is exiting. */
	void *(*dial)(void *identity, const char *address);
	void (*free)(void *tls);
	int (*receive)(void *tls, const void *bytes, size_t n, struct lockd__plugin_buffer *plain);
	int (*send)(void *tls, const void *plain, size_t n, struct lockd__plugin_buffer *out);
	size_t (*owed_bytes)(const void *tls);
	bool (*is_ready)(const void *tls);
	const char *(*reason)(const void *tls);

	/* Present if lockd__plugin_has_crl(). `crl` may be NULL. */
	void *(*new_identity_with_crl)(const char *ca, const char *certificate, const char *key, const char *crl,
				       char *why);
	const char *(*find_distrust)(const void *tls, const void *identity);

	/* Call it through lockd__plugin_get_failure(). */
	enum tls_failure (*get_failure)(const void *tls);

	/* Absent before 0.9. Both files may be NULL. */
	void *(*new_https_identity)(const char *ca, const char *crl, char *why);
};

static inline bool lockd__plugin_has_crl(const struct lockd__plugin *plugin) {
	return plugin->size > offsetof(struct lockd__plugin, find_distrust);
}

enum tls_failure lockd__plugin_get_failure(const struct lockd__plugin *plugin, const void *tls);

/* Loads the plug-in, which is never unloaded. On failure, returns NULL and writes the reason to `why`
 * (LOCKD__PLUGIN_WHY_BYTES_MAX bytes). */
const struct lockd__plugin *lockd__plugin_load(char *why);

#endif
