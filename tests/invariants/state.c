/* SPDX-License-Identifier: Apache-2.0 */
/* The audit: everything that lockd/state/README.md says always holds between two entries, recounted from the rows. */
#include "tests/invariants/invariants.h"

#include "api/slot.h"
#include "lockd/state/locks/lock_rank.h"
#include "lockd/state/machine.h"

#include <assert.h>
#include <lockd/status.h>

static void check_results(const struct session *session) {
	struct result *result, *previous = NULL;
	uint32_t queued = 0, parked = 0;

	RB_FOREACH (result, result_tree, (struct result_tree *)&session->results) {
		assert(result->session == session);
		assert(!previous || previous->sequence < result->sequence);
		assert(result->sequence >= session->floor || result->parked);
		assert(result->sequence < session->floor || result->sequence - session->floor < LIMIT_SEQUENCE_WINDOW);
		assert((result->status == LOCKD_QUEUED) == (seat_find(session, result->sequence) != NULL));
		queued += result->status == LOCKD_QUEUED;
		parked += result->parked;
		previous = result;
	}
	assert(queued == session->n_waiting);
	assert(parked == session->n_parked);
	assert(parked <= LIMIT_PARKED_PER_SESSION);
}

static void check_session(const struct state *state, const struct session *session) {
	struct grant *grant, *previous = NULL;
	struct seat *seat;
	uint32_t n_held = 0, n_waiting = 0, n_seized = 0;

	assert(!session->ending);
	assert(session_find(state, session->id) == session);
	assert(session->guest || session_find_nonce(state, session->nonce) == session);
	assert(!session->detached || session->heir);
	RB_FOREACH (grant, grant_tree, (struct grant_tree *)&session->held) {
		assert(grant->holder == session);
		assert(lock_find(state, lock_name(grant_lock(grant))) == grant_lock(grant));
		assert(!previous || previous->sequence <= grant->sequence);
		n_seized += grant_terms(grant).seized;
		previous = grant;
		n_held++;
	}
	assert(n_seized == session->n_seized);
	RB_FOREACH (seat, seat_sequence, (struct seat_sequence *)&session->seats) {
		assert(seat->session == session);
		assert(lock_find(state, lock_name(seat->lock)) == seat->lock);
		n_waiting++;
	}
	assert(n_held == session->n_held);
	assert(session->newest == previous);
	assert(n_waiting == session->n_waiting);
	assert(session_is_named_lease(session) ? named_lease_is_whole(session) : !session->undelivered);
	check_results(session);
}

static uint32_t check_sessions(const struct state *state) {
	struct session *session, *previous = NULL;
	uint32_t n = 0, n_parented = 0;

	RB_FOREACH (session, session_ids, (struct session_ids *)&state->sessions) {
		assert(!previous || previous->id < session->id);
		check_session(state, session);
		previous = session;
		n++;
		n_parented += session->parent > 0;
	}
	assert(n_parented == state->n_parented);
	return n;
}

static uint32_t check_queue(const struct lock *lock) {
	struct seat *seat, *previous = NULL;
	uint32_t n = 0;

	RB_FOREACH (seat, seat_queue, (struct seat_queue *)&lock->queue) {
		assert(seat->lock == lock);
		assert(!previous || previous->preferred || previous->enqueued < seat->enqueued);
		assert(!previous || !seat->preferred);
		assert(!seat->preferred || seat_may_be_preferred(seat));
		assert(seat_find(seat->session, seat->sequence) == seat);
		previous = seat;
		n++;
	}
	assert(n == lock->n_waiting);
	return n;
}

static void check_grant(const struct state *state, const struct lock *lock, const struct grant *grant) {
	assert(grant_lock(grant) == lock);
	assert(session_find(state, grant->holder->id) == grant->holder);
	assert(grant_find(grant->holder, grant->sequence));
	assert(row_cell(state, grant->row.id)->slot == lock_slot(lock));
	assert(!grant->holder->guest || grant->holder->guest == 1 + lock_slot(lock));
	assert(grant->token > 0);
	assert(grant->token <= state->counters[slot_of_name(lock->name, lock->name_n)].last);
}

