/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/wait_notice.h"

#include "cli/args/mistakes.h"
#include "cli/base/report.h"
#include "cli/base/scoped.h"
#include "cli/format/holder_text.h"
#include "cli/format/refusal.h"
#include "cli/format/status/recovery_status.h"
#include "common/system/clock.h"
#include "common/text/duration.h"
#include "common/text/escape.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

enum { FIRST_MS = 1000, REPEAT_MS = 3000, REMINDER_MS = 3 * 60 * 1000, LOOK_MS_MIN = 100, LOOK_MS_MAX = 1000 };

static bool is_in_ci(void) {
	const char *value = getenv("CI");

	return value && *value && strcmp(value, "0") != 0 && strcasecmp(value, "false") != 0;
}

void wait_notice_init(struct wait_notice *notice, const struct arguments *arguments) {
	bool forever = arguments_given(arguments, OPTION_FOREVER);
	bool shown = (forever || is_in_ci() || isatty(STDERR_FILENO)) && !arguments_given(arguments, OPTION_QUIET) &&
		     arguments->wait_ms != LOCKD_TRY;
	bool may_mean_wait = arguments_given(arguments, OPTION_TIMEOUT) && arguments->wait_ms == LOCKD_FOREVER &&
			     arguments->verb->options[OPTION_WAIT] && !forever &&
			     !arguments_given(arguments, OPTION_WAIT) && !arguments_given(arguments, OPTION_QUIET);
	bool sizes_only = !shown && arguments_given(arguments, OPTION_PERMITS) &&
			  !arguments_given(arguments, OPTION_QUIET) && arguments->wait_ms != LOCKD_TRY;

	*notice = (struct wait_notice){
		.arguments = arguments,
		.sizes_only = sizes_only,
		.in_ci = shown && is_in_ci(),
		.began_ms = clock_ms(),
		.outage_due_ms =
			arguments_given(arguments, OPTION_QUIET) ? INT64_MAX : clock_ms() + WAIT_NOTICE_OUTAGE_MS,
		.due_ms = shown        ? clock_ms() + FIRST_MS
			  : sizes_only ? clock_ms() + REPEAT_MS
				       : INT64_MAX,
		.warning_due_ms = may_mean_wait ? 0 : INT64_MAX,
	};
}

/* Returns true, and remembers the reason, unless the latest message gave the same one. */
static bool is_new(struct wait_notice *notice, struct wait_reason reason) {
	const struct wait_reason old = notice->reported;

	notice->reported = reason;
	return old.kind != reason.kind || old.name != reason.name || old.token != reason.token ||
	       old.position != reason.position;
}

/* Returns the request's position in the queue, from 1, or 0 if it is not known. The cluster does not reveal request
 * IDs, so a lease is recognized only if no other one has the same host and label. */
static size_t find_position(const struct wait_notice *notice, const struct lockd_view *lock) {
	char host[HOST_NAME_MAX + 1] = "";
	size_t position = 0, matches = 0;

	(void)gethostname(host, sizeof host - 1);
	for (size_t i = 0; i < lock->n_waiters; i++) {
		const struct lockd_person *waiter = lock->waiters[i];

		if (notice->session && strcmp(waiter->session, notice->session) == 0)
			return i + 1;
		if (notice->lease_label && waiter->pid == 0 && strcmp(waiter->host, host) == 0 &&
		    strcmp(waiter->label, notice->lease_label) == 0) {
			position = i + 1;
			matches++;
		}
	}
	return matches == 1 && lock->n_waiters == lock->waiting ? position : 0;
}

static void explain_cooldown(const struct wait_notice *notice, const struct lockd_view *lock) {
	char left[16], word[4 * ARGUMENT_NAME_BYTES_MAX + 3] = "NAME";
	FILE *stream = fmemopen(word, sizeof word, "w");

	if (stream) {
		shell_word_print(stream, lock->name);
		(void)fclose(stream);
	}
	duration_format(lock->rest_left_ms, left, sizeof left);
	report("%s: %s: waiting for a cooldown or lock-delay that ends in %s; to end it now, run: lockctl wake %s%s",
	       notice->arguments->verb->name, lock->name, left, *lock->name == '-' ? "-- " : "", word);
}

static void explain_holder(const struct wait_notice *notice, const struct lockd_view *lock, size_t position) {
	char holder[HOLDER_TEXT_BYTES], held[16], queue[64], permits[64] = "", sizes[SIZE_CONFLICT_BYTES];

	duration_format(lock->held_ms, held, sizeof held);
	if (lock->of > 0 && !lock->shared)
		(void)snprintf(permits, sizeof permits, "%" PRIu64 " of %" PRIu32 " permits ", lock->taken, lock->of);
	if (position > 0)
		(void)snprintf(queue, sizeof queue, "position %zu of %" PRIu64, position, lock->waiting);
	else
		(void)snprintf(queue, sizeof queue, "%" PRIu64, lock->waiting);
	report("%s: %s: waiting (%s in the queue); %sheld for %s%s by %s%s", notice->arguments->verb->name, lock->name,
	       queue, permits, duration_qualifier(lock->held_is_minimum), held, holder_text(lock, holder),
	       refusal_size_conflict(notice->arguments, lock, sizes));
}

/* Returns false if this lock is not the reason for the wait. */
static bool explain_lock(struct wait_notice *notice, const char *name, const struct lockd_view *lock) {
	size_t position = find_position(notice, lock);

	if (lock->rest_ms > 0) {
		if (is_new(notice, (struct wait_reason){.kind = WAIT_COOLDOWN, .name = name}))
			explain_cooldown(notice, lock);
		return true;
	}
	/* A request for several locks waits in one queue at a time, and may hold the other locks itself. */
	if (lock->n_holders == 0 || lock->waiting == 0 ||
	    (position == 0 && notice->session && lock->n_waiters == lock->waiting))
		return false;
	if (is_new(notice, (struct wait_reason){WAIT_HOLDER, name, lock->token, position}))
		explain_holder(notice, lock, position);
	return true;
}

