/* SPDX-License-Identifier: Apache-2.0 */
/* Locks by name, and those that one session holds alone. A lock exists while it is held or rests; a release and the grant
 * that follows are one command, so nobody can slip in between, and a free lock never has a queue. */
#include "lockd/state/locks/lock_rank.h"
#include "lockd/state/machine.h"
#include "lockd/state/alloc/memory.h"

#include "api/slot.h"

#include <lockd/status.h>
#include <string.h>
#include <sys/param.h>

_Static_assert(LIMIT_NAME_BYTES_MAX <= UINT16_MAX, "a lock counts its name in 16 bits");

static int lock_order(struct state_text name, const struct lock *lock) {
	return text_compare(name, lock_name(lock));
}

static int lock_compare_name(const struct lock *a, const struct lock *b) {
	return lock_order(lock_name(a), b);
}

/* The tree calls this for each lock whose children it has changed. */
#undef RB_AUGMENT
#define RB_AUGMENT(lock) ((lock)->crowded ? lock_rank_update(lock) : (void)0)
RB_GENERATE(lock_names, lock, by_name, lock_compare_name)

/* Where a search by name ended without success: a lock of that name belongs below `parent`. A walk down the tree misses
 * the cache at every step, so whoever looks before inserting does not walk twice. */
struct lock_place {
	struct lock *parent; /* NULL: the tree is empty */
	int order;           /* of the name to the parent's */
};

/* *place is filled if there is none. */
static struct lock *lock_seek(const struct state *state, struct state_text name, struct lock_place *place) {
	struct lock *lock = RB_ROOT(&state->locks);

	*place = (struct lock_place){0};
	while (lock) {
		int order = lock_order(name, lock);
		if (order == 0)
			break;
		*place = (struct lock_place){.parent = lock, .order = order};
		lock = order < 0 ? RB_LEFT(lock, by_name) : RB_RIGHT(lock, by_name);
	}
	return lock;
}

struct lock *lock_find(const struct state *state, struct state_text name) {
	struct lock_place place;

	return lock_seek(state, name, &place);
}

static void lock_enter_at(struct state *state, struct lock *lock, const struct lock_place *place) {
	RB_SET(lock, place->parent, by_name);
	if (!place->parent)
		RB_ROOT(&state->locks) = lock;
	else if (place->order < 0)
		RB_LEFT(place->parent, by_name) = lock;
	else
		RB_RIGHT(place->parent, by_name) = lock;
	if (place->parent)
		RB_AUGMENT(place->parent);
	lock_names_RB_INSERT_COLOR(&state->locks, lock);
}

/* Like lock_find(). A session mostly gives back what it took last, which is found without a walk. */
static struct lock *lock_find_for(const struct state *state, const struct session *session, struct state_text name) {
	struct lock *newest = session->newest ? grant_lock(session->newest) : NULL;

	return newest && lock_order(name, newest) == 0 ? newest : lock_find(state, name);
}

/* The first lock whose name is greater, when only its first `n_max` bytes count. */
static struct lock *lock_find_greater(const struct state *state, struct state_text name, uint32_t n_max) {
	struct lock *lock = RB_ROOT(&state->locks), *found = NULL;

	while (lock) {
		bool greater = text_compare((struct state_text){lock->name, MIN(lock->name_n, n_max)}, name) > 0;
		if (greater)
			found = lock;
		lock = greater ? RB_LEFT(lock, by_name) : RB_RIGHT(lock, by_name);
	}
	return found;
}

/* The first one with that name or a greater one. */
struct lock *lock_find_from(const struct state *state, struct state_text name) {
	struct lock *lock = lock_find(state, name);

	return lock ? lock : lock_find_greater(state, name, UINT32_MAX);
}

/* The first one that comes behind all names that begin with the prefix. */
struct lock *lock_find_beyond(const struct state *state, struct state_text prefix) {
	return lock_find_greater(state, prefix, prefix.n);
}

