/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/cooldown.h"

#include "cli/base/report.h"
#include "common/system/clock.h"
#include "common/text/duration.h"

#include <limits.h>

struct attempt {
	struct cooldown *cooldown;
	int64_t period_end_ms, give_up_ms;
	int64_t warn_ms; /* when to report that the cluster is not responding; INT64_MAX after that */
	bool has_given_up;
	uint64_t own_token; /* of the latest grant that served only to start the cooldown */
};

static void warn(struct attempt *attempt, int64_t now_ms) {
	const struct cooldown *cooldown = attempt->cooldown;
	char left[16];

	duration_format((uint64_t)(attempt->give_up_ms - now_ms), left, sizeof left);
	report("%s: %s: the cluster has not confirmed the cooldown; retrying for up to %s",
	       cooldown->arguments->verb->name, cooldown->subject, left);
	attempt->warn_ms = INT64_MAX;
}

/* Waits for the end of the call, or also for its grant. Both statuses are DEADLINE if lockctl gives up. */
static struct lock_progress await_call(struct attempt *attempt, bool awaits_grant) {
	struct cooldown *cooldown = attempt->cooldown;
	struct lock_progress progress;

	while (!(progress = lock_call_poll(cooldown->call)).has_ended && !(awaits_grant && progress.hold)) {
		int64_t now_ms = clock_ms(), until_ms;

		cooldown->signal = signals_next_end(cooldown->signals);
		attempt->has_given_up =
			cooldown->signal || now_ms >= attempt->give_up_ms || is_shut_out(cooldown->client);
		if (attempt->has_given_up)
			return (struct lock_progress){.status = LOCKD_DEADLINE, .release_status = LOCKD_DEADLINE};
		if (now_ms >= attempt->warn_ms)
			warn(attempt, now_ms);
		until_ms = attempt->warn_ms < attempt->give_up_ms ? attempt->warn_ms : attempt->give_up_ms;
		signals_wait(cooldown->signals, cooldown->call->wake_fd,
			     until_ms - now_ms < REJECTION_CHECK_MS ? until_ms - now_ms : REJECTION_CHECK_MS);
	}
	return progress;
}

/* After a job that outlasted the period, the cooldown is 1 ms. That still dismisses the waiters, which would otherwise
 * each run the job in turn. */
static enum lockd_status release(struct attempt *attempt) {
	int64_t left_ms = attempt->period_end_ms - clock_ms();

	lock_call_end(attempt->cooldown->call, left_ms > 0 ? (uint32_t)left_ms : 1);
	return await_call(attempt, false).release_status;
}

static struct lock_progress acquire(struct attempt *attempt, unsigned flags, int64_t wait_ms) {
	struct cooldown *cooldown = attempt->cooldown;

	lock_call_start(cooldown->call, cooldown->client, flags, wait_ms < INT_MAX ? (int)wait_ms : INT_MAX);
	return await_call(attempt, true);
}

/* Returns true if the lock is unavailable for the rest of the period. A lock-delay can end earlier. */
static bool is_period_covered(const struct attempt *attempt) {
	const struct cooldown *cooldown = attempt->cooldown;
	int64_t asked_ms = clock_ms();
	struct lockd_views *views;
	bool covered;

	if (cooldown->arguments->delay_ms == 0)
		return true;
	if (lockd_look(cooldown->client, cooldown->arguments->operands[0], NULL, cooldown->arguments->timeout_ms,
		       &views))
		return false;
	covered = views->n > 0 && (views->views[0]->rest_ms != (uint32_t)cooldown->arguments->delay_ms ||
				   asked_ms + views->views[0]->rest_left_ms >= attempt->period_end_ms);
	lockd_views_free(views);
	return covered;
}

/* The library keeps sending the release of the expired session, and the cluster may still accept it. The new request
 * then meets the cooldown. */
static enum lockd_status release_in_new_session(struct attempt *attempt) {
	struct cooldown *cooldown = attempt->cooldown;
	int timeout_ms = cooldown->arguments->timeout_ms;
	struct lock_progress result = acquire(attempt, LOCKD_UNLESS_COOLDOWN, timeout_ms);

	if (result.status == LOCKD_COOLDOWN && is_period_covered(attempt))
		return LOCKD_OK;
	if (result.status == LOCKD_COOLDOWN)
		result = acquire(attempt, 0, (int64_t)cooldown->arguments->delay_ms + timeout_ms);
	if (result.status)
		return result.status;
	attempt->own_token = lockd_hold_token(result.hold, cooldown->arguments->operands[0]);
	return release(attempt);
}

