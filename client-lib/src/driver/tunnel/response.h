/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the HTTP response to a CONNECT or to the upgrade of a tunnel, in bounded memory. */
#ifndef CLIENT_LIB_DRIVER_TUNNEL_RESPONSE_H
#define CLIENT_LIB_DRIVER_TUNNEL_RESPONSE_H

#include <stddef.h>
#include <stdint.h>

enum { LOCKD__RESPONSE_BYTES_MAX = 16 << 10 };

/* Zero it before use. */
struct lockd__response {
	bool is_complete;
	int status; /* 0: the response is not HTTP, or its headers are too long */
	size_t n, n_head;
	char text[LOCKD__RESPONSE_BYTES_MAX + 1];
};

/* Returns how many of the bytes it has taken. It discards an interim response, and then needs another call for the rest.
 * A success ends after its headers. Any other response is complete with as much of its announced body as fits. */
size_t lockd__response_take(struct lockd__response *response, const uint8_t *bytes, size_t n);
/* Whether the header begins with exactly this value. NULL matches any value. */
bool lockd__response_has_header(const struct lockd__response *response, const char *name, const char *value);
/* Whether it has the headers of an error of lockd-web, which the error pages of proxies lack. */
bool lockd__response_is_from_gateway(const struct lockd__response *response);
/* Stores the message in a JSON body, or else the status line. The text is only for display. */
void lockd__response_describe(const struct lockd__response *response, char *text, size_t n);

#endif
