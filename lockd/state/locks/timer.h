/* SPDX-License-Identifier: Apache-2.0 */
/* Replicated timers. The group clock is a number in the state that the leader advances with Tick commands. It never
 * advances faster than real time, so a deadline on it is valid for every later leader.
 *
 * A command cannot know the current time, so a new timer is first pending: it has a duration but no deadline. The first
 * Tick whose clock was read after that command was applied sets the deadline. The state machine does not act on
 * deadlines; the leader proposes the commands that do. */
#ifndef LOCKD_STATE_TIMER_H
#define LOCKD_STATE_TIMER_H

#include "lockd/state/state.h"

/* See record.Group. */
struct state_group {
	uint64_t clock_us, tick;
	uint64_t rules_version, terminations;
	uint32_t longest_lease_ms, longest_holder_ms;
	uint64_t grant_records;
};

const struct state_group *state_get_group(const struct state *state);

/* The number of timers, pending ones included. */
uint64_t state_count_timers(const struct state *state);
/* Whether any timer has a deadline. */
bool state_has_started_timer(const struct state *state);
/* Whether a timer other than a wait timeout is pending. */
bool state_has_pending_timer(const struct state *state);
/* The log index of the oldest pending wait timeout; 0: none. */
uint64_t state_oldest_pending_wait(const struct state *state);

/* The end of a cooldown, or of max-hold if `session` is not 0. */
struct state_deadline {
	uint64_t due_us;
	struct state_text name;
	state_revision began;
	state_session_id session;
	uint64_t sequence;
};

/* Iterates in order of deadline. *at is NULL for the first call and is valid until the next apply. */
bool state_next_deadline(const struct state *state, const void **at, struct state_deadline *ret);

static inline bool state_timer_is_running(struct state_timer timer) {
	return timer.due_us > 0 || timer.pending_us > 0;
}

static inline uint64_t state_timer_left_us(struct state_timer timer, uint64_t clock_us) {
	uint64_t left_us = timer.due_us > clock_us ? timer.due_us - clock_us : 0;

	return left_us > timer.pending_us ? left_us : timer.pending_us;
}

#endif
