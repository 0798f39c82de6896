/* SPDX-License-Identifier: Apache-2.0 */
/* Reading and advancing the group clock (lockd/state/locks/timer.h).
 *
 * The leader reads the clock before it proposes a Tick, so every replica receives the Tick later than that. A replica
 * can therefore add the time since it received the last Tick, measured on its own monotonic clock, and never be ahead.
 * A new leader continues from this value. */
#ifndef LOCKD_NODE_WRITE_GROUP_CLOCK_H
#define LOCKD_NODE_WRITE_GROUP_CLOCK_H

#include "lockd/state/locks/timer.h"

#include <raft/raft.h>

struct replica;

struct group_clock {
	/* The group clock showed at least `base_us` at the monotonic time `base_at`. */
	uint64_t base_us;
	raft_usec base_at;
	raft_index tick;       /* the last Tick applied */
	raft_usec received_at; /* monotonic; every Tick in the log had been received by then */
	/* On the leader. */
	uint64_t ticket;       /* of the last Tick proposed */
	uint64_t proposed_us;  /* the reading in that Tick */
	raft_index wait_index; /* the applied index when a pending wait timeout was noticed */
	uint64_t wait_due_us;  /* when a Tick starts that timeout, if the waiter is still there */
};

uint64_t group_clock_read(const struct replica *replica);
/* The remaining time of a timer, or `max_us` if that is less or the timer is not running. */
raft_usec group_clock_left(const struct replica *replica, struct state_timer timer, raft_usec max_us);
/* Lowers *deadline to the monotonic time at which the group clock shows `due_us`. */
void group_clock_wake_at(const struct replica *replica, uint64_t due_us, raft_usec *deadline);

/* Called after the log has been loaded, after commands or a snapshot have been received, and after the state has
 * changed by an entry of `term` (0 for a snapshot). */
void group_clock_start(struct replica *replica);
void group_clock_received(struct replica *replica);
void group_clock_applied(struct replica *replica, raft_term term);

/* These functions require a leader that is ready. group_clock_tick() proposes a Tick at once if any timer runs. */
void group_clock_tick(struct replica *replica);
/* The same, unless a Tick with the current reading is on its way. Returns the ticket of the last Tick. Once that is
 * applied, every later leader continues from the current reading, so no timer ends sooner than it shows now. */
uint64_t group_clock_record(struct replica *replica);
/* These two also require a running timer. */
void group_clock_advance(struct replica *replica);
void group_clock_get_deadline(const struct replica *replica, raft_usec *deadline);

#endif
