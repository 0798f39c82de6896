/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/checkers/checker_lock.h"

#include "api/frame.h"
#include "lockd/state/machine.h"
#include "tests/invariants/invariants.h"
#include "tests/sim/checkers/checker_replication_factor.h"
#include "tests/sim/clients/client_lock_options.h"
#include "tests/sim/clients/client_move.h"
#include "tests/sim/reference_model/model_lease.h"
#include "tests/sim/reference_model/model_rule.h"
#include "tests/sim/checkers/checker_rules.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <lockd/status.h>
#include <stdlib.h>
#include <string.h>

/* ---- The node's tables and the model's -----------------------------------------------------------------------------
 */

static void compare_waiters(uint32_t node, const struct state *state, uint32_t at, const struct model_lock *lock) {
	char name[16] = {0}; /* for messages: a name does not end itself */
	size_t n = model_name_of(at, name, sizeof(name)), count = 0;
	struct state_seat seat = {0};

	for (; state_next_waiter(state, name, n, seat.enqueued, &seat); count++) {
		if (count >= lock->n_queue || lock->queue[count].session->id != seat.session ||
		    lock->queue[count].sequence != seat.sequence || lock->queue[count].enqueued != seat.enqueued)
			verdict_fail(VERDICT_SAFETY, "P7 queue-differs",
				     "node %u, %s: seat %zu belongs to session %" PRIx64 " sequence %" PRIu64, node,
				     name, count, seat.session, seat.sequence);
	}
	if (count != lock->n_queue)
		verdict_fail(VERDICT_SAFETY, "P7 queue-differs", "node %u, %s: %zu wait, %zu should", node, name, count,
			     lock->n_queue);
}

static void compare_grant(uint32_t node, const char *name, const struct state_grant *grant,
			  const struct model_lock *lock) {
	const struct model_grant *model = NULL;
	for (size_t i = 0; i < lock->n_grants; i++) {
		if (lock->grants[i].session->id == grant->session && lock->grants[i].sequence == grant->sequence)
			model = &lock->grants[i];
	}
	if (!model)
		verdict_fail(VERDICT_SAFETY, "P1 holder-differs",
			     "node %u, %s: session %" PRIx64 " sequence %" PRIu64 " holds it, and should not", node, name,
			     grant->session, grant->sequence);
	if (grant->token != model->token || grant->granted != model->granted)
		verdict_fail(VERDICT_SAFETY, "P2 token-differs",
			     "node %u, %s: session %" PRIx64 " sequence %" PRIu64 " has token %" PRIu64
			     ", should have %" PRIu64,
			     node, name, grant->session, grant->sequence, grant->token, model->token);
	if (model_value(grant->value.bytes, grant->value.n) != model->value)
		verdict_fail(VERDICT_SAFETY, "P1 value-differs",
			     "node %u, %s: the grant with token %" PRIu64 " has a wrong value", node, name,
			     grant->token);
	bool awaited = model->terms.keep && lock->n_queue > 0;
	const struct state_terms *terms = &grant->terms;
	if (terms->permits != model->terms.permits || terms->of != model->terms.of ||
	    terms->delay_ms != model->terms.delay_ms || terms->hold_ms != model->terms.hold_ms ||
	    terms->keep != model->terms.keep || terms->used != model->terms.used ||
	    terms->staged != model->terms.staged || terms->overdue != model->terms.overdue ||
	    terms->seized != model->terms.seized || terms->recalled != (model->terms.recalled || awaited))
		verdict_fail(VERDICT_SAFETY, "P1 terms-differ",
			     "node %u, %s: session %" PRIx64 " sequence %" PRIu64 ": %u of %u recalled=%d", node, name,
			     grant->session, grant->sequence, terms->permits, terms->of, terms->recalled);
}

static void compare_grants(uint32_t node, const struct state *state, const char *name, size_t n,
			   const struct model_lock *lock) {
	struct state_grant grant = {0};
	size_t count = 0;

	while (state_next_grant(state, name, n, grant.session, grant.sequence, &grant)) {
		compare_grant(node, name, &grant, lock);
		count++;
	}
	if (count != lock->n_grants)
		verdict_fail(VERDICT_SAFETY, "P1 holder-differs", "node %u, %s: %zu hold it, %zu should", node, name,
			     count, lock->n_grants);
}

