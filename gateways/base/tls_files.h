/* SPDX-License-Identifier: Apache-2.0 */
/* Loads a gateway's certificate files and the users' certificates. */
#ifndef GATEWAYS_BASE_TLS_FILES_H
#define GATEWAYS_BASE_TLS_FILES_H

#include "tls/summary.h"
#include "tls/tls.h"

#include <gnutls/gnutls.h>
#include <stddef.h>

#define TLS_PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"

/* The paths and their number, for struct file_watch. */
#define TLS_SERVER_FILES(options)                                                                                      \
	(const char *[]){(options)->server_cert, (options)->server_key, (options)->server_ca}, 3

struct options;

/* The server's certificate. A connection keeps a reference, so a reload does not affect it. */
struct credentials {
	char *cert, *key, *ca;  /* PEM text; `ca` is NULL without its option */
	struct tls_summary own; /* the first certificate in `cert` */
	gnutls_certificate_credentials_t parsed;
	unsigned refs;
};

/* Returns 0, or an exit status after printing an error. *ret is NULL if the options ask for no TLS. At a reload,
 * `current` is the certificate to replace; otherwise it is NULL. Updates tls_status.h. */
int credentials_load(const struct options *options, const struct credentials *current, struct credentials **ret);
/* NULL is ignored. */
void credentials_unref(struct credentials *credentials);

/* Reads the first certificate of a PEM file. Returns 0, or an exit status after printing an error. */
int certificate_read(const char *path, struct tls_summary *ret);

#endif
