/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/lease_monitor.h"
#include "cli/base/report.h"
#include "cli/run/leader_check.h"
#include "cli/run/lease_keeper.h"
#include "cli/run/systemd_notify.h"
#include "common/system/clock.h"
#include "common/text/duration.h"

#include <stdio.h>
#include <sys/param.h>

enum { STOP_TIMEOUT_MS_DEFAULT = 90 * 1000 }; /* as in systemd */

static void explain(const struct lease *lease, enum ladder_cause cause, char *text, size_t n) {
	const struct lease_keeper *keeper = lease->keeper;

	if (cause == LADDER_REVOKED)
		(void)snprintf(text, n, "the cluster ended the grant early");
	else if (keeper && lease->ladder.session_ended)
		(void)snprintf(
			text, n,
			"the cluster ended the grant early: the lease was released or revoked by another process, "
			"and 'lockctl history' shows which");
	else if (!keeper)
		lockd_session_last_error(lease->session, text, n);
	else if (keeper->paused_ms > keeper->ttl_ms / 10)
		(void)snprintf(text, n, "this process did not run for %.1f s", (double)keeper->paused_ms / 1000);
	else
		lockd_last_error(lease->client, text, n);
}

static void warn(const struct lease *lease, int64_t remaining_ms) {
	char left[16], reason[512];

	duration_format((uint64_t)remaining_ms, left, sizeof left);
	explain(lease, LADDER_NO_CAUSE, reason, sizeof reason);
	report("%s: %s: the renewal is overdue; the lease expires in %s%s%s%s", lease->verb, lease->name, left,
	       *reason ? " (" : "", reason, *reason ? ")" : "");
}

static void say_stopping(struct lease *lease, enum ladder_cause cause) {
	static const char *const causes[] = {
		[LADDER_RECALLED] =
			"the lock was recalled, either by an administrator or because its maximum hold time has passed",
		[LADDER_REVOKED] = "an administrator revoked the lock",
		[LADDER_UNHEALTHY] = "the service is unhealthy",
		[LADDER_EXPIRING] = "the lease is about to expire",
		[LADDER_LOST] = "the lease is lost",
	};
	const char *command = lease->command;
	const char *text = causes[cause == LADDER_EXPIRING && !command ? LADDER_LOST : cause];
	char reason[512] = "";

	lease->has_reported_loss = cause != LADDER_RECALLED && cause != LADDER_UNHEALTHY;
	if (lease->has_reported_loss)
		explain(lease, cause, reason, sizeof reason);
	if (cause == LADDER_RECALLED && (lease->keeper ? lease->keeper->revoked : lockd_hold_is_revoked(lease->held)))
		text = "the lock was revoked, either by an administrator or by an access rule";
	report("%s: %s: %s%s%s%s%s%s", lease->verb, lease->name, text, command ? ": stopping " : "",
	       command ? command : "", *reason ? " (" : "", reason, *reason ? ")" : "");
}

/* Returns an enum lockd_recall, or 0. */
static int find_recall(const struct lease *lease) {
	if (!lease->keeper)
		return lease->held ? lockd_hold_recall(lease->held) : 0;
	/* A revoked lease stays valid until its end. */
	return lease->keeper->recalled || lease->keeper->revoked ? LOCKD_WANTED : 0;
}

static void collect_check(struct lease *lease) {
	struct ladder *ladder = &lease->ladder;
	bool passed;

	if (ladder->limited)
		health_probe_end(&lease->probe);
	if (!health_probe_poll(&lease->probe, &passed))
		return;
	if (passed && ladder->failures > 0)
		report("%s: %s: the health check passes again", lease->verb, lease->name);
	ladder_checked(ladder, passed, clock_ms());
	if (ladder->failures > 0)
		report("%s: %s: the health check has failed (%u of %u): %s", lease->verb, lease->name, ladder->failures,
		       ladder->check.retries, lease->probe.reason);
}

static enum ladder_action escalate(struct lease *lease, enum lockd_session_state state, int64_t *ret_wake_ms) {
	const bool was_stopping = lease->ladder.stopping;
	int64_t before_ms, remaining;
	enum ladder_action action;

