/* SPDX-License-Identifier: Apache-2.0 */
/* A client and its library. Its state determines what it sends: an Open while it looks up its migrated session,
 * otherwise its lock request, a keep-alive, a release or a CLOSE. Its lease may run out and be renewed later. */
#include "world.h"

static void forget_call(struct program *program) {
	program->calls = program->worth = program->answer = program->told = 0;
}

static void enter(struct program *program, unsigned phase) {
	forget_call(program);
	program->phase = phase;
	program->lease = 0;
}

/* Sends a message. The client abandons its previous message and any reply to it. */
bool program_call(struct world *world, unsigned who) {
	struct program *program = &world->programs[who];

	if (program->phase == OVER)
		return false;
	if (program->phase == IDLE) {
		program->phase = ASKS;
		program->born = program->stay = world->departed;
	}
	forget_call(program);
	program->calls = 1;
	program->worth = program->phase <= HAS ? search_for.bounds.ttl : 0;
	program->sent_have |= program->seeks && (program->phase == ASKS || program->phase == RELEASES);
	program->sent_request |= !program->seeks && program->phase == ASKS && program->stay != program->born;
	return true;
}

static void split(struct program *program, unsigned stay) {
	program->stay = stay;
	program->seeks = 1;
	program->sent_have = program->sent_request = program->stale = 0;
	if (program->phase == CLOSES ? rule(RULE_CLOSE) : rule(RULE_FORGET))
		forget_call(program);
	if (!rule(RULE_SAME_LEASE) && program->lease)
		program->lease = search_for.bounds.ttl;
}

/* The client can learn of a move from any node, including one that lags. */
bool program_hear_of_move(struct world *world, unsigned who) {
	struct program *program = &world->programs[who];

	if (program->phase == IDLE || program->phase == OVER || program->stay >= world->departed)
		return false;
	split(program, program->stay + 1);
	return true;
}

bool program_hear_answer(struct world *world, unsigned who) {
	struct program *program = &world->programs[who];

	if (!program->answer)
		return false;
	if (program->told > program->stay && rule(RULE_TELL))
		split(program, program->told);

	if (program->answer == GONE || program->answer == FINISHED) {
		if (world->truth.line[who])
			world->truth.fault = program->answer == GONE ? DISOWNED : LEFT_BEHIND;
		enter(program, OVER);
		return true;
	}
	if (program->answer == FOUND)
		program->seeks = 0;
	if (program->answer == GRANTED)
		program->phase = HAS;
	/* The reply that carries the grant extends the lease beyond all earlier replies. */
	if (program->phase == HAS && program->answer != MOVED && program->worth > program->lease)
		program->lease = program->worth;
	forget_call(program);
	return true;
}

bool program_release(struct world *world, unsigned who) {
	if (world->programs[who].phase != HAS)
		return false;
	enter(&world->programs[who], RELEASES);
	return true;
}

bool program_close(struct world *world, unsigned who) {
	struct program *program = &world->programs[who];

	if (!search_for.bounds.closes || (program->phase != ASKS && program->phase != HAS))
		return false;
	enter(program, CLOSES);
	return true;
}
