/* SPDX-License-Identifier: Apache-2.0 */
/* Scenario steps for clusters with several Raft groups. The last client (`struct program`) acts as the operator. A step
 * that does not succeed fails the scenario. */
#ifndef TESTS_SCENARIOS_SERVICE_SLOTS_HARNESS_H
#define TESTS_SCENARIOS_SERVICE_SLOTS_HARNESS_H

#include "tests/scenarios/service/harness/world.h"

/* Returns the group's leader with the highest term, or 0 if the group has no leader. */
uint32_t slots_leader(struct world *world, uint32_t group);
/* Sends an Arrange request and waits until the controller has recorded it. */
void slots_arrange(struct world *world, Client__Arrange__Kind kind, uint32_t group, uint32_t slot);
/* Requests a move of the lock's slot to the next group, and waits until the controller has recorded the request. */
void slots_move_to_next_group(struct world *world, uint32_t lock);
void slots_await_stage(struct world *world, enum model_stage stage);
/* Runs the simulation until no move is in progress or pending, and all nodes have learned this. */
void slots_settle(struct world *world);

/* Opens a session in the group that owns the lock. */
void slots_open_session(struct program *program, uint32_t lock);
/* Finds the client's migrated session in the group that lock-0 has moved to. program_repeat() then uses that group. */
void slots_follow_move(struct program *program);

#endif
