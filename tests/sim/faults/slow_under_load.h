/* SPDX-License-Identifier: Apache-2.0 */
/* The disks of one, two or all voters are slow, or stall, only while their node leads a group.
 *
 * A calm run has no other faults, so it also checks both sides of ADR 41 during the fault: such a node must hand over,
 * and the number of handovers may grow only with the logarithm of the time. */
#ifndef TESTS_SIM_SLOW_UNDER_LOAD_H
#define TESTS_SIM_SLOW_UNDER_LOAD_H

#include "tests/sim/plan.h"

struct node_effects;
struct sim;

struct slow_under_load {
	struct prng prng;
	uint32_t nodes; /* the set with such a disk (util/node_set.h) */
	sim_usec write_time, began;
	sim_usec leads_since[SIM_NODES_MAX + 1]; /* by node ID; 0: it leads no group */
	uint32_t handovers[SIM_NODES_MAX + 1];   /* how often it has given up its last group */
	uint32_t fenced;                         /* how often a leader has stepped down without a cluster lease */
};

/* Does nothing unless plan.slow_under_load is set. */
void slow_under_load_start(struct sim *sim);
/* Begins the fault at once, for a scenario. */
void slow_under_load_begin(struct sim *sim, uint32_t nodes, sim_usec write_time);
/* A node has run one step. */
void slow_under_load_see_step(struct sim *sim, const struct node_effects *effects);

#endif