/* Without holder, in no tree yet. */
static struct lock *lock_new(struct state *state, struct state_text name) {
	size_t bytes = sizeof(struct lock) + name.n;
	struct lock *lock = name.n <= STATE_POOLED_NAME_BYTES_MAX ? pool_take(&state->locks_pools[name.n], bytes)
								  : memory_grow(NULL, bytes);

	*lock = (struct lock){.queue = RB_INITIALIZER(&lock->queue), .name_n = (uint16_t)name.n};
	memcpy(lock->name, name.bytes, name.n);
	return lock;
}

/* Finds it, or makes one that nobody holds and that does not rest: it needs a grant or a rest before the command ends. */
struct lock *lock_have(struct state *state, struct state_text name) {
	struct lock_place place;
	struct lock *lock = lock_seek(state, name, &place);

	if (lock)
		return lock;
	lock = lock_new(state, name);
	lock->crowded = true;
	lock_enter_at(state, lock, &place);
	return lock;
}

/* Nobody holds it, nobody waits. */
void lock_remove(struct state *state, struct lock *lock) {
	RB_REMOVE(lock_names, &state->locks, lock);
	if (lock->name_n <= STATE_POOLED_NAME_BYTES_MAX)
		pool_give(&state->locks_pools[lock->name_n], lock, sizeof(*lock) + lock->name_n);
	else
		free(lock);
}

/* ---- Of a plain grant ---- */

void lock_hold(struct state *state, struct lock *lock, struct session *session, uint64_t sequence,
	       struct value *value) {
	struct grant *grant = &lock->sole;
	bool joined;

	grant->holder = session;
	grant->sequence = sequence;
	grant->token = counter_next(state, slot_of_name(lock->name, lock->name_n));
	grant->granted = state->revision;
	grant->value = value;
	joined = grant_join(session, grant);
	assert(joined);
	session_note_holder(state, session);
}

static void lock_announce(struct state *state, const struct lock *lock, uint64_t ended_token,
			  const struct session *ended_holder) {
	history_lead(state, lock, ended_token, ended_holder);
	outcome_change(state, lock);
}

/* Its row has been told. */
static void lock_take_back(struct lock *lock) {
	grant_part(lock->sole.holder, &lock->sole);
	free(lock->sole.value);
	lock->sole.holder = NULL;
	lock->sole.value = NULL;
}

/* Gives the lock to its first waiter; without one it ceases to exist. Nobody but the holder wants to know more of it. */
static void lock_pass_plainly(struct state *state, struct lock *lock, struct seat *first) {
	uint64_t token = lock->sole.token;
	const struct session *holder = lock->sole.holder;
	struct session *session;
	struct result *result;

	outcome_end(state, &lock->sole);
	if (!first) {
		row_remove(state, &lock->sole.row);
		lock_take_back(lock);
		lock_announce(state, lock, token, holder);
		lock_remove(state, lock);
		return;
	}
	session = first->session;
	result = result_find(session, first->sequence);
	row_change(state, &lock->sole.row);
	lock_take_back(lock);
	lock_hold(state, lock, session, result->sequence, seat_leave(state, first));
	lock_announce(state, lock, token, holder);
	result_set(state, result, LOCKD_OK, lock->sole.token);
	outcome_resolve(state, result);
}

/* While somebody wants several locks, what one command frees may be granted within it, and is told at its end. */
static bool lock_is_plain(const struct state *state, const struct lock *lock) {
	const struct seat *first = seat_first(lock);

	return !lock->crowded && !lock->touched && state->n_ahead == 0 && state->n_restless == 0 &&
	       !state->grants_suspended &&
	       !(first && (first->claim || (state_is_ruled(state) && rule_bars(state, first)))) && state->ending != STATE_BROKEN;
}

/* Ends a grant: the next waiter's turn, or the lock's rest. */
void lock_let_go(struct state *state, struct grant *grant, uint32_t rest_ms) {
	struct lock *lock = grant_lock(grant);

	if (rest_ms == 0 && lock_is_plain(state, lock)) {
		lock_pass_plainly(state, lock, seat_first(lock));
		return;
	}
	lock_end(state, grant);
	if (rest_ms > 0)
		rest_begin(state, lock, rest_ms);
	lock_settle(state, lock);
}

