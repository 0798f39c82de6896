/* SPDX-License-Identifier: Apache-2.0 */
/* An administrator who adds groups, sets the replication factor and moves the locks' slots back and forth, using the
 * normal client protocol. This module also tells the nemesis when a leader is in the middle of a move step. */
#ifndef TESTS_SIM_SHARD_ADMIN_H
#define TESTS_SIM_SHARD_ADMIN_H

#include "tests/sim/clients/caller.h"

struct mover {
	struct caller caller;
	sim_usec next;
};

void mover_start(struct sim *sim, struct prng prng);
void mover_answered(struct sim *sim, const Client__Reply *reply);
/* Call when the node writes `save` to its disk, with the save's group as the current group. */
void mover_see_save(struct sim *sim, uint32_t node, const struct node_save *save);

#endif
