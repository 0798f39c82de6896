/* SPDX-License-Identifier: Apache-2.0 */
/* Logs the commands that the gateway refuses or fails, because some lock libraries report any error as a held lock.
 * Each kind of error has its own rate limit for each user, so that a frequent one does not hide a rare one. */
#ifndef GATEWAYS_REDIS_ERROR_LOG_H
#define GATEWAYS_REDIS_ERROR_LOG_H

#include "gateways/redis/commands/command.h"

/* The transaction must be refused. */
void error_log_write(const struct client *client, const struct transaction *transaction);
/* Warns once that a key lasts much longer than its TTL, which can make a periodic job skip runs. */
void error_log_short_ttl(const struct key *key);

#endif
