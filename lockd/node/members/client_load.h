/* SPDX-License-Identifier: Apache-2.0 */
/* How long the clients of a node need to reconnect, and whether they have returned to a restarted member (ADR 77).
 *
 * A member that became the leader without its clients would need all their handshakes within one lease. The result
 * only delays voluntary changes of the leader, and has no effect on safety. */
#ifndef LOCKD_NODE_MEMBERS_CLIENT_LOAD_H
#define LOCKD_NODE_MEMBERS_CLIENT_LOAD_H

#include "lockd/node/node.h"

enum {
	/* The default of node_config.handshake: a TLS handshake on a 2 GHz core, and time for the node's other work. */
	CLIENT_LOAD_HANDSHAKE_US = 4000,
	/* Handshakes that take less than this in all need no special care. */
	CLIENT_LOAD_SMALL_US = 512 * 1000,
};

/* A member's connections, from its health reports. */
struct client_load {
	uint32_t clients;
	uint32_t mark;     /* `clients` at `grew_at` */
	raft_usec grew_at; /* the first report, or the latest that showed significantly more than `mark` */
};

uint32_t client_load_count(const struct node *node);

/* Returns HelloReply.spread_ms: the time for the handshakes of all clients of this node, or 0 if that is small. */
uint32_t client_load_spread_ms(const struct node *node);

/* `reported` is Health.clients, the count plus one. `is_first`: the member's reports have just begun or resumed. */
void client_load_note_report(const struct node *node, struct client_load *load, uint32_t reported, bool is_first);

/* Returns how many clients of this node the member lacks, or 0 if they are few or have stopped arriving. */
uint32_t client_load_find_missing(const struct node *node, uint32_t member);

#endif
