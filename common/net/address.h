/* SPDX-License-Identifier: Apache-2.0 */
/* "host:port" as text, before anybody resolves it. */
#ifndef LOCKD_IO_ADDRESS_H
#define LOCKD_IO_ADDRESS_H

#include <stdbool.h>
#include <stddef.h>

enum { ADDRESS_BYTES_MAX = 128 }; /* with the zero at the end */

/* A name or number, a colon, a port from 0 to 65535; an IPv6 address stands in brackets. Whether the name resolves is
 * found when it is used. */
bool address_is_valid(const char *text);
/* Writes the host without brackets, and returns the port within `text`. Returns NULL if the address is malformed, or
 * the host needs more than `n` bytes. */
const char *address_split(const char *text, char *host, size_t n);
/* A numeric address needs no port. */
bool address_is_loopback(const char *text);
/* Whether the host stands for all local interfaces. */
bool address_is_wildcard(const char *text);
/* Whether the address is valid and its port is not 0. */
bool address_has_port(const char *text);
/* One that others can be told: the port is not 0, the host no wildcard. */
bool address_is_dialable(const char *text);
/* Returns `text`, except that [::]:PORT becomes 0.0.0.0:PORT in `buffer` if the kernel has no IPv6. */
const char *address_to_bind(const char *text, char buffer[ADDRESS_BYTES_MAX]);

#endif