static void compare_rest(uint32_t node, const char *name, const struct state_rest *rest,
			 const struct model_lock *lock) {
	bool rests = rest->rest_ms > 0;
	if (rests != (lock->rest_began > 0) || (rests && (rest->began != lock->rest_began ||
							   rest->rest_ms != lock->rest_ms ||
							   rest->sixteenths != lock->sixteenths)))
		verdict_fail(VERDICT_SAFETY, "P14 rest-differs",
			     "node %u, %s: %u ms since %" PRIx64 ", should be %u since %" PRIx64, node, name,
			     rest->rest_ms, rest->began, lock->rest_ms, lock->rest_began);
}

static void compare_lock(uint32_t node, const struct state *state, uint32_t at, const struct model_lock *lock) {
	char name[16] = {0};
	size_t n = model_name_of(at, name, sizeof(name));
	struct state_lock held;
	bool exists = state_get_lock(state, name, n, &held);

	if ((exists && held.holder) != (lock->holder != NULL))
		verdict_fail(VERDICT_SAFETY, "P1 holder-differs", "node %u, %s: %s, should be %s", node, name,
			     exists ? "held" : "free", lock->holder ? "held" : "free");
	if (!exists && !lock->rest_began)
		return;
	compare_rest(node, name, &held.rest, lock);
	compare_waiters(node, state, at, lock);
	if (!lock->holder)
		return;
	if (held.granted == lock->granted && held.token != lock->token)
		verdict_fail(VERDICT_SAFETY, "P2 token-not-greater",
			     "node %u, %s: the grant at %" PRIx64 " has token %" PRIu64 ", should be %" PRIu64, node,
			     name, held.granted, held.token, lock->token);
	if (held.holder != lock->holder->id || held.sequence != lock->sequence || held.granted != lock->granted)
		verdict_fail(VERDICT_SAFETY, "P1 holder-differs",
			     "node %u, %s: session %" PRIx64 " sequence %" PRIu64 ", should be %" PRIx64
			     " sequence %" PRIu64,
			     node, name, held.holder, held.sequence, lock->holder->id, lock->sequence);
	compare_grants(node, state, name, n, lock);
}

static void compare_sessions(const struct sim *sim, uint32_t node, const struct state *state) {
	struct state_session session = {0};
	for (size_t i = 0; i < sim->model.n_sessions; i++) {
		const struct model_session *model = sim->model.sessions[i];
		if (!model->live)
			continue;
		if (!state_next_session(state, session.id, &session) || session.id != model->id)
			verdict_fail(VERDICT_SAFETY, "P8 sessions-differ", "node %u lacks session %" PRIx64, node,
				     model->id);
		if (model->guest.is && (session.quarters != model->marks || session.detached != model->detached ||
					session.linger_ms != model->linger_ms))
			verdict_fail(VERDICT_SAFETY, "P5 guest-differs",
				     "node %u, guest %" PRIx64 ": %u marks, an heir for %u ms; should be %u and %u", node,
				     model->id, session.quarters, session.linger_ms, model->marks, model->linger_ms);
		if (model->detached && session.quarters != model->marks)
			verdict_fail(VERDICT_SAFETY, "P14 reservation-differs",
				     "node %u, session %" PRIx64 ": %u marks, should be %u", node, model->id,
				     session.quarters, model->marks);
		if (model_is_lease(model) &&
		    (session.ttl_ms != model->ttl_ms || (session.renewable && session.abandoned != model->abandoned) ||
		     session.ttl_version != model->ttl_version))
			verdict_fail(VERDICT_SAFETY, "P8 lease-differs",
				     "node %u, lease %" PRIx64 ": %u ms, version %" PRIu64
				     ", abandoned %d; should be %u, %" PRIu64 " and %d",
				     node, model->id, session.ttl_ms, session.ttl_version, session.abandoned,
				     model->ttl_ms, model->ttl_version, model->abandoned);
		if (session.floor != model->floor)
			verdict_fail(VERDICT_SAFETY, "P8 floor-differs",
				     "node %u, session %" PRIx64 ": %" PRIu64 ", should be %" PRIu64, node, model->id,
				     session.floor, model->floor);
	}
	if (state_next_session(state, session.id, &session))
		verdict_fail(VERDICT_SAFETY, "P8 sessions-differ", "node %u keeps session %" PRIx64 ", which has ended",
			     node, session.id);
}

