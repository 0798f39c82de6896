/* SPDX-License-Identifier: Apache-2.0 */
/* The allowance for clock drift. A Redis client relies on the whole TTL of its key, so the lease gets a longer one.
 * The client also expects the key to expire on time, so the allowance is that of Redlock, unless the operator has
 * chosen more for the gateway or the cluster. It shrinks as the TTL approaches the cluster's limit. */
#ifndef GATEWAYS_REDIS_ALLOWANCE_H
#define GATEWAYS_REDIS_ALLOWANCE_H

#include <lockd/watch.h>

/* Returns the TTL of the lease for a key with this TTL, or -1 if no node has answered yet. */
int64_t allowance_add(struct lockd_client *client, unsigned percent, int64_t ttl_ms);
/* Returns the time that the holder's key has left without the allowance, or 0 if it is unknown. */
int64_t allowance_left_ms(struct lockd_client *client, unsigned percent, const struct lockd_person *holder);

#endif
