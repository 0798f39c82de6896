/* SPDX-License-Identifier: Apache-2.0 */
/* Checks groups that are replicated on only some of the voters. The other checkers treat a standby replica as a lagging
 * learner. This one checks each group's voters and each standby replica's state after the faults have ended. */
#ifndef TESTS_SIM_CHECKER_REPLICATION_FACTOR_H
#define TESTS_SIM_CHECKER_REPLICATION_FACTOR_H

#include "lockd/node/node.h"

struct sim;

/* Returns the configuration that a group other than group 1 must reach. Group 1 must be the current group. */
struct raft_configuration checker_copies_place(const struct sim *sim, uint32_t group);

/* The remaining functions apply to the current group (groups.h). */

/* Call when the model applies a configuration entry. */
void checker_copies_note(struct sim *sim, const struct node_entry *entry);
/* Whether the node is a standby replica in the committed configuration. */
bool checker_copies_stands_by(struct sim *sim, uint32_t node);
/* Returns a description of what the standby replica is missing, or NULL. */
const char *checker_copies_look(struct sim *sim, uint32_t node);

#endif
