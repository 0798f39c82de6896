/* SPDX-License-Identifier: Apache-2.0 */
/* Loads a gateway's certificate files and the users' certificates. */
#ifndef GATEWAYS_BASE_TLS_FILES_H
#define GATEWAYS_BASE_TLS_FILES_H

#include <gnutls/gnutls.h>
#include <stdbool.h>
#include <stddef.h>

#define TLS_PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"

/* The paths and their number, for struct file_watch. */
#define TLS_SERVER_FILES(options)                                                                                      \
	(const char *[]){(options)->server_cert, (options)->server_key, (options)->server_ca}, 3

struct options;

/* PEM text. A member is NULL if its option was not given. */
struct tls_files {
	char *cert, *key, *ca;
	gnutls_certificate_credentials_t credentials; /* of `cert` and `key` */
};

/* Returns 0, or an exit status after printing an error. Call tls_files_free() in both cases. */
int tls_files_read(const struct options *options, struct tls_files *ret);
void tls_files_free(struct tls_files *files);
/* Updates tls_status.h after the server certificate was put into use, or was rejected. */
void tls_files_note_loaded(const struct options *options, bool loaded);
/* Returns false after printing an error if clients that accept the `old` certificate would reject the `new` one,
 * because it is not valid at this time or has none of the old one's host names. */
bool tls_files_may_replace(const struct tls_files *old, const struct tls_files *new, const char *path);

/* The server's certificate. A connection keeps a reference, so a reload does not affect it. */
struct credentials {
	struct tls_files files;
	unsigned refs;
};

/* Returns 0, or an exit status after printing an error. *ret is NULL if the options ask for no TLS. */
int credentials_load(const struct options *options, struct credentials **ret);
/* NULL is ignored. */
void credentials_unref(struct credentials *credentials);

enum { DIGEST_BYTES = 32 };

/* The SHA-256 digests of a certificate and of its public key. */
struct certificate {
	unsigned char digest[DIGEST_BYTES], key[DIGEST_BYTES];
	bool is_parsed;
};

/* Reads the first certificate of a PEM file. Returns 0, or an exit status after printing an error. */
int certificate_read(const char *path, struct certificate *ret);
struct certificate certificate_of(const gnutls_datum_t *der);

#endif
