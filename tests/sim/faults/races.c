/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/faults/races.h"

#include "api/frame.h"
#include "tests/sim/reference_model/model_lease.h"
#include "tests/sim/sim.h"
#include "tests/sim/util/memory.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

enum { OPERATIONS_MAX = 5, KEEP_ALIVE_SESSIONS_MAX = 8 };

/* An operation that is due. */
struct race {
	uint32_t group, lock;
	uint64_t session;
	enum { RACE_ANY, RACE_LOOKUP, RACE_REVOCATION } kind;
};

static uint64_t draw(struct sim *sim, uint64_t min, uint64_t max) {
	return prng_range(&sim->races.prng, min, max);
}

static bool is_active(const struct sim *sim) {
	return sim->plan.race_ppm && sim->nemesis.begun && !sim->healed && !sim->unchecked && !nemesis_is_resting(sim);
}

static sim_usec commit_time(const struct plan *plan) {
	return plan->save_min + plan->save_mean + 2 * (plan->latency_min + plan->latency_mean);
}

static const struct model_grant *find_grant(const struct sim *sim, uint32_t lock, uint64_t session) {
	const struct model_lock *held = &sim->model.locks[lock];

	for (size_t i = 0; i < held->n_grants; i++)
		if (held->grants[i].session->id == session)
			return &held->grants[i];
	return NULL;
}

/* ---- Operations ---- */

/* Requests to one node share a connection, so they arrive in order. */
static void send_to_leader(struct sim *sim, uint32_t group, Client__Request request) {
	uint32_t before = groups_turn_to(sim, group), leader = nemesis_leader(sim);
	uint8_t packed[512];

	(void)groups_turn_to(sim, before);
	if (!leader)
		return;
	node_connection *id = &sim->races.connections[leader - 1];
	const struct connection *connection = network_get(sim, *id);
	if (!connection || !connection->open_at_node) {
		*id = network_connect(sim, CALLER_RACES, leader);
		caller_send_hello(sim, *id, ++sim->races.frame);
	}
	request.base.descriptor = &client__request__descriptor;
	request.group = group == SIM_GROUP ? 0 : group;
	assert(client__request__get_packed_size(&request) <= sizeof packed);
	network_client_to_node(sim, *id, FRAME_REQUEST, ++sim->races.frame, packed,
			       client__request__pack(&request, packed));
}

/* A client learns the ID of a migrated session only from its lookup, which stops the import timer. */
static bool can_be_kept_alive(const struct model_session *session) {
	return session->id_is_known && !model_is_lease(session);
}

/* Like a process with several sessions, the request names some others too. */
static void keep_alive(struct sim *sim, const struct model_session *target) {
	Client__KeepAlive body = CLIENT__KEEP_ALIVE__INIT;
	uint64_t differences[KEEP_ALIVE_SESSIONS_MAX], previous = 0;
	size_t others = 0;

	body.epoch = sim->epoch;
	body.group = sim->group;
	body.sessions = differences;
	for (size_t i = 0; i < sim->model.n_sessions; i++) {
		const struct model_session *session = sim->model.sessions[i];

		if (session != target && (!session->live || !can_be_kept_alive(session) ||
					  others + 1 == KEEP_ALIVE_SESSIONS_MAX || draw(sim, 0, 1)))
			continue;
		others += session != target;
		differences[body.n_sessions++] = session->id - previous;
		previous = session->id;
	}
	send_to_leader(sim, sim->group,
		       (Client__Request){.body_case = CLIENT__REQUEST__BODY_KEEP_ALIVE, .keep_alive = &body});
}

static bool can_be_looked_up(const struct model_session *session) {
	return session->guest.is && !model_is_lease(session);
}

/* Repeats the lookup of a migrated session. */
static void look_up(struct sim *sim, const struct race *race, struct model_session *target) {
	Command__Guest guest = COMMAND__GUEST__INIT;
	Client__Open body = CLIENT__OPEN__INIT;

	guest.slot = target->guest.slot;
	guest.stay = target->guest.stay;
	guest.wish = COMMAND__GUEST__WISH__FIND;
	body.guest = &guest;
	body.nonce = (ProtobufCBinaryData){sizeof target->nonce, target->nonce};
	body.ttl_ms = target->ttl_ms;
	send_to_leader(sim, sim->group,
		       (Client__Request){.stay = sim->model.locks[race->lock].place.stay,
					 .body_case = CLIENT__REQUEST__BODY_OPEN,
					 .open = &body});
}

