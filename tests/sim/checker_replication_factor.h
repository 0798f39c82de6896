/* SPDX-License-Identifier: Apache-2.0 */
/* Groups on some of the voters. All other checkers take a bystander for a learner that lags; this one says which voters a group
 * has once the faults are over, and what a bystander knows by then. */
#ifndef TESTS_SIM_CHECKER_REPLICATION_FACTOR_H
#define TESTS_SIM_CHECKER_REPLICATION_FACTOR_H

#include "lockd/node/node.h"

struct sim;

/* The members that a further group must come to have. The world has turned to the first one. */
struct raft_configuration checker_copies_place(const struct sim *sim, uint32_t group);

/* The rest is about the group that the world has turned to. */

/* The model has come to a configuration. */
void checker_copies_note(struct sim *sim, const struct node_entry *entry);
/* By what is committed. */
bool checker_copies_stands_by(struct sim *sim, uint32_t node);
/* NULL, or what that bystander lacks. */
const char *checker_copies_look(struct sim *sim, uint32_t node);

#endif
