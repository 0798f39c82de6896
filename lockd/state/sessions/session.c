/* SPDX-License-Identifier: Apache-2.0 */
/* Sessions: opened once per nonce, ended by CLOSE or EXPIRE with all they hold and wait for. */
#include "handover_index.h"
#include "lockd/state/machine.h"
#include "lockd/state/alloc/memory.h"

#include <lockd/status.h>
#include <string.h>

static int session_compare_id(const struct session *a, const struct session *b) {
	return (a->id > b->id) - (a->id < b->id);
}

/* The guests of a slot stand together. */
static int session_compare_nonce(const struct session *a, const struct session *b) {
	if (a->guest != b->guest)
		return a->guest < b->guest ? -1 : 1;
	if (a->stay != b->stay)
		return a->stay < b->stay ? -1 : 1;
	return memcmp(a->nonce, b->nonce, sizeof(a->nonce));
}

RB_GENERATE(session_ids, session, by_id, session_compare_id)
RB_GENERATE(session_nonces, session, by_nonce, session_compare_nonce)

struct session *session_find(const struct state *state, state_session_id id) {
	return roster_find(&state->roster, id);
}

struct session *session_find_nonce(const struct state *state, const uint8_t *nonce) {
	struct session key;

	key.guest = key.stay = 0;
	memcpy(key.nonce, nonce, sizeof(key.nonce));
	return RB_FIND(session_nonces, (struct session_nonces *)&state->nonces, &key);
}

/* With copies of the texts, in no tree yet. */
struct session *session_new(const uint8_t *nonce, struct state_text owner, struct state_text host,
			    struct state_text label) {
	struct session *session = memory_new(sizeof(*session) + owner.n + host.n + label.n);
	uint8_t *texts = (uint8_t *)(session + 1);

	memcpy(session->nonce, nonce, sizeof(session->nonce));
	session->owner = text_copy(&texts, owner);
	session->host = text_copy(&texts, host);
	session->label = text_copy(&texts, label);
	return session;
}

/* false: id or nonce are taken. */
bool session_insert(struct state *state, struct session *session) {
	if (RB_INSERT(session_ids, &state->sessions, session))
		return false;
	if (RB_INSERT(session_nonces, &state->nonces, session)) {
		RB_REMOVE(session_ids, &state->sessions, session);
		return false;
	}
	if (session->parent > 0)
		RB_INSERT(session_parents, &state->subsessions, session);
	state->n_parented += session->parent > 0;
	handover_index_add(state, session);
	roster_add(&state->roster, session->id, session);
	return true;
}

/* NULL: there are too many. */
struct session *session_open_new(struct state *state, struct state_text principal, const Command__Open *open) {
	struct session *session;
	bool inserted;

	if (state->tables[STATE_SESSION].n_rows >= state->config.sessions_max)
		return NULL;

	session = session_new(open->nonce.data, text_of(open->owner), text_of(open->host), text_of(open->label));
	session->id = state->revision;
	session->epoch = state->config.epoch;
	session->group = state->config.group;
	session->ttl_ms = open->ttl_ms;
	session->pid = open->pid;
	session->floor = 1;
	session->parent = state->version >= STATE_MACHINE_VERSION_SYNC ? open->parent : 0;
	if (open->guest) {
		session->guest = 1 + open->guest->slot;
		session->stay = open->guest->stay;
	}
	inserted = session_insert(state, session);
	assert(inserted);
	principal_join(principal_have(state, principal), session);
	row_add(state, STATE_SESSION, &session->row);
	return session;
}

void session_open(struct state *state, struct state_text principal, const Command__Open *open) {
	struct session *session = open->guest ? guest_find(state, open->nonce.data, open->guest)
					      : session_find_nonce(state, open->nonce.data);

	if (session) {
		timer_update(state, &session->row); /* The lookup of a migrated session stops the timer of its import. */
		outcome_answer(state, session->id, 0, LOCKD_OK, session->id);
		return;
	}
	session = session_open_new(state, principal, open);
	if (!session) {
		outcome_answer(state, 0, 0, GROUP_LIMIT(state, "sessions"), state->revision);
		return;
	}
	outcome_answer(state, session->id, 0, LOCKD_OK, session->id);
	outcome_session(state, STATE_OPENED, session);
}

/* An operator takes a lock from it, or it has given one back. */
void session_seize(struct state *state, struct session *session, int more) {
	session->n_seized += (uint32_t)more;
	timer_update(state, &session->row);
	if (session->n_seized == (more > 0))
		outcome_session(state, STATE_BARRED, session);
}

