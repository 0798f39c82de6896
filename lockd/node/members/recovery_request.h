/* SPDX-License-Identifier: Apache-2.0 */
/* Operator requests for group recovery: starting a recovery, ending its waiting period, and reporting its status. This
 * module also rejects requests that need a lost group. */
#ifndef LOCKD_NODE_MEMBERS_RECOVERY_REQUEST_H
#define LOCKD_NODE_MEMBERS_RECOVERY_REQUEST_H

#include "api/client.pb-c.h"
#include "lockd/node/node.h"

struct replica;

/* The next three return LOCKD_OK, or another status with an explanation in `text`. Only the leader of group 1 can detect
 * a lost quorum. */

/* Builds the command for a Recover request, in the memory of the iteration. */
int recovery_request_prepare(struct replica *first, const Client__Recover *request, Command__Command *ret, char *text,
			     size_t n);
/* Fails if any group has lost its quorum or is being recovered. */
int recovery_request_check_groups(const struct node *node, char *text, size_t n);
/* Fails if the source or target of a slot in an AIM step is in that condition, or in its waiting period. */
int recovery_request_check_move(const struct node *node, const Command__Move *aim, char *text, size_t n);

void recovery_request_fill_status(struct node *node, Client__NodeStatus *ret);

#endif
