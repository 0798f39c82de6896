/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/ladder.h"

#include <sys/param.h>

enum {
	ROUNDING_MS = 2,          /* two readings of the same deadline can differ by this much */
	START_INTERVAL_MS = 1000, /* the longest interval of the checks in the start period */
	PAUSE_MS_MIN = 1000,
	PAUSE_MS_MAX = 60 * 1000, /* a service that was healthy for this long begins with the shortest pause again */
};

/* ---- Health ----------------------------------------------------------------------------------------------------- */

static void schedule_check(struct ladder *ladder, int64_t now_ms) {
	int interval_ms = ladder->check.interval_ms;

	ladder->check_at_ms = now_ms + (now_ms < ladder->start_end_ms ? MIN(interval_ms, START_INTERVAL_MS) : interval_ms);
}

void ladder_begin(struct ladder *ladder, int64_t remaining_ms, int64_t now_ms) {
	ladder->lease_end_ms = now_ms + remaining_ms;
	ladder->start_end_ms = now_ms + ladder->check.start_period_ms;
	schedule_check(ladder, now_ms);
}

void ladder_checked(struct ladder *ladder, bool passed, int64_t now_ms) {
	if (passed) {
		ladder->failures = 0;
		ladder->start_end_ms = 0;
		ladder->last_passed_ms = now_ms;
		if (!ladder->first_passed_ms)
			ladder->first_passed_ms = now_ms;
	} else if (now_ms >= ladder->start_end_ms) {
		ladder->failures++;
	}
	schedule_check(ladder, now_ms);
}

/* A service that is shutting down is expected to fail its checks. */
static bool is_checking(const struct ladder *ladder) {
	return ladder->check.command && !ladder->limited;
}

int64_t ladder_pause_ms(const struct ladder *ladder, int64_t previous_ms) {
	if (ladder->cause != LADDER_UNHEALTHY)
		return 0;
	if (previous_ms == 0 || ladder->last_passed_ms - ladder->first_passed_ms >= PAUSE_MS_MAX)
		return PAUSE_MS_MIN;
	return MIN(2 * previous_ms, PAUSE_MS_MAX);
}

/* ---- Stopping --------------------------------------------------------------------------------------------------- */

static void limit(struct ladder *ladder, int64_t limit_ms) {
	if (!ladder->limited || limit_ms < ladder->limit_ms)
		ladder->limit_ms = limit_ms;
	ladder->limited = true;
}

void ladder_signalled(struct ladder *ladder, int64_t now_ms) {
	if (!ladder->limited)
		limit(ladder, now_ms + ladder->stop_timeout_ms);
}

void ladder_exited(struct ladder *ladder, int64_t now_ms) {
	if (!ladder->limited)
		limit(ladder, now_ms + ladder->kill_after_ms);
}

static int64_t lease_limit_ms(const struct ladder *ladder) {
	return ladder->session_ended ? INT64_MAX : ladder->lease_end_ms - ladder->cleanup_margin_ms;
}

int64_t ladder_kill_at_ms(const struct ladder *ladder) {
	return ladder->limited ? MIN(ladder->limit_ms, lease_limit_ms(ladder)) : lease_limit_ms(ladder);
}

static enum ladder_cause find_cause(const struct ladder *ladder, bool lost, int64_t now_ms) {
	if (lost)
		return LADDER_LOST;
	if (ladder->recall)
		return ladder->recall == LOCKD_TAKEN ? LADDER_REVOKED : LADDER_RECALLED;
	if (now_ms >= lease_limit_ms(ladder) - ladder->kill_after_ms)
		return LADDER_EXPIRING;
	return is_checking(ladder) && ladder->failures >= ladder->check.retries ? LADDER_UNHEALTHY : LADDER_NO_CAUSE;
}

/* Returns whether TERM is due. */
static bool begin_stop(struct ladder *ladder, int64_t now_ms) {
	ladder->stopping = true;
	/* A planned stop is in progress. Many services abort theirs on a second signal. */
	if (ladder->limited)
		return false;
	if (ladder->cause == LADDER_EXPIRING)
		limit(ladder, lease_limit_ms(ladder));
	else
		limit(ladder, now_ms + (ladder->cause == LADDER_RECALLED ? ladder->stop_timeout_ms : ladder->kill_after_ms));
	return now_ms < lease_limit_ms(ladder) && !ladder->killed;
}

static enum ladder_action decide(struct ladder *ladder, enum lockd_session_state state, bool lost, int64_t now_ms) {
	if (!ladder->stopping && (ladder->cause = find_cause(ladder, lost, now_ms)) && begin_stop(ladder, now_ms))
		return LADDER_TERM;
	/* The successor may already be running, so a planned stop is cut short. */
	if (lost || ladder->recall == LOCKD_TAKEN)
		limit(ladder, now_ms + ladder->kill_after_ms);
	if (!ladder->killed && now_ms >= ladder_kill_at_ms(ladder)) {
		ladder->killed = true;
		return LADDER_KILL;
	}
	if (!ladder->stopping && ladder->warned != (state == LOCKD_JEOPARDY)) {
		ladder->warned = !ladder->warned;
		return ladder->warned ? LADDER_WARN : LADDER_SAFE;
	}
	if (is_checking(ladder) && now_ms >= ladder->check_at_ms) {
		ladder->check_at_ms = INT64_MAX;
		return LADDER_CHECK;
	}
	return LADDER_NONE;
}

enum ladder_action ladder_step(struct ladder *ladder, enum lockd_session_state state, int64_t remaining_ms,
			       int64_t now_ms, int64_t *ret_wake_ms) {
	/* The lease counts as lost by the clock alone, whether or not the library has come to say so. */
	bool lost = state == LOCKD_EXPIRED || remaining_ms <= 0;
	enum ladder_action action;
	int64_t next_ms;

	if (!lost)
		ladder->lease_end_ms = now_ms + remaining_ms;
	else if (ladder->lease_end_ms == 0 || now_ms < ladder->lease_end_ms - ROUNDING_MS)
		ladder->session_ended = true;
	else
		ladder->lease_end_ms = MIN(ladder->lease_end_ms, now_ms);
	action = decide(ladder, state, lost, now_ms);

	next_ms = ladder_kill_at_ms(ladder);
	if (!ladder->stopping)
		next_ms = MIN(next_ms, lease_limit_ms(ladder) - ladder->kill_after_ms);
	if (is_checking(ladder))
		next_ms = MIN(next_ms, ladder->check_at_ms);
	*ret_wake_ms = ladder->killed ? LADDER_NO_WAKE : next_ms - now_ms;
	return action;
}