/* What a retry would get, for all sequences that are or were parked, or are at or above the floor. */
static void compare_results(const struct sim *sim, uint32_t node, const struct state *state) {
	for (size_t i = 0; i < sim->model.n_sessions; i++) {
		const struct model_session *session = sim->model.sessions[i];
		for (uint64_t sequence = model_first_stored(session); session->live && sequence < session->results_size;
		     sequence++) {
			const struct model_result *model = &session->results[sequence];
			const struct model_answer *last = model->known ? &model->answers[model->n - 1] : NULL;
			const struct session *stored = session_find(state, session->id);
			const struct result *result = stored ? result_find(stored, sequence) : NULL;
			bool known = result != NULL;
			bool wanted = model_stores(session, sequence);
			if (known != wanted ||
			    (known && (result->status != last->status || result->token != last->token)))
				verdict_fail(VERDICT_SAFETY, "P8 results-differ",
					     "node %u, session %" PRIx64 " sequence %" PRIu64
					     ": a retry would get %s, should get %s",
					     node, session->id, sequence,
					     known ? lockd_status_name(result->status) : "a second run",
					     last ? lockd_status_name(last->status) : "its first");
		}
	}
}

static void compare(const struct sim *sim, uint32_t node, const struct state *state) {
	if (sim->plan.moves)
		checker_move_compare(sim, node, state);
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++)
		compare_lock(node, state, l, &sim->model.locks[l]);
	compare_results(sim, node, state);
	compare_sessions(sim, node, state);
}

static void feed(struct sim *sim, uint32_t node, uint64_t applied) {
	while (sim->model.applied < applied) {
		uint64_t index = sim->model.applied + 1;
		struct node_entry entry;
		if (!node_get_entry(sim_host(sim, node)->node, sim->group, index, &entry))
			verdict_fail(VERDICT_SAFETY, "I4 applied-unseen",
				     "node %u applied up to %" PRIu64 ", but entry %" PRIu64 " is in no log", node,
				     applied, index);
		if (entry.type == RAFT_ENTRY_CONFIGURATION)
			checker_copies_note(sim, &entry);
		if (entry.type == RAFT_ENTRY_COMMANDS)
			model_apply(sim, index, entry.term, entry.data, entry.n);
		else
			model_skip(sim, index);
	}
}

/* Comparing is cheap as long as locks and sessions are few; state_check() walks everything and comes now and then. */
void checker_lock_step(struct sim *sim, uint32_t node) {
	const struct state *state = node_state(sim_host(sim, node)->node, sim->group);

	if (sim->unchecked)
		return;
	if (!state)
		return;
	uint64_t applied = state_applied(state);
	if (applied == sim->compared[node - 1])
		return;
	sim->compared[node - 1] = applied;
	feed(sim, node, applied);
	checker_rules_applied(sim, node);
	if (applied == sim->model.applied) {
		compare(sim, node, state);
		checker_promise_replica(sim, node);
	}
	if (applied % 16 == 0)
		state_check(state);
}

void checker_lock_boot(struct sim *sim, uint32_t node) {
	sim->compared[node - 1] = 0;
	checker_rules_boot(sim, node);
}

/* ---- Answers to requests -------------------------------------------------------------------------------------------
 */

static bool is_refusal(const struct sim *sim, uint32_t status) {
	return sim->plan.rules_every && (status == LOCKD_DENIED || status == LOCKD_LIMIT);
}

