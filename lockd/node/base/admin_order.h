/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a delayed admin request from undoing a later one (docs/adr/0092-ordering-admin-requests.md).
 *
 * Such a request has no session, so its caller first gets a sequence number from the leader. The leader refuses a number
 * from another term, and one that is lower than the last that it has admitted for the same target. A caller that still
 * waits repeats its request with a new number. One that has given up cannot. */
#ifndef LOCKD_NODE_BASE_ADMIN_ORDER_H
#define LOCKD_NODE_BASE_ADMIN_ORDER_H

#include "lockd/node/base/client.h"

struct replica;

enum { ADMIN_ORDER_BUCKETS = 256 };

struct admin_order {
	uint64_t first;  /* identifies the term and the group; every number that is issued in them is greater */
	uint64_t issued; /* the last number */
	/* The last number admitted, by the hash of the target. A collision costs a caller one more round trip. */
	uint64_t admitted[ADMIN_ORDER_BUCKETS];
};

/* Call on the leader, just before an authorized request is queued. Returns false if it has refused the request. */
bool admin_order_admit(struct replica *replica, node_connection connection, uint64_t id, const Client__Request *body);

#endif
