/* SPDX-License-Identifier: Apache-2.0 */
/* The library's campaign loop acquires and releases the locks. One thread waits for its events, for signals and for the
 * command, and decides whether the options allow the wait to continue after a failure. */
#include "cli/run/hold.h"
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "common/system/clock.h"
#include "common/text/duration.h"
#include "cli/base/report.h"
#include "cli/base/report_queue.h"
#include "cli/format/refusal.h"
#include "cli/format/wait_notice.h"
#include "cli/output/document.h"
#include "cli/run/cleanup.h"
#include "cli/run/control.h"
#include "cli/run/cooldown.h"
#include "cli/run/job.h"
#include "cli/run/leader_check.h"
#include "cli/run/lock_call.h"
#include "cli/run/systemd_notify.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

enum { NEW_CALL = -1 }; /* in place of an exit status: after a term, a lock-delay or a restore */

struct hold {
	const struct arguments *arguments;
	const char *name;
	hold_task_fn *task; /* NULL: the command runs as a child */
	void *task_user;
	struct signals signals;
	struct lockd_client *client;
	struct lockd_session *session;
	int64_t wait_end_ms; /* of --wait, by clock_ms(); INT64_MAX: none */
	int64_t answer_end_ms; /* with --wait, the end of waiting for the cluster; otherwise INT64_MAX */
	int64_t continued_until_ms; /* the cluster's time to respond after the latest SIGCONT; 0: there was none */
	int ttl_ms;          /* of the latest session */
	int signal;          /* that has ended the command or the wait, and is to end this process; 0: none */
	bool started;        /* the command was */
	bool lost;           /* the lease ran out, or nearly; a recall does not count */
	bool interrupted;    /* the work was stopped because of the lease or a recall */
	bool may_be_queued;  /* the cluster has not confirmed the end of the last session that waited */
	int64_t pause_ms;    /* after the last term, if its service was unhealthy */
	enum lockd_status retried; /* the last failure that was reported during the wait */
	struct job job;
	struct leader_check *check; /* NULL without --listen */
	struct notice notice;
	struct wait_notice wait_notice;

	struct lock_call call;
	struct lockd_hold *held;
	uint64_t token; /* of `name` */
};

enum {
	/* The cluster gets at least this long to answer, however short --wait is. */
	ANSWER_MS_MIN = 1000,
	/* After the wait, the limits for a read that shows whether the cluster responds, and then for the close. */
	GRACE_MS = 500,
	COMMIT_MS = 1000,
	SHOW_MS = 1000,
	PRINT_RETRY_MS = 100,
};

/* With several names, an error does not say which lock caused it. */
static const char *subject_of(const struct hold *hold) {
	return hold->arguments->n_names > 1 ? "one of the requested locks" : hold->name;
}

static int fail(struct hold *hold, enum lockd_status status) {
	char what[ARGUMENT_NAME_BYTES_MAX + 64];

	(void)snprintf(what, sizeof what, "%s: %s", hold->arguments->verb->name, subject_of(hold));
	return report_status(hold->client, what, status);
}

/* Leaves the session to expire, if one is open. */
static void close_client(struct hold *hold) {
	leader_check_observe(hold->check, NULL);
	lock_call_abandon(&hold->call);
	lockd_close(hold->client);
	hold->client = NULL;
}

/* Leaves the queue or releases the locks, and returns the result of that. */
static enum lockd_status end_call(struct hold *hold, uint32_t cooldown_ms, int64_t deadline_ms) {
	struct lock_progress progress;
	int64_t now_ms;

	lock_call_end(&hold->call, cooldown_ms);
	while (!(progress = lock_call_poll(&hold->call)).has_ended && (now_ms = clock_ms()) < deadline_ms)
		if (poll(&(struct pollfd){hold->call.wake_fd, POLLIN, 0}, 1, (int)MIN(deadline_ms - now_ms, INT_MAX)) > 0)
			(void)eventfd_read(hold->call.wake_fd, &(eventfd_t){0});
	return progress.has_ended ? progress.release_status : LOCKD_DEADLINE;
}