/* Returns true if the history shows a grant to another client after the one with `token`. */
static bool was_granted_again(const struct attempt *attempt, uint64_t token) {
	const struct cooldown *cooldown = attempt->cooldown;
	struct lockd_history *history;
	bool found = false;

	if (lockd_get_history(cooldown->client, cooldown->arguments->operands[0], 0, cooldown->arguments->timeout_ms,
			      &history))
		return false;
	for (size_t i = 0; i < history->n && !found; i++) {
		const struct lockd_news *event = history->news[i];

		found = event->kind == LOCKD_NEWS_GRANTED && event->token > token && event->token != attempt->own_token;
	}
	lockd_history_free(history);
	return found;
}

/* A lockctl that was told to terminate must do so soon. An explicit --timeout does not give up a valid lease. */
static int64_t find_give_up_ms(const struct cooldown *cooldown, struct lockd_hold *hold, int64_t period_end_ms) {
	int64_t now_ms = clock_ms();
	int64_t end_ms = now_ms + cooldown->arguments->timeout_ms;
	int64_t lease_end_ms = now_ms + lockd_hold_remaining_ms(hold);

	if (cooldown->signals->terminating)
		return end_ms;
	if (end_ms < lease_end_ms)
		end_ms = lease_end_ms;
	return arguments_given(cooldown->arguments, OPTION_TIMEOUT) || period_end_ms < end_ms ? end_ms : period_end_ms;
}

static void report_revocation(const char *verb, const char *subject) {
	report("%s: %s: the cooldown was not started, because the lock was revoked; another host may run the job again",
	       verb, subject);
}

bool cooldown_is_omitted(const struct cooldown *cooldown, struct lockd_hold *hold, bool lost) {
	const bool is_revoked = lockd_hold_signal(hold) == LOCKD_SIGNAL_REVOKED;

	if (is_revoked && !lost)
		report_revocation(cooldown->arguments->verb->name, cooldown->subject);
	return lost || is_revoked;
}

/* The release outlasts an outage too, because an expiry would start the lock-delay and prevent the retry. */
int cooldown_decline(struct cooldown *cooldown, struct lockd_hold *hold) {
	struct attempt attempt = {
		.cooldown = cooldown, .give_up_ms = find_give_up_ms(cooldown, hold, 0), .warn_ms = INT64_MAX};
	enum lockd_status status;

	lock_call_end(cooldown->call, 0);
	status = await_call(&attempt, false).release_status;
	if (status == LOCKD_OK || status == LOCKD_NOT_HOLDER)
		return 0;
	report("%s: %s: the release was not confirmed; another host can retry the job when the lease has expired%s",
	       cooldown->arguments->verb->name, cooldown->subject,
	       cooldown->arguments->delay_ms > 0 ? " and 'lockctl wake' has ended the lock-delay" : "");
	return EXIT_UNREACHABLE;
}

int cooldown_start(struct cooldown *cooldown, struct lockd_hold *hold) {
	const struct arguments *arguments = cooldown->arguments;
	const char *verb = arguments->verb->name;
	uint64_t token = lockd_hold_token(hold, cooldown->arguments->operands[0]);
	int64_t now_ms = clock_ms(), period_end_ms = now_ms + arguments->once_per_ms - (int64_t)lockd_hold_age_ms(hold);
	struct attempt attempt = {
		.cooldown = cooldown,
		.period_end_ms = period_end_ms,
		.give_up_ms = find_give_up_ms(cooldown, hold, period_end_ms),
		.warn_ms = now_ms + arguments->timeout_ms,
	};
	enum lockd_status status = release(&attempt);
	bool expired = false;
	int r;

	/* The library gives up a release when the lease ends, and an acquire after its wait. */
	while (exit_status_of(status) == EXIT_UNREACHABLE && status != LOCKD_BUSY && !attempt.has_given_up) {
		expired = true;
		status = release_in_new_session(&attempt);
	}

	if (status == LOCKD_WAIT_EXPIRED || (status == LOCKD_OK && expired && was_granted_again(&attempt, token))) {
		report("%s: %s: another client acquired the lock before the cooldown started, so the job may have run "
		       "twice; see 'lockctl history'",
		       verb, cooldown->subject);
		return EXIT_UNREACHABLE;
	}
	if (status == LOCKD_NOT_HOLDER)
		report_revocation(verb, cooldown->subject);
	if (status == LOCKD_OK || status == LOCKD_NOT_HOLDER)
		return 0;

	r = report_status(cooldown->client, verb, status);
	report("%s: %s: the cooldown was not confirmed, so another host may run the job again; to prevent that, run "
	       "this command with 'true' as the job when the cluster is back",
	       verb, cooldown->subject);
	return r;
}
