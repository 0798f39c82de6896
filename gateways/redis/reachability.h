/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the gateway can reach the cluster, from the reads of its clients or else from reads of its own. */
#ifndef GATEWAYS_REDIS_REACHABILITY_H
#define GATEWAYS_REDIS_REACHABILITY_H

#include "gateways/redis/commands/command.h"

#include <lockd/status.h>

bool status_is_unanswered(enum lockd_status status);
/* Takes the result of any read. */
void reachability_note(struct gateway *gateway, const struct user *user, enum lockd_status status);
/* Starts a read if the cluster has not answered one recently. Call it periodically. */
void reachability_probe(struct gateway *gateway);

#endif
