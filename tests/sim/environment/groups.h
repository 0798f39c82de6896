/* SPDX-License-Identifier: Apache-2.0 */
/* Clusters with several groups. Each group has its own log on every disk, its own model and its own checkers, but that
 * code is written for a single group: `sim` and its disks always hold the state of the current group. Between events,
 * the current group is group 1. Code that works on another group switches to it with groups_turn_to() and switches
 * back. */
#ifndef TESTS_SIM_GROUPS_H
#define TESTS_SIM_GROUPS_H

#include "tests/sim/checkers/checker_lease.h"
#include "tests/sim/checkers/checker_raft.h"
#include "tests/sim/checkers/checker_session.h"
#include "tests/sim/reference_model/model.h"

struct sim;

/* The per-group fields of `sim`, saved here while another group is current. */
struct groups_part {
	struct model model;
	struct checker_lease checker_lease;
	struct checker_raft checker_raft;
	struct checker_session checker_session;
	uint64_t compared[SIM_NODES_MAX];
	uint64_t acknowledged;
};

/* Makes `group` the current group, and returns the previous one. */
uint32_t groups_turn_to(struct sim *sim, uint32_t group);
/* Calls `call` once for each group, with that group as the current one. */
void groups_each(struct sim *sim, void (*call)(struct sim *sim, uint32_t node), uint32_t node);

const struct model *groups_model(const struct sim *sim, uint32_t group);

/* Returns the group that owns the lock at bootstrap, when slots are assigned round-robin. */
uint32_t groups_of_lock(const struct sim *sim, uint32_t lock);
/* Returns `lock` if it is in the group, otherwise the next lock that is. Returns `lock` if the group has none. */
uint32_t groups_find_lock(const struct model_place *places, uint32_t group, uint32_t lock);

/* Checks that every voter of another group is a member of group 1. Only such a node is reachable by all others and
 * learns of later changes. */
void groups_check_voters(struct sim *sim);
/* Returns a description of what has not yet converged after the faults have ended, or NULL. */
const char *groups_look(struct sim *sim);

#endif
