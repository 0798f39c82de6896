/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_move.h"

#include "lockd/state/shard/move.h"
#include "tests/sim/reference_model/model_lock.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static void compare_controller(const struct model_moves *moves, uint32_t node, const struct state *state) {
	bool same = state_get_moves(state)->number == moves->number;
	struct state_move known;
	uint32_t n = 0;

	for (; state_get_open_move(state, n, &known); n++) {
		const struct model_move *open = model_move_of_group(moves, known.from);

		same = same && open && open->number == known.number && open->slot == known.slot && open->to == known.to;
	}
	if (!same || n != model_move_count_open(moves))
		verdict_fail(VERDICT_SAFETY, "I14 controller-differs",
			     "node %u is at move %u with %u open; the model at %u with %u", node,
			     state_get_moves(state)->number, n, moves->number, model_move_count_open(moves));
}

void checker_move_compare(const struct sim *sim, uint32_t node, const struct state *state) {
	const struct model_move *open = model_move_of_group(&sim->moves, sim->group);

	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		const struct state_place *place = state_get_place(state, model_slot_of(l));
		const struct model_place *should = &sim->model.locks[l].place;
		bool serves = (place->group ? place->group : groups_of_lock(sim, l)) == sim->group;

		if (serves != (should->group == sim->group) || (serves && place->stay != should->stay))
			verdict_fail(VERDICT_SAFETY, "I14 slot-misplaced",
				     "node %u, group %u: lock-%u lies in group %u, stay %u; should be %u, stay %u",
				     node, sim->group, l, place->group, place->stay, should->group, should->stay);
	}
	if (sim->group == SIM_GROUP)
		compare_controller(&sim->moves, node, state);

	bool sends =
		open && sim->group == open->from && (open->stage == MODEL_DEPARTED || open->stage == MODEL_ARRIVED);
	uint32_t taken = open && sim->group == open->to && open->stage == MODEL_DEPARTED ? open->parcels : 0;
	if (sends ? state_count_move_chunks(state) == 0 : state_count_move_chunks(state) != taken)
		verdict_fail(VERDICT_SAFETY, "I14 parcels-differ",
			     "node %u has %u in group %u, whose move is at stage %u", node,
			     state_count_move_chunks(state), sim->group, open ? open->stage : MODEL_ENDED);
}

/* A client that has not learned of the move still relies on the lease that the source group confirmed. */
void checker_move_expiry(const struct sim *sim, const struct model_session *session) {
	for (uint32_t i = 0; i < sim_parts(sim) && session->guest.is; i++) {
		const struct client *client = &sim->clients[i];

		if (client_deadline(sim, client) <= sim->now ||
		    memcmp(client->nonce, session->nonce, sizeof(client->nonce)) != 0)
			continue;
		for (const struct client_hold *hold = client->holds; hold < client->holds + CLIENT_HOLDS_MAX; hold++) {
			const struct model_grant *grant =
				model_grant_of(&sim->model.locks[hold->lock], session, hold->sequence);
			uint32_t stay = client->guest.is ? client->guest.stay : client->places[hold->lock].stay;

			if (hold->held && hold->believed && grant && stay == session->guest.stay &&
			    !checker_lock_was_taken(sim, client, hold->sequence))
				verdict_fail(VERDICT_SAFETY, "P4 expired-while-believed",
					     "guest %" PRIx64
					     " of group %u ends, and c%u believes that it holds lock-%u",
					     session->id, sim->group, client->id, hold->lock);
		}
	}
}

const char *checker_move_look(const struct sim *sim) {
	if (model_move_count_open(&sim->moves) > 0)
		return "a move has no end";
	for (uint32_t slot = 0; slot < LIMIT_SLOTS && sim->plan.moves; slot++) {
		if (sim->moves.aims[slot])
			return "a slot that shall move does not";
	}
	return NULL;
}
