/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/lock_timers.h"

#include "lockd/node/base/reply_fields.h"
#include "lockd/node/replica.h"

/* The next batch follows when this one is applied, so client requests are served in between. */
enum { LOCK_TIMERS_PER_BATCH = 256 };

static uint64_t lock_timers_propose_cooldown(struct replica *replica, struct state_text name, state_revision began) {
	Command__Rested rested = COMMAND__RESTED__INIT;

	rested.term = replica->status.term;
	rested.name = read_text(name);
	rested.began = began;
	rested.sixteenths = STATE_REST_PARTS;
	return pending_push_own(replica, OWN_COMMAND(RESTED, .rested = &rested));
}

static uint64_t lock_timers_propose_overdue(struct replica *replica, state_session_id session, uint64_t sequence) {
	Command__Overdue overdue = COMMAND__OVERDUE__INIT;

	overdue.term = replica->status.term;
	overdue.opened = session;
	overdue.sequence = sequence;
	return pending_push_own(replica, OWN_COMMAND(OVERDUE, .overdue = &overdue));
}

void lock_timers_advance(struct replica *replica) {
	struct lock_timers *timers = &replica->lock_timers;
	struct state_deadline next;
	const void *at = NULL;

	if (timers->ticket > replica->pendings.applied)
		return;
	for (int i = 0; i < LOCK_TIMERS_PER_BATCH && state_next_deadline(replica->state, &at, &next); i++) {
		if (next.due_us > group_clock_read(replica))
			return;
		if (next.session > 0)
			timers->ticket = lock_timers_propose_overdue(replica, next.session, next.sequence);
		else
			timers->ticket = lock_timers_propose_cooldown(replica, next.name, next.began);
	}
}

void lock_timers_get_deadline(const struct replica *replica, raft_usec *deadline) {
	struct state_deadline next;
	const void *at = NULL;

	if (replica->lock_timers.ticket <= replica->pendings.applied && state_next_deadline(replica->state, &at, &next))
		group_clock_wake_at(replica, next.due_us, deadline);
}