static bool is_conflict(const struct arguments *arguments, const struct lockd_view *lock, enum lockd_status status) {
	uint32_t of = lock->shared ? UINT32_MAX : lock->of;

	if (status == LOCKD_RESTING || lock->rest_ms > 0)
		return lock->rest_ms > 0;
	return lock->waiting > 0 || of == 0 || of != arguments->permits_of || lock->taken + arguments->permits > of;
}

/* Returns a lock that prevents the request from being granted, or NULL if none does any more. */
static const char *find_conflict(struct hold *hold, enum lockd_status status) {
	const struct arguments *arguments = hold->arguments;
	const char *found = NULL;

	if (arguments->n_names <= 1)
		return hold->name;
	for (size_t i = 0; i < arguments->n_names && !found; i++) {
		struct lockd_views *views;
		enum lockd_status looked = lockd_look(hold->client, arguments->names[i], NULL, SHOW_MS, &views);

		if (exit_status_of(looked) == EXIT_UNREACHABLE)
			break;
		if (looked != LOCKD_OK)
			continue;
		if (views->n > 0 && is_conflict(arguments, views->views[0], status))
			found = arguments->names[i];
		lockd_views_free(views);
	}
	return found;
}

/* A job that outlasts its period dismisses the waiters with a cooldown of 1 ms; see cooldown.c. `name` is the result of
 * find_conflict(). */
static bool is_cooldown_over(const struct hold *hold, const char *name) {
	struct lockd_views *views;
	enum lockd_status status = name ? lockd_look(hold->client, name, NULL, SHOW_MS, &views) : LOCKD_NOT_FOUND;
	bool over;

	if (status != LOCKD_OK)
		return status == LOCKD_NOT_FOUND;
	over = views->n == 0 || views->views[0]->rest_ms <= 1;
	lockd_views_free(views);
	return over;
}

/* Not acquired: the exit status. */
static int refuse(struct hold *hold, enum lockd_status status) {
	if (exit_status_of(status) != EXIT_NOT_ACQUIRED)
		return fail(hold, status);
	if (!arguments_given(hold->arguments, OPTION_QUIET)) {
		const char *name = find_conflict(hold, status);

		if (status == LOCKD_RESTING && hold->arguments->once_per_ms > 0 && is_cooldown_over(hold, name)) {
			report("%s: %s: skipped, because another client has just run the job (--once-per)",
			       hold->arguments->verb->name, name ? name : subject_of(hold));
			return hold->arguments->conflict_exit_code;
		}
		refusal_report(hold->arguments, hold->client, name, status);
	}
	return hold->arguments->conflict_exit_code;
}

static int timeout_or(const struct hold *hold, int default_ms) {
	return arguments_given(hold->arguments, OPTION_TIMEOUT) ? hold->arguments->timeout_ms : default_ms;
}

/* A session lives and closes while the group of its lock has no majority. That must not pass for a lock that was held. */
static enum lockd_status probe_locks(struct hold *hold) {
	const struct arguments *arguments = hold->arguments;
	int timeout_ms = timeout_or(hold, GRACE_MS);

	for (size_t i = 0; i == 0 || i < arguments->n_names; i++) {
		struct lockd_lock_list *list;
		enum lockd_status status =
			lockd_show(hold->client, i > 0 ? arguments->names[i] : hold->name, NULL, timeout_ms, &list);

		if (exit_status_of(status) == EXIT_UNREACHABLE)
			return status;
		if (status == LOCKD_OK)
			lockd_lock_list_free(list);
	}
	return LOCKD_OK;
}

/* The wait is over by this host's clock. The cluster counts it too, but starts again with each new leader. */
static enum lockd_status give_up(struct hold *hold) {
	enum lockd_status status = hold->wait_notice.is_queued ? probe_locks(hold) : LOCKD_UNREACHABLE;

	if (lock_call_poll(&hold->call).hold)
		return LOCKD_OK;
	if (status == LOCKD_OK)
		status = end_call(hold, 0, clock_ms() + timeout_or(hold, COMMIT_MS));
	return status ? status : LOCKD_WAIT_EXPIRED;
}

static bool outlasts_outages(const struct arguments *arguments) {
	return arguments->outlasts_outages || (arguments->wait_ms > 0 && !arguments_given(arguments, OPTION_TIMEOUT));
}