/* Whoever holds it alone is alone, nobody exceeds what there is, and those who share it have one token. */
static void check_crowd(const struct state *state, const struct lock *lock) {
	const struct crowd *crowd = &lock->crowd;
	struct share *share, *previous = NULL;
	uint64_t taken = 0;
	uint32_t n = 0;

	RB_FOREACH (share, share_tree, (struct share_tree *)&crowd->shares) {
		check_grant(state, lock, &share->grant);
		assert(share->terms.of == crowd->of);
		assert(!previous || share->terms.of != STATE_OF_MANY || share->grant.token == previous->grant.token);
		taken += share->terms.permits;
		previous = share;
		n++;
	}
	assert(n == crowd->n);
	assert(crowd->subtree_rank == lock_rank_compute(lock));
	assert(taken == crowd->taken);
	assert(crowd->of > 0 ? taken <= crowd->of : n <= 1);
	assert(n > 0 || crowd->rest || (state->grants_suspended && lock->n_waiting > 0));
}

/* Nobody waits for what he could have, unless the leader has yet to go on. */
static void check_first(const struct state *state, const struct lock *lock) {
	const struct seat *first = seat_first(lock);
	const struct claim *claim = first ? first->claim : NULL;
	bool fits = first && lock_fits(lock, claim ? claim->terms.permits : 0, claim ? claim->terms.of : 0);

	assert((fits && !state->grants_suspended) == (lock->crowded && lock->crowd.unsettled));
}

static void check_locks(const struct state *state) {
	struct lock *lock;
	uint32_t n_locks = 0, n_shares = 0, n_rests = 0, n_seats = 0, n_seats_all = 0, n_ahead = 0;
	struct seat *seat;

	assert(state->n_touched == 0);
	assert(state->n_restless == 0);
	RB_FOREACH (lock, lock_names, (struct lock_names *)&state->locks) {
		uint32_t group = state->counters[lock_slot(lock)].place.group;

		assert(group == 0 || group == state->config.group);
		assert(!lock->touched);
		if (lock->crowded) {
			check_crowd(state, lock);
			n_shares += lock->crowd.n;
			n_rests += lock->crowd.rest != NULL;
		} else {
			check_grant(state, lock, &lock->sole);
			n_locks++;
		}
		check_first(state, lock);
		n_seats += check_queue(lock);
	}
	RB_FOREACH (seat, seat_all, (struct seat_all *)&state->seats) {
		n_ahead += !claim_is_done(seat->claim);
		n_seats_all++;
	}
	assert(n_locks == state->tables[STATE_LOCK].n_rows);
	assert(n_shares == state->tables[STATE_SHARE].n_rows);
	assert(n_rests == state->tables[STATE_REST].n_rows);
	assert(n_seats == state->tables[STATE_SEAT].n_rows);
	assert(n_seats_all == n_seats);
	assert(n_ahead == state->n_ahead);
}

/* What each principal has together is what its sessions have. */
static void check_principal(const struct state *state, const struct principal *principal) {
	uint32_t n_sessions = 0, n_subsessions = 0, n_names = 0, n_waiting = 0;
	struct session *session;
	struct seat *seat;

	RB_FOREACH (session, session_ids, (struct session_ids *)&state->sessions) {
		if (session->principal != principal)
			continue;
		n_sessions++;
		n_subsessions += session_is_subsession(session);
		n_names += session->n_held;
		n_waiting += session->n_waiting;
		RB_FOREACH (seat, seat_sequence, &session->seats)
			n_names += claim_wants(seat->claim);
	}
	assert(n_sessions == principal->n_sessions);
	assert(n_subsessions == principal->n_subsessions);
	assert(n_names == principal->n_names);
	assert(n_waiting == principal->n_waiting);
	assert(principal->n_known >= n_sessions);
	assert(principal->n_known > 0 || principal == state->anybody);
	assert(principal_find(state, principal_name(principal)) == principal);
}

