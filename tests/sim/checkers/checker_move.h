/* SPDX-License-Identifier: Apache-2.0 */
/* Checks invariants across groups while slots move: exactly one group serves each slot, and no session expires while
 * its client believes that it holds a lock. */
#ifndef TESTS_SIM_CHECKER_MOVE_H
#define TESTS_SIM_CHECKER_MOVE_H

#include "lockd/state/state.h"
#include "tests/sim/reference_model/model.h"

/* Compares a node's slot map and move state with the model. Both must have applied the same entries of the current
 * group. */
void checker_move_compare(const struct sim *sim, uint32_t node, const struct state *state);
/* Call just before the session expires. */
void checker_move_expiry(const struct sim *sim, const struct model_session *session);
/* Returns a description of what has not yet converged after the faults have ended, or NULL. */
const char *checker_move_look(const struct sim *sim);

#endif
