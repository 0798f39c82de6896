/* SPDX-License-Identifier: Apache-2.0 */
/* Locks that are shared, in a cooldown or held with options (`struct crowd`), and the granting of locks to waiters.
 *
 * A grant takes `permits` of `of`, which covers exclusive locks, semaphores and shared locks. A request fits if the
 * lock has no grants, or if the grants have the same `of` and enough permits remain. Waiters are served in strict queue
 * order, each as soon as it fits.
 *
 * lock_settle() must follow every release and every removal from a queue. One grant can affect other locks: a
 * multi-lock request advances to its next name, or fails and releases its locks. The affected locks are therefore put
 * on a work list, which the outermost call processes. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/locks/lock_rank.h"
#include "lockd/state/machine.h"

#include "api/slot.h"

#include <lockd/status.h>

static int share_compare(const struct share *a, const struct share *b) {
	if (a->grant.holder != b->grant.holder)
		return a->grant.holder->id < b->grant.holder->id ? -1 : 1;
	return (a->grant.sequence > b->grant.sequence) - (a->grant.sequence < b->grant.sequence);
}

RB_GENERATE(share_tree, share, in_lock, share_compare)

/* ---- Lock properties ---- */

static struct share *shared_first(const struct lock *lock) {
	return RB_MIN(share_tree, (struct share_tree *)&lock->crowd.shares);
}

/* Returns the grant that observers see, which is that of the oldest session, or NULL if the lock has no holder. */
struct grant *lock_leader(const struct lock *lock) {
	struct share *first;

	if (!lock->crowded)
		return lock->sole.holder ? (struct grant *)&lock->sole : NULL;
	first = shared_first(lock);
	return first ? &first->grant : NULL;
}

/* Returns the first share at or after (session, sequence). */
static struct share *shared_find_from(const struct lock *lock, state_session_id session, uint64_t sequence) {
	struct share *share = RB_ROOT(&lock->crowd.shares), *found = NULL;

	while (share) {
		const struct grant *grant = &share->grant;
		bool at_or_after =
			grant->holder->id > session || (grant->holder->id == session && grant->sequence >= sequence);
		if (at_or_after)
			found = share;
		share = at_or_after ? RB_LEFT(share, in_lock) : RB_RIGHT(share, in_lock);
	}
	return found;
}

/* Overlapping shared grants have the same token. If the session has several of them, the oldest is returned. */
struct grant *crowd_find(const struct lock *lock, const struct session *session, uint64_t token) {
	struct share *share = shared_find_from(lock, session->id, 0);

	while (share && share->grant.holder == session && share->grant.token != token)
		share = RB_NEXT(share_tree, NULL, share);
	return share && share->grant.holder == session ? &share->grant : NULL;
}

bool lock_fits(const struct lock *lock, uint32_t permits, uint32_t of) {
	const struct crowd *crowd = &lock->crowd;

	if (!lock->crowded || crowd->rest)
		return false;
	if (crowd->n == 0)
		return true;
	return of > 0 && of == crowd->of && permits <= of - crowd->taken;
}

bool lock_is_held_alone(const struct lock *lock) {
	return !lock->crowded || (lock->crowd.n > 0 && lock->crowd.of == 0);
}

/* Returns true for an idle cached lock without waiters, which its session can release immediately. */
bool lock_is_kept(const struct lock *lock) {
	const struct share *first = lock->crowded ? shared_first(lock) : NULL;

	return first && first->terms.keep && !first->terms.used && lock->n_waiting == 0;
}

/* Recalls a cached lock when it gets its first waiter. */
void lock_want(struct state *state, const struct lock *lock) {
	const struct share *first = lock->crowded ? shared_first(lock) : NULL;

	if (first && first->terms.keep && lock->n_waiting == 1)
		outcome_grant(state, STATE_WANTED, &first->grant, 0);
}

bool lock_has_room_for(const struct state *state, uint32_t n) {
	return (uint64_t)state->tables[STATE_LOCK].n_rows + state->tables[STATE_SHARE].n_rows +
		       state->tables[STATE_REST].n_rows + n <=
	       state->config.locks_max;
}

/* ---- Notifying observers at the end of a command ---- */

/* Must be called before the lock changes. */
void lock_touch(struct state *state, struct lock *lock) {
	const struct grant *leader = lock_leader(lock);

	if (lock->touched)
		return;
	MEMORY_APPEND(state->touched, state->n_touched, state->touched_max) = (struct touched){
		.lock = lock,
		.session = leader ? leader->holder->id : 0,
		.sequence = leader ? leader->sequence : 0,
		.token = leader ? leader->token : 0,
	};
	lock->touched = true;
}

