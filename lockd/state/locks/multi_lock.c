/* SPDX-License-Identifier: Apache-2.0 */
/* The Take command: requests for several locks, or for a lock with options. A Take starts as a waiter (`struct seat`)
 * on its first name and moves to the next queue after each grant. Its original revision determines its position in
 * every queue. It holds the earlier locks while it waits: acquiring all names at once would block clients that hold one
 * lock and request another in the correct order. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/machine.h"

#include "api/slot.h"

#include <lockd/status.h>

/* ---- Claims ---- */

/* Returns the claim of a try-lock that waits for the recall of a cached lock. */
struct claim *claim_to_try(void) {
	struct claim *claim = claim_of_parts(NULL, 0);

	claim->tries = true;
	return claim;
}

/* Selects the next name. A waiter is in one queue at a time. */
void claim_advance(struct claim *claim) {
	const struct part *part = &claim->parts[claim->next++];

	claim->terms.permits = part->permits;
	claim->terms.of = part->of;
}

bool claim_is_done(const struct claim *claim) {
	return !claim || claim->next == claim->n;
}

/* Returns the number of names not yet granted, including the current one. */
uint32_t claim_wants(const struct claim *claim) {
	return claim ? 1 + claim->n - claim->next : 1;
}

struct claim *claim_of_parts(const struct part *parts, size_t n) {
	struct claim *claim;
	uint8_t *text;
	size_t bytes = 0;

	for (size_t i = 0; i < n; i++)
		bytes += parts[i].name.n;
	claim = memory_new(sizeof(*claim) + n * sizeof(*parts) + bytes);
	text = (uint8_t *)&claim->parts[n];
	for (size_t i = 0; i < n; i++) {
		claim->parts[i] = parts[i];
		claim->parts[i].name = text_copy(&text, parts[i].name);
	}
	claim->n = (uint32_t)n;
	return claim;
}

static struct part part_of(const Command__Part *part) {
	bool exclusive = part->of <= 1;

	return (struct part){
		.name = text_of(part->name),
		.permits = exclusive ? 0 : part->permits,
		.of = exclusive ? 0 : part->of,
	};
}

/* Returns the shortest max-hold time set by the request or by a rule for one of its names; 0 if there is none. */
static uint32_t multi_lock_hold_ms(const struct state *state, const struct session *session,
				   const Command__Take *take) {
	uint32_t hold_ms = take->hold_ms;

	for (size_t i = 0; state_is_ruled(state) && i < take->n_parts; i++) {
		uint32_t ruled_ms = rule_hold_ms(state, session, text_of(take->parts[i]->name));

		if (ruled_ms > 0 && (hold_ms == 0 || ruled_ms < hold_ms))
			hold_ms = ruled_ms;
	}
	return hold_ms;
}

static struct claim *claim_of(const Command__Take *take, uint32_t hold_ms) {
	struct part parts[LIMIT_NAMES_MAX];
	struct claim *claim;

	for (size_t i = 0; i < take->n_parts; i++)
		parts[i] = part_of(take->parts[i]);
	claim = claim_of_parts(parts, take->n_parts);
	claim->terms.delay_ms = take->delay_ms;
	claim->terms.hold_ms = hold_ms;
	claim->terms.keep = take->keep;
	claim->decline_rest = take->decline_rest;
	claim->decline_circle = take->decline_circle;
	return claim;
}

/* ---- Advancing through the names ---- */

/* Fails the request and releases the locks that it has acquired so far. */
void take_fail(struct state *state, struct seat *waiter, int status) {
	struct session *session = waiter->session;
	uint64_t sequence = waiter->sequence;

	seat_end(state, waiter, status);
	lock_abandon(state, session, sequence);
	lock_settle_rest(state);
}

/* Returns LOCKD_OK if the request may wait in its current queue, or else the status with which it fails. */
static int multi_lock_refusal(struct state *state, const struct seat *waiter) {
	const struct lock *lock = waiter->lock;
	const struct claim *claim = waiter->claim;

	if (claim->decline_rest && lock->crowded && lock->crowd.rest)
		return LOCKD_RESTING;
	if (claim->decline_circle && circle_closes(state, lock, waiter->session))
		return LOCKD_DEADLOCK;
	return LOCKD_OK;
}

/* Handles a waiter that has just joined a queue. */
static void multi_lock_enqueued(struct state *state, struct seat *waiter) {
	struct lock *lock = waiter->lock;
	bool waits =
		seat_first(lock) != waiter || !lock_fits(lock, waiter->claim->terms.permits, waiter->claim->terms.of);
	int status = waits ? multi_lock_refusal(state, waiter) : LOCKD_OK;

	if (status != LOCKD_OK) {
		take_fail(state, waiter, status);
		return;
	}
	if (waits)
		lock_want(state, lock);
	lock_settle(state, lock);
}

