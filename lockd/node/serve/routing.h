/* SPDX-License-Identifier: Apache-2.0 */
/* Routes a request to the group of its session, or else to the group that it names. Each lock belongs to one group. Any
 * other group refuses requests for it, because otherwise two sessions could hold it. */
#ifndef LOCKD_NODE_SERVE_ROUTING_H
#define LOCKD_NODE_SERVE_ROUTING_H

#include "lockd/node/base/client.h"
#include "lockd/node/serve/field.h"

/* Returns OK and sets *ret, or returns an error status and describes it in *ret_fault. */
int destination_find(const struct node *node, const Client__Request *request, struct replica **ret,
		     struct field_fault *ret_fault);

/* Checks that the group owns the slots of the request. Returns OK, MOVED or BUSY. *ret_stay receives the slot
 * generation for the command. */
int destination_check(const struct replica *replica, const Client__Request *request, uint32_t *ret_stay);

#endif
