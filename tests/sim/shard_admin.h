/* SPDX-License-Identifier: Apache-2.0 */
/* Who adds groups, sets their copies and sends the slots of the locks back and forth, through the same wire as everybody; and shows the nemesis the leaders that are in the middle of a step. */
#ifndef TESTS_SIM_SHARD_ADMIN_H
#define TESTS_SIM_SHARD_ADMIN_H

#include "tests/sim/caller.h"

struct mover {
	struct caller caller;
	sim_usec next;
};

void mover_start(struct sim *sim, struct prng prng);
void mover_answered(struct sim *sim, const Client__Reply *reply);
/* The node writes that to its disk, in the group that the world has turned to. */
void mover_see_save(struct sim *sim, uint32_t node, const struct node_save *save);

#endif
