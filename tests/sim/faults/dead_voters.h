/* SPDX-License-Identifier: Apache-2.0 */
/* Takes voters away for long enough that spares replace them, and checks the swaps (P20).
 *
 * In every run, a swap must exchange exactly one voter and one spare. A calm run has no other faults, so the checker
 * also knows which swaps are required, which are forbidden, and when they may begin. */
#ifndef TESTS_SIM_DEAD_VOTERS_H
#define TESTS_SIM_DEAD_VOTERS_H

#include "tests/sim/environment/queue.h"
#include "tests/sim/plan.h"

struct sim;

struct dead_voters {
	struct prng prng;
	sim_usec began, until;         /* of the latest fault */
	uint32_t lost;                 /* bit i: that fault keeps node i from every majority */
	uint32_t swaps_due;            /* that it still requires */
	uint32_t replaced, substitute; /* the nodes of the latest swap; 0: none */
};

/* Does nothing unless the plan has spares that replace voters. */
void dead_voters_start(struct sim *sim);
/* Checks a newly committed configuration of group 1, before the Raft checker adopts it. */
void dead_voters_check_commit(struct sim *sim, const struct raft_configuration *members, raft_index index);

#endif
