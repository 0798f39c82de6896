/* SPDX-License-Identifier: Apache-2.0 */
/* The result is polled, because neither a change of the queue nor a renewal causes an event. */
#include "cli/verbs/switchover.h"

#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "cli/output/document.h"
#include "common/system/clock.h"
#include "common/views/lock_json.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

enum {
	POLL_MS = 100,
	NOTICE_AFTER_MS = 3000, /* a longer wait is explained */
};

struct switchover {
	const struct arguments *arguments;
	struct lockd_client *client;
	const char *target;
	char operation[ARGUMENT_NAME_BYTES_MAX + sizeof "recall: "]; /* begins every message */
	uint64_t token;                                              /* of the holder at the start; 0: none */
	struct lockd_views *views;
	const struct lockd_view *lock; /* from the last successful read, owned by `views`; NULL: the lock is free */
};

static const char *const awaited[] = {
	[SWITCHOVER_RELEASING] = "the holder to release the lock",
	[SWITCHOVER_DELAYED] = "the cooldown or lock-delay to end",
	[SWITCHOVER_UNCONFIRMED] = "the target to renew its lease",
};

static bool is_held_by(const struct lockd_view *lock, const char *value) {
	return lock && lock->n_holders > 0 && strcmp(lock->value, value) == 0;
}

/* A dead candidate holds the lock for as long as its session lasts. A live one claims its lease by name, or renews its
 * session, so that the remaining lease grows between two reads.
 *
 * The lease also grows under a new Raft leader, and in a slot move, which resets the grant's revision and age. If the
 * same node is elected again, the only sign is a delayed read. Growth in such a read counts only the second time. */
static bool holder_has_responded(const struct lockd_views *views, int64_t now_ms, struct switchover_reading *last) {
	const struct lockd_view *lock = views->views[0];
	const struct lockd_person *holder = lock->holders[0];
	const bool is_comparable =
		views->answer.node == last->node && lock->revision == last->revision && lock->held_ms >= last->held_ms;
	const bool has_grown = !holder->detached && last->lease_ms > 0 && holder->lease_ms > last->lease_ms;

	if (holder->ttl_version > 0)
		return holder->ttl_version > 1;
	if (is_comparable && has_grown && (last->has_grown || now_ms - last->at_ms < 2 * POLL_MS))
		return true;
	*last = (struct switchover_reading){
		.revision = lock->revision,
		.held_ms = lock->held_ms,
		.node = views->answer.node,
		.lease_ms = holder->lease_ms,
		.at_ms = now_ms,
		.has_grown = is_comparable && (has_grown || last->has_grown),
	};
	return false;
}

enum switchover_progress switchover_progress_of(const struct lockd_views *views, int64_t now_ms, uint64_t token,
						const char *target, struct switchover_reading *last) {
	const struct lockd_view *lock = views ? views->views[0] : NULL;

	if (is_held_by(lock, target) && !lock->recalled)
		return holder_has_responded(views, now_ms, last) ? SWITCHOVER_DONE : SWITCHOVER_UNCONFIRMED;
	if (!lock || lock->n_waiters == 0 || strcmp(lock->waiters[0]->value, target) != 0)
		return SWITCHOVER_FAILED;
	if (lock->n_holders == 0)
		return SWITCHOVER_DELAYED;
	/* Behind a later holder, the first waiter is a target that has failed and queued again. */
	return lock->token == token ? SWITCHOVER_RELEASING : SWITCHOVER_FAILED;
}

static enum lockd_status read_lock(struct switchover *switchover) {
	const struct arguments *arguments = switchover->arguments;
	struct lockd_views *views = NULL; /* stays NULL after an error */
	enum lockd_status status =
		lockd_look(switchover->client, arguments->operands[0], NULL, arguments->timeout_ms, &views);

	if (status != LOCKD_OK && status != LOCKD_NOT_FOUND)
		return status;
	lockd_views_free(switchover->views);
	switchover->views = views;
	switchover->lock = views ? views->views[0] : NULL;
	return LOCKD_OK;
}

static int report_unknown_result(const struct switchover *switchover, enum lockd_status status) {
	int r = report_status(switchover->client, switchover->operation, status);

	report("%s: the switchover may still take effect; repeat the command to wait for it", switchover->operation);
	return r;
}

