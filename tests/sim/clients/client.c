/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/clients/client.h"

#include "api/client.pb-c.h"
#include "api/frame.h"
#include "api/slot.h"
#include "tests/sim/clients/client_move.h"
#include "tests/sim/clients/client_pending_requests.h"
#include "tests/sim/clients/client_lock_options.h"
#include "tests/sim/clients/client_wire.h"
#include "tests/sim/util/memory.h"
#include "tests/sim/sim.h"

#include <assert.h>
#include <inttypes.h>
#include <lockd/status.h>
#include <stdio.h>
#include <string.h>

enum {
	ANSWER_US = 1500000, /* a node that answers no keep-alive for so long is given up */
	WAIT_FOREVER = 0xffffffff,
};

sim_usec client_deadline(const struct sim *sim, const struct client *client) {
	return client->acked_at + (sim_usec)client->ttl_ms * 1000 * 1000000 / (1000000 + sim->plan.drift_ppm_real);
}

/* ---- Requests ------------------------------------------------------------------------------------------------------
 */

static void send(struct sim *sim, struct client *client, struct client_request *request) {
	client_wire_send(sim, client, request);
	if (!sim->healed && client_chance(client, sim->plan.duplicate_request_ppm))
		client_wire_send(sim, client, request);
}

/* What was asked over another connection is asked again, and sometimes what was asked long ago. */
static void send_waiting(struct sim *sim, struct client *client) {
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		struct client_request *request = &client->requests[i];
		if (!request->kind || (request->sequence && !request->session))
			continue;
		bool impatient = sim->now - request->sent > ANSWER_US && client_chance(client, 100000);
		if (request->connection != client->connection || impatient)
			send(sim, client, request);
	}
}

/* ---- Connection ----------------------------------------------------------------------------------------------------
 */

static void disconnect(struct sim *sim, struct client *client) {
	network_hang_up(sim, client->connection, client_chance(client, 200000));
	client->connection = 0;
	client->greeted = false;
	client->observation.active = false;
}

static bool is_walled_off(const struct sim *sim, const struct client *client, uint32_t node) {
	return client->wall.until > sim->now && !(client->wall.nodes >> node & 1);
}

static bool is_inside(const struct sim *sim, const struct client *client) {
	return client->wall.until > sim->now && client->wall.inside;
}

/* A node that passes the client on to one that it cannot reach; 0: it knows of none. */
static uint32_t way_to(const struct sim *sim, const struct client *client, uint32_t node) {
	uint32_t way = sim->plan.confine_every && !client->wall.inside ? sim->plan.nodes : 0;

	while (way > 0 && (way == node || is_walled_off(sim, client, way)))
		way--;
	return way;
}

static void connect_somewhere(struct sim *sim, struct client *client) {
	uint32_t node = client->hint ? client->hint : (uint32_t)prng_range(&client->prng, 1, sim->plan.nodes);
	uint32_t way = node;
	client->hint = 0;
	if (is_walled_off(sim, client, node))
		way = way_to(sim, client, node);
	if (way == 0)
		return;
	client->connection = network_connect(sim, client->id, way);
	client->node = node;
	client->greeted = false;
	client->connected_at = sim->now;
	client->keep_sent = client->unanswered_since = 0;
	client->observation.active = false;
	if (client->connection)
		client_wire_hello(sim, client, way == node ? 0 : node);
}

void client_closed(struct sim *sim, uint32_t id, node_connection connection) {
	struct client *client = &sim->clients[id - 1];
	if (client->connection != connection)
		return;
	TRACE("c%u connection to n%u closed", id, client->node);
	client->connection = 0;
	client->greeted = false;
	client->observation.active = false;
	if (client->script)
		client->script->closed(sim, client);
}

/* ---- Session -------------------------------------------------------------------------------------------------------
 */

/* The CLOSE of a session that was given up before goes on. */
static void forget_session(struct client *client) {
	uint64_t session = client->session;

	client->session = 0;
	client->opening = client->leaving = false;
	client->attends = 0;
	memset(client->holds, 0, sizeof(client->holds));
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		struct client_request *request = &client->requests[i];
		if ((request->sequence && request->session == session) || request->kind == CLIENT_OPEN ||
		    request->kind == CLIENT_INHERIT)
			request->kind = 0;
	}
}