/* The library continues after every failure that it reports. See "Waiting during an outage" in lockctl-lock(1). */
static bool may_continue(const struct hold *hold, const struct lock_progress *progress) {
	const struct arguments *arguments = hold->arguments;
	const enum lockd_status status = progress->failure;

	if (arguments->outlasts_outages)
		return arguments_given(arguments, OPTION_FOREVER) || (status != LOCKD_LIMIT && status != LOCKD_NO_MEMORY);
	return !progress->was_evicted && (outlasts_outages(arguments) ||
					  (status == LOCKD_SESSION_EXPIRED && clock_ms() < hold->continued_until_ms));
}

/* Reports each lost place. An unlimited wait also reports other failures, unless they repeat themselves. */
static void say_retrying(struct hold *hold, enum lockd_status status, const char *lost_place) {
	char what[ARGUMENT_NAME_BYTES_MAX + 64];

	if (arguments_given(hold->arguments, OPTION_QUIET))
		return;
	(void)snprintf(what, sizeof what, "%s: %s: trying again", hold->arguments->verb->name, subject_of(hold));
	if (*lost_place)
		report("%s: %s", what, lost_place);
	else if (hold->arguments->outlasts_outages && status != hold->retried && status != LOCKD_DEADLINE)
		(void)report_status(hold->client, what, status);
	hold->retried = status;
}

/* Returns OK when the locks are granted. Otherwise the call may still be active, or hold->signal has ended the wait. */
static enum lockd_status await_grant(struct hold *hold) {
	for (;;) {
		const struct lock_progress progress = lock_call_poll(&hold->call);
		int64_t now_ms = clock_ms(), until_ms = hold->answer_end_ms, notice_ms;

		if ((hold->signal = signals_next_end(&hold->signals)))
			return LOCKD_CANCELLED;
		if (hold->signals.continued)
			hold->continued_until_ms = clock_ms() + hold->arguments->timeout_ms;
		hold->signals.continued = false;
		hold->ttl_ms = progress.ttl_ms;
		lease_check_margin(hold->arguments, hold->ttl_ms);
		if (progress.failure && !may_continue(hold, &progress))
			return progress.failure;
		if (progress.failure && now_ms < hold->answer_end_ms)
			say_retrying(hold, progress.failure, progress.lost_place);
		if (progress.hold || progress.has_ended)
			return progress.status;

		if (progress.has_lapsed && outlasts_outages(hold->arguments))
			say_retrying(hold, LOCKD_UNREACHABLE, "");
		else if (progress.has_lapsed && now_ms >= hold->continued_until_ms)
			return LOCKD_SESSION_EXPIRED;
		else if (progress.has_lapsed)
			until_ms = MIN(until_ms, hold->continued_until_ms);

		hold->wait_notice.is_queued = progress.session_id[0] != '\0';
		hold->wait_notice.session = hold->wait_notice.is_queued ? progress.session_id : NULL;
		if (now_ms >= hold->answer_end_ms)
			return give_up(hold);
		if (hold->arguments->check.command)
			guard_reap_others(&hold->job.guard);
		if (notice_waiting(&hold->notice))
			until_ms = MIN(until_ms, now_ms + NOTICE_RETRY_MS);
		notice_ms = wait_notice_step(&hold->wait_notice, hold->client, hold->answer_end_ms);
		until_ms = MIN(until_ms, notice_ms);
		now_ms = clock_ms();
		signals_wait(&hold->signals, hold->call.wake_fd, until_ms == INT64_MAX ? -1 : MAX(0, until_ms - now_ms));
	}
}

/* A lock-delay and the cooldown of --once-per both dismiss the waiters, but after a lock-delay the job remains to be done.
 * The hosts of a job use the same options, so a lock-delay is recognized by its length. Returns its end, or 0. */
static int64_t find_lock_delay_end_ms(struct hold *hold) {
	struct lockd_views *views;
	int64_t end_ms = 0;

	if (hold->arguments->delay_ms == 0 || hold->arguments->wait_ms == LOCKD_TRY ||
	    lockd_look(hold->client, hold->name, NULL, SHOW_MS, &views) != LOCKD_OK)
		return 0;
	if (views->n > 0 && views->views[0]->rest_ms == (uint32_t)hold->arguments->delay_ms)
		end_ms = clock_ms() + views->views[0]->rest_left_ms + SHOW_MS;
	lockd_views_free(views);
	return end_ms < hold->wait_end_ms ? end_ms : 0;
}