/* What a request for several locks had reached goes back: somebody must call lock_settle_rest(). */
void lock_abandon(struct state *state, struct session *session, uint64_t sequence) {
	struct grant *grant;

	while ((grant = grant_find(session, sequence))) {
		struct lock *lock = grant_lock(grant);

		lock_end(state, grant);
		lock_disturb(state, lock);
	}
}

/* All that the session holds by one request. */
void lock_let_go_all(struct state *state, struct session *session, uint64_t sequence, uint32_t rest_ms) {
	struct grant *grant;

	while ((grant = grant_find(session, sequence)))
		lock_let_go(state, grant, rest_ms);
}

/* The rules say for how long the session may hold it: that binds the grant. */
static void lock_acquire_for(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
			     const Command__Acquire *acquire, int status, uint32_t hold_ms) {
	uint32_t slot = slot_of_name(acquire->name.data, acquire->name.len);
	const struct state_terms terms = {.hold_ms = hold_ms};
	struct lock *lock = lock_have(state, text_of(acquire->name));
	struct grant *grant = NULL;
	struct claim *claim;

	if (status == LOCKD_OK) {
		grant = lock_grant_to(state, lock, session, sequence, &terms, value_new(text_of(acquire->value)));
		if (state->version >= STATE_MACHINE_VERSION_RULE_TIMER)
			timer_update(state, &grant->row);
	} else {
		claim = claim_of_parts(NULL, 0);
		claim->terms = terms;
		claim->tries = acquire->wait_ms == 0;
		seat_append(state, lock, session, sequence, acquire->wait_ms, value_new(text_of(acquire->value)), claim);
	}
	outcome_answer_result(state,
			      result_add(state, session, sequence, digest, status, grant ? grant->token : 0, slot));
	if (!grant)
		lock_want(state, lock);
}

static void lock_grant(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
		       const Command__Acquire *acquire, uint32_t slot, const struct lock_place *place) {
	struct lock *lock = lock_new(state, text_of(acquire->name));

	lock_hold(state, lock, session, sequence, value_new(text_of(acquire->value)));
	lock_enter_at(state, lock, place);
	row_add(state, STATE_LOCK, &lock->sole.row);
	row_place(state, &lock->sole.row, slot);
	outcome_answer_result(state, result_add(state, session, sequence, digest, LOCKD_OK, lock->sole.token, slot));
	lock_announce(state, lock, 0, NULL);
}

/* What becomes of an Acquire. A lock that is held or rests may have a queue, another has none: a try that finds the lock
 * held, or waited for, is answered HELD and overtakes nobody. */
static int lock_acquire_status(struct state *state, const struct lock *lock, uint32_t wait_ms) {
	if (!lock && !state->grants_suspended)
		return lock_has_room_for(state, 1) ? LOCKD_OK : GROUP_LIMIT(state, "locks");
	if (wait_ms == 0 && (state->grants_suspended || !lock_is_kept(lock)))
		return LOCKD_HELD;
	return state->tables[STATE_SEAT].n_rows < state->config.seats_max ? LOCKD_QUEUED : GROUP_LIMIT(state, "waiters");
}

void lock_acquire(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
		  const Command__Acquire *acquire) {
	struct lock_place place;
	struct lock *lock = lock_seek(state, text_of(acquire->name), &place);
	uint32_t slot = slot_of_name(acquire->name.data, acquire->name.len);
	int status = lock_acquire_status(state, lock, acquire->wait_ms);
	uint32_t hold_ms = state_is_ruled(state) ? rule_hold_ms(state, session, text_of(acquire->name)) : 0;

	if (hold_ms > 0 && (status == LOCKD_OK || status == LOCKD_QUEUED)) {
		lock_acquire_for(state, session, sequence, digest, acquire, status, hold_ms);
		return;
	}
	if (status == LOCKD_OK) {
		lock_grant(state, session, sequence, digest, acquire, slot, &place);
		return;
	}
	if (status == LOCKD_QUEUED) {
		struct claim *claim = acquire->wait_ms == 0 ? claim_to_try() : NULL;

		if (!lock)
			lock = lock_have(state, text_of(acquire->name));
		seat_append(state, lock, session, sequence, acquire->wait_ms, value_new(text_of(acquire->value)), claim);
	}
	outcome_answer_result(state, result_add(state, session, sequence, digest, status, 0, slot));
	if (status == LOCKD_QUEUED)
		lock_want(state, lock);
}

