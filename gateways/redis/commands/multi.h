/* SPDX-License-Identifier: Apache-2.0 */
/* MULTI, EXEC and WATCH. Like a script, EXEC runs its commands as one transaction on one key. */
#ifndef GATEWAYS_REDIS_COMMANDS_MULTI_H
#define GATEWAYS_REDIS_COMMANDS_MULTI_H

#include "gateways/redis/commands/command.h"

/* Saves the call's request for EXEC. */
void multi_queue(const struct call *call, const struct command *command);
/* Call it once after the last run of each request, because EXEC needs the queue for every run. `failed` means that the
 * request was refused, or that the cluster did not answer. */
void multi_finish(struct multi *multi, const struct request *request, bool failed);
void multi_deinit(struct multi *multi);

#endif
