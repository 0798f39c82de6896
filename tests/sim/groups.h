/* SPDX-License-Identifier: Apache-2.0 */
/* Clusters of several groups. Each group has a log on every disk, a model and checkers of its own, and they are written as
 * if there were one: what `sim` and its disks hold is always of the group that the world has turned to, the first one
 * between two events. Whoever deals with another turns to it and back. */
#ifndef TESTS_SIM_GROUPS_H
#define TESTS_SIM_GROUPS_H

#include "tests/sim/checker_lease.h"
#include "tests/sim/checker_raft.h"
#include "tests/sim/checker_session.h"
#include "tests/sim/model.h"

struct sim;

/* What stands in `sim` itself while the world has turned to the group. */
struct groups_part {
	struct model model;
	struct checker_lease checker_lease;
	struct checker_raft checker_raft;
	struct checker_session checker_session;
	uint64_t compared[SIM_NODES_MAX];
	uint64_t acknowledged;
};

/* Returns the group to turn back to. */
uint32_t groups_turn_to(struct sim *sim, uint32_t group);
/* Calls it once for each group, having turned there. */
void groups_each(struct sim *sim, void (*call)(struct sim *sim, uint32_t node), uint32_t node);

const struct model *groups_model(const struct sim *sim, uint32_t group);

/* The group that has the lock at the founding: slots lie in the groups in turn. */
uint32_t groups_of_lock(const struct sim *sim, uint32_t lock);
/* That lock, or the next one that lies in the group, if any does. */
uint32_t groups_find_lock(const struct model_place *places, uint32_t group, uint32_t lock);

/* Whoever votes in a further group must be a member of the first: all others reach it, and it hears what comes next. */
void groups_check_voters(struct sim *sim);
/* NULL, or what is not yet as it should be once all faults are over. */
const char *groups_look(struct sim *sim);

#endif