static int pause_before_call(struct hold *hold, int64_t pause_ms) {
	hold->signal = signals_pause(&hold->signals, pause_ms);
	return hold->signal ? EXIT_SIGNALLED + hold->signal : NEW_CALL;
}

/* Ends a call that has not acquired the locks. Returns NEW_CALL or an exit status. */
static int end_wait(struct hold *hold, enum lockd_status status) {
	const struct arguments *arguments = hold->arguments;
	const int64_t end_ms = MAX(hold->answer_end_ms, clock_ms() + (hold->signal ? GRACE_MS : 0));
	const enum lockd_status left = end_call(hold, 0, MIN(end_ms, clock_ms() + arguments->timeout_ms));
	const bool is_replaced = lockd_is_replaced(hold->client);
	int64_t delay_end_ms;
	char reason[512];
	int r;

	/* A session that has expired while this process was stopped has also ended in the cluster. */
	hold->may_be_queued = left != LOCKD_OK && !(left == LOCKD_SESSION_EXPIRED && hold->continued_until_ms);
	if (hold->signal)
		return EXIT_SIGNALLED + hold->signal;
	/* The library gives up after a restore, and after more TLS errors than lockctl does. */
	if ((is_replaced || (status == LOCKD_UNREACHABLE && !lockd_is_rejected(hold->client))) &&
	    outlasts_outages(arguments) && clock_ms() + GRACE_MS < hold->wait_end_ms) {
		if (is_replaced)
			close_client(hold);
		return pause_before_call(hold, GRACE_MS);
	}
	if (status == LOCKD_RESTING && (delay_end_ms = find_lock_delay_end_ms(hold)) > 0)
		return pause_before_call(hold, delay_end_ms - clock_ms());
	if (status == LOCKD_CANCELLED) {
		report("%s: %s: an administrator has ended the wait, with 'lockctl session end' or 'lockctl revoke'",
		       arguments->verb->name, subject_of(hold));
		return EXIT_UNREACHABLE; /* as after `session end --now` */
	}
	if (status == LOCKD_INVALID && hold->ttl_ms == 0) {
		lockd_last_error(hold->client, reason, sizeof reason);
		report("%s: %s: cannot open a session: %s%s", arguments->verb->name, hold->name, reason,
		       arguments_given(arguments, OPTION_TTL) ? "; raise --ttl" : "");
		return exit_status_of(status);
	}
	r = refuse(hold, is_replaced ? LOCKD_UNREACHABLE : status);
	if (status == LOCKD_SESSION_EXPIRED && !is_shut_out(hold->client))
		report("%s: %s: a wait ends with 'lockctl session end', or with an outage longer than the TTL%s",
		       arguments->verb->name, subject_of(hold),
		       hold->wait_end_ms == INT64_MAX ? "; use --wait to keep waiting during an outage" : "");
	return r;
}

static int print_grant(struct hold *hold) {
	int r;

	if (!arguments_given(hold->arguments, OPTION_JSON)) {
		printf("%s %" PRIu64 "\n", hold->name, hold->token);
		return report_stdout();
	}
	r = document_print(json_pack("{s:o, s:o, s:o, s:o, s:o}", "name", document_text(hold->name), "token",
				     document_id(hold->token), "revision", document_id(lockd_hold_revision(hold->held)),
				     "session", document_text(lockd_session_id(hold->session)), "value",
				     document_text(hold->call.value)),
			   DOCUMENT_LINE);
	return r ? r : report_stdout();
}

static int hold_until_interrupted(struct hold *hold, struct lease *lease) {
	bool is_printed = false;
	int64_t wake_ms;

	for (;;) {
		if (!is_printed && !output_is_blocked(STDOUT_FILENO)) {
			int r = print_grant(hold);

			if (r)
				return r;
			is_printed = true;
		}
		if (signals_next_end(&hold->signals))
			return 0;
		guard_reap_others(&lease->probe.guard);
		while (lease_look(lease, &wake_ms) != LADDER_NONE)
			continue;
		if (lease->ladder.stopping) {
			hold->interrupted = true;
			return EXIT_LEASE_LOST;
		}
		if (!is_printed && wake_ms > PRINT_RETRY_MS)
			wake_ms = PRINT_RETRY_MS;
		signals_wait(&hold->signals, hold->call.wake_fd, wake_ms);
	}
}

