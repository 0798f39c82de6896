/* SPDX-License-Identifier: Apache-2.0 */
/* Returns to a direct connection after the repair of a link (ADR 21).
 *
 * While a node is connected through a proxy, the client regularly dials the node's own address. If the same process
 * answers there, that connection replaces the proxied one. A link on which a connection has gone silent may pass only
 * handshakes, or lose many packets, so a probe must first get several prompt answers on it. A failed probe has no
 * effect. All functions require the client's mutex. */
#ifndef CLIENT_LIB_RPC_LINK_PROBE_H
#define CLIENT_LIB_RPC_LINK_PROBE_H

#include "api/client.pb-c.h"

#include <stdint.h>

struct lockd_client;

struct lockd__link_probe {
	struct lockd__connection *connection; /* NULL: none is in progress */
	unsigned questions;                   /* status requests that it has sent */
};

/* Returns the time of the next call. */
int64_t lockd__link_probe_tick(struct lockd_client *client, int64_t now_us);

void lockd__link_probe_answered(struct lockd_client *client, const Client__HelloReply *reply);

/* The probe has received the reply to a status request. */
void lockd__link_probe_replied(struct lockd_client *client);

#endif
