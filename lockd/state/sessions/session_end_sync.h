/* SPDX-License-Identifier: Apache-2.0 */
/* Ending a session in every group. A session's identity is its id in group 1, and each of its sub-sessions names that
 * id as its parent. When an operator ends the session, group 1 records a numbered termination, which the leaders of the
 * other groups copy into their logs. Group 1 keeps the last LIMIT_TERMINATIONS_KEPT of them for sub-sessions that are
 * being moved or whose group is unavailable. */
#ifndef LOCKD_STATE_SESSION_END_SYNC_H
#define LOCKD_STATE_SESSION_END_SYNC_H

#include "lockd/state/state.h"

/* See record.Termination. */
struct state_termination {
	uint64_t number;
	state_session_id session;
	bool immediate;
};

/* The first termination with a number above `after`, or NULL. Borrowed until the next apply. */
const struct state_termination *state_next_termination(const struct state *state, uint64_t after);
/* Whether applying the termination would change a sub-session of this group. */
bool state_is_affected_by(const struct state *state, const struct state_termination *termination);

#endif
