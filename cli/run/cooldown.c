/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/cooldown.h"

#include "cli/base/report.h"
#include "common/system/clock.h"
#include "common/text/duration.h"

#include <limits.h>

struct attempt {
	struct cooldown *cooldown;
	int64_t period_end_ms, give_up_ms;
	int64_t warn_ms;    /* when to report that the cluster is not responding; INT64_MAX after that */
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

/* `started` is the status of the call that is to complete. The result is DEADLINE if lockctl gives up. */
static struct async_result await_call(struct attempt *attempt, enum lockd_status started) {
	struct cooldown *cooldown = attempt->cooldown;
	struct async_result result = {.status = started};

	while (started == LOCKD_OK && !async_call_take(cooldown->call, &result)) {
		int64_t now_ms = clock_ms(), until_ms;

		cooldown->signal = signals_next_end(cooldown->signals);
		if (cooldown->signal || now_ms >= attempt->give_up_ms || is_shut_out(cooldown->client))
			return (struct async_result){.status = LOCKD_DEADLINE};
		if (now_ms >= attempt->warn_ms)
			warn(attempt, now_ms);
		until_ms = attempt->warn_ms < attempt->give_up_ms ? attempt->warn_ms : attempt->give_up_ms;
		signals_wait(cooldown->signals, cooldown->call->wake_fd,
			     until_ms - now_ms < REJECTION_CHECK_MS ? until_ms - now_ms : REJECTION_CHECK_MS);
	}
	return result;
}

/* After a job that outlasted the period, the cooldown is 1 ms. That still dismisses the waiters, which would otherwise
 * each run the job in turn. */
static enum lockd_status release(struct attempt *attempt, struct lockd_hold *hold) {
	int64_t left_ms = attempt->period_end_ms - clock_ms();
	enum lockd_status started = lockd_hold_release_async_with(hold, left_ms > 0 ? (uint32_t)left_ms : 1,
								  async_call_on_grant, attempt->cooldown->call);

	return await_call(attempt, started).status;
}

static struct async_result acquire(struct attempt *attempt, unsigned flags, int64_t wait_ms) {
	struct cooldown *cooldown = attempt->cooldown;
	struct lockd_with request = cooldown->request;

	request.flags = flags;
	request.wait_ms = wait_ms < INT_MAX ? (int)wait_ms : INT_MAX;
	request.on_recall = NULL;
	return await_call(attempt, lockd_acquire_with_async(cooldown->session, &request, async_call_on_hold,
							    cooldown->call, NULL));
}

/* Returns true if the lock is unavailable for the rest of the period. A lock-delay can end earlier. */
static bool is_period_covered(const struct attempt *attempt) {
	const struct cooldown *cooldown = attempt->cooldown;
	int64_t asked_ms = clock_ms();
	struct lockd_views *views;
	bool covered;

	if (cooldown->request.delay_ms == 0)
		return true;
	if (lockd_look(cooldown->client, cooldown->request.names[0], NULL, cooldown->arguments->timeout_ms, &views))
		return false;
	covered = views->n > 0 && (views->views[0]->rest_ms != cooldown->request.delay_ms ||
				   asked_ms + views->views[0]->rest_left_ms >= attempt->period_end_ms);
	lockd_views_free(views);
	return covered;
}

/* The library keeps sending the release of the expired session, and the cluster may still accept it. The new request
 * then meets the cooldown. */
static enum lockd_status release_in_new_session(struct attempt *attempt) {
	struct cooldown *cooldown = attempt->cooldown;
	int timeout_ms = cooldown->arguments->timeout_ms;
	struct async_result result;

	(void)lockd_session_close(cooldown->session, 0); /* continues in the background */
	result = await_call(attempt, lockd_session_open_async(cooldown->client, &cooldown->session_options,
							      async_call_on_session, cooldown->call));
	cooldown->session = result.session;
	if (result.status)
		return result.status;

	result = acquire(attempt, LOCKD_UNLESS_COOLDOWN, timeout_ms);
	if (result.status == LOCKD_COOLDOWN && is_period_covered(attempt))
		return LOCKD_OK;
	if (result.status == LOCKD_COOLDOWN)
		result = acquire(attempt, 0, (int64_t)cooldown->request.delay_ms + timeout_ms);
	if (result.status)
		return result.status;
	attempt->own_token = lockd_hold_token(result.hold, cooldown->request.names[0]);
	return release(attempt, result.hold);
}

/* Returns true if the history shows a grant to another client after the one with `token`. */
static bool was_granted_again(const struct attempt *attempt, uint64_t token) {
	const struct cooldown *cooldown = attempt->cooldown;
	struct lockd_history *history;
	bool found = false;

	if (lockd_get_history(cooldown->client, cooldown->request.names[0], 0, cooldown->arguments->timeout_ms,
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
static int64_t find_give_up_ms(const struct cooldown *cooldown, int64_t now_ms, int64_t period_end_ms) {
	int64_t end_ms = now_ms + cooldown->arguments->timeout_ms;
	int64_t lease_end_ms = now_ms + lockd_session_remaining_ms(cooldown->session);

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

bool cooldown_omit(const struct arguments *arguments, const char *subject, struct lockd_hold **hold, bool lost) {
	if (!lost && lockd_hold_signal(*hold) != LOCKD_SIGNAL_REVOKED)
		return false;
	if (!lost)
		report_revocation(arguments->verb->name, subject);
	/* If the cluster still has the session, closing it would skip the lock-delay that its expiry starts. */
	if (arguments->delay_ms > 0) {
		(void)lockd_hold_release_async(*hold, arguments->delay_ms);
		*hold = NULL;
	}
	return true;
}

/* The release outlasts an outage too, because an expiry would start the lock-delay and prevent the retry. */
int cooldown_decline(struct cooldown *cooldown, struct lockd_hold *hold) {
	const int64_t now_ms = clock_ms();
	struct attempt attempt = {
		.cooldown = cooldown, .give_up_ms = find_give_up_ms(cooldown, now_ms, now_ms), .warn_ms = INT64_MAX};
	const enum lockd_status status =
		await_call(&attempt, lockd_hold_release_async_with(hold, 0, async_call_on_grant, cooldown->call))
			.status;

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
	uint64_t token = lockd_hold_token(hold, cooldown->request.names[0]);
	int64_t now_ms = clock_ms(), period_end_ms = now_ms + arguments->once_per_ms - (int64_t)lockd_hold_age_ms(hold);
	struct attempt attempt = {
		.cooldown = cooldown,
		.period_end_ms = period_end_ms,
		.give_up_ms = find_give_up_ms(cooldown, now_ms, period_end_ms),
		.warn_ms = now_ms + arguments->timeout_ms,
	};
	enum lockd_status status = release(&attempt, hold);
	bool expired = status == LOCKD_SESSION_EXPIRED;
	int r;

	/* UNREACHABLE means that the lock's group had no leader for one TTL. */
	while (status == LOCKD_SESSION_EXPIRED || status == LOCKD_UNREACHABLE)
		status = release_in_new_session(&attempt);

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
