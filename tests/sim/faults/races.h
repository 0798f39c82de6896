/* SPDX-License-Identifier: Apache-2.0 */
/* Races around one session. A reply or a commit is pending for only milliseconds, so independent random operations
 * rarely meet it. This fault chooses a holder as its target for two TTLs. Whenever a request, a log entry or a move
 * concerns the target, a few random operations on it follow at once or within the time of a commit. */
#ifndef TESTS_SIM_RACES_H
#define TESTS_SIM_RACES_H

#include "api/limits.h"
#include "lockd/node/node.h"
#include "tests/sim/plan.h"

struct sim;

struct races {
	struct prng prng;
	uint8_t nonce[LIMIT_NONCE_BYTES]; /* of the target; it stays the same in a move */
	sim_usec target_until;
	sim_usec busy_until; /* no further race begins before then */
	node_connection connections[SIM_NODES_MAX];
	uint64_t frame; /* the last one sent; nobody reads the replies */
};

/* A client sends a request. */
void races_see_request(struct sim *sim, const void *body, size_t n);
/* A node saves entries of the current group. */
void races_see_save(struct sim *sim, uint32_t node, const struct node_save *save);

#endif
