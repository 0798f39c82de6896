/* SPDX-License-Identifier: Apache-2.0 */
/* The delay before a displaced voter gets its place back, which doubles with each of its swaps (ADR 52). Only a calm
 * run is checked, because the checker must know when the voter returned and which members saw its swaps. */
#ifndef TESTS_SIM_CHECKER_SWAP_BACK_H
#define TESTS_SIM_CHECKER_SWAP_BACK_H

#include "tests/sim/plan.h"

struct sim;

/* By node ID. */
struct checker_swap_back {
	struct checker_displaced {
		sim_usec returns_at;              /* the end of the fault that caused its latest swap */
		sim_usec replaced_at;             /* that swap */
		uint32_t seen[SIM_NODES_MAX + 1]; /* how many of its swaps each member remembers, at least */
	} nodes[SIM_NODES_MAX + 1];
};

/* The nodes of the set may restart or miss configurations. */
void checker_swap_back_lose(struct sim *sim, uint32_t nodes);
/* A swap has been committed during the latest fault of faults/dead_voters.h. */
void checker_swap_back_replaced(struct sim *sim, uint32_t node);
/* One of the set `proposers` has given the node its place back. */
void checker_swap_back_restored(struct sim *sim, uint32_t node, uint32_t proposers);

#endif
