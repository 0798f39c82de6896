/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the TLS mode, the TLS files and the unencrypted connections in the node's status. */
#ifndef LOCKD_NODE_SERVE_TLS_STATUS_H
#define LOCKD_NODE_SERVE_TLS_STATUS_H

#include "api/client.pb-c.h"
#include "lockd/node/serve/client_expiry.h"

struct node;

enum { COVER_ADDRESSES_MAX = 8 }; /* a sample is enough to identify the clients */

/* What the status reports about the connected clients. */
struct cover_clients {
	uint64_t valid_until; /* on the monotonic clock */
	uint32_t n_plain, n_old_ca;
	char plain[COVER_ADDRESSES_MAX][CLIENT_EXPIRY_ADDRESS_BYTES_MAX];
	struct client_expiry_entry old_ca; /* one of them; only its names are set */
	struct client_expiry expiry;
};

/* The result is valid until the next call. With many clients, the part about them is up to a second old. Expiring
 * clients are named only if `names_clients` is set. */
void cover_fill(struct node *node, bool names_clients, Client__NodeStatus *ret);

#endif