/* A line "NAME TOKEN" for each lock, to be freed; NULL: out of memory. */
static char *list_tokens(struct hold *hold) {
	const struct arguments *arguments = hold->arguments;
	char *text = NULL;
	size_t n;
	FILE *stream = open_memstream(&text, &n);

	if (!stream)
		return NULL;
	for (size_t i = 0; i < arguments->n_names; i++)
		(void)fprintf(stream, "%s%s %" PRIu64, i > 0 ? "\n" : "", arguments->names[i],
			      lockd_hold_token(hold->held, arguments->names[i]));
	if (fclose(stream) == 0)
		return text;
	free(text);
	return NULL;
}

static int run_command(struct hold *hold, struct child_lock lock, struct lease *lease) {
	struct control control = {.session = hold->session, .held = hold->held};
	int r;

	control_start(&control);
	lock.control = control.key;
	hold->job = (struct job){
		.arguments = hold->arguments, .lease = lease, .signals = &hold->signals, .wake_fd = hold->call.wake_fd};
	r = job_run(&hold->job, &lock);
	if (!hold->job.must_expire)
		job_end(&hold->job);
	hold->signal = hold->job.signal;
	hold->interrupted = hold->job.interrupted;
	control_stop(&control);
	return r;
}

static int work(struct hold *hold, struct child_lock lock, struct lease *lease) {
	const struct arguments *arguments = hold->arguments;
	const enum lockd_signal signal = lockd_hold_signal(hold->held);
	int r;

	if (signal != LOCKD_SIGNAL_NONE) {
		report("%s: %s: %s before the work started", lease->verb, lease->name,
		       signal == LOCKD_SIGNAL_LOST ? "the lease was lost" : "the lock was recalled or revoked");
		hold->interrupted = true;
		return EXIT_LEASE_LOST;
	}
	if (!arguments->command) {
		hold->started = true;
		return hold_until_interrupted(hold, lease);
	}
	if (arguments_given(arguments, OPTION_FOREVER) && !arguments_given(arguments, OPTION_QUIET))
		report("%s: %s: elected with token %" PRIu64 ": starting %s", lease->verb, lease->name, lease->token,
		       arguments->command[0]);
	lease->command = arguments->command[0];
	if (arguments->n_names > 1 && !(lock.tokens = list_tokens(hold)))
		return report_resource_error("pass the fencing tokens to the command", ENOMEM);
	if (hold->task)
		r = hold->task(hold->task_user, lease, &hold->signals, hold->call.wake_fd);
	else
		r = run_command(hold, lock, lease);
	hold->started = lease->started;
	free(lock.tokens);
	return r;
}

static int hold_lock(struct hold *hold) {
	const struct arguments *arguments = hold->arguments;
	struct child_lock lock = {
		.name = hold->name, .session = lockd_session_id(hold->session), .token = hold->token, .control = ""};
	int r;
	struct lease lease = {
		.verb = arguments->verb->name,
		.name = subject_of(hold),
		.client = hold->client,
		.session = hold->session,
		.held = hold->held,
		.token = hold->token,
		.notifies = arguments_given(arguments, OPTION_NOTIFY),
		.check = hold->check,
		.probe.hook = {.command = arguments->check.command, .signal_mask = &hold->signals.mask_before},
		.probe.timeout_ms = arguments->check.timeout_ms,
	};

	if (arguments->check.command && !(lease.probe.hook.environment = child_environment_new(&lock)))
		return report_resource_error("prepare the environment of the health check", ENOMEM);
	lease_begin(&lease, arguments, hold->ttl_ms);
	leader_check_lead(hold->check,
			  (struct leadership){hold->session, hold->held, lease.token, lease.ladder.kill_after_ms});
	r = work(hold, lock, &lease);
	health_probe_end(&lease.probe);
	child_environment_free(lease.probe.hook.environment);
	hold->lost = lease_was_lost(&lease);
	hold->pause_ms = ladder_pause_ms(&lease.ladder, hold->pause_ms);
	return r;
}

