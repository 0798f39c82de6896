/* SPDX-License-Identifier: Apache-2.0 */
/* Cooldowns (`struct rest`). After a release with a cooldown, or a session loss with a lock-delay, the lock is not
 * granted for a period. Before state machine version 9 a cooldown has no timer, and the leader records each elapsed
 * sixteenth in the log instead. */
#include "lockd/state/alloc/memory.h"
#include "lockd/state/locks/lock_rank.h"
#include "lockd/state/machine.h"

#include <lockd/status.h>

void rest_insert(struct lock *lock, struct rest *cooldown) {
	cooldown->lock = lock;
	lock->crowd.rest = cooldown;
	lock_rank_update(lock);
}

void rest_remove(struct state *state, struct lock *lock) {
	struct rest *cooldown = lock->crowd.rest;

	timer_stop(state, &cooldown->timer);
	row_remove(state, &cooldown->row);
	lock->crowd.rest = NULL;
	lock_rank_update(lock);
	free(cooldown);
}

static uint64_t cooldown_left_ms(const struct rest *cooldown) {
	return (uint64_t)cooldown->rest_ms * (STATE_REST_PARTS - cooldown->sixteenths) / STATE_REST_PARTS;
}

/* Fails the waiters that asked not to wait for a cooldown. */
static void cooldown_reject_waiters(struct state *state, struct lock *lock) {
	struct seat *waiter, *next;

	for (waiter = seat_first(lock); waiter; waiter = next) {
		next = RB_NEXT(seat_queue, NULL, waiter);
		if (waiter->claim && waiter->claim->decline_rest)
			take_fail(state, waiter, LOCKD_RESTING);
	}
}

/* A shared lock may still have holders. If a cooldown is already running, the later end applies. */
void rest_begin(struct state *state, struct lock *lock, uint32_t rest_ms) {
	struct rest *cooldown = lock->crowd.rest;

	if (cooldown && state->version < STATE_MACHINE_VERSION_CLOCK && cooldown_left_ms(cooldown) >= rest_ms)
		return;
	lock_touch(state, lock);
	if (cooldown) {
		row_change(state, &cooldown->row);
	} else {
		cooldown = memory_new(sizeof(*cooldown));
		rest_insert(lock, cooldown);
		row_add(state, STATE_REST, &cooldown->row);
		row_place(state, &cooldown->row, lock_slot(lock));
	}
	/* The new revision invalidates a Rested command that the leader has already proposed. */
	cooldown->began = state->revision;
	if (state->version < STATE_MACHINE_VERSION_CLOCK || rest_ms > cooldown->rest_ms)
		cooldown->rest_ms = rest_ms;
	cooldown->sixteenths = 0;
	timer_extend(state, &cooldown->row, rest_ms);
	history_note(state, STATE_RESTING, lock, NULL);
	outcome_lock(state, STATE_RESTS, lock, rest_ms);
	cooldown_reject_waiters(state, lock);
}

void rest_end(struct state *state, struct lock *lock) {
	lock_touch(state, lock);
	rest_remove(state, lock);
	history_note(state, STATE_WOKEN, lock, NULL);
	lock_settle(state, lock);
}

void rest_pass(struct state *state, const Command__Rested *rested) {
	struct lock *lock = lock_find(state, text_of(rested->name));
	struct rest *cooldown = lock && lock->crowded ? lock->crowd.rest : NULL;

	if (!cooldown || cooldown->began != rested->began || rested->sixteenths <= cooldown->sixteenths)
		return;
	if (rested->sixteenths >= STATE_REST_PARTS) {
		rest_end(state, lock);
		return;
	}
	row_change(state, &cooldown->row);
	cooldown->sixteenths = rested->sixteenths;
}

void rest_describe(const struct rest *cooldown, struct state_rest *ret) {
	*ret = (struct state_rest){
		.name = lock_name(cooldown->lock),
		.began = cooldown->began,
		.rest_ms = cooldown->rest_ms,
		.sixteenths = cooldown->sixteenths,
		.timer = cooldown->timer.time,
	};
}
