/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/clients/client_move.h"

#include "tests/sim/clients/client_pending_requests.h"
#include "tests/sim/clients/client_wire.h"
#include "tests/sim/sim.h"

#include "api/admin_operation.h"

#include <string.h>

void client_move_init(struct sim *sim, uint32_t id) {
	struct client *client = &sim->clients[id - 1];
	const struct plan *plan = &sim->plan;

	client->program = id;
	client->group = 1 + (id - 1) % plan_founded_groups(plan);
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++)
		client->places[lock].group = groups_of_lock(sim, lock);
}

static bool lies_in(uint32_t slot, uint32_t lock, const struct client_terms *terms) {
	return ((1U << lock | terms->more) & ~model_locks_in(slot)) == 0;
}

static bool is_about(uint32_t slot, const struct client *client, const struct client_request *request) {
	return request->kind && request->sequence && request->session == client->session &&
	       request->kind != CLIENT_CLOSE && request->kind != CLIENT_DETACH && request->kind != CLIENT_ENTRUST &&
	       lies_in(slot, request->lock, &request->terms);
}

/* If no request entry is free for the OPEN, the migrated session is abandoned, as if its client had crashed. */
static void ask_for(struct sim *sim, struct client *guest, Command__Guest__Wish wish) {
	struct client_request *request = client_request_new(sim, guest, CLIENT_OPEN);

	guest->session = 0;
	guest->attends = 0;
	guest->opening = true;
	guest->opening_since = sim->now;
	if (!request) {
		client_crash(sim, guest->id);
		return;
	}
	request->lock = groups_find_lock(guest->places, guest->group, 0);
	request->wish = wish;
}

void client_move_leave(struct sim *sim, struct client *client, Command__Guest__Wish wish) {
	memset(client->holds, 0, sizeof(client->holds));
	memset(client->requests, 0, sizeof(client->requests));
	client->leaving = true;
	ask_for(sim, client, wish);
}

/* Keeps only the holds and requests in the migrated session's slot, and looks the session up in the slot's new
 * group. */
static void follow(struct sim *sim, struct client *guest, struct model_place place) {
	uint32_t slot = guest->guest.slot;
	bool holds = false, detaches = false;

	guest->group = place.group;
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++)
		guest->places[lock] = model_slot_of(lock) == slot ? place : (struct model_place){0};
	for (struct client_hold *hold = guest->holds; hold < guest->holds + CLIENT_HOLDS_MAX; hold++) {
		hold->held = hold->held && lies_in(slot, hold->lock, &hold->terms);
		holds = holds || hold->held;
	}
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		struct client_request *request = &guest->requests[i];

		detaches = detaches || request->kind == CLIENT_DETACH ||
			   (request->kind == CLIENT_OPEN && request->wish == COMMAND__GUEST__WISH__DETACH);
		if (!is_about(slot, guest, request))
			request->kind = 0;
		request->session = request->connection = 0;
		request->stay = client_move_stay(guest, request);
	}
	if (guest->leaving)
		client_move_leave(sim, guest, detaches ? COMMAND__GUEST__WISH__DETACH : COMMAND__GUEST__WISH__CLOSE);
	else
		ask_for(sim, guest, holds ? COMMAND__GUEST__WISH__FIND : COMMAND__GUEST__WISH__HAVE);
}

/* Returns a copy of the client without its connection. Returns NULL if there are too many clients, in which case the
 * migrated session expires. */
static struct client *new_guest(struct sim *sim, struct client copy) {
	uint32_t at = sim->plan.clients;

	while (at < sim_parts(sim) && !sim->clients[at].gone)
		at++;
	if (at == SIM_PARTS_MAX)
		return NULL;
	sim->guests += at == sim_parts(sim);

	struct client *guest = &sim->clients[at];
	copy.id = at + 1;
	copy.frames = guest->frames;
	copy.frames_size = guest->frames_size;
	copy.next_frame = guest->next_frame;
	copy.connection = 0;
	copy.greeted = false;
	copy.observation = (struct client_observation){0};
	copy.late.kind = 0;
	*guest = copy;
	client_wake(sim, guest->id);
	return guest;
}

/* Drops the client's holds and requests in the slot. Returns whether there were any. */
static bool forget_slot(struct client *client, uint32_t slot) {
	bool had = false;

	for (struct client_hold *hold = client->holds; hold < client->holds + CLIENT_HOLDS_MAX; hold++) {
		if (!hold->held || !lies_in(slot, hold->lock, &hold->terms))
			continue;
		hold->held = false;
		had = true;
	}
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		struct client_request *request = &client->requests[i];

		if (!is_about(slot, client, request))
			continue;
		if (request->kind == CLIENT_ACQUIRE && request->sends > 0)
			client->late = *request;
		request->kind = 0;
		had = true;
	}
	if (model_slot_of(client->observation.lock) == slot)
		client->observation = (struct client_observation){0};
	return had;
}