static void multi_lock_advance(struct state *state, struct seat *waiter) {
	struct lock *lock = lock_have(state, waiter->claim->parts[waiter->claim->next].name);

	lock_touch(state, lock);
	seat_move(state, waiter, lock);
	multi_lock_enqueued(state, waiter);
}

/* Grants the lock to its first waiter, which must fit. */
void take_serve(struct state *state, struct seat *waiter) {
	struct state_terms terms = waiter->claim ? waiter->claim->terms : (struct state_terms){0};
	struct session *session = waiter->session;
	uint64_t sequence = waiter->sequence;
	struct lock *lock = waiter->lock;
	struct result *result;

	if (!lock_has_room_for(state, 1)) {
		take_fail(state, waiter, GROUP_LIMIT(state, "locks"));
		return;
	}
	if (!claim_is_done(waiter->claim)) {
		(void)lock_grant_to(state, lock, session, sequence, &terms, value_new(value_text(waiter->value)));
		multi_lock_advance(state, waiter);
		return;
	}
	result = result_find(session, sequence);
	(void)lock_grant_to(state, lock, session, sequence, &terms, seat_leave(state, waiter));
	for (struct grant *grant = grant_find(session, sequence); terms.hold_ms > 0 && grant; grant = grant_next(grant))
		timer_update(state, &grant->row);
	result_set(state, result, LOCKD_OK, grant_find(session, sequence)->token);
	if (result == state->asked)
		return;
	outcome_resolve(state, result);
	outcome_detail(state);
}

/* ---- Requests ---- */

/* Evaluates a try-lock. Returns LOCKD_OK if all names can be granted immediately. */
static int multi_lock_try(const struct state *state, const Command__Take *take) {
	for (size_t i = 0; i < take->n_parts; i++) {
		struct part part = part_of(take->parts[i]);
		const struct lock *lock = lock_find(state, part.name);

		if (!lock)
			continue;
		if (lock->crowded && lock->crowd.rest)
			return LOCKD_RESTING;
		if (lock->n_waiting > 0 || !lock_fits(lock, part.permits, part.of))
			return take->n_parts == 1 && lock_is_kept(lock) ? LOCKD_QUEUED : LOCKD_HELD;
	}
	return state->grants_suspended ? LOCKD_HELD : LOCKD_OK;
}

static int multi_lock_status(struct state *state, const Command__Take *take) {
	int status = take->wait_ms > 0 ? LOCKD_QUEUED : multi_lock_try(state, take);

	if (status != LOCKD_OK && status != LOCKD_QUEUED)
		return status;
	if (!lock_has_room_for(state, (uint32_t)take->n_parts))
		return GROUP_LIMIT(state, "locks");
	return state->tables[STATE_SEAT].n_rows < state->config.seats_max ? status : GROUP_LIMIT(state, "waiters");
}

/* Recalls the cached locks that made a try-lock of several names fail, unless another holder is in its way too. This
 * changes no state. The client then repeats its request with a short wait, and learns of a cooldown that way. */
static bool multi_lock_recall_cached(struct state *state, const Command__Take *take) {
	const struct grant *cached[LIMIT_NAMES_MAX];
	size_t n = 0;

	for (size_t i = 0; i < take->n_parts; i++) {
		struct part part = part_of(take->parts[i]);
		struct lock *lock = lock_find(state, part.name);

		if (lock && lock_is_kept(lock))
			cached[n++] = lock_leader(lock);
		else if (lock && !(lock->crowded && lock->crowd.rest) &&
			 (lock->n_waiting > 0 || !lock_fits(lock, part.permits, part.of)))
			return false;
	}
	for (size_t i = 0; i < n; i++)
		outcome_grant(state, STATE_WANTED, cached[i], 0);
	return n > 0;
}

void take_run(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
	      const Command__Take *take) {
	uint32_t slot = slot_of_name(take->parts[0]->name.data, take->parts[0]->name.len);
	int status = multi_lock_status(state, take);
	struct result *result;
	struct claim *claim;
	struct lock *lock;

	if (status != LOCKD_OK && status != LOCKD_QUEUED) {
		bool recalled = status == LOCKD_HELD && multi_lock_recall_cached(state, take);

		outcome_answer_result(state, result_add(state, session, sequence, digest, status, 0, slot));
		if (recalled)
			outcome_recall(state);
		return;
	}
	result = result_add(state, session, sequence, digest, LOCKD_QUEUED, 0, slot);
	state->asked = result;
	claim = claim_of(take, multi_lock_hold_ms(state, session, take));
	claim->tries = take->wait_ms == 0 && status == LOCKD_QUEUED;
	claim->terms.staged = take->staged && claim->terms.hold_ms > 0 && state->version >= STATE_MACHINE_VERSION_CLOCK;
	claim_advance(claim);
	lock = lock_have(state, text_of(take->parts[0]->name));
	lock_touch(state, lock);
	multi_lock_enqueued(state, seat_append(state, lock, session, sequence, take->wait_ms,
					       value_new(text_of(take->value)), claim));
	state->asked = NULL;
	outcome_answer_result(state, result);
	outcome_detail(state);
}

