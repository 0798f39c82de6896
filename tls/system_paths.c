/* SPDX-License-Identifier: Apache-2.0 */
#include "system_paths.h"

#include <stdlib.h>
#include <unistd.h>

const char *system_ca_file(void) {
	static const char *const usual[] = {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
					    "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem", NULL};
	const char *named = secure_getenv("SSL_CERT_FILE"), *const *path = usual;

	while (*path && access(*path, R_OK) < 0)
		path++;
	return named && *named ? named : *path;
}

const char *system_ca_directory(void) {
	const char *named = secure_getenv("SSL_CERT_DIR");

	return named && *named ? named : "/etc/ssl/certs";
}