static bool is_of_model(uint32_t status) {
	return status == LOCKD_OK || status == LOCKD_HELD || status == LOCKD_WAIT_EXPIRED ||
	       status == LOCKD_CANCELLED || status == LOCKD_NOT_HOLDER || status == LOCKD_NOT_FOUND ||
	       status == LOCKD_RESTING || status == LOCKD_DEADLOCK;
}

static void check_result(struct sim *sim, const struct client_request *request, const Client__Reply *reply) {
	struct model_session *session = model_find(&sim->model, request->session);
	if (!session)
		verdict_fail(VERDICT_SAFETY, "P9 acknowledged-unknown", "session %" PRIx64 " is in no log",
			     request->session);
	const struct model_result *result = model_result(session, request->sequence);
	if (!result->known)
		verdict_fail(VERDICT_SAFETY, "P9 acknowledged-unknown",
			     "session %" PRIx64 " sequence %" PRIu64 " is answered %s, but is in no log", session->id,
			     request->sequence, lockd_status_name((int)reply->status));
	for (uint32_t i = 0; i < result->n; i++) {
		const struct model_answer *answer = &result->answers[i];
		if (answer->status == (int)reply->status && answer->token == reply->token)
			return;
	}
	const struct model_answer *last = &result->answers[result->n - 1];
	verdict_fail(VERDICT_SAFETY, "P8 other-answer",
		     "session %" PRIx64 " sequence %" PRIu64 ": %s token %" PRIu64 ", should be %s token %" PRIu64,
		     session->id, request->sequence, lockd_status_name((int)reply->status), reply->token,
		     lockd_status_name(last->status), last->token);
}

/* Whoever is not its owner hears the same: a frame of an old connection may come when the session has been claimed. */
static void check_expired(const struct sim *sim, const char *principal, uint64_t id) {
	const struct model_session *session = model_find(&sim->model, id);
	if (session && session->live && !session->detached &&
	    (!*session->principal || strcmp(session->principal, principal) == 0))
		verdict_fail(VERDICT_SAFETY, "P8 expired-while-live",
			     "session %" PRIx64 " lives, its client hears otherwise", id);
}

static void check_barred(const struct sim *sim, uint64_t id) {
	const struct model_session *session = model_find(&sim->model, id);
	if (!session || !session->was_barred)
		verdict_fail(VERDICT_SAFETY, "P4 refused-without-order",
			     "session %" PRIx64 " is not renewed, and no operator wants that", id);
}

static void check_keep_alive(struct sim *sim, const struct client *client, const char *principal,
			     const struct client_frame *frame, const Client__Reply *reply) {
	if (reply->keep_alives[0] == LOCKD_SESSION_EXPIRED) {
		check_expired(sim, principal, frame->request.session);
		return;
	}
	if (reply->keep_alives[0] == LOCKD_RECALLED) {
		check_barred(sim, frame->request.session);
		return;
	}
	sim->totals.keep_alives++;
	nemesis_tempt_ack(sim, client->node, client->id,
			  frame->sent - client->acked_at > (sim_usec)client->ttl_ms * 250);
}

static void check_open(struct sim *sim, const struct client *client, const struct client_frame *frame,
		       const Client__Reply *reply) {
	const struct model_session *session = reply->session ? model_find(&sim->model, reply->session->opened) : NULL;
	if (!session)
		verdict_fail(VERDICT_SAFETY, "P9 acknowledged-unknown",
			     "an OPEN is answered with a session that is in no log");
	if (client->opening && client->opening_since == frame->request.begun &&
	    memcmp(session->nonce, client->nonce, LIMIT_NONCE_BYTES) != 0)
		verdict_fail(VERDICT_SAFETY, "P8 other-session",
			     "an OPEN is answered with session %" PRIx64 " of another nonce", session->id);
}

/* ---- Reads ---------------------------------------------------------------------------------------------------------
 */