static void say_not_released(struct hold *hold, enum lockd_status status) {
	char ttl[16];

	(void)fail(hold, status);
	duration_format((uint64_t)hold->ttl_ms, ttl, sizeof ttl);
	report("%s: %s: the release was not confirmed; the lock becomes free when the lease expires in about %s",
	       hold->arguments->verb->name, hold->name, ttl);
}

static void say_still_queued(const struct hold *hold) {
	char ttl[16];

	duration_format((uint64_t)hold->ttl_ms, ttl, sizeof ttl);
	report("%s: %s: the cluster has not confirmed the end of the wait; the request may stay queued, and be granted, "
	       "until its session expires about %s after the cluster is available again",
	       hold->arguments->verb->name, subject_of(hold), ttl);
}

/* Releases the locks after the work, which has the exit status `r`. */
static int release(struct hold *hold, int r) {
	const struct arguments *arguments = hold->arguments;
	struct cooldown cooldown = {arguments, subject_of(hold), hold->client, &hold->signals, &hold->call, 0};
	const bool has_run_job = arguments->once_per_ms > 0 && hold->started;
	enum lockd_status status;

	if (has_run_job && !cooldown_is_omitted(&cooldown, hold->held, hold->lost)) {
		bool declines = r != 0 && arguments_given(arguments, OPTION_NO_COOLDOWN_ON_FAILURE);
		int failure = declines ? cooldown_decline(&cooldown, hold->held) : cooldown_start(&cooldown, hold->held);

		if (cooldown.signal)
			hold->signal = cooldown.signal;
		/* systemd restarts a singleton's companion that fails, which would run the job again. */
		return r || hold->task ? r : failure;
	}
	/* If the cluster still has a lost lease, a plain release would skip the lock-delay that its expiry starts. */
	status = end_call(hold, has_run_job ? (uint32_t)arguments->delay_ms : 0,
			  arguments->once_per_ms > 0 ? clock_ms() + arguments->timeout_ms : INT64_MAX);
	/* A loss that has been reported needs no second message. */
	if (status && status != LOCKD_SESSION_EXPIRED && status != LOCKD_NOT_HOLDER && r != EXIT_LEASE_LOST)
		say_not_released(hold, status);
	return r;
}

/* Returns NEW_CALL or an exit status. */
static int run_call(struct hold *hold) {
	const struct arguments *arguments = hold->arguments;
	const int wait_ms = arguments->wait_ms > 0 ? (int)MAX(1, hold->wait_end_ms - clock_ms()) : arguments->wait_ms;
	struct lock_progress progress;
	enum lockd_status status;
	int r;

	lock_call_start(&hold->call, hold->client, arguments->once_per_ms > 0 ? LOCKD_UNLESS_COOLDOWN : 0, wait_ms);
	if (arguments_given(arguments, OPTION_NOTIFY))
		notice_begin(&hold->notice, hold->client);
	status = await_grant(hold);
	notice_end(&hold->notice);
	if (status != LOCKD_OK)
		return end_wait(hold, status);

	progress = lock_call_poll(&hold->call);
	hold->held = progress.hold;
	hold->session = progress.session;
	hold->ttl_ms = progress.ttl_ms;
	hold->token = lockd_hold_token(hold->held, hold->name);
	hold->may_be_queued = false;
	r = hold_lock(hold);
	leader_check_resign(hold->check);
	if (!hold->job.must_expire)
		return release(hold, r);
	close_client(hold);
	if (hold->job.needs_cleanup) /* lockctl is about to end like its watchdog, whatever the result */
		(void)cleanup_run(arguments, &hold->signals, &(int){0});
	return r;
}

/* With --forever, prepares the campaign that follows a leadership. Returns NEW_CALL or an exit status. */
static int campaign_again(struct hold *hold) {
	const char *verb = hold->arguments->verb->name;
	char pause[16];
	int r;

	if (hold->job.must_expire) {
		if (job_has_survivors(&hold->job))
			report("%s: %s: campaigning again when these processes have ended", verb, hold->name);
		hold->signal = job_await_survivors(&hold->job);
		if (hold->signal)
			return EXIT_SIGNALLED + hold->signal;
	}
	job_end(&hold->job);
	if (hold->job.needs_cleanup && (r = cleanup_before_campaign(hold->arguments, &hold->signals, &hold->signal)))
		return r;
	if (hold->pause_ms > 0) {
		duration_format((uint64_t)hold->pause_ms, pause, sizeof pause);
		report("%s: %s: campaigning again in %s", verb, hold->name, pause);
	}
	hold->job = (struct job){0};
	hold->started = hold->lost = hold->interrupted = false;
	hold->retried = LOCKD_OK;
	r = pause_before_call(hold, hold->pause_ms);
	wait_notice_init(&hold->wait_notice, hold->arguments);
	return r;
}