/* First half of an end. The seats of all sessions that end in one command go before any of their locks is passed on:
 * nothing is granted to a session that is about to end. */
static void session_leave_queues(struct state *state, struct session *session, int status) {
	struct seat *seat;

	session->ending = true;
	session->was_seized = session->n_seized > 0;
	while ((seat = RB_MIN(seat_sequence, &session->seats))) {
		uint64_t sequence = seat->sequence;

		seat_end(state, seat, status);
		lock_abandon(state, session, sequence);
	}
}

static void session_forget_first(struct state *state) {
	struct session *first = TAILQ_FIRST(&state->past_list);

	TAILQ_REMOVE(&state->past_list, first, in_past);
	roster_remove(&state->past, first->id);
	state->n_past--;
	principal_part(state, first);
	free(first);
}

/* It has ended. The history names whoever held a lock. */
static void session_remember(struct state *state, struct session *session) {
	session->principal->n_sessions--;
	session->principal->n_subsessions -= session_is_subsession(session);
	if (!session->has_held) {
		principal_part(state, session);
		free(session);
		return;
	}
	if (state->n_past == LIMIT_HISTORY_SESSIONS_MAX)
		session_forget_first(state);
	session->heir = NULL;
	roster_add(&state->past, session->id, session);
	TAILQ_INSERT_TAIL(&state->past_list, session, in_past);
	state->n_past++;
}

/* Second half: locks go to their next waiters in the order of the session's own sequences. */
static void session_end(struct state *state, struct session *session) {
	struct grant *grant;
	struct result *result;

	while ((grant = RB_MIN(grant_tree, &session->held)))
		lock_let_go(state, grant, state->ending == STATE_LOST && !session->undelivered ? grant_terms(grant).delay_ms : 0);
	while ((result = RB_MIN(result_tree, &session->results)))
		result_remove(state, result);
	outcome_session(state, STATE_ENDED, session);
	RB_REMOVE(session_ids, &state->sessions, session);
	RB_REMOVE(session_nonces, &state->nonces, session);
	roster_remove(&state->roster, session->id);
	if (session->parent > 0)
		RB_REMOVE(session_parents, &state->subsessions, session);
	state->n_parented -= session->parent > 0;
	timer_stop(state, &session->timer);
	row_remove(state, &session->row);
	handover_index_remove(state, session);
	free(session->heir);
	session_remember(state, session);
}

void session_end_now(struct state *state, struct session *session) {
	session_leave_queues(state, session, LOCKD_SESSION_EXPIRED);
	session_end(state, session);
	lock_settle_rest(state);
}

/* The session keeps its locks. A lease by name that waits has none, and ends. */
void session_cancel_waiters(struct state *state, struct session *session) {
	session_leave_queues(state, session, session_is_named_lease(session) ? LOCKD_SESSION_EXPIRED : LOCKD_CANCELLED);
	session->ending = false;
	lock_settle_rest(state);
}

/* Its program is not heard any more; whoever it is entrusted to may go on with what it holds. */
static void session_wait_for_heir(struct state *state, struct session *session) {
	struct result *result;

	while ((result = RB_MIN(result_tree, &session->results)))
		result_remove(state, result);
	row_change(state, &session->row);
	session->detached = true;
	session->late_quarters = 0;
	session->ending = false;
	outcome_session(state, STATE_DETACHED, session);
	handover_reserve(state, session);
}

static bool session_has_heir(const struct session *session) {
	return session->heir && !session->evicted;
}

void session_detach(struct state *state, struct session *session, uint64_t sequence) {
	outcome_answer(state, session->id, sequence, LOCKD_OK, state->revision);
	session_leave_queues(state, session, LOCKD_SESSION_EXPIRED);
	if (session_has_heir(session))
		session_wait_for_heir(state, session);
	else
		session_end(state, session);
	lock_settle_rest(state);
}

void session_close(struct state *state, struct session *session, uint64_t sequence) {
	outcome_answer(state, session->id, sequence, LOCKD_OK, state->revision);
	session_end_now(state, session);
}