static void check_lock_read(const struct sim *sim, const char *principal, uint32_t at, uint64_t index,
			    const Client__Lock *read) {
	const struct model_change *change = model_change_at(&sim->model, at, index << 16 | 0xffff);
	uint64_t token = change ? change->token : 0, seen = read && read->holder ? read->token : 0;
	char name[16] = {0};
	(void)model_name_of(at, name, sizeof(name));
	if (!model_may(model_rules_at(&sim->model, index), principal, STATE_MAY_SEE, name)) {
		if (read)
			verdict_fail(VERDICT_SAFETY, "P15 seen-unseen",
				     "%s is told at index %" PRIu64 " to '%s', who may not see it", name, index,
				     principal);
		return;
	}
	if (token != seen)
		verdict_fail(VERDICT_SAFETY, "P6 read-differs",
			     "lock-%u at index %" PRIu64 ": token %" PRIu64 " is read, should be %" PRIu64, at, index,
			     seen, token);
}

void checker_lock_read(struct sim *sim, const char *principal, uint32_t lock, const Client__Reply *reply) {
	const Client__Lock *seen[SIM_LOCKS_MAX] = {0};

	sim->totals.reads++;
	if (lock < SIM_LOCKS_MAX) {
		const struct model_change *change = model_change_at(&sim->model, lock, reply->revision | 0xffff);
		if (change ? change->away : groups_of_lock(sim, lock) != sim->group)
			verdict_fail(VERDICT_SAFETY, "I14 read-in-absence", "group %u shows lock-%u, which it does not have",
				     sim->group, lock);
	}
	for (size_t i = 0; i < reply->n_locks; i++)
		seen[model_lock_of(reply->locks[i]->name.data, reply->locks[i]->name.len)] = reply->locks[i];
	for (uint32_t l = 0; l < SIM_LOCKS_MAX; l++) {
		if (lock == SIM_LOCKS_MAX || l == lock)
			check_lock_read(sim, principal, l, reply->revision >> 16, seen[l]);
	}
}

static void check_read(struct sim *sim, const char *principal, const struct client_frame *frame,
		       const Client__Reply *reply) {
	uint64_t index = reply->revision >> 16;
	if (index < frame->request.read_floor)
		verdict_fail(VERDICT_SAFETY, "P6 stale-read",
			     "a read at index %" PRIu64 " began after index %" PRIu64 " had been acknowledged", index,
			     frame->request.read_floor);
	checker_lock_read(sim, principal, frame->request.kind == CLIENT_LIST ? SIM_LOCKS_MAX : frame->request.lock,
			  reply);
}

/* ---- Frames --------------------------------------------------------------------------------------------------------
 */

static void check_unexpected(const struct client_request *request, uint32_t status) {
	switch (status) {
	case LOCKD_BUSY:
	case LOCKD_NOT_LEADER:
	case LOCKD_LEADER_CHANGED:
	case LOCKD_DISK_FULL:
	case LOCKD_QUEUED: return;
	default:
		verdict_fail(VERDICT_SAFETY, "P8 unexpected-status",
			     "kind %u, session %" PRIx64 ", sequence %" PRIu64 ": %s", request->kind, request->session,
			     request->sequence, lockd_status_name((int)status));
	}
}

static void check_reply(struct sim *sim, const struct client *client, const char *principal,
			const struct client_frame *frame, const Client__Reply *reply) {
	const struct client_request *request = &frame->request;

	sim->totals.busy += reply->status == LOCKD_BUSY;
	if (reply->status == LOCKD_MOVED && sim->plan.moves)
		return;
	if (client_request_has_bad_target(request, reply->status))
		return;
	if (reply->status == LOCKD_INCOMPLETE && request->kind == CLIENT_ORDER && plan_groups(&sim->plan) > 1)
		return;
	if (request->kind == CLIENT_OPEN && request->wish >= COMMAND__GUEST__WISH__CLOSE && reply->status == LOCKD_OK)
		return;
	/* A later request on another connection has overtaken this copy, and has confirmed its result. */
	if (reply->status == LOCKD_STALE && request->sequence > 0 &&
	    request->sequence < model_find(&sim->model, request->session)->floor)
		return;
	if (reply->status == LOCKD_SESSION_EXPIRED)
		check_expired(sim, principal, request->session);
	else if (is_refusal(sim, reply->status) && request->sequence)
		check_result(sim, request, reply);
	else if (is_refusal(sim, reply->status))
		return;
	else if (!is_of_model(reply->status))
		check_unexpected(request, reply->status);
	else if (request->kind == CLIENT_OPEN || (request->kind == CLIENT_INHERIT && reply->status == LOCKD_OK))
		check_open(sim, client, frame, reply);
	else if (request->kind == CLIENT_KEEP_ALIVE)
		check_keep_alive(sim, client, principal, frame, reply);
	else if (request->kind == CLIENT_SHOW || request->kind == CLIENT_LIST)
		check_read(sim, principal, frame, reply);
	else if (request->sequence)
		check_result(sim, request, reply);
}