	collect_check(lease);
	lease->ladder.recall = find_recall(lease);
	/* The process can be paused between any two of these readings. That must not make the lease seem longer, or make
	 * its expiry look like an early end. */
	before_ms = clock_ms();
	remaining = lease_remaining_ms(lease);
	action = ladder_step(&lease->ladder, state, remaining, remaining > 0 ? before_ms : clock_ms(), ret_wake_ms);
	if (lease->ladder.stopping && !was_stopping) {
		leader_check_withdraw(lease->check);
		say_stopping(lease, lease->ladder.cause);
	} else if (was_stopping && !lease->has_reported_loss &&
		   (remaining == 0 || lease->ladder.recall == LOCKD_TAKEN)) {
		say_stopping(lease, remaining == 0 ? LADDER_LOST : LADDER_REVOKED);
	}
	switch (action) {
	case LADDER_WARN: warn(lease, remaining); break;
	case LADDER_SAFE: report("%s: %s: lease renewal has resumed", lease->verb, lease->name); break;
	case LADDER_CHECK: health_probe_start(&lease->probe); break;
	default: break;
	}
	if (lease->probe.running && *ret_wake_ms > HEALTH_PROBE_POLL_MS)
		*ret_wake_ms = HEALTH_PROBE_POLL_MS;
	if (lease->notifies && !lease->ladder.stopping)
		notice_holding(lease->name, lease->token, remaining);
	return action;
}

static int kill_after_ms(const struct arguments *arguments, int ttl_ms) {
	return arguments_given(arguments, OPTION_KILL_AFTER) ? arguments->kill_after_ms
							     : arguments_default_kill_after_ms(ttl_ms);
}

void lease_declare_margin(struct lockd_session *session, const struct arguments *arguments, int ttl_ms) {
	const int margin_ms = kill_after_ms(arguments, ttl_ms) + arguments->cleanup_margin_ms;

	/* 0 would mean an undeclared margin. After a refusal, the library assumes the largest one. */
	(void)lockd_session_set_margin(session, margin_ms > 0 ? (uint32_t)margin_ms : 1);
}

/* The condition of P17. When a disturbance begins, 0.65 TTL remain of the lease. The recovery needs 4.5 s of them. */
static bool has_spare_time(const struct arguments *arguments, int ttl_ms, int cleanup_margin_ms) {
	return (int64_t)ttl_ms * 65 / 100 - kill_after_ms(arguments, ttl_ms) - cleanup_margin_ms >= 4500;
}

void lease_check_margin(const struct arguments *arguments, int ttl_ms) {
	static bool has_warned;
	const bool cleanup_grows = arguments->cleanup && !arguments_given(arguments, OPTION_CLEANUP_MARGIN);
	int needed_ms = ttl_ms - ttl_ms % 1000, cleanup_ms = arguments->cleanup_margin_ms;

	/* A TTL below the default is a deliberate choice of a fast failover. */
	if (has_warned || arguments_given(arguments, OPTION_QUIET) || ttl_ms < ARGUMENT_TTL_MS_DEFAULT ||
	    has_spare_time(arguments, ttl_ms, cleanup_ms))
		return;
	do {
		needed_ms += 1000;
		if (cleanup_grows)
			cleanup_ms = arguments_default_cleanup_margin_ms(needed_ms);
	} while (!has_spare_time(arguments, needed_ms, cleanup_ms));
	has_warned = true;
	report("%s: %s: warning: %s too little of the TTL, so a node failure or a short outage can stop this holder; "
	       "acquire the lock with --ttl %ds or more",
	       arguments->verb->name, arguments->operands[0],
	       arguments->cleanup ? "--kill-after and --cleanup-margin leave" : "--kill-after leaves",
	       needed_ms / 1000);
}

void lease_begin(struct lease *lease, const struct arguments *arguments, int ttl_ms) {
	const int default_stop_ms = MAX(STOP_TIMEOUT_MS_DEFAULT, kill_after_ms(arguments, ttl_ms));
	const int64_t now_ms = clock_ms();

	lease->ladder = (struct ladder){
		.kill_after_ms = kill_after_ms(arguments, ttl_ms),
		.stop_timeout_ms = arguments->stop_timeout_ms ? arguments->stop_timeout_ms : default_stop_ms,
		.cleanup_margin_ms = arguments->cleanup_margin_ms,
		.check = arguments->check,
	};
	ladder_begin(&lease->ladder, lease_remaining_ms(lease), now_ms);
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
	*ret_wake_ms = MIN(*ret_wake_ms, renew_ms);
	return action;
}

int64_t lease_remaining_ms(const struct lease *lease) {
	return lease->keeper ? lease_keeper_remaining_ms(lease->keeper) : lockd_session_remaining_ms(lease->session);
}

bool lease_was_lost(const struct lease *lease) {
	const enum ladder_cause cause = lease->ladder.cause;

	return lease->ladder.stopping && cause != LADDER_RECALLED && cause != LADDER_REVOKED &&
	       cause != LADDER_UNHEALTHY;
}
