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

/* The durations on which the conditions of P17 depend (library/retention.h). */
struct disturbance_size {
	sim_usec outage; /* of a client's network */
	sim_usec stall;  /* of all disks */
	sim_usec sync;   /* the longest time that one takes */
	/* The operator may move leaders during these slow syncs. P17 does not cover that, but no lease may expire. */
	bool overlaps;
	/* A client cannot tell this from an outage, which it waits out in a crowd. */
	bool needs_new_connections;
	bool loses_packets; /* P17 does not cover that behind a load balancer or lockd-redis */
};

struct disturbances {
	struct prng prng;
	uint32_t kinds;                       /* one bit for each row of the table that this seed uses */
	const char *last;                     /* name of the latest disturbance; NULL: none yet */
	sim_usec until;                       /* its end */
	sim_usec stalled_from, stalled_until; /* of the latest stall of all disks */
	struct disturbance_size size;         /* of the latest disturbance */
};

/* Begins a disturbance, which must end by itself or when the faults end. Returns the time of its end, or 0 if it is not
 * possible at the moment. The current group (groups.h) is a random one. */
typedef sim_usec disturbance_function(struct sim *sim, struct prng *prng);

/* For failure reports. */
const char *disturbances_name_latest(const struct sim *sim);

/* Does nothing unless the plan has disturbances. */
void disturbances_start(struct sim *sim, struct prng prng);

#endif
