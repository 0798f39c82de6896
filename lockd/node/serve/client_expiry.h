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
	uint32_t expiring_connections; /* expire before `warning_end` */
	size_t n, n_expiring;          /* the first n_expiring of the n entries expire before `warning_end` */
	struct client_expiry_entry {
		int64_t end;
		char principal[LIMIT_PRINCIPAL_BYTES_MAX + 1];
		char address[CLIENT_EXPIRY_ADDRESS_BYTES_MAX];
	} first[CLIENT_EXPIRY_PRINCIPALS_MAX]; /* sorted by expiry, with each principal's earliest one */
};

/* Covers the TLS connections that end at this node, including those that it proxies. Visits every client. */
void client_expiry_collect(const struct node *node, int64_t warning_end, struct client_expiry *ret);

#endif
