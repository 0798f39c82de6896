/* SPDX-License-Identifier: Apache-2.0 */
/* Sends Raft messages and pings through a third node, on the routes that members/route.h chooses.
 *
 * They travel in a peer message of group 0. A relay forwards a message only over a direct link, so no message can loop.
 * It adds the identity that the origin presented in its handshake, and the target checks that identity as it would
 * check a handshake. To Raft, a relayed message is merely a delayed one. */
#ifndef LOCKD_NODE_LOG_RELAY_H
#define LOCKD_NODE_LOG_RELAY_H

#include "api/peer.pb-c.h"
#include "lockd/node/node.h"

/* Sends a packed Raft message to the target through the relay `via`. The bytes are copied. */
void relay_send(struct node *node, uint32_t target, uint32_t via, struct node_bytes message);
/* Handles a frame with a `relay` field. Returns true if it delivers a Raft message to this node. *ret is then the
 * frame as if it had arrived directly, and is valid during this turn. */
bool relay_recv(struct node *node, const struct node_event *from, const Peer__Message *in, struct node_event *ret);
/* Sends the pings that are due. */
void relay_advance(struct node *node);

#endif
