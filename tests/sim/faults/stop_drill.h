/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that stopping a node that `lockctl health --can-stop` has approved never stops the service (P18).
 *
 * A drill impairs some nodes and links, asks for approval as lockctl does, stops the node, and watches all groups while
 * the impairments last. An approval says nothing about later faults, so a run with drills has no other faults. */
#ifndef TESTS_SIM_STOP_DRILL_H
#define TESTS_SIM_STOP_DRILL_H

#include "tests/sim/environment/queue.h"
#include "tests/sim/plan.h"

struct sim;

struct stop_drill {
	struct prng prng;
	uint32_t node;  /* to be stopped */
	sim_usec began; /* of the current phase */
	struct drill_group {
		raft_index configuration; /* at the time of the approval */
		raft_index goal;          /* the entry whose commit is awaited */
		sim_usec served_at;       /* when the previous goal was committed */
	} groups[SIM_GROUPS_MAX];
};

/* Does nothing unless the plan has drills. */
void stop_drill_start(struct sim *sim, struct prng prng);

#endif