/* The lease has run out by the client's own clock: what the session waits for would be granted to nobody. */
static void give_up(struct sim *sim, struct client *client) {
	uint64_t session = client->session, sequence = client->next_sequence;
	struct client_request *request;

	if (client_is_guest(client) && sim->plan.gives_up && !client->leaving &&
	    sim->now >= client_deadline(sim, client))
		client_move_leave(sim, client, COMMAND__GUEST__WISH__CLOSE);
	if (!sim->plan.gives_up || !session || client_is_guest(client) || sim->now < client_deadline(sim, client))
		return;
	TRACE("c%u gives up session %" PRIx64, client->id, session);
	sim->totals.sessions_given_up++;
	forget_session(client);
	request = client_request_new(sim, client, CLIENT_CLOSE);
	if (!request)
		return;
	request->session = session;
	request->sequence = sequence;
}

static void open_session(struct sim *sim, struct client *client) {
	struct client_request *request = client_request_new(sim, client, CLIENT_OPEN);
	if (!request)
		return;
	for (size_t i = 0; i < sizeof(client->nonce); i++)
		client->nonce[i] = (uint8_t)prng_next(&client->prng);
	slot_mark_nonce(client->nonce);
	client->opening = true;
	client->ttl_ms = sim->plan.ttl_ms + (uint32_t)prng_range(&client->prng, 0, sim->plan.ttl_spread_ms);
	/* From careful to hardly in time, so that marks of silence and their renewals are common. */
	client->keep_every = (sim_usec)client->ttl_ms * prng_range(&client->prng, 160, 700);
	client->opening_since = sim->now;
	client->next_sequence = 1;
	if (sim->plan.terms)
		client_terms_make_heir(sim, client, request);
}

static void keep_alive(struct sim *sim, struct client *client) {
	if (client->keep_sent && sim->now - client->keep_sent < client->keep_every && !is_inside(sim, client))
		return;
	if (!client->unanswered_since)
		client->unanswered_since = sim->now;
	struct client_request request = {.kind = CLIENT_KEEP_ALIVE, .session = client->session, .begun = sim->now};
	client->keep_sent = sim->now;
	client_wire_send(sim, client, &request);
}

static bool is_unanswered(const struct sim *sim, const struct client *client) {
	if (!client->greeted)
		return sim->now - client->connected_at > ANSWER_US;
	if (client->opening)
		return sim->now - client->opening_since > ANSWER_US && sim->now - client->connected_at > ANSWER_US;
	return client->session && client->unanswered_since && sim->now - client->unanswered_since > ANSWER_US &&
	       sim->now - client->connected_at > ANSWER_US;
}

void client_crash(struct sim *sim, uint32_t id) {
	struct client *client = &sim->clients[id - 1];
	TRACE("c%u crashes", id);
	sim->totals.client_crashes++;
	if (client->connection)
		network_hang_up(sim, client->connection, client_chance(client, 300000));
	client->connection = 0;
	client->greeted = false;
	forget_session(client);
	memset(client->requests, 0, sizeof(client->requests));
	client->observation = (struct client_observation){0};
	client->dead_until = sim->now + prng_range(&client->prng, 10000, 3000000);
}

void client_stop(struct sim *sim, uint32_t id, sim_usec until) {
	TRACE("c%u stops until %.6f", id, (double)until / 1e6);
	sim->clients[id - 1].dead_until = until;
}

void client_wall(struct sim *sim, uint32_t id, uint32_t nodes, bool inside, sim_usec until) {
	struct client *client = &sim->clients[id - 1];
	client->wall.until = until;
	client->wall.nodes = nodes;
	client->wall.inside = inside;
	if (client->connection && is_walled_off(sim, client, client->node))
		disconnect(sim, client);
}

/* The machine that was cut off with the leader is often lost with it. */
static void leave_wall(struct sim *sim, struct client *client) {
	if (!client->wall.inside || client->wall.until > sim->now)
		return;
	client->wall.inside = false;
	if (!sim->healed && client_chance(client, 500000))
		client_stop(sim, client->id, sim->now + 2 * (sim_usec)sim->plan.ttl_ms * 1000);
}

