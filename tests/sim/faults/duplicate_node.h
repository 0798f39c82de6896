/* SPDX-License-Identifier: Apache-2.0 */
/* Copies the data directory of a running node and starts a duplicate node from the copy. The duplicate connects to the
 * peers like a restarted node. However the peers react, none may report a rolled-back data directory to the original
 * node (old_copy_tell()). The original serves, restarts, is partitioned and rejoins as if there were no duplicate. */
#ifndef TESTS_SIM_DUPLICATE_NODE_H
#define TESTS_SIM_DUPLICATE_NODE_H

#include "lockd/node/node.h"
#include "tests/sim/environment/queue.h"
#include "tests/sim/util/prng.h"

struct sim;

struct clone {
	struct prng prng;
	uint64_t copies;
	uint32_t node; /* 0: no duplicate is running */
	struct node_uuid store;
	struct node_memory memory;
	sim_usec until;
};

void clone_start(struct sim *sim, struct prng prng);

#endif
