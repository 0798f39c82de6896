/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the HTTPS server's certificate files and the users' certificates. */
#ifndef WEB_HTTP_HTTPS_FILES_H
#define WEB_HTTP_HTTPS_FILES_H

#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <stdbool.h>
#include <stddef.h>

struct options;

/* PEM text for libmicrohttpd. A member is NULL if its option was not given. */
struct https {
	char *cert, *key, *ca;
};

/* Returns 0, or an exit status after printing an error. Call https_free() in both cases. */
int https_read(const struct options *options, struct https *ret);
void https_free(struct https *https);
/* Returns false after printing an error if clients that accept the `old` certificate would reject the `new` one,
 * because it is not valid at this time or has none of the old one's host names. */
bool https_may_replace(const struct https *old, const struct https *new, const char *path);

/* A DER-encoded certificate. */
struct certificate {
	unsigned char *bytes; /* NULL: none */
	size_t n;
};

/* Reads the first certificate of a PEM file. Returns 0, or an exit status after printing an error. */
int certificate_read(const char *path, struct certificate *ret);
void certificate_free(struct certificate *certificate);
bool certificate_equals(const struct certificate *certificate, const gnutls_datum_t *der);

/* Returns the chain that the client has presented, beginning with its own certificate, or NULL if there is none. */
const gnutls_datum_t *https_client_chain(struct MHD_Connection *connection, unsigned *ret_n);

#endif
