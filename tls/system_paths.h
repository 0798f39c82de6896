/* SPDX-License-Identifier: Apache-2.0 */
/* Where the operating system keeps its CAs. A library's own defaults are those of the system that built it. */
#ifndef TLS_SYSTEM_PATHS_H
#define TLS_SYSTEM_PATHS_H

#include <stdlib.h>
#include <unistd.h>

/* Returns NULL if there is no bundle. */
static inline const char *system_ca_file(void) {
	static const char *const usual[] = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
					    "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem", NULL};
	const char *named = secure_getenv("SSL_CERT_FILE"), *const *path = usual;

	while (*path && access(*path, R_OK) < 0)
		path++;
	return named && *named ? named : *path;
}

static inline const char *system_ca_directory(void) {
	const char *named = secure_getenv("SSL_CERT_DIR");

	return named && *named ? named : "/etc/ssl/certs";
}

#endif