/* Returns the first grant of the request `target`, or NULL if the request holds nothing or is still waiting. */
static struct grant *multi_lock_find(const struct session *session, uint64_t target) {
	return seat_find(session, target) ? NULL : grant_find(session, target);
}

static void multi_lock_answer(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
			      const struct grant *grant) {
	int status = grant ? LOCKD_OK : LOCKD_NOT_HOLDER;
	/* The result migrates with the lock's slot. */
	uint32_t slot = grant && state->version >= STATE_MACHINE_VERSION_MOVES ? lock_slot(grant_lock(grant)) : 0;

	outcome_answer_result(state,
			      result_add(state, session, sequence, digest, status, grant ? grant->token : 0, slot));
}

void take_give(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
	       const Command__Give *give) {
	struct grant *grant = multi_lock_find(session, give->target);

	multi_lock_answer(state, session, sequence, digest, grant);
	if (grant)
		lock_let_go_all(state, session, give->target, give->rest_ms);
}

/* Downgrades an exclusive grant to a shared one with a new token, which later shared holders also get. A resource that
 * has seen the new token rejects late writes made under the exclusive grant. */
static struct share *grant_downgrade(struct state *state, struct grant *grant) {
	struct lock *lock = grant_lock(grant);
	struct share *share;

	lock_touch(state, lock);
	share = lock_bind(state, grant);
	row_change(state, &share->grant.row);
	state->downgrading = true;
	history_note(state, STATE_RELEASED, lock, &share->grant);
	share->terms.permits = 1;
	share->terms.of = STATE_OF_MANY;
	share->terms.keep = share->terms.used = false;
	share->grant.token = counter_next(state, slot_of_name(lock->name, lock->name_n));
	lock->crowd.of = STATE_OF_MANY;
	lock->crowd.taken = 1;
	history_note(state, STATE_GRANTED, lock, &share->grant);
	state->downgrading = false;
	return share;
}

void take_downgrade(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, uint64_t target) {
	struct grant *grant = multi_lock_find(session, target);

	if (!grant || grant_next(grant) || grant_terms(grant).of != 0) {
		multi_lock_answer(state, session, sequence, digest, NULL);
		return;
	}
	lock_settle(state, grant_downgrade(state, grant)->lock);
	multi_lock_answer(state, session, sequence, digest, grant_find(session, target));
}

/* Returns the grant of the request `target` if it is a cached lock, or else NULL. */
static struct share *grant_find_cached(const struct session *session, uint64_t target) {
	struct grant *grant = multi_lock_find(session, target);

	return grant && grant_terms(grant).keep ? (struct share *)grant : NULL;
}

void take_draw(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, uint64_t target) {
	struct share *share = grant_find_cached(session, target);

	if (share) {
		lock_touch(state, share->lock);
		row_change(state, &share->grant.row);
		share->grant.token = counter_draw(state, lock_slot(share->lock), LIMIT_TOKENS_PER_KEEP);
	}
	multi_lock_answer(state, session, sequence, digest, share ? &share->grant : NULL);
}

/* Starts max-hold for a grant whose request continued in other slots. */
void max_hold_start(struct state *state, struct grant *grant) {
	if (!grant_terms(grant).staged)
		return;
	row_change(state, &grant->row);
	((struct share *)grant)->terms.staged = false;
	timer_update(state, &grant->row);
}

void take_use(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, uint64_t target) {
	struct grant *grant = multi_lock_find(session, target);
	struct share *share = grant_find_cached(session, target);
	struct seat *waiter, *next;

	if (grant && grant_terms(grant).staged) {
		multi_lock_answer(state, session, sequence, digest, grant);
		for (; grant; grant = grant_next(grant))
			max_hold_start(state, grant);
		return;
	}
	multi_lock_answer(state, session, sequence, digest, share ? &share->grant : NULL);
	if (!share)
		return;
	row_change(state, &share->grant.row);
	share->terms.used = true;
	RB_FOREACH_SAFE (waiter, seat_queue, &share->lock->queue, next)
		if (waiter->claim && waiter->claim->tries)
			seat_end(state, waiter, LOCKD_HELD);
	lock_settle_rest(state);
}
