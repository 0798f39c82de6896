/* SPDX-License-Identifier: Apache-2.0 */
/* Drives a one-node cluster outside the simulated world, with its own clock and a disk that never fails. */
#ifndef TESTS_SIM_SINGLE_NODE_H
#define TESTS_SIM_SINGLE_NODE_H

#include "tests/sim/disk/disk.h"

struct single_node {
	struct node *node;
	struct raft_clocks clocks;
	raft_usec deadline;
	bool log_pending;
	uint64_t saved[SIM_GROUPS_MAX]; /* sequence number of a save to report in the next step; 0: none */
	int status;                     /* of the last reply */
};

/* The caller frees single->node. */
void single_node_start(struct single_node *single, const struct node_config *config, const struct disk *disk);
/* Requests a move and runs the node until the move has ended. Returns OK, DEADLINE, or the status of the refusal. */
int single_node_move(struct single_node *single, const char *principal, uint32_t slot, uint32_t to);

#endif
