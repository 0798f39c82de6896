/* SPDX-License-Identifier: Apache-2.0 */
/* What holds across groups while slots move: one group serves a slot, nothing expires that a client believes in, and a read sees what was so in some group while it was under way. */
#ifndef TESTS_SIM_CHECKER_MOVE_H
#define TESTS_SIM_CHECKER_MOVE_H

#include "lockd/state/state.h"
#include "tests/sim/model.h"

/* The tokens that a lock has had, wherever it was; 0: it was vacant. */
struct checker_move_past {
	struct {
		uint64_t token;
		sim_usec until;
	} * spells;
	size_t n, size;
	uint64_t token; /* the present one */
};

struct checker_move {
	struct checker_move_past locks[SIM_LOCKS_MAX];
};

void checker_move_deinit(struct checker_move *checker);

/* The model has applied a command. */
void checker_move_note(struct sim *sim);
/* The node has applied as much of this group as the model has. */
void checker_move_compare(const struct sim *sim, uint32_t node, const struct state *state);
/* The session is about to expire. */
void checker_move_expiry(const struct sim *sim, const struct model_session *session);
/* A linearizable read that began then is answered with that token. */
void checker_move_read(const struct sim *sim, uint32_t lock, sim_usec begun, uint64_t token);
/* NULL, or what is not yet as it should be once all faults are over. */
const char *checker_move_look(const struct sim *sim);

#endif