/* ---- What it does all day ------------------------------------------------------------------------------------------
 */

static uint32_t draw_wait(struct client *client) {
	uint64_t die = prng_range(&client->prng, 0, 9);
	if (die < 4)
		return 0;
	return die < 7 ? (uint32_t)prng_range(&client->prng, 20, 2000) : (uint32_t)WAIT_FOREVER;
}

static void acquire(struct sim *sim, struct client *client) {
	uint32_t lock = client_draw_lock(sim, client);
	if (client->places[lock].group != client->group)
		return;
	if (client_has_lock(client, lock) || client_count(client, CLIENT_ACQUIRE) >= 3)
		return;
	struct client_request *request = client_request_new_in_session(sim, client, CLIENT_ACQUIRE);
	if (request) {
		request->lock = lock;
		request->wait_ms = draw_wait(client);
		if (sim->plan.terms)
			client_terms_draw(sim, client, request);
	}
}

static void begin_read(struct sim *sim, struct client *client) {
	if (client_count(client, CLIENT_SHOW) + client_count(client, CLIENT_LIST) >= 2)
		return;
	struct client_request *request = client_request_new(sim, client, client_chance(client, 700000) ? CLIENT_SHOW : CLIENT_LIST);
	if (request) {
		request->lock = client_draw_lock(sim, client);
		request->read_floor = sim->acknowledged;
	}
}

/* What it gives up on is cancelled until that has an answer: afterwards it neither holds nor waits. */
static void cancel(struct sim *sim, struct client *client) {
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		const struct client_request *target = &client->requests[i];
		if (target->kind != CLIENT_ACQUIRE || !target->wait_ms || sim->now - target->begun < 100000)
			continue;
		for (size_t j = 0; j < CLIENT_REQUESTS_MAX; j++) {
			if (client->requests[j].kind == CLIENT_CANCEL &&
			    client->requests[j].argument == target->sequence)
				return;
		}
		struct client_request *request = client_request_new_in_session(sim, client, CLIENT_CANCEL);
		if (request) {
			request->argument = target->sequence;
			request->lock = target->lock;
			request->terms.more = target->terms.more;
		}
		return;
	}
}

static bool is_over(const struct sim *sim, const struct client *client, const struct client_hold *hold) {
	if (hold->terms.take)
		return client_terms_are_over(sim, client, hold);
	return hold->release_at <= sim->now || sim->healed;
}

static void release_due(struct sim *sim, struct client *client) {
	for (size_t i = 0; i < CLIENT_HOLDS_MAX; i++) {
		struct client_hold *hold = &client->holds[i];
		if (!hold->held || !hold->believed || !is_over(sim, client, hold))
			continue;
		struct client_request *request = client_request_new_in_session(sim, client, CLIENT_RELEASE);
		if (!request)
			return;
		request->lock = hold->lock;
		request->argument = hold->terms.take ? hold->sequence : hold->token;
		request->terms = hold->terms;
		if (hold->terms.take && client_chance(client, 100000))
			request->wait_ms = (uint32_t)prng_range(&client->prng, 1, 1000);
		hold->believed = false;
	}
}

static bool holds_or_asks(const struct client *client) {
	for (size_t i = 0; i < CLIENT_HOLDS_MAX; i++) {
		if (client->holds[i].held)
			return true;
	}
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		if (client->requests[i].kind)
			return true;
	}
	return false;
}

static void close_session(struct sim *sim, struct client *client) {
	if (holds_or_asks(client))
		return;
	if (client_is_guest(client) && client_chance(client, 500000))
		client_move_leave(sim, client, COMMAND__GUEST__WISH__CLOSE);
	else if (client_request_new_in_session(sim, client, CLIENT_CLOSE))
		client->leaving = true;
}

/* Gives back a grant that it never had: refused, and what it holds stays held. */
static void release_wrongly(struct sim *sim, struct client *client) {
	for (size_t i = 0; i < CLIENT_HOLDS_MAX; i++) {
		const struct client_hold *hold = &client->holds[i];
		if (!hold->held || !hold->believed)
			continue;
		struct client_request *request = client_request_new_in_session(sim, client, CLIENT_RELEASE);
		if (request) {
			request->lock = hold->lock;
			request->argument = hold->token - 1;
		}
		return;
	}
}

