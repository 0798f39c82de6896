/* SPDX-License-Identifier: Apache-2.0 */
/* A node's data folder is copied while the node runs, and the copy is started beside it. The copy calls the others as a
 * node does that was started again. Whatever they make of it, nobody may tell the node itself that its disk is an old
 * copy (old_copy_tell()): it serves, is started again, is cut off and comes back as if there were no copy. */
#ifndef TESTS_SIM_DUPLICATE_NODE_H
#define TESTS_SIM_DUPLICATE_NODE_H

#include "lockd/node/node.h"
#include "tests/sim/prng.h"
#include "tests/sim/queue.h"

struct sim;

struct clone {
	struct prng prng;
	uint64_t copies;
	uint32_t node; /* 0: no copy runs */
	struct node_uuid store;
	struct node_memory memory;
	sim_usec until;
};

void clone_start(struct sim *sim, struct prng prng);

#endif
