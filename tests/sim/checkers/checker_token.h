/* SPDX-License-Identifier: Apache-2.0 */
/* P2 for resources that compare doubles, and across clusters. Simulated clients are far slower than the highest rate
 * that P2 allows, so these checks use a wall clock that advances only as fast as that rate requires. */
#ifndef TESTS_SIM_CHECKER_TOKEN_H
#define TESTS_SIM_CHECKER_TOKEN_H

#include "api/limits.h"

#include <stdint.h>

struct sim;
struct state;

struct checker_token {
	struct checker_token_slot {
		uint64_t last;   /* the greatest token, including those of cached locks */
		uint64_t grants; /* counted as in P2 */
		bool stepped;    /* it has had a grant under version 15 */
	} slots[LIMIT_SLOTS];
	uint64_t most_grants; /* of any slot */
};

/* The token floor of the bootstrap entry, or 0. */
uint64_t checker_token_first_floor(const struct sim *sim);
/* The token floor of a cluster of that epoch that starts as early as the rate allows. */
uint64_t checker_token_next_floor(const struct sim *sim, uint32_t epoch);
/* The model has issued `n` tokens, beginning with `token`. */
void checker_token_issued(struct sim *sim, uint32_t slot, uint64_t token, uint32_t n);
/* `state` owns the slot after a recovery or restore, whose input may have lacked any grant. */
void checker_token_recovered(const struct sim *sim, const struct state *state, uint32_t slot);

#endif