/* Repeats the request of a successor whose reply was lost. Without the secret, it only finds a session by nonce. */
static void repeat_inherit(struct sim *sim, struct model_session *target) {
	Command__Inherit body = COMMAND__INHERIT__INIT;
	Command__Open open = COMMAND__OPEN__INIT;

	open.nonce = body.secret = (ProtobufCBinaryData){sizeof target->nonce, target->nonce};
	open.ttl_ms = target->ttl_ms;
	body.open = &open;
	body.from = target->id;
	send_to_leader(sim, sim->group,
		       (Client__Request){.body_case = CLIENT__REQUEST__BODY_INHERIT, .inherit = &body});
}

static void revoke(struct sim *sim, const struct race *race, Command__Order__Kind kind) {
	const struct model_grant *grant = find_grant(sim, race->lock, race->session);
	Command__Order body = COMMAND__ORDER__INIT;
	char name[16];

	if (!grant)
		return;
	body.kind = kind;
	body.name = (ProtobufCBinaryData){model_name_of(race->lock, name, sizeof name), (uint8_t *)name};
	body.token = grant->token;
	if (kind == COMMAND__ORDER__KIND__BREAK)
		library_note_rival_revocation(sim, race->lock, grant->token);
	send_to_leader(sim, sim->group,
		       (Client__Request){.stay = sim->model.locks[race->lock].place.stay,
					 .body_case = CLIENT__REQUEST__BODY_ORDER,
					 .order = &body});
}

static void move(struct sim *sim, const struct race *race) {
	Client__Arrange body = CLIENT__ARRANGE__INIT;
	uint32_t slot = model_slot_of(race->lock);

	body.group = (uint32_t)draw(sim, 1, sim->moves.groups);
	body.slots = &slot;
	body.n_slots = 1;
	send_to_leader(sim, SIM_GROUP, (Client__Request){.body_case = CLIENT__REQUEST__BODY_ARRANGE, .arrange = &body});
}

/* A holder that runs would soon release a revoked lock, and would rarely have more than one mark. */
static void stop_holder(struct sim *sim, const struct model_session *target) {
	for (uint32_t id = 1; id <= sim_parts(sim); id++) {
		const struct client *client = &sim->clients[id - 1];

		if (client->group == sim->group && client->session == target->id && client->dead_until <= sim->now)
			client_stop(sim, id, sim->now + draw(sim, 1, (sim_usec)target->ttl_ms * 1000));
	}
}

/* A slow disk keeps the next commit pending for longer. */
static void disturb_leader(struct sim *sim, bool crash) {
	uint32_t leader = nemesis_leader(sim);
	sim_usec delay = draw(sim, 1, 300000);

	if (leader && crash)
		nemesis_crash_until(sim, leader, sim->now + delay);
	else if (leader && sim_disk(sim, leader)->slow_until <= sim->now)
		disk_slow(sim, leader, delay, sim->now + delay);
}

static void operate(struct sim *sim, void *item) {
	const struct race *race = item;

	if (!is_active(sim))
		return;
	(void)groups_turn_to(sim, race->group);
	struct model_session *target = model_find(&sim->model, race->session);
	uint64_t choice = draw(sim, 0, 99);

	sim->totals.race_operations++;
	if (race->kind == RACE_REVOCATION)
		revoke(sim, race, target->barred_since ? COMMAND__ORDER__KIND__BREAK : COMMAND__ORDER__KIND__SEIZE);
	else if (race->kind == RACE_LOOKUP || (choice < 12 && can_be_looked_up(target)))
		look_up(sim, race, target);
	else if (choice < 8 && !target->guest.is)
		repeat_inherit(sim, target);
	else if (choice < 35 && can_be_kept_alive(target))
		keep_alive(sim, target);
	else if (choice < 58)
		revoke(sim, race, COMMAND__ORDER__KIND__SEIZE);
	else if (choice < 73)
		revoke(sim, race, COMMAND__ORDER__KIND__BREAK);
	else if (choice < 83 && sim->plan.moves)
		move(sim, race);
	else if (choice < 93)
		stop_holder(sim, target);
	else
		disturb_leader(sim, choice >= 98);
	(void)groups_turn_to(sim, SIM_GROUP);
}

/* ---- Occasions ---- */

