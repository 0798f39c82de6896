/* SPDX-License-Identifier: Apache-2.0 */
/* Predicts the state of a key from a connection's own changes, so that an uncontended lock and unlock need no reads.
 * A prediction is used only for a change whose condition verifies it: an acquire of a free lock, or a release under
 * the lease's token and version.
 *
 * If a release that was wrongly predicted loses its reply, the gateway cannot tell the caller's lease from that of a
 * later holder, and must leave it alone. Another connection of the caller's pool may have acquired the key again, so
 * a lease is predicted only for a request that names its value, only briefly, and only until the next acquire of the
 * key through this gateway. */
#ifndef GATEWAYS_REDIS_PREDICTION_H
#define GATEWAYS_REDIS_PREDICTION_H

#include "gateways/redis/commands/transaction.h"
#include "gateways/redis/protocol/request.h"

/* A zeroed struct predicts nothing. */
struct prediction {
	bool uncontended;         /* the last acquire succeeded */
	struct own_lease *leases; /* that the connection has acquired or extended, oldest first */
};

void prediction_deinit(struct prediction *prediction);
/* Removes the key's lease, and makes room for another. */
void prediction_forget(struct prediction *prediction, const struct key *key, int64_t now_ms);
/* Ends the predictions of all connections for the key. Call it before an acquire is sent. */
void predictions_invalidate(const struct key *key);
/* Notes a successful acquire or update, after prediction_forget(). The lease lasts until `until_ms`. */
void prediction_note_lease(struct prediction *prediction, const struct key *key, uint64_t token, uint64_t ttl_version,
			   int64_t now_ms, int64_t until_ms);

/* Fills in a key that the connection should still hold. Returns false if there is no such prediction. */
bool prediction_apply_lease(const struct prediction *prediction, const struct request *request, struct key *key,
			    int64_t now_ms);
/* Whether the connection has made the last change of the key's lease. */
bool prediction_is_own(const struct prediction *prediction, const struct key *key);

#endif
