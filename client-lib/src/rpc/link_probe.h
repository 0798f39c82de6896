/* SPDX-License-Identifier: Apache-2.0 */
/* Returns to a direct connection after the repair of a link (ADR 21).
 *
 * While a node is connected through a proxy, the client regularly dials the node's own address with the spare endpoint
 * client->probe. If the same process answers there, that connection replaces the proxied one. A failed probe has no
 * effect. Both functions require the client's mutex. */
#ifndef CLIENT_LIB_RPC_LINK_PROBE_H
#define CLIENT_LIB_RPC_LINK_PROBE_H

#include "api/client.pb-c.h"

#include <stdint.h>

struct lockd_client;

/* Returns the time of the next call. */
int64_t lockd__link_probe_tick(struct lockd_client *client, int64_t now_us);

void lockd__link_probe_answered(struct lockd_client *client, const Client__HelloReply *reply);

#endif
