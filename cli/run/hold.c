/* SPDX-License-Identifier: Apache-2.0 */
/* One thread waits for everything that may happen: a signal, the grant, a change of the session's state, the end of the
 * wait. Callbacks of the library only note what they were told and wake it.
 *
 * The end is one request: closing the session gives back the lock, or the seat in the queue, whatever had been reached.
 */
#include "cli/run/hold.h"
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "common/system/clock.h"
#include "common/text/duration.h"
#include "common/text/escape.h"
#include "cli/base/report.h"
#include "cli/base/report_queue.h"
#include "cli/format/refusal.h"
#include "cli/format/wait_notice.h"
#include "cli/output/document.h"
#include "cli/run/async_call.h"
#include "cli/run/cleanup.h"
#include "cli/run/control.h"
#include "cli/run/cooldown.h"
#include "cli/run/job.h"
#include "cli/run/leader_check.h"
#include "cli/run/systemd_notify.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { QUEUE_AGAIN = -1 };

struct hold {
	const struct arguments *arguments;
	const char *name, *value;
	hold_task_fn *task; /* NULL: the command runs as a child */
	void *task_user;
	struct signals signals;
	struct lockd_client *client;
	struct lockd_session *session;
	int64_t wait_end_ms; /* of --wait, by clock_ms(); INT64_MAX: none */
	int64_t answer_end_ms; /* with --wait, the end of waiting for the cluster; otherwise INT64_MAX */
	int timeout_ms;      /* for the opening of a session */
	int ttl_ms;          /* of the open session */
	int signal;          /* that has ended the command or the wait, and is to end this process; 0: none */
	bool acquired;       /* not the same as status 0: --conflict-exit-code may be that */
	bool started;        /* the command was */
	bool lost;           /* the lease ran out, or nearly; a recall does not count */
	bool interrupted;    /* the work was stopped because of the lease or a recall */
	bool may_be_queued;  /* the cluster has not confirmed the end of the last session that waited */
	int backoff_ms;      /* before the next attempt of an unlimited wait */
	int64_t pause_ms;    /* after the last term, if its service was unhealthy */
	enum lockd_status retried; /* the last failure that was reported before such an attempt */
	struct job job;
	struct leader_check *check; /* NULL without --listen */
	struct notice notice;
	struct wait_notice wait_notice;

	struct async_call call; /* the session is open, or not; then: the lock is granted, or not */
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
	RENEWAL_POLL_MS = 20,
	BACKOFF_MS_MIN = 50,
	BACKOFF_MS_MAX = 1600,
};

static void wake(void *user) {
	struct hold *hold = user;

	async_call_wake(&hold->call);
}

static void on_state(void *user, struct lockd_session *session, enum lockd_session_state state) {
	(void)session;
	(void)state;
	wake(user);
}

/* The lease is looked at, and with it whether the lock is asked back. */
static void on_recall(void *user, struct lockd_hold *held, enum lockd_recall recall) {
	(void)held;
	(void)recall;
	wake(user);
}

static bool take_answer(struct hold *hold, enum lockd_status *ret_status) {
	struct async_result result;

	if (!async_call_take(&hold->call, &result))
		return false;
	hold->held = result.hold;
	*ret_status = result.status;
	return true;
}

/* Waits for an answer. 0: *ret_status is it; ETIMEDOUT; EINTR: hold->signal has ended the wait.
 *   session  whose end is an answer, too; NULL: none */