static void explain_outage(struct wait_notice *notice, struct lockd_client *client, const char *name) {
	char *reason = notice->cause;

	if (!is_new(notice, (struct wait_reason){.kind = WAIT_CLUSTER}))
		return;
	lockd_last_error(client, reason, sizeof notice->cause);
	report("%s: %s: waiting for the cluster to respond%s%s%s", notice->arguments->verb->name, name,
	       *reason ? " (" : "", reason, *reason ? ")" : "");
}

/* An earlier message can lack the cause, because a connection attempt had not ended. */
static void explain_lasting_outage(struct wait_notice *notice, struct lockd_client *client) {
	char cause[sizeof notice->cause];

	lockd_last_error(client, cause, sizeof cause);
	if (strcmp(cause, notice->cause) != 0)
		notice->reported = (struct wait_reason){0};
	explain_outage(notice, client, notice->arguments->operands[0]);
}

static void explain(struct wait_notice *notice, struct lockd_client *client, int look_ms) {
	const struct arguments *arguments = notice->arguments;
	const char *const *names = arguments->n_names > 0 ? arguments->names : arguments->operands;
	size_t n = arguments->n_names > 0 ? arguments->n_names : 1;

	for (size_t i = 0; i < n; i++) {
		SCOPED(lockd_views, views);
		enum lockd_status status = lockd_look(client, names[i], NULL, look_ms, &views);

		if (exit_status_of(status) == EXIT_UNREACHABLE) {
			explain_outage(notice, client, names[i]);
			return;
		}
		if (status == LOCKD_OK && views->n > 0 && explain_lock(notice, names[i], views->views[0]))
			return;
	}
	if (notice->reported.kind == WAIT_RECOVERY)
		return;
	if (recovery_status_explain(client, arguments->verb->name, names, n))
		notice->reported = (struct wait_reason){.kind = WAIT_RECOVERY};
	else if (notice->reported.kind == WAIT_UNKNOWN && is_new(notice, (struct wait_reason){.name = names[0]}))
		report("%s: %s: waiting for the lock", arguments->verb->name, names[0]);
}

/* A difference of sizes is a mistake, so it is reported in a script too. Returns false if a read has failed. */
static bool check_sizes(const struct wait_notice *notice, struct lockd_client *client, int look_ms) {
	const struct arguments *arguments = notice->arguments;
	const char *const *names = arguments->n_names > 0 ? arguments->names : arguments->operands;
	char sizes[SIZE_CONFLICT_BYTES] = "";

	for (size_t i = 0; !*sizes && (i == 0 || i < arguments->n_names); i++) {
		SCOPED(lockd_views, views);
		enum lockd_status status = lockd_look(client, names[i], NULL, look_ms, &views);

		if (exit_status_of(status) == EXIT_UNREACHABLE)
			return false;
		if (status == LOCKD_OK && views->n > 0 && *refusal_size_conflict(arguments, views->views[0], sizes))
			report("%s: %s: waiting until all permits are released%s", arguments->verb->name, names[i],
			       sizes);
	}
	return true;
}

/* In flock(1), --timeout limits the wait for the lock. */
static void check_timeout(struct wait_notice *notice, int64_t now_ms) {
	if (notice->warning_due_ms == 0)
		notice->warning_due_ms = now_ms + notice->arguments->timeout_ms;
	if (now_ms < notice->warning_due_ms)
		return;
	mistakes_report_timeout(notice->arguments);
	notice->warning_due_ms = INT64_MAX;
}

/* Thousands of CI jobs can wait for one lock, so each reads it only for a reminder once it knows the reason. */
static int64_t find_next_check_ms(const struct wait_notice *notice, int64_t now_ms) {
	if (!notice->in_ci)
		return now_ms + REPEAT_MS;
	if (notice->reported.kind == WAIT_HOLDER || notice->reported.kind == WAIT_COOLDOWN)
		return notice->reminder_ms;
	return MIN(notice->reminder_ms, now_ms + MAX(REPEAT_MS, now_ms - notice->began_ms));
}

int64_t wait_notice_step(struct wait_notice *notice, struct lockd_client *client, int64_t deadline_ms) {
	int64_t now_ms = clock_ms(), left_ms = deadline_ms - now_ms;

	if (now_ms >= notice->outage_due_ms && !notice->is_queued)
		explain_lasting_outage(notice, client);
	if (now_ms >= notice->outage_due_ms || notice->is_queued)
		notice->outage_due_ms = INT64_MAX;
	if (now_ms >= notice->due_ms) {
		const int look_ms = left_ms < LOOK_MS_MAX ? (int)left_ms : LOOK_MS_MAX;
		bool is_done = false;

		if (notice->in_ci && now_ms >= notice->reminder_ms) {
			notice->reported = (struct wait_reason){0};
			notice->reminder_ms = now_ms + REMINDER_MS;
		}
		if (left_ms >= LOOK_MS_MIN && notice->sizes_only)
			is_done = check_sizes(notice, client, look_ms);
		else if (left_ms >= LOOK_MS_MIN)
			explain(notice, client, look_ms);
		notice->due_ms = is_done ? INT64_MAX : find_next_check_ms(notice, clock_ms());
	}
	if (!notice->is_queued)
		return MIN(notice->due_ms, notice->outage_due_ms);
	check_timeout(notice, now_ms);
	return notice->due_ms < notice->warning_due_ms ? notice->due_ms : notice->warning_due_ms;
}
