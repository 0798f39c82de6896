/* SPDX-License-Identifier: Apache-2.0 */
/* Slow disturbances. The table in disturbance.c lists their kinds.
 *
 * In a covered run (plan.covered), they are the only faults. They happen one at a time and stay within the conditions
 * of P17, so no running holder may lose a lock. In other runs, they overlap each other and all other faults, and they
 * exceed those conditions. */
#ifndef TESTS_SIM_DISTURBANCE_H
#define TESTS_SIM_DISTURBANCE_H

#include "tests/sim/environment/queue.h"
#include "tests/sim/util/prng.h"

struct sim;

struct disturbances {
	struct prng prng;
	uint32_t kinds;                       /* one bit for each row of the table that this seed uses */
	const char *last;                     /* name of the latest disturbance; NULL: none yet */
	sim_usec until;                       /* its end */
	sim_usec stalled_from, stalled_until; /* of the latest stall of all disks */
};

/* Begins a disturbance, which must end by itself or when the faults end. Returns the time of its end, or 0 if it is not
 * possible at the moment. The current group (groups.h) is a random one. */
typedef sim_usec disturbance_function(struct sim *sim, struct prng *prng);

/* Does nothing unless the plan has disturbances. */
void disturbances_start(struct sim *sim, struct prng prng);

#endif
