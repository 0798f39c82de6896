/* SPDX-License-Identifier: Apache-2.0 */
/* The URL of a gateway, and the proxy that HTTPS_PROXY and NO_PROXY select for it. */
#ifndef CLIENT_LIB_DRIVER_TUNNEL_URL_H
#define CLIENT_LIB_DRIVER_TUNNEL_URL_H

#include "client-lib/src/transport/connection.h"

struct lockd__url {
	char text[LOCKD__ADDRESS_BYTES_MAX];    /* as the user has given it */
	char address[LOCKD__ADDRESS_BYTES_MAX]; /* "host:port" */
	char host[LOCKD__ADDRESS_BYTES_MAX];    /* for the header Host */
	char prefix[LOCKD__ADDRESS_BYTES_MAX];  /* the path, without a slash at its end */
	bool uses_proxy;
};

struct lockd__https_proxy {
	char address[LOCKD__ADDRESS_BYTES_MAX]; /* "host:port"; empty: the variable is malformed */
	char header[1024];                      /* Proxy-Authorization with its line end, or empty */
};

/* Parses "https://HOST[:PORT][/PATH][#FRAGMENT]". Returns false if it is malformed. */
bool lockd__url_parse(const char *text, struct lockd__url *ret);
/* Parses "[http://][USER[:PASSWORD]@]HOST[:PORT][/]". */
void lockd__https_proxy_parse(const char *text, struct lockd__https_proxy *ret);
/* Whether a list in the format of NO_PROXY matches the URL. It has domains and addresses with optional ports, networks
 * in CIDR notation, or "*". */
bool lockd__url_is_listed(const struct lockd__url *url, const char *list);

#endif
