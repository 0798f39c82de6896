/* SPDX-License-Identifier: Apache-2.0 */
/* lease acquire, renew and release: a lock that outlives the lockctl process and is addressed by its fencing token. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/clock.h"
#include "cli/base/report.h"
#include "cli/base/signals.h"
#include "cli/output/document.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <lockd/lease.h>
#include <poll.h>
#include <stdio.h>

struct attempt {
	struct lockd_client *client;
	struct signals signals;
	int poll_fd, signal;
	int64_t started_ms;
	bool answered;
	enum lockd_status status;
	struct lockd_lease lease;
};

static int report_failure(const struct arguments *arguments, struct lockd_client *client, enum lockd_status status) {
	char what[ARGUMENT_NAME_BYTES_MAX + 32], reason[512];

	(void)snprintf(what, sizeof what, "%s: %s", arguments->verb->name, arguments->operands[0]);
	switch (status) {
	case LOCKD_NOT_HOLDER:
		report("%s: no lease holds this lock with token %" PRIu64
		       "; it has expired, or was released or revoked",
		       what, arguments->token);
		return EXIT_LEASE_LOST;
	case LOCKD_RECALLED:
		report("%s: the lease was revoked and cannot be renewed; stop the work and release the lease", what);
		return EXIT_LEASE_LOST;
	case LOCKD_CANCELLED:
		report("%s: the request was removed from the queue; run the command again", what);
		return EXIT_NOT_ACQUIRED;
	case LOCKD_DENIED:
		(void)report_status(client, what, status);
		if (arguments->token)
			report("%s: only the principal that acquired a lease can renew or release it; to end another principal's lease, use 'lockctl break'",
			       what);
		return EXIT_DENIED;
	case LOCKD_INVALID:
		lockd_last_error(client, reason, sizeof reason);
		report("%s: %s", what, reason);
		return EXIT_OTHER;
	default: return report_status(client, what, status);
	}
}

static int print_json(const char *name, const struct lockd_lease *lease, int64_t started_ms) {
	int64_t left_ms = started_ms + lease->lease_ms - clock_ms();

	return document_print(json_pack("{s:o, s:o, s:o, s:I, s:I, s:b}", "name", document_text(name), "token",
					document_id(lease->token), "revision", document_id(lease->revision), "ttl_ms",
					(json_int_t)lease->ttl_ms, "lease_ms", (json_int_t)(left_ms > 0 ? left_ms : 0),
					"recalled", lease->recalled),
			      DOCUMENT_LINE);
}

static void on_done(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	struct attempt *attempt = user;

	attempt->answered = true;
	attempt->status = status;
	attempt->lease = *lease;
}

/* A signal cancels the request. The grant may still have come first. */
static enum lockd_status run_attempt(struct attempt *attempt, const struct lockd_lease_request *request,
				     int timeout_ms) {
	struct pollfd fds[] = {{.fd = attempt->poll_fd, .events = POLLIN},
			       {.fd = attempt->signals.fd, .events = POLLIN}};
	enum lockd_status status;
	uint64_t call;

	attempt->answered = false;
	attempt->started_ms = clock_ms();
	status = lockd_lease_acquire_async(attempt->client, request, timeout_ms, on_done, attempt, &call);
	while (status == LOCKD_OK && !attempt->answered) {
		(void)poll(fds, attempt->signal ? 1 : 2, REJECTION_CHECK_MS);
		if (is_shut_out(attempt->client))
			(void)lockd_lease_cancel(attempt->client, call);
		if (!attempt->signal && (attempt->signal = signals_next_end(&attempt->signals)))
			(void)lockd_lease_cancel(attempt->client, call);
		status = lockd_dispatch(attempt->client);
	}
	return status == LOCKD_OK ? attempt->status : status;
}

