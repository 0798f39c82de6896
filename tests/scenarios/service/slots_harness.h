/* SPDX-License-Identifier: Apache-2.0 */
/* Verbs for worlds of several groups. The last program is the operator's. Each fails the scenario if it does not come about. */
#ifndef TESTS_SCENARIOS_SERVICE_SLOTS_HARNESS_H
#define TESTS_SCENARIOS_SERVICE_SLOTS_HARNESS_H

#include "tests/scenarios/service/world.h"

/* Of the highest term; 0: none. */
uint32_t slots_leader(struct world *world, uint32_t group);
/* Until the controller has written it down. */
void slots_arrange(struct world *world, Client__Arrange__Kind kind, uint32_t group, uint32_t slot);
/* Sends the slot of the lock to the next group, likewise. */
void slots_send_on(struct world *world, uint32_t lock);
void slots_await_stage(struct world *world, enum model_stage stage);
/* Until no move is under way or due, and all nodes know that. */
void slots_settle(struct world *world);

/* Opens a session in the group that has the lock. */
void slots_begin(struct program *program, uint32_t lock);
/* Finds its guest where lock-0 has moved; program_repeat() asks there from then on. */
void slots_follow(struct program *program);

#endif