static bool touched_has_new_leader(const struct touched *touched) {
	const struct grant *leader = lock_leader(touched->lock);

	if (!leader)
		return touched->token > 0;
	return leader->token != touched->token || leader->sequence != touched->sequence ||
	       leader->holder->id != touched->session;
}

void lock_review(struct state *state) {
	for (size_t i = 0; i < state->n_touched; i++) {
		const struct touched *touched = &state->touched[i];
		struct lock *lock = touched->lock;

		if (touched_has_new_leader(touched)) {
			history_lead(state, lock, 0, NULL);
			outcome_change(state, lock);
		}
		lock->touched = false;
		if (lock->crowded && lock->crowd.n == 0 && !lock->crowd.rest) {
			assert(lock->n_waiting == 0 || state->grants_suspended);
			if (lock->n_waiting == 0)
				lock_remove(state, lock);
		}
	}
	state->n_touched = 0;
}

/* ---- Adding and removing grants ---- */

static void crowd_begin(struct lock *lock) {
	lock->crowd = (struct crowd){.shares = RB_INITIALIZER(&lock->crowd.shares)};
	lock->crowded = true;
	lock_rank_update(lock);
}

/* The share's holder and sequence must be set. Returns false if that request already holds the lock. */
bool crowd_insert(struct state *state, struct lock *lock, struct share *share) {
	struct crowd *crowd = &lock->crowd;

	share->lock = lock;
	/* Set the row kind first: the comparison function needs it to find the grant's lock. */
	share->grant.row.id = (state_row_id)STATE_SHARE << ROW_KIND_SHIFT;
	if (RB_INSERT(share_tree, &crowd->shares, share))
		return false;
	if (!grant_join(share->grant.holder, &share->grant)) {
		RB_REMOVE(share_tree, &crowd->shares, share);
		return false;
	}
	crowd->of = share->terms.of;
	crowd->taken += share->terms.permits;
	crowd->n++;
	lock_rank_update(lock);
	if (share->terms.seized)
		session_seize(state, share->grant.holder, 1);
	return true;
}

/* Removes the share from all indexes. The caller frees the share and its value. */
static void shared_remove(struct state *state, struct share *share) {
	struct crowd *crowd = &share->lock->crowd;

	if (share->terms.seized)
		session_seize(state, share->grant.holder, -1);
	crowd->taken -= share->terms.permits;
	crowd->n--;
	lock_rank_update(share->lock);
	grant_part(share->grant.holder, &share->grant);
	RB_REMOVE(share_tree, &crowd->shares, share);
}

/* Converts a plain exclusive grant to a share, so that its options can be changed. */
struct share *lock_bind(struct state *state, struct grant *grant) {
	struct lock *lock = grant_lock(grant);
	struct share *share;
	bool inserted;

	if (lock->crowded)
		return (struct share *)grant;
	row_remove(state, &grant->row);
	grant_part(grant->holder, grant);
	share = memory_new(sizeof(*share));
	share->grant = *grant;
	crowd_begin(lock);
	inserted = crowd_insert(state, lock, share);
	assert(inserted);
	row_add(state, STATE_SHARE, &share->grant.row);
	row_place(state, &share->grant.row, lock_slot(lock));
	return share;
}

/* Transfers a grant to a successor session. A share is reinserted because shares are ordered by session. */
void grant_move(struct state *state, struct grant *grant, struct session *to) {
	struct lock *lock = grant_lock(grant);
	bool joined;

	if (lock->crowded)
		RB_REMOVE(share_tree, &lock->crowd.shares, (struct share *)grant);
	if (lock->crowded && ((const struct share *)grant)->terms.seized) {
		session_seize(state, grant->holder, -1);
		session_seize(state, to, 1);
	}
	grant_part(grant->holder, grant);
	grant->holder = to;
	joined = grant_join(to, grant);
	assert(joined);
	session_note_holder(state, to);
	if (lock->crowded)
		RB_INSERT(share_tree, &lock->crowd.shares, (struct share *)grant);
}

/* Converts a lock without holders back to the plain exclusive representation. */
static void lock_make_plain(struct state *state, struct lock *lock) {
	assert(lock->crowd.n == 0 && !lock->crowd.rest);
	if (lock->crowd.unsettled)
		TAILQ_REMOVE(&state->unsettled_locks, lock, crowd.in_unsettled);
	lock->sole = (struct grant){0};
	lock->crowded = false;
	lock_rank_update(lock);
}