static int await_answer(struct hold *hold, struct lockd_session *session, int64_t deadline_ms,
			enum lockd_status *ret_status) {
	int64_t now, until_ms;
	bool notify_again;

	for (;;) {
		if (take_answer(hold, ret_status))
			return 0;
		notify_again = notice_waiting(&hold->notice);
		if (session && lockd_session_get_state(session) == LOCKD_EXPIRED) {
			*ret_status = LOCKD_SESSION_EXPIRED;
			return 0;
		}
		hold->signal = signals_next_end(&hold->signals);
		if (hold->signal)
			return EINTR;
		if (hold->arguments->check.command)
			guard_reap_others(&hold->job.guard);
		if (clock_ms() >= deadline_ms)
			return ETIMEDOUT;
		hold->wait_notice.session = session ? lockd_session_id(session) : NULL;
		hold->wait_notice.is_queued = session != NULL;
		until_ms = wait_notice_step(&hold->wait_notice, hold->client, hold->answer_end_ms);
		if (until_ms > deadline_ms)
			until_ms = deadline_ms;
		now = clock_ms();
		if (notify_again && until_ms > now + NOTICE_RETRY_MS)
			until_ms = now + NOTICE_RETRY_MS;
		if (now < until_ms)
			signals_wait(&hold->signals, hold->call.wake_fd, until_ms == INT64_MAX ? -1 : until_ms - now);
	}
}

/* With several names, an error does not say which lock caused it. */
static const char *subject_of(const struct hold *hold) {
	return hold->arguments->n_names > 1 ? "one of the requested locks" : hold->name;
}

static int fail(struct hold *hold, enum lockd_status status) {
	char what[ARGUMENT_NAME_BYTES_MAX + 64];

	(void)snprintf(what, sizeof what, "%s: %s", hold->arguments->verb->name, subject_of(hold));
	return report_status(hold->client, what, status);
}

/* Whether an unlimited wait continues after this failure. The rules are those of lockd_lead(). */
static bool is_temporary(const struct hold *hold, enum lockd_status status) {
	if (status == LOCKD_OK || !hold->arguments->outlasts_outages || lockd_is_rejected(hold->client))
		return false;
	if (exit_status_of(status) == EXIT_UNREACHABLE || status == LOCKD_CANCELLED || lockd_is_replaced(hold->client))
		return true;
	return arguments_given(hold->arguments, OPTION_FOREVER) && (status == LOCKD_LIMIT || status == LOCKD_NO_MEMORY);
}

/* Returns QUEUE_AGAIN or an exit status. A failure that repeats itself is reported once. */
static int retry_or_fail(struct hold *hold, enum lockd_status status) {
	char what[ARGUMENT_NAME_BYTES_MAX + 64];

	if (!is_temporary(hold, status))
		return fail(hold, status);
	(void)snprintf(what, sizeof what, "%s: %s: trying again", hold->arguments->verb->name, subject_of(hold));
	if (status != hold->retried && !lockd_is_replaced(hold->client) &&
	    !arguments_given(hold->arguments, OPTION_QUIET))
		(void)report_status(hold->client, what, status);
	/* With its session, a request for several locks loses those that it already has. Each loss is reported. */
	hold->retried = status == LOCKD_SESSION_EXPIRED && hold->arguments->n_names > 1 ? LOCKD_OK : status;
	return QUEUE_AGAIN;
}

/* Leaves the session to expire, if one is open. */
static void close_client(struct hold *hold) {
	leader_check_observe(hold->check, NULL);
	lockd_close(hold->client);
	hold->client = NULL;
}

enum { ESCAPED_LABEL_BYTES = VISIBLE_GROWTH * ARGUMENT_LABEL_BYTES_MAX + 1 };

static const char *label_of(const struct arguments *arguments, char escaped[ESCAPED_LABEL_BYTES]) {
	/* The name alone: arguments may hold secrets, and everybody can list labels. */
	if (arguments->label || !arguments->command || strlen(arguments->command[0]) > ARGUMENT_LABEL_BYTES_MAX)
		return arguments->label;
	/* A file name can contain any bytes, but a label must be UTF-8 without control characters. */
	visible_copy(arguments->command[0], escaped);
	return strlen(escaped) <= ARGUMENT_LABEL_BYTES_MAX ? escaped : NULL;
}

