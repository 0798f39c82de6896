/* SPDX-License-Identifier: Apache-2.0 */
/* The syntax of an endpoint, and of the client address that a node advertises. */
#ifndef CLIENT_LIB_TRANSPORT_ADDRESS_H
#define CLIENT_LIB_TRANSPORT_ADDRESS_H

#include "api/limits.h"

#include <stddef.h>

enum { LOCKD__PORT_DEFAULT = 7600, LOCKD__ADDRESS_BYTES_MAX = LIMIT_HOST_BYTES_MAX + sizeof "[]:65535" };

/* Stores "host:port", "[v6]:port", or the path of a Unix socket. Returns 0 or -EINVAL. */
int lockd__address_parse(const char *text, size_t n, char ret_address[LOCKD__ADDRESS_BYTES_MAX]);

/* Whether the text begins with a scheme. The driver parses such an address. */
bool lockd__address_is_url(const char *text);

#endif
