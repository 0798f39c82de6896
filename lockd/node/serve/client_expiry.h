/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the connected clients whose certificates expire first. */
#ifndef LOCKD_NODE_SERVE_CLIENT_EXPIRY_H
#define LOCKD_NODE_SERVE_CLIENT_EXPIRY_H

#include "api/limits.h"

#include <stddef.h>
#include <stdint.h>

struct node;

enum { CLIENT_EXPIRY_PRINCIPALS_MAX = 8, CLIENT_EXPIRY_ADDRESS_BYTES_MAX = 128 };

/* Times are in seconds since the Unix epoch. */
struct client_expiry {
	uint32_t expiring_connections; /* have reached their warning time */
	size_t n, n_expiring;          /* the first n_expiring of the n entries have reached it */
	struct client_expiry_entry {
		int64_t end, warning;
		char principal[LIMIT_PRINCIPAL_BYTES_MAX + 1];
		char address[CLIENT_EXPIRY_ADDRESS_BYTES_MAX];
	} first[CLIENT_EXPIRY_PRINCIPALS_MAX]; /* both parts sorted by expiry, with each principal once */
};

/* Covers the TLS connections that end at this node, including those that it proxies. Visits every client. */
void client_expiry_collect(const struct node *node, int64_t now, struct client_expiry *ret);

#endif