static struct lockd_session_options session_options(struct hold *hold, char label[ESCAPED_LABEL_BYTES]) {
	return (struct lockd_session_options){
		.ttl_ms = arguments_given(hold->arguments, OPTION_TTL) ? (uint32_t)hold->arguments->ttl_ms : 0,
		.label = label_of(hold->arguments, label),
		.on_state = on_state,
		.user = hold,
	};
}

static void *run_open(void *user) {
	struct hold *hold = user;
	char label[ESCAPED_LABEL_BYTES];
	struct lockd_session_options options = session_options(hold, label);

	async_call_on_session(&hold->call, lockd_session_open(hold->client, &options, hold->timeout_ms, &hold->session),
			      NULL);
	return NULL;
}

/* Shortens a timeout to the time that --wait leaves the cluster to answer. */
static int limit_to_wait(const struct hold *hold, int timeout_ms) {
	int64_t left_ms = hold->answer_end_ms - clock_ms();

	if (left_ms < GRACE_MS)
		left_ms = GRACE_MS;
	return left_ms < timeout_ms ? (int)left_ms : timeout_ms;
}

/* Who says how long to wait for the lock waits as long for the cluster. */
static int open_timeout(const struct hold *hold) {
	const struct arguments *arguments = hold->arguments;

	if ((hold->wait_end_ms == INT64_MAX && !arguments->outlasts_outages) ||
	    arguments_given(arguments, OPTION_TIMEOUT))
		return limit_to_wait(hold, arguments->timeout_ms);
	return limit_to_wait(hold, INT_MAX);
}

/* Ends a session that has not acquired the lock. If the cluster does not confirm that, the session expires. */
static enum lockd_status leave_queue(struct hold *hold, int timeout_ms) {
	enum lockd_status status = lockd_session_close(hold->session, timeout_ms);

	/* A session that has expired while this process was stopped has also ended in the cluster. */
	if (hold->session)
		hold->may_be_queued = status != LOCKD_OK && !(status == LOCKD_SESSION_EXPIRED && hold->signals.continued);
	hold->session = NULL;
	return status;
}

static int leave_timeout(const struct hold *hold) {
	return limit_to_wait(hold, hold->arguments->timeout_ms);
}

