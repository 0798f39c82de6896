/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/lease_monitor.h"
#include "cli/base/clock.h"
#include "cli/base/duration.h"
#include "cli/base/report.h"
#include "cli/run/leader_check.h"
#include "cli/run/lease_keeper.h"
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

/* Returns an enum lockd_recall, or 0. */
static int find_recall(const struct lease *lease) {
	if (!lease->keeper)
		return lease->held ? lockd_hold_recall(lease->held) : 0;
	if (lease->keeper->revoked)
		return LOCKD_TAKEN;
	return lease->keeper->recalled ? LOCKD_WANTED : 0;
}

/* After a recall or revocation the command must stop, although the lease is still valid. */
static bool is_recalled(struct lease *lease, int64_t *ret_wake_ms) {
	int recall = lease->ladder.stopping ? 0 : find_recall(lease);
	int64_t remaining_ms = lease_remaining_ms(lease);

	if (!recall || remaining_ms <= 0)
		return false;
	/* A revoked lease by name is not renewed while the command stops. */
	if (lease->keeper && remaining_ms < lease->ladder.kill_after_ms)
		lease->ladder.kill_after_ms = remaining_ms;
	lease->recalled = true;
	leader_check_withdraw(lease->check);
	ladder_stop(&lease->ladder, clock_ms(), ret_wake_ms);
	report("%s: %s: %s%s%s", lease->verb, lease->name,
	       recall == LOCKD_TAKEN
		       ? "an administrator revoked the lock"
		       : "the lock was recalled, either by an administrator or because its maximum hold time has "
			 "passed",
	       lease->command ? ": stopping " : "", lease->command ? lease->command : "");
	return true;
}

static enum ladder_action escalate(struct lease *lease, enum lockd_session_state state, int64_t *ret_wake_ms) {
	int64_t remaining = lease_remaining_ms(lease);
	enum ladder_action action;

	if (is_recalled(lease, ret_wake_ms))
		return LADDER_TERM;
	action = ladder_step(&lease->ladder, state, remaining, clock_ms(), ret_wake_ms);
	if (lease->ladder.stopping)
		leader_check_withdraw(lease->check);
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

enum ladder_action lease_look(struct lease *lease, int64_t *ret_wake_ms) {
	struct lease_keeper *keeper = lease->keeper;
	enum ladder_action action;
	int64_t renew_ms;

	if (!keeper)
		return escalate(lease, lockd_session_get_state(lease->session), ret_wake_ms);
	renew_ms = lease_keeper_step(keeper);
	/* Another process can shorten the TTL. */
	if (lease->ladder.kill_after_ms > keeper->ttl_ms / 3)
		lease->ladder.kill_after_ms = keeper->ttl_ms / 3;
	action = escalate(lease, lease_keeper_state(keeper), ret_wake_ms);
	if (renew_ms < *ret_wake_ms)
		*ret_wake_ms = renew_ms;
	return action;
}

int64_t lease_remaining_ms(const struct lease *lease) {
	return lease->keeper ? lease_keeper_remaining_ms(lease->keeper) : lockd_session_remaining_ms(lease->session);
}

int64_t lease_end_ms(const struct lease *lease) {
	if (lease->ladder.stopping)
		return lease->ladder.kill_at_ms;
	return clock_ms() + lease_remaining_ms(lease);
}