void checker_lock_frame(struct sim *sim, uint32_t node, const struct node_client_frame *frame) {
	const struct connection *connection = network_get(sim, frame->connection);
	struct arena *arena = &sim->model_arena;

	if (sim->unchecked)
		return;
	if (!connection || connection->node != node || frame->type != FRAME_REPLY || frame->body_bytes == 0)
		return;
	bool reads = connection->client > SIM_PARTS_MAX;
	const struct client *client = reads ? NULL : &sim->clients[connection->client - 1];
	const struct client_frame *asked = reads ? NULL : client_find_frame(client, frame->connection, frame->id);
	if ((!asked && !reads) || connection->client >= CALLER_ADMIN || arena_reset(arena, frame->body_bytes) < 0)
		return;
	const Client__Reply *reply = client__reply__unpack(&arena->allocator, frame->body_bytes, frame->body);
	if (!reply)
		verdict_fail(VERDICT_SAFETY, "P8 no-reply", "node %u sends %zu bytes that are no Reply", node,
			     frame->body_bytes);
	const struct reader *reader = reads ? &sim->readers[connection->client - CALLER_READER] : NULL;
	uint32_t before = groups_turn_to(sim, reads ? reader->group : asked->group);
	if (reads && reader->caller.connection == frame->connection && reader->caller.frame == frame->id)
		checker_rules_reply(sim, reader, reply);
	if (reads)
		reader_frame(sim, node, reply);
	else
		check_reply(sim, client, connection->principal, asked, reply);
	(void)groups_turn_to(sim, before);
}

void checker_lock_told(struct sim *sim, const Client__Reply *reply) {
	if (sim->acknowledged < reply->revision >> 16)
		sim->acknowledged = reply->revision >> 16;
}

void checker_lock_abandoned(struct sim *sim, uint64_t id, uint64_t sequence) {
	struct model_session *session = model_find(&sim->model, id);
	if (!session)
		return;
	struct model_result *result = model_result(session, sequence);
	if (result->known && result->request.kind)
		verdict_fail(VERDICT_SAFETY, "P8 not-done-was-done",
			     "session %" PRIx64 " sequence %" PRIu64
			     " has taken effect, its client hears that it never will",
			     id, sequence);
	result->abandoned = true;
}

bool checker_lock_was_taken(const struct sim *sim, const struct client *client, uint64_t sequence) {
	for (uint32_t group = 1; group <= plan_groups(&sim->plan); group++) {
		const struct model *model = groups_model(sim, group);
		for (size_t i = 0; i < model->n_sessions; i++) {
			struct model_session *session = model->sessions[i];
			if (memcmp(session->nonce, client->nonce, LIMIT_NONCE_BYTES) == 0 &&
			    (session->ended_by_order || model_result(session, sequence)->taken))
				return true;
		}
	}
	return false;
}

static void check_beside(struct sim *sim, uint32_t id, const struct client_hold *granted, uint32_t lock) {
	uint64_t permits = granted->terms.permits;
	for (uint32_t other = 1; other <= sim_parts(sim); other++) {
		const struct client *client = &sim->clients[other - 1];
		if (other == id || client_deadline(sim, client) <= sim->now)
			continue;
		for (size_t i = 0; i < CLIENT_HOLDS_MAX; i++) {
			const struct client_hold *hold = &client->holds[i];
			if (!hold->held || !hold->believed || !client_terms_name(&hold->terms, hold->lock, lock) ||
			    checker_lock_was_taken(sim, client, hold->sequence))
				continue;
			permits += hold->terms.permits;
			if (hold->terms.of == 0 || hold->terms.of != granted->terms.of || permits > hold->terms.of)
				verdict_fail(VERDICT_SAFETY, "P3 two-believers",
					     "c%u and c%u believe that they hold lock-%u", id, other, lock);
		}
	}
}

