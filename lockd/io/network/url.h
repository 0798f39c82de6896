/* SPDX-License-Identifier: Apache-2.0 */
/* Parses "host:port" addresses, and formats numeric addresses as the URLs that nng 1.5.2 accepts. */
#ifndef LOCKD_IO_NETWORK_URL_H
#define LOCKD_IO_NETWORK_URL_H

#include "common/discovery/lookup.h"

#include <nng/nng.h>

enum {
	URL_PORT_BYTES_MAX = sizeof "65535",
	URL_BYTES_MAX = 128, /* the longest is the path of a Unix socket, with up to 107 bytes */
};

/* An IPv6 address must be in brackets, which are omitted from `host`. Returns false if the address is malformed or too
 * long. */
bool url_split(const char *address, char host[LOOKUP_HOST_BYTES_MAX], char port[URL_PORT_BYTES_MAX]);

/* Returns false if nng cannot use this address with the machine's current interfaces. */
bool url_write(const struct lookup_address *address, const char *port, char ret[URL_BYTES_MAX]);

/* Writes the URL of a Unix socket. */
void url_write_path(const char *path, char ret[URL_BYTES_MAX]);

/* Writes "address:port" for messages, or "unknown" if the address is not an IP address. */
void url_describe(const nng_sockaddr *address, char ret[URL_BYTES_MAX]);

#endif