static void work(struct sim *sim, struct client *client) {
	release_due(sim, client);
	if (sim->healed || client_move_is_astray(client) || client_chance(client, client_is_guest(client) ? 500000 : 2000)) {
		if (!client->leaving)
			close_session(sim, client);
		return;
	}
	if (client->leaving)
		return;
	if (client_chance(client, is_inside(sim, client) ? 800000 : sim->plan.read_ppm))
		begin_read(sim, client);
	else if (client_chance(client, 600000))
		acquire(sim, client);
	if (client_chance(client, 10000))
		release_wrongly(sim, client);
	if (client_chance(client, client_window_is_full(client) ? 1000000 : 15000))
		cancel(sim, client);
}

/* Whether the next change of the lock came with the same log entry: to resume between the two is easy to get wrong. */
static bool is_halfway(const struct model_lock *lock, size_t change) {
	return change + 1 < lock->n_changes &&
	       lock->changes[change].revision >> 16 == lock->changes[change + 1].revision >> 16;
}

/* Sometimes an observer goes on from an earlier change than the last one it saw: it has forgotten the rest. */
static void rewind_observation(const struct sim *sim, struct client *client) {
	struct client_observation *observation = &client->observation;
	const struct model_lock *lock = &sim->model.locks[observation->lock];
	uint64_t back = prng_range(&client->prng, 1, 20);
	size_t seen = lock->n_changes;

	while (seen > 0 && lock->changes[seen - 1].revision > observation->after)
		seen--;
	if (seen <= back || !client_chance(client, 400000))
		return;
	size_t from = seen - back;
	for (size_t i = 0; i < 20 && from > 0 && !is_halfway(lock, from); i++)
		from--;
	observation->after = lock->changes[from].revision;
}

/* The first half of the clients observes one lock each, through every change of leader. */
static void observe(struct sim *sim, struct client *client) {
	struct client_observation *observation = &client->observation;
	if (client->id * 2 > sim->plan.clients + 1 || client_move_is_astray(client))
		return;
	if (observation->active && observation->connection == client->connection)
		return;
	if (!observation->begun)
		observation->lock = groups_find_lock(client->places, client->group, client->id % sim->plan.locks);
	if (observation->begun)
		rewind_observation(sim, client);
	struct client_request request = {.kind = CLIENT_OBSERVE,
					 .lock = observation->lock,
					 .argument = observation->begun ? observation->after : 0,
					 .begun = sim->now,
					 .read_floor = sim->acknowledged};
	observation->active = true;
	observation->connection = client->connection;
	observation->after_gap = false;
	if (!request.argument)
		observation->begun = false;
	client_wire_send(sim, client, &request);
}

static void live(struct sim *sim, struct client *client) {
	if (!sim->healed && client_chance(client, sim->plan.client_crash_ppm)) {
		client_crash(sim, client->id);
		return;
	}
	if (!sim->healed && client_chance(client, sim->plan.client_crash_ppm / 4))
		client_stop(sim, client->id, sim->now + prng_range(&client->prng, 100000, 5000000));
	give_up(sim, client);
	if (client->connection && is_unanswered(sim, client))
		disconnect(sim, client);
	if (client_move_is_astray(client) && client_is_idle(client)) {
		disconnect(sim, client);
		client_move_go_on(client);
		return;
	}
	if (!client->connection)
		connect_somewhere(sim, client);
	if (!client->connection || !client->greeted)
		return;
	if (!client->session && !client->opening && !sim->healed && !client_is_guest(client) &&
	    !client_move_is_astray(client))
		open_session(sim, client);
	observe(sim, client);
	if (client->session) {
		client_move_send_late(sim, client);
		keep_alive(sim, client);
		work(sim, client);
		if (sim->plan.terms && client->session)
			client_terms_work(sim, client);
	}
	send_waiting(sim, client);
}

