/* SPDX-License-Identifier: Apache-2.0 */
/* Checks invariants across groups while slots move: exactly one group serves each slot, no session expires while its
 * client believes that it holds a lock, and a read returns a state that the lock had, in any group, during the read. */
#ifndef TESTS_SIM_CHECKER_MOVE_H
#define TESTS_SIM_CHECKER_MOVE_H

#include "lockd/state/state.h"
#include "tests/sim/reference_model/model.h"

/* The history of a lock's fencing token, across all groups. Token 0 means that the lock was free. */
struct checker_move_past {
	struct {
		uint64_t token;
		sim_usec until;
	} * spells;
	size_t n, size;
	uint64_t token; /* the current token */
};

struct checker_move {
	struct checker_move_past locks[SIM_LOCKS_MAX];
};

void checker_move_deinit(struct checker_move *checker);

/* Call after the model has applied a command. Records token changes. */
void checker_move_note(struct sim *sim);
/* Compares a node's slot map and move state with the model. Both must have applied the same entries of the current
 * group. */
void checker_move_compare(const struct sim *sim, uint32_t node, const struct state *state);
/* Call just before the session expires. */
void checker_move_expiry(const struct sim *sim, const struct model_session *session);
/* Checks the token returned by a linearizable read that started at `begun`. */
void checker_move_read(const struct sim *sim, uint32_t lock, sim_usec begun, uint64_t token);
/* Returns a description of what has not yet converged after the faults have ended, or NULL. */
const char *checker_move_look(const struct sim *sim);

#endif
