/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the TLS mode, the TLS files and the unencrypted connections in the node's status. */
#ifndef LOCKD_NODE_SERVE_TLS_STATUS_H
#define LOCKD_NODE_SERVE_TLS_STATUS_H

#include "api/client.pb-c.h"

#include <stdbool.h>

struct node;

/* The result is valid for this event loop iteration and borrows the addresses of connected clients. Expiring
 * clients are named only if `names_clients` is set. */
void cover_fill(struct node *node, bool names_clients, Client__NodeStatus *ret);

#endif