/* Something is pending for a session of the current group. */
static void consider(struct sim *sim, uint64_t id) {
	struct races *races = &sim->races;
	uint32_t lock = (uint32_t)draw(sim, 0, sim->plan.locks - 1), tried = 0;
	sim_usec at = sim->now;

	while (tried < sim->plan.locks && !find_grant(sim, (lock + tried) % sim->plan.locks, id))
		tried++;
	if (tried == sim->plan.locks || sim->now < races->busy_until)
		return;
	struct race race = {.group = sim->group, .lock = (lock + tried) % sim->plan.locks, .session = id};
	const struct model_session *session = model_find(&sim->model, id);

	if (sim->now >= races->target_until) {
		memcpy(races->nonce, session->nonce, sizeof races->nonce);
		races->target_until = sim->now + 2 * (sim_usec)session->ttl_ms * 1000;
	}
	if (memcmp(races->nonce, session->nonce, sizeof races->nonce) != 0 ||
	    !prng_chance(&races->prng, sim->plan.race_ppm))
		return;
	TRACE("race around session %" PRIx64 " of group %u and lock-%u", id, race.group, race.lock);
	/* A revocation begins or ends between two lookups. Chance would rarely produce that sequence. */
	bool alternates = can_be_looked_up(session) && session->marks > 0 && draw(sim, 0, 1);

	for (uint64_t n = alternates ? 3 : draw(sim, 1, OPERATIONS_MAX); n > 0; n--) {
		if (alternates)
			race.kind = n % 2 ? RACE_LOOKUP : RACE_REVOCATION;
		at += draw(sim, 0, 1) ? draw(sim, 1, commit_time(&sim->plan)) : 0;
		queue_push(&sim->queue, at, operate, memory_copy(&race, sizeof race));
	}
	races->busy_until = at + 1;
}

static void consider_holders(struct sim *sim, uint32_t locks) {
	for (uint32_t lock = 0; lock < sim->plan.locks; lock++)
		for (size_t i = 0; locks >> lock & 1 && i < sim->model.locks[lock].n_grants; i++)
			consider(sim, sim->model.locks[lock].grants[i].session->id);
}

static uint32_t lock_named(ProtobufCBinaryData name) {
	return name.len > 0 ? 1U << model_lock_of(name.data, name.len) : 0;
}

void races_see_request(struct sim *sim, const void *body, size_t n) {
	Client__Request *request = is_active(sim) ? client__request__unpack(NULL, n, body) : NULL;

	if (!request)
		return;
	uint32_t group =
		request->body_case == CLIENT__REQUEST__BODY_KEEP_ALIVE ? request->keep_alive->group : request->group;
	uint32_t before = groups_turn_to(sim, group ? group : SIM_GROUP);
	uint64_t id = 0;

	if (request->body_case == CLIENT__REQUEST__BODY_KEEP_ALIVE)
		for (size_t i = 0; i < request->keep_alive->n_sessions; i++)
			consider(sim, id += request->keep_alive->sessions[i]);
	else if (request->body_case == CLIENT__REQUEST__BODY_OPEN && request->open->guest)
		consider_holders(sim, model_locks_in(request->open->guest->slot));
	else if (request->body_case == CLIENT__REQUEST__BODY_LEASE)
		consider_holders(sim, lock_named(request->lease->name));
	else if (request->session)
		consider(sim, request->session->opened);
	(void)groups_turn_to(sim, before);
	client__request__free_unpacked(request, NULL);
}

static void see_expiry(struct sim *sim, uint64_t id) {
	struct model_session *session = model_find(&sim->model, id);

	consider(sim, id);
	if (session && session->linger_ms > 0 && !session->guest.is &&
	    prng_chance(&sim->races.prng, sim->plan.race_ppm))
		repeat_inherit(sim, session);
}

static void see_command(struct sim *sim, const Command__Command *command) {
	if (command->body_case == COMMAND__COMMAND__BODY_LATE)
		for (size_t i = 0; i < command->late->n_opened; i++)
			consider(sim, command->late->opened[i]);
	else if (command->body_case == COMMAND__COMMAND__BODY_EXPIRE)
		for (size_t i = 0; i < command->expire->n_opened; i++)
			see_expiry(sim, command->expire->opened[i]);
	else if (command->body_case == COMMAND__COMMAND__BODY_ORDER)
		consider_holders(sim, lock_named(command->order->name));
	else if (command->body_case == COMMAND__COMMAND__BODY_MOVE)
		consider_holders(sim, UINT32_MAX);
}

void races_see_save(struct sim *sim, uint32_t node, const struct node_save *save) {
	for (size_t i = 0; i < save->n_entries && is_active(sim) && node == nemesis_leader(sim); i++) {
		const struct node_entry *entry = &save->entries[i];
		Command__Batch *batch =
			entry->type == RAFT_ENTRY_COMMANDS ? command__batch__unpack(NULL, entry->n, entry->data) : NULL;

		for (size_t k = 0; batch && k < batch->n_commands; k++)
			see_command(sim, batch->commands[k]);
		command__batch__free_unpacked(batch, NULL);
	}
}
