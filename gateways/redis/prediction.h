/* SPDX-License-Identifier: Apache-2.0 */
/* Predicts the state of a key from a connection's last acquire, so that an uncontended lock and unlock need no reads.
 * A prediction is used only for a change whose condition verifies it: an acquire of a free lock, or a release under
 * the lease's token. */
#ifndef GATEWAYS_REDIS_PREDICTION_H
#define GATEWAYS_REDIS_PREDICTION_H

#include "gateways/redis/commands/transaction.h"

/* A zeroed struct predicts nothing. */
struct prediction {
	bool uncontended; /* the last acquire succeeded */
	struct buffer name, value;
	uint64_t token;
	int64_t until_ms; /* the lease of `name` lasts until then; 0: no lease */
};

void prediction_deinit(struct prediction *prediction);
/* `started_ms` is not later than the start of the acquire. */
void prediction_note_grant(struct prediction *prediction, const struct key *key, uint64_t token, int64_t started_ms);
/* Fills in an unread key. Returns the change that would verify its state, or CHANGE_NONE if there is no prediction. */
enum key_change prediction_apply(const struct prediction *prediction, struct key *key, int64_t now_ms);

#endif