void session_expire(struct state *state, const Command__Expire *expire) {
	struct session *session;

	state->ending = STATE_LOST;

	for (size_t i = 0; i < expire->n_opened; i++) {
		session = session_find(state, expire->opened[i]);
		if (session && !session->ending && !session->detached)
			session_leave_queues(state, session, LOCKD_SESSION_EXPIRED);
	}
	for (size_t i = 0; i < expire->n_opened; i++) {
		session = session_find(state, expire->opened[i]);
		if (!session || !session->ending)
			continue;
		expiry_note_session(state, session);
		if (session_has_heir(session))
			session_wait_for_heir(state, session);
		else
			session_end(state, session);
	}
	lock_settle_rest(state);
}

/* So many quarters of the TTL without a sign of life are on record; 0: it has been heard again. One that is over by now is
 * spoken of by LINGER. */
void session_mark(struct state *state, state_session_id id, uint32_t quarters) {
	struct session *session = session_find(state, id);

	if (!session || session->detached)
		return;
	if (quarters > 0 && quarters < session->late_quarters)
		quarters = session->late_quarters;
	if (quarters != session->late_quarters) {
		row_change(state, &session->row);
		session->late_quarters = quarters;
	}
	outcome_session(state, STATE_MARKED, session);
}

/* Only upwards, and never past a waiting seat: its result has yet to be given. */
void session_raise_floor(struct state *state, struct session *session, uint64_t floor) {
	const struct seat *first = RB_MIN(seat_sequence, &session->seats);
	struct result *result;

	if (first && floor > first->sequence)
		floor = first->sequence;
	if (floor <= session->floor)
		return;
	row_change(state, &session->row);
	session->floor = floor;
	while ((result = RB_MIN(result_tree, &session->results)) && result->sequence < floor)
		result_remove(state, result);
}

void session_free_all(struct state *state) {
	struct session *session, *next;

	RB_FOREACH_SAFE (session, session_ids, &state->sessions, next) {
		struct result *result;
		RB_REMOVE(session_ids, &state->sessions, session);
		while ((result = RB_ROOT(&session->results))) {
			RB_REMOVE(result_tree, &session->results, result);
			free(result);
		}
		free(session->heir);
		free(session);
	}
	while (state->n_past > 0)
		session_forget_first(state);
	roster_deinit(&state->past);
	roster_deinit(&state->roster);
	pool_deinit(&state->results_pool, sizeof(struct result));
}

/* Returns false for NULL. */
static bool session_describe(const struct session *session, struct state_session *ret) {
	if (!session)
		return false;
	*ret = (struct state_session){
		.id = session->id,
		.epoch = session->epoch,
		.group = session->group,
		.ttl_ms = session->detached ? session->heir->linger_ms : session->ttl_ms,
		.pid = session->pid,
		.quarters = session->late_quarters,
		.owner = session->owner,
		.host = session->host,
		.label = session->label,
		.floor = session->floor,
		.held = session->n_held,
		.waiting = session->n_waiting,
		.linger_ms = session->heir ? session->heir->linger_ms : 0,
		.guest = session->guest > 0 && !session_is_named_lease(session),
		.entrusted = session->heir != NULL,
		.detached = session->detached,
		.renewable = !session->evicted && !session->detached && session->n_seized == 0,
		.evicted = session->evicted,
		.principal = principal_name(session->principal),
		.parent = session->parent,
		.client_hash = session->heir ? session->heir->client_hash : 0,
		.timer = session->timer.time,
		.ttl_version = session->ttl_version,
		.call = session->call,
		.of = session_is_named_lease(session) ? named_lease_terms(session).of : 0,
		.unclaimed = session->undelivered && session->n_held > 0,
		.abandoned = session->abandoned,
	};
	return true;
}

bool state_get_session(const struct state *state, state_session_id id, struct state_session *ret) {
	return session_describe(session_find(state, id), ret);
}

bool state_get_past_session(const struct state *state, state_session_id id, struct state_session *ret) {
	const struct session *session = roster_find(&state->past, id);

	if (!session)
		return false;
	*ret = (struct state_session){
		.id = session->id,
		.epoch = session->epoch,
		.group = session->group,
		.ttl_ms = session->ttl_ms,
		.pid = session->pid,
		.owner = session->owner,
		.host = session->host,
		.label = session->label,
		.principal = principal_name(session->principal),
		.parent = session->parent,
	};
	return true;
}

bool state_next_session(const struct state *state, state_session_id after, struct state_session *ret) {
	struct session key;

	if (after == UINT64_MAX)
		return false;
	key.id = after + 1;
	return session_describe(RB_NFIND(session_ids, (struct session_ids *)&state->sessions, &key), ret);
}