static int report_order_error(const struct switchover *switchover, enum lockd_status status) {
	const char *operation = switchover->operation, *target = switchover->target;

	if (status == LOCKD_NOT_FOUND && is_held_by(switchover->lock, target))
		report("%s: '%s' holds the lock, but has already been recalled; repeat the command when it waits again",
		       operation, target);
	else if (status == LOCKD_NOT_FOUND)
		report("%s: no waiter has the value '%s'; start that candidate, or see 'lockctl why' for the waiters",
		       operation, target);
	else if (status == LOCKD_MISMATCH)
		report("%s: several waiters have the value '%s'; give each candidate its own value; if one was "
		       "killed and restarted, repeat the command after its TTL",
		       operation, target);
	else if (status == LOCKD_INVALID)
		report("%s: --to needs an exclusive holder, and a target that waits for exclusive access to this "
		       "lock alone; use recall without --to",
		       operation);
	else if (status == LOCKD_NOT_HOLDER)
		report("%s: the holder has changed in the meantime; see 'lockctl why', and repeat the command",
		       operation);
	else if (lockd_status_outcome(status) == LOCKD_OUTCOME_UNKNOWN)
		return report_unknown_result(switchover, status);
	else
		return report_status(switchover->client, operation, status);
	return EXIT_NOTHING;
}

static int report_failure(const struct switchover *switchover) {
	const struct lockd_view *lock = switchover->lock;
	const char *cause = "it has left the queue or lost the lock, or a later switchover chose another waiter";

	if (is_held_by(lock, switchover->target))
		cause = "it has the lock, but has been recalled";
	report("%s: the switchover to '%s' failed: %s; see 'lockctl why' and that candidate's log",
	       switchover->operation, switchover->target, cause);
	return EXIT_NOTHING;
}

static int report_success(const struct switchover *switchover) {
	const struct lockd_view *lock = switchover->lock;

	if (arguments_given(switchover->arguments, OPTION_JSON))
		return document_print(lock_json_view(lock, UNKNOWN_LEASE_ZERO), DOCUMENT_LINE);
	report("%s: '%s' %sholds the lock, with token %" PRIu64, switchover->operation, switchover->target,
	       lock->token == switchover->token ? "already " : "", lock->token);
	return 0;
}

static int submit(struct switchover *switchover) {
	struct lockd_order order = {
		.size = sizeof order,
		.kind = LOCKD_ORDER_SWITCHOVER,
		.name = switchover->arguments->operands[0],
		.value = switchover->target,
	};
	enum lockd_status status = read_lock(switchover);

	if (status != LOCKD_OK)
		return report_status(switchover->client, switchover->operation, status);
	order.token = switchover->token = switchover->lock ? switchover->lock->token : 0;
	status = lockd_give_order(switchover->client, &order, switchover->arguments->timeout_ms);
	return status == LOCKD_OK ? 0 : report_order_error(switchover, status);
}

static bool outlasts(const struct switchover *switchover, enum lockd_status status) {
	return switchover->arguments->outlasts_outages && exit_status_of(status) == EXIT_UNREACHABLE &&
	       !is_shut_out(switchover->client);
}

static int await_result(struct switchover *switchover) {
	const int wait_ms = switchover->arguments->wait_ms;
	const int64_t began_ms = clock_ms();
	struct switchover_reading last = {0};
	const char *explained = NULL;

	for (;; (void)poll(NULL, 0, POLL_MS)) {
		enum lockd_status status = read_lock(switchover);
		int64_t elapsed_ms = clock_ms() - began_ms;
		enum switchover_progress progress;

		if (outlasts(switchover, status))
			continue;
		if (status != LOCKD_OK)
			return report_unknown_result(switchover, status);
		progress = switchover_progress_of(switchover->views, elapsed_ms, switchover->token, switchover->target,
						  &last);
		if (progress == SWITCHOVER_DONE)
			return report_success(switchover);
		if (progress == SWITCHOVER_FAILED)
			return report_failure(switchover);
		if (wait_ms != LOCKD_FOREVER && elapsed_ms >= wait_ms) {
			report("%s: timed out waiting for %s; the switchover stays in effect: repeat the command "
			       "to wait for it",
			       switchover->operation, awaited[progress]);
			return EXIT_NOT_ACQUIRED;
		}
		if (elapsed_ms >= NOTICE_AFTER_MS && explained != awaited[progress]) {
			explained = awaited[progress];
			report("%s: waiting for %s", switchover->operation, explained);
		}
	}
}

int switchover_run(struct lockd_client *client, const struct arguments *arguments) {
	struct switchover switchover = {.arguments = arguments, .client = client, .target = arguments->to_value};
	int r;

	(void)snprintf(switchover.operation, sizeof switchover.operation, "recall: %s", arguments->operands[0]);
	r = submit(&switchover);
	if (r == 0)
		r = await_result(&switchover);
	lockd_views_free(switchover.views);
	return r;
}