static int open_client(struct hold *hold) {
	int r = connection_open(hold->arguments, &hold->client);

	if (r == 0)
		leader_check_observe(hold->check, hold->client);
	return r;
}

static int run_with_signals(struct hold *hold) {
	int r;

	hold->call.wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (hold->call.wake_fd < 0)
		return report_resource_error("create a file descriptor to wait for the lock", errno);
	do {
		r = hold->client ? 0 : open_client(hold);
		if (r == 0)
			r = run_call(hold);
		if (hold->interrupted && !hold->signal && arguments_given(hold->arguments, OPTION_FOREVER))
			r = campaign_again(hold);
	} while (r == NEW_CALL);
	if (hold->signal && hold->may_be_queued)
		say_still_queued(hold);
	job_end(&hold->job);
	/* Behind this no callback runs, and the descriptor may go. */
	close_client(hold);
	(void)close(hold->call.wake_fd);
	return r;
}

static int64_t find_answer_end_ms(const struct arguments *arguments) {
	int answer_ms = arguments_given(arguments, OPTION_TIMEOUT) ? arguments->timeout_ms : ANSWER_MS_MIN;

	if (arguments->wait_ms <= 0)
		return INT64_MAX;
	return clock_ms() + (arguments->wait_ms > answer_ms ? arguments->wait_ms : answer_ms);
}

static int run(const struct arguments *arguments, const char *value, hold_task_fn *task, void *user) {
	struct hold hold = {
		.arguments = arguments,
		.name = arguments->operands[0],
		.task = task,
		.task_user = user,
		.call = {.arguments = arguments, .value = value, .mutex = PTHREAD_MUTEX_INITIALIZER},
		.notice = {.name = arguments->operands[0], .wake = lock_call_wake, .user = &hold.call},
	};
	int r;

	if ((arguments->cleanup || arguments->check.command) &&
	    (r = hook_require_shell(arguments->cleanup ? "--cleanup" : "--check")))
		return r;
	r = signals_block_for_lock(&hold.signals);
	if (r)
		return r;
	if (arguments->listen && (r = leader_check_open(arguments, &hold.check))) {
		(void)signals_flush_reports(&hold.signals, 0);
		signals_unblock(&hold.signals);
		return r;
	}
	if (arguments_given(arguments, OPTION_NOTIFY))
		hold.signal = notice_ready(hold.name, &hold.signals);
	/* The program may be on storage that only the leader mounts, so this is not an error. */
	if (arguments->verb->run == verb_campaign && arguments->command && !child_program_exists(arguments->command[0]))
		report("campaign: %s: warning: %s is not found or not executable; install it before this host is elected",
		       hold.name, arguments->command[0]);
	if (arguments->cleanup && !hold.signal)
		r = cleanup_before_campaign(arguments, &hold.signals, &hold.signal);
	hold.wait_end_ms = arguments->wait_ms > 0 ? clock_ms() + arguments->wait_ms : INT64_MAX;
	hold.answer_end_ms = find_answer_end_ms(arguments);
	wait_notice_init(&hold.wait_notice, arguments);
	if (r == 0)
		r = hold.signal ? EXIT_SIGNALLED + hold.signal : run_with_signals(&hold);
	leader_check_close(hold.check);
	hold.signal = signals_flush_reports(&hold.signals, hold.signal);
	if (hold.signal)
		signals_die(hold.signal);
	signals_unblock(&hold.signals);
	return r;
}

int hold_run(const struct arguments *arguments, const char *value) {
	return run(arguments, value, NULL, NULL);
}

int hold_run_task(const struct arguments *arguments, const char *value, hold_task_fn *task, void *user) {
	return run(arguments, value, task, user);
}
