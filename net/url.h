/* SPDX-License-Identifier: Apache-2.0 */
/* Parses "host:port" addresses, and formats numeric addresses as the URLs that nng 1.5.2 accepts. */
#ifndef NET_URL_H
#define NET_URL_H

#include "net/lookup.h"

#include <nng/nng.h>

enum {
	URL_PORT_BYTES_MAX = sizeof "65535",
	URL_BYTES_MAX = 128, /* the longest is the path of a Unix socket, with up to 107 bytes */
};

/* An IPv6 address stands in brackets, which are left out in `host`. false: malformed, or too long. */
bool url_split(const char *address, char host[LOOKUP_HOST_BYTES_MAX], char port[URL_PORT_BYTES_MAX]);

/* false: nng cannot use this address on this machine, as its interfaces are at the moment. */
bool url_write(const struct lookup_address *address, const char *port, char ret[URL_BYTES_MAX]);

/* Of a Unix socket. */
void url_write_path(const char *path, char ret[URL_BYTES_MAX]);

/* "number:port", for people; "unknown" for what is no such address. */
void url_describe(const nng_sockaddr *address, char ret[URL_BYTES_MAX]);

#endif