static bool options_are_default(const struct state_terms *terms) {
	return terms->of == 0 && terms->delay_ms == 0 && terms->hold_ms == 0 && !terms->keep;
}

/* Overlapping shared grants reuse the token of the first one. */
static uint64_t shared_next_token(struct state *state, const struct lock *lock, const struct state_terms *terms) {
	if (terms->of == STATE_OF_MANY && lock->crowd.n > 0)
		return shared_first(lock)->grant.token;
	return counter_draw(state, lock_slot(lock), terms->keep ? LIMIT_TOKENS_PER_KEEP : 1);
}

/* The request must fit. The grant takes ownership of `value`. */
struct grant *lock_grant_to(struct state *state, struct lock *lock, struct session *session, uint64_t sequence,
			    const struct state_terms *terms, struct value *value) {
	struct share *share;
	bool inserted;

	lock_touch(state, lock);
	if (options_are_default(terms)) {
		lock_make_plain(state, lock);
		lock_hold(state, lock, session, sequence, value);
		row_add(state, STATE_LOCK, &lock->sole.row);
		row_place(state, &lock->sole.row, lock_slot(lock));
		history_note(state, STATE_GRANTED, lock, &lock->sole);
		return &lock->sole;
	}
	share = memory_new(sizeof(*share));
	share->terms = *terms;
	share->grant = (struct grant){
		.holder = session,
		.sequence = sequence,
		.token = shared_next_token(state, lock, terms),
		.granted = state->revision,
		.value = value,
	};
	inserted = crowd_insert(state, lock, share);
	assert(inserted);
	row_add(state, STATE_SHARE, &share->grant.row);
	row_place(state, &share->grant.row, lock_slot(lock));
	history_note(state, STATE_GRANTED, lock, &share->grant);
	session_note_holder(state, session);
	if (terms->hold_ms > 0)
		outcome_grant(state, STATE_BOUNDED, &share->grant, terms->hold_ms);
	return &share->grant;
}

static void lock_drop(struct state *state, struct lock *lock, struct grant *grant) {
	if (lock->crowded)
		timer_stop(state, &((struct share *)grant)->timer);
	row_remove(state, &grant->row);
	free(grant->value);
	if (lock->crowded) {
		shared_remove(state, (struct share *)grant);
		free(grant);
	} else {
		grant_part(grant->holder, grant);
		crowd_begin(lock);
	}
}

/* Ends a grant. The caller must call lock_settle() afterwards. */
void lock_end(struct state *state, struct grant *grant) {
	struct lock *lock = grant_lock(grant);

	lock_touch(state, lock);
	outcome_end(state, grant);
	history_note(state, state->ending, lock, grant);
	if (state->ending == STATE_BROKEN)
		outcome_grant(state, STATE_TAKEN, grant, 0);
	if (session_is_named_lease(grant->holder))
		named_lease_note_end(state, grant->holder);
	lock_drop(state, lock, grant);
}

/* Removes an exported lock without producing events, since it continues in another group. Its queue must be empty. */
void lock_vanish(struct state *state, struct lock *lock) {
	assert(lock->n_waiting == 0);
	for (uint32_t n = lock->crowded ? lock->crowd.n : 1; n > 0; n--)
		lock_drop(state, lock, lock_leader(lock));
	if (lock->crowd.rest)
		rest_remove(state, lock);
	lock_make_plain(state, lock);
	lock_remove(state, lock);
}

/* ---- Serving waiters ---- */

static bool lock_is_open_to_first(const struct state *state, const struct lock *lock) {
	const struct seat *first = seat_first(lock);
	const struct claim *claim = first ? first->claim : NULL;

	return first && !state->grants_suspended &&
	       lock_fits(lock, claim ? claim->terms.permits : 0, claim ? claim->terms.of : 0);
}

static void lock_mark_unsettled(struct state *state, struct lock *lock, bool unsettled) {
	struct crowd *crowd = &lock->crowd;

	if (!lock->crowded || crowd->unsettled == unsettled)
		return;
	crowd->unsettled = unsettled;
	if (unsettled)
		TAILQ_INSERT_TAIL(&state->unsettled_locks, lock, crowd.in_unsettled);
	else
		TAILQ_REMOVE(&state->unsettled_locks, lock, crowd.in_unsettled);
}