static void check_rules(const struct state *state) {
	struct principal *principal;
	struct rule *rule;
	uint32_t n = 0;

	RB_FOREACH (principal, principals, (struct principals *)&state->principals)
		check_principal(state, principal);
	RB_FOREACH (rule, rules, (struct rules *)&state->rules)
		n++;
	assert(n == state->tables[STATE_RULE].n_rows);
	assert(rules_have_administrator(&state->rules));
}

/* Adds the part of a settled row to *hash. */
static void check_part(const struct row *row, struct state_hash *hash) {
	struct state_hash part = row_hash(row);

	assert(part.low == row->hash.low);
	assert(part.high == row->hash.high);
	*hash = hash_add(*hash, part);
}

/* Adds the parts of all settled rows of a kind to *hash, and counts the ids that wait for settling. */
static void check_table(const struct state *state, enum state_row_kind kind, struct state_hash *hash,
			size_t *n_unsettled) {
	const struct row_table *table = &state->tables[kind];
	uint32_t n_rows = 0, n_free = 0;

	for (uint32_t local = 0; local < table->n_cells; local++) {
		const struct row_cell *cell = &table->cells[local];
		*n_unsettled += cell->unsettled;
		if (!cell->row)
			continue;
		assert(row_kind(cell->row->id) == kind);
		assert(row_cell(state, cell->row->id) == cell);
		if (!cell->unsettled)
			check_part(cell->row, hash);
		n_rows++;
	}
	for (uint32_t next = table->free_first; next; next = table->cells[next - 1].free_next) {
		assert(!table->cells[next - 1].row);
		n_free++;
	}
	assert(n_rows == table->n_rows);
	assert(n_rows + n_free == table->n_cells);
}

/* The sum that stands in the state is that of the settled rows; the others wait in the queue, each once. */
static void check_hash(const struct state *state) {
	struct state_hash hash = {0};
	size_t n_unsettled = 0;

	for (int kind = STATE_SLOT; kind < STATE_ROW_KINDS; kind++)
		check_table(state, (enum state_row_kind)kind, &hash, &n_unsettled);
	assert(hash.low == state->hash.low);
	assert(hash.high == state->hash.high);
	assert(state->unsettled.n == n_unsettled);
	for (size_t i = 0; i < state->unsettled.n; i++)
		assert(row_cell(state, state->unsettled.ids[i])->unsettled);
}

/* Every running timer belongs to an existing row. */
static void check_timers(const struct state *state) {
	uint64_t n = 0;

	for (int kind = STATE_SLOT; kind < STATE_ROW_KINDS; kind++) {
		for (uint32_t local = 0; local < state->tables[kind].n_cells; local++) {
			struct row *row = state->tables[kind].cells[local].row;

			n += row && timer_of(row) && timer_of(row)->row == row;
		}
	}
	assert(n == state->timers.n);
}

static void check_marks(const struct state *state) {
	const struct row_list *dirty = &state->lists[state->side];

	for (size_t i = 0; i < dirty->n; i++)
		assert(row_cell(state, dirty->rows[i].id)->mark[state->side] == i + 1);
	if (!state->cutting)
		assert(state->lists[!state->side].n == 0);
}

void state_check(const struct state *state) {
	uint32_t n_counters = 0, n_sessions;

	n_sessions = check_sessions(state);
	assert(n_sessions == state->tables[STATE_SESSION].n_rows);
	assert(n_sessions == state->roster.n);
	check_locks(state);
	check_rules(state);
	check_timers(state);
	assert(parcels_are_whole(state));
	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		n_counters += state->counters[slot].last > 0;
	assert(n_counters == state->tables[STATE_SLOT].n_rows);

	check_hash(state);
	check_marks(state);
}