/* A try-lock comes first, so that an unreachable cluster is reported after --timeout even if the wait has no limit. */
static enum lockd_status acquire(const struct arguments *arguments, struct attempt *attempt) {
	struct lockd_lease_request request = {
		.size = sizeof request,
		.name = arguments->operands[0],
		.value = arguments->operands[1],
		.label = arguments->label ? arguments->label : "lease",
		.ttl_ms = arguments_given(arguments, OPTION_TTL) ? (uint32_t)arguments->ttl_ms : 0,
		.delay_ms = (uint32_t)arguments->delay_ms,
		.hold_ms = (uint32_t)arguments->max_hold_ms,
	};
	bool waits_for_cluster =
		!arguments_given(arguments, OPTION_TIMEOUT) && arguments->wait_ms > arguments->timeout_ms;
	int64_t wait_end_ms = clock_ms() + arguments->wait_ms;
	enum lockd_status status =
		run_attempt(attempt, &request, waits_for_cluster ? arguments->wait_ms : arguments->timeout_ms);

	if ((status != LOCKD_HELD && status != LOCKD_RESTING) || arguments->wait_ms == LOCKD_TRY || attempt->signal)
		return status;
	request.wait_ms = arguments->wait_ms == LOCKD_FOREVER ? LOCKD_FOREVER : (int)(wait_end_ms - clock_ms());
	if (arguments->wait_ms != LOCKD_FOREVER && request.wait_ms <= 0)
		return LOCKD_WAIT_EXPIRED;
	return run_attempt(attempt, &request,
			   request.wait_ms == LOCKD_FOREVER || request.wait_ms > INT_MAX - arguments->timeout_ms
				   ? LOCKD_FOREVER
				   : request.wait_ms + arguments->timeout_ms);
}

static int report_attempt(const struct arguments *arguments, const struct attempt *attempt, enum lockd_status status) {
	int r = 0;

	if (attempt->signal)
		return EXIT_SIGNALLED + attempt->signal;
	if (exit_status_of(status) == EXIT_NOT_ACQUIRED) {
		if (!arguments_given(arguments, OPTION_QUIET))
			report("lease acquire: %s: %s; 'lockctl why' shows the reason", arguments->operands[0],
			       lockd_status_text(status));
		return arguments->conflict_exit_code;
	}
	if (status != LOCKD_OK)
		return report_failure(arguments, attempt->client, status);
	if (arguments_given(arguments, OPTION_JSON))
		r = print_json(arguments->operands[0], &attempt->lease, attempt->started_ms);
	else
		printf("%" PRIu64 "\n", attempt->lease.token);
	return r ? r : report_stdout();
}

int verb_lease_acquire(const struct arguments *arguments) {
	struct attempt attempt = {0};
	enum lockd_status status;
	int r;

	if ((r = signals_block(&attempt.signals)) || (r = connection_open(arguments, &attempt.client)))
		return r;
	if (lockd_poll_fd(attempt.client, &attempt.poll_fd) != LOCKD_OK) {
		lockd_close(attempt.client);
		return report_resource_error("create a file descriptor to wait for the lease", EMFILE);
	}
	status = acquire(arguments, &attempt);
	r = report_attempt(arguments, &attempt, status);
	/* The caller has not received the token, so it cannot release the lease. */
	if (status == LOCKD_OK && r != 0)
		(void)lockd_lease_release(attempt.client, arguments->operands[0], attempt.lease.token, 0,
					  arguments->timeout_ms);
	lockd_close(attempt.client);
	if (attempt.signal)
		signals_die(attempt.signal);
	return r;
}

int verb_lease_renew(const struct arguments *arguments) {
	const char *name = arguments->operands[0];
	int64_t started_ms = clock_ms();
	struct lockd_client *client;
	struct lockd_lease lease;
	enum lockd_status status;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	status = lockd_lease_renew(client, name, arguments->token, arguments->timeout_ms, &lease);
	if (status != LOCKD_OK)
		r = report_failure(arguments, client, status);
	else if (arguments_given(arguments, OPTION_JSON))
		r = print_json(name, &lease, started_ms);
	else if (lease.recalled)
		report("lease renew: %s: the lease was renewed, but the lock has been recalled; release it soon", name);
	lockd_close(client);
	return r;
}

int verb_lease_release(const struct arguments *arguments) {
	struct lockd_client *client;
	enum lockd_status status;
	int r = connection_open(arguments, &client);

	if (r)
		return r;
	status = lockd_lease_release(client, arguments->operands[0], arguments->token, (uint32_t)arguments->cooldown_ms,
				     arguments->timeout_ms);
	if (status != LOCKD_OK)
		r = report_failure(arguments, client, status);
	lockd_close(client);
	return r;
}
