/* SPDX-License-Identifier: Apache-2.0 */
/* P12. When the faults end, only a majority of the intact voters of each group is healed. The other nodes stay cut off,
 * in one direction or both, or stopped. A client must then open a session and acquire a lock in every group. */
#ifndef TESTS_SIM_MAJORITY_H
#define TESTS_SIM_MAJORITY_H

#include "tests/sim/clients/caller.h"

struct majority {
	struct caller caller;
	uint32_t minority; /* the set of nodes that are not healed yet */
	uint32_t group;    /* that must grant a lock next */
	sim_usec asks_from;
	uint64_t nonce, session, sequence;
	bool granted;
};

/* Call it at the moment at which the nemesis has healed all nodes. */
void majority_begin(struct sim *sim);
/* Returns true once every group has granted a lock, and heals the minority then. */
bool majority_has_served(struct sim *sim);
void majority_answered(struct sim *sim, const Client__Reply *reply);

#endif
