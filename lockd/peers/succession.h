/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a handshake shows that this node's cluster has been replaced by a recovery or a restore (ADR 51).
 *
 * Only the reply to a connection that this node has dialled counts. A copy of the cluster therefore cannot stop the
 * original by connecting to it, and TLS has authenticated the sender for the member's host. */
#ifndef LOCKD_PEERS_SUCCESSION_H
#define LOCKD_PEERS_SUCCESSION_H

#include "lockd/peers/link.h"

/* The reason that a superseded node gives to peers, clients and health checks. */
#define SUCCESSION_REFUSAL                                                                                             \
	"the node has stopped serving, because a recovery or restore has replaced its cluster: see SUPERSEDED "        \
	"CLUSTER in lockd(8)"

/* `reply` has come from node `dialled` at `address`. `members` is this node's latest configuration. Returns the
 * recorded address of the member at which the successor was found, or NULL if the reply is no reason to stop. */
const char *succession_find(const struct hello *own, const struct node_member *members, size_t n_members,
			    uint32_t dialled, const char *address, const struct hello *reply);

/* Identifies the successor that succession_find() has found at `address`. Returns false if `reply` is only a peer's
 * report of a stop that the operator has undone on this node. A successor that answers itself is always a reason to
 * stop, because it grants locks. */
bool succession_identify(const struct successors *undone, const struct hello *reply, const char *address,
			 struct successor *ret);

/* Makes the node refuse handshakes, and name this successor in its refusals. */
void succession_announce(struct peers *peers, const struct successor *successor);

/* A handshake has succeeded. Adopts the peer's undone stops, of which a node that has joined since has no record. */
void succession_on_handshake(struct peers *peers, const struct hello *hello);

/* The peer has refused the handshake on a link that this node has dialled. May set peers->superseded. */
void succession_on_refusal(struct peers *peers, const struct link *link, const struct hello *reply);

#endif