static void tick(struct sim *sim, void *item) {
	uint32_t id = *(uint32_t *)item;
	struct client *client = &sim->clients[id - 1];
	sim_usec next = prng_range(&client->prng, sim->plan.client_tick / 2, sim->plan.client_tick * 3 / 2);

	if (client_is_guest(client) && client_is_idle(client)) {
		disconnect(sim, client);
		client->gone = true;
		return;
	}
	(void)groups_turn_to(sim, client->group);
	leave_wall(sim, client);
	if (client->dead_until <= sim->now)
		live(sim, client);
	(void)groups_turn_to(sim, SIM_GROUP);
	queue_push(&sim->queue, sim->now + next, tick, memory_copy(&id, sizeof(id)));
}

void client_start(struct sim *sim, uint32_t id, struct prng prng) {
	struct client *client = &sim->clients[id - 1];
	client->id = id;
	client->prng = prng;
	queue_push(&sim->queue, sim->now + prng_range(&client->prng, 0, 500000), tick, memory_copy(&id, sizeof(id)));
}

void client_wake(struct sim *sim, uint32_t id) {
	queue_push(&sim->queue, sim->now + 1, tick, memory_copy(&id, sizeof(id)));
}

bool client_is_idle(const struct client *client) {
	return !client->session && !client->opening && !holds_or_asks(client);
}

/* ---- Answers -------------------------------------------------------------------------------------------------------
 */

const struct client_frame *client_find_frame(const struct client *client, node_connection connection, uint64_t frame) {
	if (frame % CLIENT_FRAMES_MAX >= client->frames_size)
		return NULL;
	const struct client_frame *found = &client->frames[frame % CLIENT_FRAMES_MAX];
	return found->id == frame && found->connection == connection ? found : NULL;
}

static struct client_hold *hold_of(struct client *client, uint64_t sequence) {
	for (size_t i = 0; i < CLIENT_HOLDS_MAX; i++) {
		if (client->holds[i].held && client->holds[i].sequence == sequence)
			return &client->holds[i];
	}
	return NULL;
}

static bool is_cancelling(const struct client *client, uint64_t sequence) {
	for (size_t i = 0; i < CLIENT_REQUESTS_MAX; i++) {
		if (client->requests[i].kind == CLIENT_CANCEL && client->requests[i].argument == sequence)
			return true;
	}
	return false;
}

static void granted(struct sim *sim, struct client *client, const struct client_request *request,
		    const Client__Reply *reply) {
	for (size_t i = 0; i < CLIENT_HOLDS_MAX; i++) {
		struct client_hold *hold = &client->holds[i];
		if (hold->held)
			continue;
		*hold = (struct client_hold){
			.held = true,
			.believed = !client->leaving && !is_cancelling(client, request->sequence),
			.lock = request->lock,
			.token = reply->token,
			.sequence = request->sequence,
			.release_at = sim->now + prng_exponential(&client->prng, sim->plan.hold_mean),
			.terms = request->terms,
			.recalled = client_terms_recalled(request, reply),
		};
		if (hold->believed)
			checker_lock_granted(sim, client->id, hold);
		return;
	}
	assert(false);
}

static void drop_hold(struct client *client, uint64_t sequence) {
	struct client_hold *hold = hold_of(client, sequence);
	if (hold)
		hold->held = hold->believed = false;
}

/* Tokens are unique within a lock's slot only. */
static void drop_released(struct client *client, uint32_t lock, uint64_t token) {
	for (size_t i = 0; i < CLIENT_HOLDS_MAX; i++) {
		if (client->holds[i].lock == lock && client->holds[i].token == token)
			client->holds[i].held = client->holds[i].believed = false;
	}
}

/* From here on nothing is granted to it. */
static void closed(struct sim *sim, struct client *client, const struct client_request *request) {
	checker_session_closed(sim, request->session);
	if (request->session == client->session)
		forget_session(client);
}

static void renumbered(struct client *client, uint64_t sequence, const Client__Reply *reply) {
	struct client_hold *hold = hold_of(client, sequence);
	if (hold && reply->status == LOCKD_OK)
		hold->token = reply->token;
}