void checker_lock_granted(struct sim *sim, uint32_t id, const struct client_hold *hold) {
	const struct client *client = &sim->clients[id - 1];
	if (client_deadline(sim, client) <= sim->now || checker_lock_was_taken(sim, client, hold->sequence))
		return;
	for (uint32_t lock = 0; lock < SIM_LOCKS_MAX; lock++) {
		if (client_terms_name(&hold->terms, hold->lock, lock))
			check_beside(sim, id, hold, lock);
	}
}

/* ---- Observers -----------------------------------------------------------------------------------------------------
 */

static const struct model_change *next_change(const struct model_lock *lock, uint64_t after) {
	for (size_t i = 0; i < lock->n_changes; i++) {
		if (lock->changes[i].revision > after)
			return &lock->changes[i];
	}
	return NULL;
}

static void check_event_value(const struct client_observation *observation, const Client__Event *event,
			      const struct model_change *change) {
	if (change && change->value != model_value(event->value.data, event->value.len))
		verdict_fail(VERDICT_SAFETY, "P11 wrong-value", "lock-%u at %" PRIx64 ": the event has a wrong value",
			     observation->lock, event->revision);
}

static void check_first_event(struct sim *sim, struct client_observation *observation, const Client__Event *event) {
	const struct model_change *change = model_change_at(&sim->model, observation->lock, event->revision);
	uint64_t token = change ? change->token : 0;
	if (token != event->token)
		verdict_fail(VERDICT_SAFETY, "P11 state-of-affairs",
			     "lock-%u at %" PRIx64 ": token %" PRIu64 " is told, should be %" PRIu64, observation->lock,
			     event->revision, event->token, token);
	check_event_value(observation, event, change);
}

static void check_next_event(struct sim *sim, struct client_observation *observation, const Client__Event *event) {
	const struct model_change *change = next_change(&sim->model.locks[observation->lock], observation->after);
	if (!change || change->revision != event->revision || change->token != event->token)
		verdict_fail(VERDICT_SAFETY, "P11 event-out-of-order",
			     "lock-%u behind %" PRIx64 ": %" PRIx64 " token %" PRIu64 " is told, should be %" PRIx64
			     " token %" PRIu64,
			     observation->lock, observation->after, event->revision, event->token,
			     change ? change->revision : 0, change ? change->token : 0);
	check_event_value(observation, event, change);
}

void checker_lock_event(struct sim *sim, uint32_t id, uint64_t frame, const Client__Event *event) {
	struct client_observation *observation = &sim->clients[id - 1].observation;
	if (!observation->active || observation->frame != frame)
		return;
	TRACE("c%u event %d revision=%" PRIx64 " token=%" PRIu64, id, (int)event->kind, event->revision, event->token);
	sim->totals.events++;
	if (event->kind == CLIENT__EVENT__KIND__GAP) {
		sim->totals.gaps++;
		observation->after_gap = true;
		return;
	}
	if (observation->begun && !observation->after_gap)
		check_next_event(sim, observation, event);
	else
		check_first_event(sim, observation, event);
	observation->begun = true;
	observation->after_gap = false;
	observation->after = event->revision;
}

bool checker_lock_observers_are_complete(const struct sim *sim) {
	for (uint32_t i = 0; i < sim->plan.clients; i++) {
		const struct client_observation *observation = &sim->clients[i].observation;
		const struct model_lock *lock = &sim->model.locks[observation->lock];
		if (!observation->active || sim->clients[i].group != sim->group)
			continue;
		if (!observation->begun || observation->after_gap || next_change(lock, observation->after))
			return false;
	}
	return true;
}
