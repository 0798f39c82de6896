/* SPDX-License-Identifier: Apache-2.0 */
/* Seats: who waits for which lock, in the order of coming. A seat leaves its queue by a grant, a CANCEL, the end of its
 * wait or the end of its session, and its result changes in the same command. */
#include "lockd/state/machine.h"
#include "lockd/state/alloc/memory.h"

#include "api/slot.h"

#include <lockd/status.h>
#include <string.h>

static int seat_compare_enqueued(const struct seat *a, const struct seat *b) {
	return (a->enqueued > b->enqueued) - (a->enqueued < b->enqueued);
}

static int seat_compare_position(const struct seat *a, const struct seat *b) {
	return a->preferred != b->preferred ? b->preferred - a->preferred : seat_compare_enqueued(a, b);
}

static int seat_compare_sequence(const struct seat *a, const struct seat *b) {
	return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

RB_GENERATE(seat_queue, seat, in_queue, seat_compare_position)
RB_GENERATE(seat_all, seat, in_state, seat_compare_enqueued)
RB_GENERATE(seat_sequence, seat, in_session, seat_compare_sequence)

struct seat *seat_find(const struct session *session, uint64_t sequence) {
	struct seat key;

	key.sequence = sequence;
	return RB_FIND(seat_sequence, (struct seat_sequence *)&session->seats, &key);
}

struct seat *seat_first(const struct lock *lock) {
	return RB_MIN(seat_queue, (struct seat_queue *)&lock->queue);
}

/* false: revision or sequence are taken. */
bool seat_insert(struct state *state, struct seat *seat) {
	if (RB_INSERT(seat_all, &state->seats, seat))
		return false;
	if (RB_INSERT(seat_sequence, &seat->session->seats, seat)) {
		RB_REMOVE(seat_all, &state->seats, seat);
		return false;
	}
	RB_INSERT(seat_queue, &seat->lock->queue, seat);
	seat->lock->n_waiting++;
	seat->session->n_waiting++;
	seat->session->principal->n_waiting++;
	seat->session->principal->n_names += claim_wants(seat->claim);
	state->n_ahead += !claim_is_done(seat->claim);
	return true;
}

/* Value and claim belong to the seat. */
struct seat *seat_append(struct state *state, struct lock *lock, struct session *session, uint64_t sequence,
			 uint32_t wait_ms, struct value *value, struct claim *claim) {
	struct seat *seat = memory_new(sizeof(*seat));
	bool inserted;

	seat->lock = lock;
	seat->session = session;
	seat->sequence = sequence;
	seat->enqueued = state->revision;
	seat->wait_ms = claim && claim->tries ? LIMIT_KEEP_ANSWER_MS : wait_ms;
	seat->value = value;
	seat->claim = claim;
	inserted = seat_insert(state, seat);
	assert(inserted);
	row_add(state, STATE_SEAT, &seat->row);
	timer_update(state, &seat->row);
	return seat;
}

/* To the queue of the next name that its claim wants. */
void seat_move(struct state *state, struct seat *seat, struct lock *lock) {
	row_change(state, &seat->row);
	RB_REMOVE(seat_queue, &seat->lock->queue, seat);
	seat->lock->n_waiting--;
	claim_advance(seat->claim);
	state->n_ahead -= claim_is_done(seat->claim);
	seat->session->principal->n_names--;
	seat->lock = lock;
	RB_INSERT(seat_queue, &lock->queue, seat);
	lock->n_waiting++;
}

/* The grant must make the waiter the only holder and complete its request, so a preference never changes queues. */
bool seat_may_be_preferred(const struct seat *seat) {
	return !seat->claim || (seat->claim->terms.of == 0 && !seat->claim->tries && claim_is_done(seat->claim));
}

static void seat_set_preferred(struct state *state, struct seat *seat, bool preferred) {
	if (seat->preferred == preferred)
		return;
	row_change(state, &seat->row);
	RB_REMOVE(seat_queue, &seat->lock->queue, seat);
	seat->preferred = preferred;
	RB_INSERT(seat_queue, &seat->lock->queue, seat);
}

/* Moves the waiter to the front of its queue. A waiter that was preferred before returns to its original position. */
void seat_prefer(struct state *state, struct seat *seat) {
	assert(seat_may_be_preferred(seat));
	seat_set_preferred(state, seat_first(seat->lock), false);
	seat_set_preferred(state, seat, true);
}

/* The seat is gone; its value belongs to the caller. */
struct value *seat_leave(struct state *state, struct seat *seat) {
	struct value *value = seat->value;

	RB_REMOVE(seat_queue, &seat->lock->queue, seat);
	RB_REMOVE(seat_all, &state->seats, seat);
	RB_REMOVE(seat_sequence, &seat->session->seats, seat);
	seat->lock->n_waiting--;
	seat->session->n_waiting--;
	seat->session->principal->n_waiting--;
	seat->session->principal->n_names -= claim_wants(seat->claim);
	state->n_ahead -= !claim_is_done(seat->claim);
	timer_stop(state, &seat->timer);
	row_remove(state, &seat->row);
	free(seat->claim);
	free(seat);
	return value;
}

/* In no tree any more. */
void seat_free(struct seat *seat) {
	free(seat->value);
	free(seat->claim);
	free(seat);
}

/* It leaves without the lock. Where others hold that, whoever stands behind it may fit: somebody must call
 * lock_settle_rest(). */
void seat_end(struct state *state, struct seat *seat, int status) {
	struct result *result = result_find(seat->session, seat->sequence);

	if (state->grants_suspended)
		lock_touch(state, seat->lock); /* a free lock is removed with its last waiter */
	if (!lock_is_held_alone(seat->lock))
		lock_disturb(state, seat->lock);
	if (session_is_named_lease(seat->session))
		named_lease_note_end(state, seat->session);
	free(seat_leave(state, seat));
	result_set(state, result, status, 0);
	outcome_resolve(state, result);
}

/* Whatever came or will come of the target, afterwards it neither holds nor waits. A target that has not been seen
 * leaves a result that answers any request: the Acquire may still be on its way. */
void seat_cancel(struct state *state, struct session *session, uint64_t sequence, uint64_t digest, uint64_t target) {
	struct seat *seat = seat_find(session, target);
	struct grant *grant = grant_find(session, target);
	struct result *result = result_find(session, target);

	if (target >= session->floor && target - session->floor >= LIMIT_SEQUENCE_WINDOW) {
		outcome_answer(state, session->id, sequence, LOCKD_WINDOW, state->revision);
		return;
	}
	outcome_answer_result(state, result_add(state, session, sequence, digest, LOCKD_OK, 0, 0));

	if (seat) {
		take_fail(state, seat, LOCKD_CANCELLED);
		return;
	}
	if (grant)
		lock_let_go_all(state, session, target, 0);
	if (grant && result)
		result_set(state, result, LOCKD_CANCELLED, 0);
	if (!result && target >= session->floor)
		result_add(state, session, target, RESULT_DIGEST_ANY, LOCKD_CANCELLED, 0, 0);
}

void seat_expire(struct state *state, const Command__Timer *timer) {
	struct session *session = session_find(state, timer->opened);
	struct seat *seat = session ? seat_find(session, timer->sequence) : NULL;

	if (seat)
		take_fail(state, seat, seat->claim && seat->claim->tries ? LOCKD_HELD : LOCKD_WAIT_EXPIRED);
}

/* Returns false for NULL. */
static bool seat_describe(const struct seat *seat, struct state_seat *ret) {
	if (!seat)
		return false;
	*ret = (struct state_seat){
		.name = lock_name(seat->lock),
		.value = value_text(seat->value),
		.session = seat->session->id,
		.sequence = seat->sequence,
		.enqueued = seat->enqueued,
		.wait_ms = seat->wait_ms,
		.timer = seat->timer.time,
	};
	return true;
}

bool state_next_waiter(const struct state *state, const void *name, size_t n, state_revision after,
		       struct state_seat *ret) {
	struct lock *lock = lock_find(state, (struct state_text){name, (uint32_t)n});
	const struct seat *seat;
	struct seat key;

	if (!lock || after == UINT64_MAX)
		return false;
	seat = seat_first(lock);
	if (seat && after > 0) {
		key.preferred = false;
		key.enqueued = seat->preferred && seat->enqueued == after ? 0 : after + 1;
		seat = RB_NFIND(seat_queue, &lock->queue, &key);
	}
	return seat_describe(seat, ret);
}

bool state_next_seat_of(const struct state *state, state_session_id id, uint64_t after, struct state_seat *ret) {
	const struct session *session = session_find(state, id);
	struct seat key;

	if (!session || after == UINT64_MAX)
		return false;
	key.sequence = after + 1;
	return seat_describe(RB_NFIND(seat_sequence, (struct seat_sequence *)&session->seats, &key), ret);
}

bool state_next_seat(const struct state *state, state_revision after, struct state_seat *ret) {
	struct seat key;

	if (after == UINT64_MAX)
		return false;
	key.enqueued = after + 1;
	return seat_describe(RB_NFIND(seat_all, (struct seat_all *)&state->seats, &key), ret);
}
