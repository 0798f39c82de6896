/* SPDX-License-Identifier: Apache-2.0 */
/* Frames of clients: greeting, decoding, validation, admission. A frame that breaks the protocol closes the connection;
 * a request with a field out of range is answered INVALID; one beyond a bound BUSY, before it has had any effect. */
#ifndef LOCKD_NODE_REQUEST_H
#define LOCKD_NODE_REQUEST_H

#include "lockd/node/node.h"

struct replica;

void request_recv(struct node *node, const struct node_event *event);
/* Handles postponed commands in their order, as many as turn_take_command() allows. */
void request_resume(struct replica *replica);

#endif