/* A session whose renewal is blocked has only the rest of its lease. */
static void shorten_lease(struct client *client, const Client__Reply *reply) {
	sim_usec used = reply->barred ? (sim_usec)(client->ttl_ms - reply->ttl_ms) * 1000 : 0;

	client->acked_at -= used < client->acked_at ? used : client->acked_at;
}

static void opened(struct sim *sim, struct client *client, const struct client_frame *frame,
		   const Client__Reply *reply) {
	if (client_is_guest(client)) {
		client_move_found(sim, client, frame, reply->session->opened);
		shorten_lease(client, reply);
		return;
	}
	client->session = reply->session->opened;
	client->opening = false;
	client->acked_at = frame->request.begun;
	shorten_lease(client, reply);
	client->keep_sent = 0;
	if (frame->request.kind == CLIENT_INHERIT)
		client_terms_inherited(sim, client, reply);
}

/* The lock that a CANCEL gave back is not held from its sending on; the hold itself goes with the answer. */
static void finish(struct sim *sim, struct client *client, struct client_request *request,
		   const struct client_frame *frame, const Client__Reply *reply) {
	enum client_kind kind = request->kind;

	sim->totals.answers++;
	request->kind = 0;
	switch (kind) {
	case CLIENT_INHERIT:
	case CLIENT_OPEN:
		if (reply->status == LOCKD_OK && request->wish < COMMAND__GUEST__WISH__CLOSE)
			opened(sim, client, frame, reply);
		else
			forget_session(client);
		break;
	case CLIENT_ACQUIRE:
		if (reply->status == LOCKD_OK)
			granted(sim, client, request, reply);
		break;
	case CLIENT_RELEASE:
		if (request->terms.take)
			drop_hold(client, request->argument);
		else
			drop_released(client, request->lock, request->argument);
		break;
	case CLIENT_DOWNGRADE:
	case CLIENT_DRAW: renumbered(client, request->argument, reply); break;
	case CLIENT_CANCEL: drop_hold(client, request->argument); break;
	case CLIENT_DETACH:
	case CLIENT_CLOSE: closed(sim, client, request); break;
	default: break;
	}
}

/* NOT_DONE promises that a request has had no effect and never will. One that was sent only once is sometimes given up
 * on the strength of that. */
static void refused(struct sim *sim, struct client *client, struct client_request *request, uint32_t status) {
	request->connection = 0;
	if (lockd_status_outcome((int)status) != LOCKD_OUTCOME_NOT_DONE || request->sends > 1 ||
	    request->kind != CLIENT_ACQUIRE)
		return;
	if (sim->healed || client_chance(client, 300000)) {
		checker_lock_abandoned(sim, request->session, request->sequence);
		request->kind = 0;
	}
}

static bool is_final(uint32_t status) {
	switch (status) {
	case LOCKD_OK:
	case LOCKD_HELD:
	case LOCKD_WAIT_EXPIRED:
	case LOCKD_CANCELLED:
	case LOCKD_NOT_HOLDER:
	case LOCKD_RESTING:
	case LOCKD_DEADLOCK:
	case LOCKD_DENIED:
	case LOCKD_LIMIT:
	case LOCKD_NOT_FOUND: return true;
	default: return false;
	}
}

static void redirected(struct sim *sim, struct client *client, uint32_t leader) {
	client->hint = leader <= sim->plan.nodes && leader != client->node ? leader : 0;
	disconnect(sim, client);
}

static void answered_keep_alive(struct client *client, const struct client_frame *frame, const Client__Reply *reply) {
	if (frame->request.session != client->session || reply->n_keep_alives != 1)
		return;
	if (reply->keep_alives[0] == LOCKD_SESSION_EXPIRED)
		forget_session(client);
	else if (reply->keep_alives[0] == LOCKD_RECALLED)
		client_terms_recall_all(client);
	else if (client->acked_at < frame->sent)
		client->acked_at = frame->sent;
	client->unanswered_since = 0;
}

static struct client_request *request_of(struct client *client, const struct client_frame *frame) {
	struct client_request *request = &client->requests[frame->request.slot];
	bool same = request->kind == frame->request.kind && request->sequence == frame->request.sequence &&
		    request->session == frame->request.session && request->begun == frame->request.begun;
	return same ? request : NULL;
}