static void split(struct sim *sim, struct client *client, uint32_t lock, struct model_place place, uint32_t leader) {
	struct client before = *client;
	struct client *guest = forget_slot(client, model_slot_of(lock)) ? new_guest(sim, before) : NULL;

	if (!guest)
		return;
	TRACE("c%u splits off c%u", client->id, guest->id);
	guest->guest = (struct model_guest){true, model_slot_of(lock), client->places[lock].stay};
	guest->prng = prng_fork(&client->prng);
	guest->hint = leader;
	follow(sim, guest, place);
}

void client_move_hear(struct sim *sim, struct client *client, const Client__HelloReply *reply) {
	client->knows_groups = client->knows_groups || reply->n_groups > 0;
	for (size_t i = 0; i < reply->n_slots; i++) {
		struct model_place place = {reply->slot_groups[i], reply->slot_stays[i]};

		for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++) {
			if (model_slot_of(lock) != reply->slots[i] || client->places[lock].group == 0 ||
			    place.stay <= client->places[lock].stay)
				continue;
			TRACE("c%u hears: lock-%u lies in g%u, stay %u", client->id, lock, place.group, place.stay);
			if (!client_is_guest(client))
				split(sim, client, lock, place, client_move_leader(reply, place.group));
			else if (!client_is_idle(client))
				follow(sim, client, place);
			client->places[lock] = place;
		}
	}
}

uint32_t client_move_leader(const Client__HelloReply *reply, uint32_t group) {
	for (size_t i = 0; i < reply->n_groups; i++) {
		if (reply->groups[i]->group == group)
			return reply->groups[i]->leader;
	}
	return group == SIM_GROUP ? reply->leader : 0;
}

void client_move_found(struct sim *sim, struct client *client, const struct client_frame *frame, uint64_t session) {
	struct client *program = &sim->clients[client->program - 1];

	sim->totals.guests_found++;
	client->session = session;
	client->opening = false;
	client->acked_at = client->keep_sent = frame->sent;
	client->unanswered_since = 0;
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++)
		client->requests[i].session = session;
	if (client->estate.session) {
		client->estate.session = session;
		program->estate = client->estate;
	}
}

bool client_move_is_astray(const struct client *client) {
	return !client_is_guest(client) &&
	       client->places[groups_find_lock(client->places, client->group, 0)].group != client->group;
}

void client_move_go_on(struct client *client) {
	client->group = client->places[prng_range(&client->prng, 0, SIM_LOCKS_MAX - 1)].group;
	client->observation = (struct client_observation){0};
	client->late.kind = 0;
}

bool client_move_may_join(const struct sim *sim, const struct client *client, uint32_t lock, uint32_t other) {
	if (sim->plan.moves && (client->knows_groups || client_is_guest(client)))
		return model_slot_of(lock) == model_slot_of(other);
	return client->places[other].group == client->group;
}

uint32_t client_move_stay(const struct client *client, const struct client_request *request) {
	uint32_t stay = client->places[request->lock].stay;

	switch (request->kind) {
	case CLIENT_ACQUIRE: return lies_in(model_slot_of(request->lock), request->lock, &request->terms) ? stay : 0;
	case CLIENT_RELEASE: return request->terms.take ? 0 : stay;
	case CLIENT_OPEN: return client_is_guest(client) ? stay : 0;
	case CLIENT_ORDER: return !admin_operation_ends_session(request->wait_ms) ? stay : 0;
	case CLIENT_SHOW:
	case CLIENT_OBSERVE: return stay;
	default: return 0;
	}
}

bool client_move_is_refused(const struct client_request *request) {
	if (request->sequence)
		return !lies_in(model_slot_of(request->lock), request->lock, &request->terms);
	return request->kind != CLIENT_OPEN;
}

void client_move_send_late(struct sim *sim, struct client *client) {
	struct client_request *late = &client->late;

	/* Wait until this group serves the slot again. Until then it refuses requests of every generation. */
	if (!late->kind || late->session != client->session ||
	    sim->model.locks[late->lock].place.group != client->group)
		return;
	sim->totals.late_copies++;
	client_wire_send(sim, client, late);
	late->kind = 0;
}
