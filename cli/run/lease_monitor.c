/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/lease_monitor.h"
#include "cli/base/clock.h"
#include "cli/base/duration.h"
#include "cli/base/report.h"
#include "cli/run/systemd_notify.h"

static void warn(const struct lease *lease, int64_t remaining_ms) {
	char left[16], reason[512];

	duration_format((uint64_t)remaining_ms, left, sizeof left);
	lockd_last_error(lease->client, reason, sizeof reason);
	report("%s: %s: the cluster is not responding; the lease expires in %s%s%s%s", lease->verb, lease->name, left,
	       *reason ? " (" : "", reason, *reason ? ")" : "");
}

static void say_stopping(const struct lease *lease, int64_t remaining_ms) {
	if (lease->command)
		report("%s: %s: the lease %s: stopping %s", lease->verb, lease->name,
		       remaining_ms > 0 ? "is about to expire" : "is lost", lease->command);
	else
		report("%s: %s: the lease is lost", lease->verb, lease->name);
}

/* After a recall or revocation the command must stop, although the lease is still valid. */
static bool is_recalled(struct lease *lease, int64_t *ret_wake_ms) {
	int recall = lease->held && !lease->ladder.stopping ? lockd_hold_recall(lease->held) : 0;

	if (!recall || lockd_session_remaining_ms(lease->session) <= 0)
		return false;
	lease->recalled = true;
	ladder_stop(&lease->ladder, clock_ms(), ret_wake_ms);
	report("%s: %s: %s%s%s", lease->verb, lease->name,
	       recall == LOCKD_TAKEN
		       ? "an administrator revoked the lock"
		       : "the lock was recalled, either by an administrator or because its maximum hold time has "
			 "passed",
	       lease->command ? ": stopping " : "", lease->command ? lease->command : "");
	return true;
}

enum ladder_action lease_look(struct lease *lease, int64_t *ret_wake_ms) {
	enum lockd_session_state state = lockd_session_get_state(lease->session);
	int64_t remaining = lockd_session_remaining_ms(lease->session);
	enum ladder_action action;

	if (is_recalled(lease, ret_wake_ms))
		return LADDER_TERM;
	action = ladder_step(&lease->ladder, state, remaining, clock_ms(), ret_wake_ms);
	switch (action) {
	case LADDER_WARN: warn(lease, remaining); break;
	case LADDER_SAFE: report("%s: %s: lease renewal has resumed", lease->verb, lease->name); break;
	case LADDER_TERM: say_stopping(lease, remaining); break;
	case LADDER_KILL:
	case LADDER_NONE: break;
	}
	if (lease->notifies && !lease->ladder.stopping)
		notice_holding(lease->name, lease->token, remaining);
	return action;
}

int64_t lease_end_ms(const struct lease *lease) {
	if (lease->ladder.stopping)
		return lease->ladder.kill_at_ms;
	return clock_ms() + lockd_session_remaining_ms(lease->session);
}
