/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/scenarios/service/harness/slots_harness.h"

#include <lockd/status.h>
#include <string.h>

uint32_t slots_leader(struct world *world, uint32_t group) {
	uint32_t previous_group = groups_turn_to(world->sim, group), leader = 0;

	for (uint32_t node = 1; node <= world->sim->plan.nodes; node++) {
		const struct host *host = sim_host(world->sim, node);

		if (host_leads(host) && (!leader || host_term(host) > host_term(sim_host(world->sim, leader))))
			leader = node;
	}
	(void)groups_turn_to(world->sim, previous_group);
	return leader;
}

void slots_arrange(struct world *world, Client__Arrange__Kind kind, uint32_t group, uint32_t slot) {
	struct program *program = &world->programs[world->sim->plan.clients - 1];
	const struct program_answer *answer;

	(void)program_connect(program, world_await_leader(world, 5 * SECOND));
	answer = program_await(program, program_arrange(program, kind, group, slot), SECOND);
	world_expect(answer && answer->status == LOCKD_OK, "a successful Arrange request", "the controller replies %s",
		     answer ? lockd_status_name(answer->status) : "nothing");
	program_disconnect(program);
}

void slots_move_to_next_group(struct world *world, uint32_t lock) {
	const struct model_moves *moves = &world->sim->moves;

	slots_arrange(world, CLIENT__ARRANGE__KIND__MOVE, moves->places[lock].group % moves->groups + 1,
		      model_slot_of(lock));
}

void slots_await_stage(struct world *world, enum model_stage stage) {
	sim_usec deadline = world->sim->now + 5 * SECOND;

	while (world->sim->moves.open[0].stage != stage) {
		world_expect(world->sim->now < deadline, "progress", "the move stays at stage %u",
			     world->sim->moves.open[0].stage);
		world_step(world);
	}
}

void slots_settle(struct world *world) {
	sim_usec deadline = world->sim->now + 60 * SECOND;

	for (const char *unfinished; (unfinished = checker_move_look(world->sim)); world_run(world, 10 * MS))
		world_expect(world->sim->now < deadline, "progress", "%s", unfinished);
	world_run(world, 200 * MS);
}

void slots_open_session(struct program *program, uint32_t lock) {
	struct client *client = program->client;
	const struct program_answer *answer;

	memcpy(client->places, program->world->sim->moves.places, sizeof(client->places));
	client->group = client->places[lock].group;
	(void)program_connect(program, slots_leader(program->world, client->group));
	answer = program_settle(program, program_open(program), 5 * SECOND);
	world_expect(answer->status == LOCKD_OK, "session", "the reply to OPEN is %s",
		     lockd_status_name(answer->status));
}

void slots_follow_move(struct program *program) {
	struct client *client = program->client;
	struct client_request last = client->requests[0];
	uint64_t next_sequence = client->next_sequence;

	if (!client->guest.is)
		client->guest = (struct model_guest){true, model_slot_of(0), client->places[0].stay};
	slots_open_session(program, 0);
	last.session = client->session;
	last.stay = client->places[0].stay;
	client->requests[0] = last;
	client->next_sequence = next_sequence;
}