/* If the first waiter still fits, asks the leader to propose a Settle command. */
void lock_note_room(struct state *state, struct lock *lock) {
	lock_mark_unsettled(state, lock, lock_is_open_to_first(state, lock));
	if (lock->crowded && lock->crowd.unsettled)
		outcome_lock(state, STATE_CROWDED, lock, 0);
}

/* Fails waiters at the head of the queue that have lost their permission since they were queued. */
static void lock_reject_denied(struct state *state, struct lock *lock) {
	while (state_is_ruled(state) && lock_is_open_to_first(state, lock) && rule_bars(state, seat_first(lock)))
		take_fail(state, seat_first(lock), LOCKD_DENIED);
}

/* The first waiter is exempt from the budget, so a command that frees many locks passes each of them on. */
static void lock_serve_waiters(struct state *state, struct lock *lock) {
	bool further = false;

	for (;;) {
		lock_reject_denied(state, lock);
		if (!lock_is_open_to_first(state, lock) || (further && state->budget == 0))
			break;
		state->budget -= further;
		take_serve(state, seat_first(lock));
		further = true;
	}
	lock_note_room(state, lock);
}

/* Puts the lock on the work list. The caller must call lock_settle_rest() before the command ends. */
void lock_disturb(struct state *state, struct lock *lock) {
	MEMORY_APPEND(state->restless, state->n_restless, state->restless_max) = lock;
}

void lock_settle_rest(struct state *state) {
	if (state->settling)
		return;
	state->settling = true;
	for (size_t i = 0; i < state->n_restless; i++)
		lock_serve_waiters(state, state->restless[i]);
	state->n_restless = 0;
	state->settling = false;
}

void lock_settle(struct state *state, struct lock *lock) {
	lock_disturb(state, lock);
	lock_settle_rest(state);
}

void lock_settle_all(struct state *state, const Command__Settle *settle) {
	for (size_t i = 0; i < settle->n_names; i++) {
		struct lock *lock = lock_find(state, text_of(settle->names[i]));

		if (lock && lock->crowded)
			lock_settle(state, lock);
	}
}

/* Rebuilds the list of unsettled locks, which a checkpoint does not store. */
void lock_find_unsettled(struct state *state) {
	struct lock *lock;

	RB_FOREACH (lock, lock_names, &state->locks)
		if (lock->crowded && lock->n_waiting > 0)
			lock_mark_unsettled(state, lock, lock_is_open_to_first(state, lock));
}

/* ---- Destruction and queries ---- */

void crowd_free(struct lock *lock) {
	struct share *share;

	while ((share = RB_ROOT(&lock->crowd.shares))) {
		RB_REMOVE(share_tree, &lock->crowd.shares, share);
		free(share->grant.value);
		free(share);
	}
	free(lock->crowd.rest);
}

void crowd_describe(const struct lock *lock, struct state_lock *ret) {
	const struct share *first = shared_first(lock);

	ret->grants = lock->crowd.n;
	ret->taken = lock->crowd.taken;
	if (first) {
		struct state_grant grant;

		grant_describe(&first->grant, &grant);
		ret->terms = grant.terms;
	}
	if (lock->crowd.rest)
		rest_describe(lock->crowd.rest, &ret->rest);
}

/* Returns the first grant after (session, sequence). */
struct grant *lock_next_grant(const struct lock *lock, state_session_id session, uint64_t sequence) {
	struct grant *sole = (struct grant *)&lock->sole;
	struct share *share;

	if (lock->crowded) {
		share = shared_find_from(lock, session, sequence + 1);
		return share ? &share->grant : NULL;
	}
	if (sole->holder->id == session)
		return sole->sequence > sequence ? sole : NULL;
	return sole->holder->id > session ? sole : NULL;
}

bool state_next_grant(const struct state *state, const void *name, size_t n, state_session_id session,
		      uint64_t sequence, struct state_grant *ret) {
	const struct lock *lock = lock_find(state, (struct state_text){name, (uint32_t)n});
	const struct grant *grant = lock ? lock_next_grant(lock, session, sequence) : NULL;

	if (!grant)
		return false;
	grant_describe(grant, ret);
	return true;
}

bool state_next_crowded(const struct state *state, const void **at, struct state_text *ret) {
	const struct lock *lock =
		*at ? TAILQ_NEXT((const struct lock *)*at, crowd.in_unsettled) : TAILQ_FIRST(&state->unsettled_locks);

	*at = lock;
	if (lock)
		*ret = lock_name(lock);
	return lock != NULL;
}