/* In a thread of its own, since a signal must be able to end it. */
static int open_session(struct hold *hold) {
	enum lockd_status status;
	pthread_t thread;
	int64_t check_ms;
	int r, exit_status = 0;

	/* What was said of an earlier session is discarded. */
	(void)take_answer(hold, &status);
	hold->signals.continued = false;
	hold->timeout_ms = open_timeout(hold);
	r = pthread_create(&thread, NULL, run_open, hold);
	if (r)
		return report_resource_error("start a thread to open the session", r);
	/* --wait outlasts an outage, but a rejected certificate fails after --timeout, as for other subcommands. */
	check_ms = clock_ms() + hold->arguments->timeout_ms;
	do {
		check_ms += REJECTION_CHECK_MS;
		r = await_answer(hold, NULL, check_ms, &status);
	} while (r == ETIMEDOUT && !is_shut_out(hold->client));
	if (r) {
		if (r == EINTR)
			exit_status = EXIT_SIGNALLED + hold->signal;
		else
			exit_status = lockd_is_replaced(hold->client) ? QUEUE_AGAIN : fail(hold, LOCKD_UNREACHABLE);
		close_client(hold); /* makes the call return */
	}
	(void)pthread_join(thread, NULL);
	if (r == 0 && status == LOCKD_INVALID) {
		char reason[512];

		lockd_last_error(hold->client, reason, sizeof reason);
		report("%s: %s: cannot open a session: %s%s", hold->arguments->verb->name, hold->name, reason,
		       strstr(reason, "ttl_ms") ? "; raise --ttl" : "");
		return exit_status_of(status);
	}
	if (r == 0)
		return status ? retry_or_fail(hold, status) : 0;
	hold->session = NULL; /* went with the client */
	return exit_status;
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
	/* Until the session is closed, it may still hold the names that were granted before the refusal. */
	(void)leave_queue(hold, leave_timeout(hold));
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

/* The wait is over by our clock. The cluster counts it too, but not while it has no leader. Returns the outcome of the
 * acquire. */
static enum lockd_status give_up(struct hold *hold) {
	enum lockd_status answer, status = hold->wait_end_ms == INT64_MAX ? LOCKD_DEADLINE : probe_locks(hold);

	if (take_answer(hold, &answer))
		return answer;
	if (status)
		(void)leave_queue(hold, 0);
	else
		status = leave_queue(hold, timeout_or(hold, COMMIT_MS));
	return status ? status : LOCKD_WAIT_EXPIRED;
}

static struct lockd_with request_of(struct hold *hold, int wait_ms) {
	const struct arguments *arguments = hold->arguments;

	return (struct lockd_with){
		.size = sizeof(struct lockd_with),
		.names = arguments->n_names > 0 ? arguments->names : &hold->name,
		.n_names = arguments->n_names > 0 ? arguments->n_names : 1,
		.value = hold->value,
		.wait_ms = wait_ms,
		.flags = arguments->once_per_ms > 0 ? LOCKD_UNLESS_COOLDOWN : 0,
		.permits = arguments->permits,
		.of = arguments->permits_of,
		.delay_ms = (uint32_t)arguments->delay_ms,
		.hold_ms = (uint32_t)arguments->max_hold_ms,
		.on_recall = on_recall,
		.user = hold,
	};
}

static enum lockd_status ask(struct hold *hold, int wait_ms) {
	const struct lockd_with with = request_of(hold, wait_ms);

	return lockd_acquire_with_async(hold->session, &with, async_call_on_hold, &hold->call, NULL);
}

/* Whether --wait covers the outage in which the session has expired. An operator who ends the session ends the wait. */
static bool waits_out_outage(struct hold *hold) {
	struct lockd_lock_list *list;
	enum lockd_status status;

	if (hold->wait_end_ms == INT64_MAX || arguments_given(hold->arguments, OPTION_TIMEOUT) || clock_ms() >= hold->wait_end_ms)
		return false;
	status = lockd_show(hold->client, hold->name, NULL, limit_to_wait(hold, SHOW_MS), &list);
	if (status == LOCKD_OK)
		lockd_lock_list_free(list);
	return exit_status_of(status) == EXIT_UNREACHABLE;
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

/* Sets hold->acquired when the lock is ours. QUEUE_AGAIN, or else an exit status. */
static int acquire(struct hold *hold) {
	const struct arguments *arguments = hold->arguments;
	int64_t now = clock_ms(), deadline = hold->answer_end_ms;
	int wait_ms = arguments->wait_ms, r;
	enum lockd_status status;

	if (hold->wait_end_ms != INT64_MAX)
		wait_ms = hold->wait_end_ms > now ? (int)(hold->wait_end_ms - now) : 1;
	if (wait_ms == LOCKD_TRY)
		deadline = now + arguments->timeout_ms;

	status = ask(hold, wait_ms);
	if (status)
		return retry_or_fail(hold, status);
	r = await_answer(hold, hold->session, deadline, &status);
	if (r == EINTR)
		return EXIT_SIGNALLED + hold->signal;
	if (r == ETIMEDOUT)
		status = give_up(hold);
	/* A lease that ran out while this process was stopped has cost it its place in the queue, no more. */
	if (status == LOCKD_SESSION_EXPIRED && (hold->signal = signals_next_end(&hold->signals)))
		return EXIT_SIGNALLED + hold->signal;
	if (is_temporary(hold, status))
		return retry_or_fail(hold, status);
	if (status == LOCKD_SESSION_EXPIRED && (hold->signals.continued || waits_out_outage(hold)))
		return QUEUE_AGAIN;
	if (status == LOCKD_UNREACHABLE && waits_out_outage(hold))
		return QUEUE_AGAIN;
	if (status == LOCKD_RESTING && (deadline = find_lock_delay_end_ms(hold)) > 0)
		return await_answer(hold, NULL, deadline, &status) == EINTR ? EXIT_SIGNALLED + hold->signal : QUEUE_AGAIN;
	if (status == LOCKD_CANCELLED) {
		report("%s: %s: an administrator has ended the wait, with 'lockctl session end' or 'lockctl revoke'",
		       arguments->verb->name, subject_of(hold));
		return EXIT_UNREACHABLE; /* as after `session end --now` */
	}
	if (status == LOCKD_SESSION_EXPIRED && !is_shut_out(hold->client)) {
		r = fail(hold, status);
		report("%s: %s: a wait ends with 'lockctl session end', or with an outage longer than the TTL%s",
		       arguments->verb->name, subject_of(hold),
		       hold->wait_end_ms == INT64_MAX ? "; use --wait to keep waiting during an outage" : "");
		return r;
	}
	if (status)
		return refuse(hold, status);
	hold->token = lockd_hold_token(hold->held, hold->name);
	hold->acquired = true;
	return 0;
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
				     document_text(hold->value)),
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

/* Returns an exit status if the work would have to be stopped at once, and otherwise 0. */
static int confirm_grant(struct hold *hold, struct lease *lease) {
	const int64_t margin_ms = lease->ladder.kill_after_ms + lease->ladder.cleanup_margin_ms;
	const int64_t end_ms = clock_ms() + lease_remaining_ms(lease);
	const char *cause;
	char reason[512] = "";
	int64_t left_ms;

	/* After an outage, the grant can arrive before the next renewal. */
	while ((left_ms = lease_remaining_ms(lease)) > 0 && left_ms <= margin_ms && clock_ms() < end_ms) {
		hold->signal = signals_pause(&hold->signals, RENEWAL_POLL_MS);
		if (hold->signal)
			return EXIT_SIGNALLED + hold->signal;
	}
	if (left_ms <= margin_ms) {
		cause = "the lease was lost";
		lockd_session_last_error(hold->session, reason, sizeof reason);
	} else if (lockd_hold_recall(hold->held)) {
		cause = "the lock was recalled or revoked";
	} else {
		return 0;
	}
	report("%s: %s: %s before the work started%s%s%s", lease->verb, lease->name, cause, *reason ? " (" : "", reason,
	       *reason ? ")" : "");
	hold->interrupted = true;
	return EXIT_LEASE_LOST;
}

static int work(struct hold *hold, struct child_lock lock, struct lease *lease) {
	const struct arguments *arguments = hold->arguments;
	int r = confirm_grant(hold, lease);

	if (r)
		return r;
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

/* Returns 0 or an exit status. */
static int start_cooldown(struct hold *hold, bool job_has_failed) {
	char label[ESCAPED_LABEL_BYTES];
	struct cooldown cooldown = {
		.arguments = hold->arguments,
		.subject = subject_of(hold),
		.client = hold->client,
		.session_options = session_options(hold, label),
		.request = request_of(hold, LOCKD_TRY),
		.signals = &hold->signals,
		.call = &hold->call,
		.session = hold->session,
	};
	bool declines = job_has_failed && arguments_given(hold->arguments, OPTION_NO_COOLDOWN_ON_FAILURE);
	int r = declines ? cooldown_decline(&cooldown, hold->held) : cooldown_start(&cooldown, hold->held);

	hold->held = NULL;
	hold->session = cooldown.session;
	if (cooldown.signal)
		hold->signal = cooldown.signal;
	return r;
}

static int run_in_session(struct hold *hold) {
	enum lockd_status status;
	int r;

	hold->ttl_ms = (int)lockd_session_ttl_ms(hold->session);
	lease_declare_margin(hold->session, hold->arguments, hold->ttl_ms);
	lease_check_margin(hold->arguments, hold->ttl_ms);
	if (arguments_given(hold->arguments, OPTION_NOTIFY))
		notice_begin(&hold->notice, hold->client);
	r = acquire(hold);
	notice_end(&hold->notice);
	if (!hold->acquired) {
		(void)leave_queue(hold, leave_timeout(hold));
		return r;
	}
	hold->may_be_queued = false;
	r = hold_lock(hold);
	leader_check_resign(hold->check);
	if (hold->job.must_expire) {
		close_client(hold);
		hold->session = NULL;
		if (hold->job.needs_cleanup) /* lockctl is about to end like its watchdog, whatever the result */
			(void)cleanup_run(hold->arguments, &hold->signals, &(int){0});
		return r;
	}
	if (hold->arguments->once_per_ms > 0 && hold->started &&
	    !cooldown_omit(hold->arguments, subject_of(hold), &hold->held, hold->lost)) {
		int failure = start_cooldown(hold, r != 0);

		/* The session holds nothing more, or the failure has been reported. */
		(void)lockd_session_close(hold->session, failure ? GRACE_MS : hold->arguments->timeout_ms);
		hold->session = NULL;
		/* systemd restarts a singleton's companion that fails, which would run the job again. */
		return r || hold->task ? r : failure;
	}

	status = lockd_session_close(hold->session, hold->arguments->timeout_ms);
	hold->session = NULL;
	/* What is lost and was said to be needs no second message. */
	if (status && status != LOCKD_SESSION_EXPIRED && r != EXIT_LEASE_LOST)
		say_not_released(hold, status);
	return r;
}

/* With --forever, prepares the campaign that follows a leadership. Returns QUEUE_AGAIN or an exit status. */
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
		hold->signal = signals_pause(&hold->signals, hold->pause_ms);
		if (hold->signal)
			return EXIT_SIGNALLED + hold->signal;
	}
	hold->job = (struct job){0};
	hold->acquired = hold->started = hold->lost = hold->interrupted = false;
	hold->backoff_ms = 0;
	hold->retried = LOCKD_OK;
	wait_notice_init(&hold->wait_notice, hold->arguments);
	return QUEUE_AGAIN;
}

/* Pauses between the attempts of an unlimited wait. Returns QUEUE_AGAIN, or an exit status after a signal. */
static int back_off(struct hold *hold, int64_t attempt_ms) {
	/* A standby can wait for days between two outages. */
	if (attempt_ms > BACKOFF_MS_MAX)
		hold->backoff_ms = 0;
	hold->signal = signals_pause(&hold->signals, hold->backoff_ms);
	if (hold->backoff_ms < BACKOFF_MS_MAX)
		hold->backoff_ms = hold->backoff_ms > 0 ? 2 * hold->backoff_ms : BACKOFF_MS_MIN;
	if (hold->client && lockd_is_replaced(hold->client))
		close_client(hold);
	return hold->signal ? EXIT_SIGNALLED + hold->signal : QUEUE_AGAIN;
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
		const int64_t began_ms = clock_ms();

		/* open_session() closes the client of a cluster that was replaced. */
		r = hold->client ? 0 : open_client(hold);
		if (r == 0)
			r = open_session(hold);
		if (r == 0)
			r = run_in_session(hold);
		if (hold->interrupted && !hold->signal && arguments_given(hold->arguments, OPTION_FOREVER))
			r = campaign_again(hold);
		if (r == QUEUE_AGAIN && hold->arguments->outlasts_outages)
			r = back_off(hold, clock_ms() - began_ms);
	} while (r == QUEUE_AGAIN);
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
		.value = value,
		.task = task,
		.task_user = user,
		.call.mutex = PTHREAD_MUTEX_INITIALIZER,
		.notice = {.name = arguments->operands[0], .wake = wake, .user = &hold},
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