static void answered(struct sim *sim, struct client *client, const struct client_frame *frame,
		     const Client__Reply *reply) {
	struct client_request *request = request_of(client, frame);

	if (reply->status == LOCKD_NOT_LEADER) {
		if (request)
			refused(sim, client, request, reply->status);
		redirected(sim, client, reply->leader);
		return;
	}
	if (frame->request.kind == CLIENT_KEEP_ALIVE && reply->status == LOCKD_OK) {
		answered_keep_alive(client, frame, reply);
	} else if (frame->request.kind == CLIENT_OBSERVE && reply->status != LOCKD_OK) {
		if (client->observation.frame == frame->id)
			client->observation.active = false;
	} else if (frame->request.kind == CLIENT_ATTEND && reply->status != LOCKD_OK) {
		client->attends = 0;
	} else if (!request) {
		return;
	} else if (frame->request.kind == CLIENT_ORDER && reply->status == LOCKD_SESSION_EXPIRED) {
		request->kind = 0; /* the one that was to end */
	} else if (client_request_has_bad_target(request, reply->status)) {
		request->kind = 0;
	} else if (reply->status == LOCKD_SESSION_EXPIRED) {
		request->kind = 0;
		closed(sim, client, request);
	} else if (is_final(reply->status) || (reply->status == LOCKD_MOVED && client_move_is_refused(request))) {
		finish(sim, client, request, frame, reply);
	} else if (reply->status != LOCKD_QUEUED) {
		refused(sim, client, request, reply->status);
	}
}

static void greeted(struct sim *sim, struct client *client, const Client__HelloReply *reply) {
	client_move_hear(sim, client, reply);
	uint32_t leader = client_move_leader(reply, client->group);
	client->greeted = true;
	if (leader && leader != client->node && client_chance(client, 800000))
		redirected(sim, client, leader);
	else if (client_is_guest(client) && client->dead_until <= sim->now)
		send_waiting(sim, client);
}

static void received(struct sim *sim, uint32_t id, node_connection connection, uint8_t type, uint64_t frame_id,
		     const uint8_t *body, size_t n) {
	struct client *client = &sim->clients[id - 1];
	const struct client_frame *frame = client_find_frame(client, connection, frame_id);
	struct arena *arena = &sim->client_arena;

	if (client->connection != connection || arena_reset(arena, n) < 0)
		return;
	if (client->script) {
		client->script->received(sim, client, type, frame_id, body, n);
		return;
	}
	if (type != FRAME_HELLO_REPLY && frame && frame->group != client->group)
		return; /* a guest has moved on */
	if (type == FRAME_EVENT) {
		const Client__Event *event = client__event__unpack(&arena->allocator, n, body);
		assert(event);
		if (frame && frame->request.kind == CLIENT_ATTEND && frame->request.session == client->session)
			client_terms_event(client, event);
		else
			checker_lock_event(sim, id, frame_id, event);
	} else if ((frame || sim->plan.moves) && type == FRAME_HELLO_REPLY) {
		const Client__HelloReply *reply = client__hello_reply__unpack(&arena->allocator, n, body);
		assert(reply);
		greeted(sim, client, reply);
	} else if (frame && type == FRAME_REPLY) {
		const Client__Reply *reply = client__reply__unpack(&arena->allocator, n, body);
		assert(reply);
		TRACE("c%u < n%u %s id=%" PRIu64 " %s seq=%" PRIu64 " token=%" PRIu64 " revision=%" PRIx64, id,
		      client->node, client_kind_name(frame->request.kind), frame_id,
		      lockd_status_name((int)reply->status), frame->request.sequence, reply->token, reply->revision);
		checker_lock_told(sim, reply);
		answered(sim, client, frame, reply);
	}
}

void client_received(struct sim *sim, uint32_t id, node_connection connection, uint8_t type, uint64_t frame_id,
		     const uint8_t *body, size_t n) {
	uint32_t before = groups_turn_to(sim, sim->clients[id - 1].group);

	received(sim, id, connection, type, frame_id, body, n);
	(void)groups_turn_to(sim, before);
}
