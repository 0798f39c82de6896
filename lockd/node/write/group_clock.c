/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/write/group_clock.h"

#include "lockd/node/replica.h"

#include <assert.h>

/* Intervals between Ticks. A group without timers has no Ticks. */
enum {
	/* While timers are pending. This bounds the delay before a timer starts. */
	TICK_PENDING_US = 20 * 1000,
	/* Most waiters are served sooner than this, and cause no Tick. */
	TICK_WAIT_US = 250 * 1000,
	/* While the log grows. A restarted process knows only when it received its last entry, and loses this much. */
	TICK_BUSY_US = 1000 * 1000,
	/* Otherwise. A rebooted machine loses this much in addition to its downtime. */
	TICK_IDLE_US = 10 * 1000 * 1000,
};

uint64_t group_clock_read(const struct replica *replica) {
	return replica->clock.base_us + (replica->node->clocks.mono - replica->clock.base_at);
}

raft_usec group_clock_left(const struct replica *replica, struct state_timer timer, raft_usec max_us) {
	raft_usec left_us = state_timer_left_us(timer, group_clock_read(replica));

	return state_timer_is_running(timer) && left_us < max_us ? left_us : max_us;
}

void group_clock_wake_at(const struct replica *replica, uint64_t due_us, raft_usec *deadline) {
	uint64_t now_us = group_clock_read(replica);
	raft_usec at = replica->node->clocks.mono + (due_us > now_us ? due_us - now_us : 0);

	if (at < *deadline)
		*deadline = at;
}

void group_clock_start(struct replica *replica) {
	raft_usec now = replica->node->clocks.mono, written = replica->node->config.log_written_by;

	replica->clock =
		(struct group_clock){.base_at = now, .received_at = written > 0 && written < now ? written : now};
	group_clock_applied(replica, 0);
}

/* A new leader appends client requests before it has applied the earlier Ticks, but no Tick of its own. */
void group_clock_received(struct replica *replica) {
	if (replica->status.role != RAFT_LEADER || replica->ready)
		replica->clock.received_at = replica->node->clocks.mono;
}

void group_clock_applied(struct replica *replica, raft_term term) {
	const struct state_group *group = state_get_group(replica->state);
	struct group_clock *clock = &replica->clock;

	if (group->tick == clock->tick && term > 0)
		return;
	clock->tick = group->tick;
	if (replica->ready && term == replica->leading_term)
		return;
	clock->base_us = group->clock_us;
	clock->base_at = clock->received_at;
}

void group_clock_tick(struct replica *replica) {
	Command__Tick tick = COMMAND__TICK__INIT;

	if (state_count_timers(replica->state) == 0)
		return;
	tick.term = replica->status.term;
	tick.clock_us = group_clock_read(replica);
	assert(tick.clock_us >= state_get_group(replica->state)->clock_us); /* or the Tick would be ignored */
	tick.applied = state_applied(replica->state);
	replica->clock.ticket = pending_push_own(replica, OWN_COMMAND(TICK, .tick = &tick));
	replica->clock.proposed_us = tick.clock_us;
}

uint64_t group_clock_record(struct replica *replica) {
	const struct group_clock *clock = &replica->clock;

	if (clock->ticket <= replica->pendings.applied || clock->proposed_us != group_clock_read(replica))
		group_clock_tick(replica);
	return clock->ticket;
}

/* When the next Tick is due, on the group clock. Some timer must be running. */
static uint64_t group_clock_next_tick(const struct replica *replica) {
	const struct state_group *group = state_get_group(replica->state);
	uint64_t due_us = group->clock_us + (state_applied(replica->state) > group->tick ? TICK_BUSY_US : TICK_IDLE_US);

	if (state_has_pending_timer(replica->state))
		return group->clock_us + TICK_PENDING_US;
	if (state_oldest_pending_wait(replica->state) > 0 &&
	    (replica->clock.wait_due_us < due_us || !state_has_started_timer(replica->state)))
		return replica->clock.wait_due_us;
	return due_us;
}

void group_clock_advance(struct replica *replica) {
	struct group_clock *clock = &replica->clock;

	if (state_oldest_pending_wait(replica->state) > clock->wait_index) {
		clock->wait_index = state_applied(replica->state);
		clock->wait_due_us = group_clock_read(replica) + TICK_WAIT_US;
	}
	if (clock->ticket <= replica->pendings.applied && group_clock_next_tick(replica) <= group_clock_read(replica))
		group_clock_tick(replica);
}

void group_clock_get_deadline(const struct replica *replica, raft_usec *deadline) {
	if (replica->clock.ticket <= replica->pendings.applied)
		group_clock_wake_at(replica, group_clock_next_tick(replica), deadline);
}