/* What the session holds of the lock under that token; NULL: nothing. */
static struct grant *lock_find_grant(struct lock *lock, const struct session *session, uint64_t token) {
	struct grant *grant;

	if (!lock)
		return NULL;
	if (lock->crowded)
		return crowd_find(lock, session, token);
	grant = &lock->sole;
	return grant->holder == session && grant->token == token ? grant : NULL;
}

void lock_release(struct state *state, struct session *session, uint64_t sequence, uint64_t digest,
		  const Command__Release *release) {
	struct lock *lock = lock_find_for(state, session, text_of(release->name));
	uint32_t slot = slot_of_name(release->name.data, release->name.len);
	struct grant *grant = lock_find_grant(lock, session, release->token);
	int status = grant ? LOCKD_OK : LOCKD_NOT_HOLDER;

	outcome_answer_result(state,
			      result_add(state, session, sequence, digest, status, grant ? release->token : 0, slot));
	if (grant)
		lock_let_go(state, grant, 0);
}

void lock_free_all(struct state *state) {
	struct lock *lock, *next;

	RB_FOREACH_SAFE (lock, lock_names, &state->locks, next) {
		struct seat *seat;
		RB_REMOVE(lock_names, &state->locks, lock);
		while ((seat = RB_ROOT(&lock->queue))) {
			RB_REMOVE(seat_queue, &lock->queue, seat);
			seat_free(seat);
		}
		if (lock->crowded)
			crowd_free(lock);
		else
			free(lock->sole.value);
		free(lock);
	}
	for (size_t n = 0; n <= STATE_POOLED_NAME_BYTES_MAX; n++)
		pool_deinit(&state->locks_pools[n], sizeof(*lock) + n);
}

static void lock_describe(const struct lock *lock, struct state_lock *ret) {
	const struct grant *leader = lock_leader(lock);

	*ret = (struct state_lock){.name = lock_name(lock), .waiting = lock->n_waiting, .grants = 1};
	if (lock->crowded)
		crowd_describe(lock, ret);
	if (!leader)
		return;
	ret->value = value_text(leader->value);
	ret->holder = leader->holder->id;
	ret->sequence = leader->sequence;
	ret->token = leader->token;
	ret->granted = leader->granted;
	ret->value_changed = value_changed_at(leader->value);
}

bool state_get_lock(const struct state *state, const void *name, size_t n, struct state_lock *ret) {
	const struct lock *lock = lock_find(state, (struct state_text){name, (uint32_t)n});

	if (!lock)
		return false;
	lock_describe(lock, ret);
	return true;
}

bool state_next_seen_lock(const struct state *state, struct state_text principal, bool cooldowns, const void *after,
			  size_t after_n, struct state_lock *ret) {
	struct lock *lock = after ? lock_find_greater(state, (struct state_text){after, (uint32_t)after_n}, UINT32_MAX)
				  : RB_MIN(lock_names, (struct lock_names *)&state->locks);
	struct state_access access;

	while ((lock = lock_rank_find(lock, cooldowns ? LOCK_RANK_COOLDOWN : LOCK_RANK_HELD))) {
		state_count_work(state, 3 * STATE_WORK_SEARCH);
		state_get_access(state, principal, lock_name(lock), &access);
		if (access.rights & STATE_MAY_SEE)
			break;
		lock = rule_skip(state, lock_name(lock), access.prefix);
	}
	if (lock)
		lock_describe(lock, ret);
	return lock != NULL;
}
