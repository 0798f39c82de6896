/* SPDX-License-Identifier: Apache-2.0 */
/* lease acquire, renew, run and release: a lock that outlives lockctl and is addressed by its fencing token. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/report.h"
#include "cli/base/report_queue.h"
#include "cli/base/signals.h"
#include "cli/format/refusal.h"
#include "cli/format/wait_notice.h"
#include "cli/output/document.h"
#include "cli/run/job.h"
#include "cli/run/lease_keeper.h"
#include "cli/run/nesting.h"
#include "common/system/clock.h"
#include "common/text/duration.h"
#include "common/text/escape.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <lockd/lease.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <unistd.h>

enum {
	/* The cluster gets at least this long to answer, however short --wait is. */
	ANSWER_MS_MIN = 1000,
	/* The time for a withdrawal, and the shorter time if the cluster has already failed to answer. */
	WITHDRAW_MS = 1000,
	WITHDRAW_IN_OUTAGE_MS = 500,
};

/* One asynchronous library call. Only its callback can read the lease's version. */
struct call {
	int64_t started_ms;
	uint64_t number; /* of an acquire */
	bool answered;
	enum lockd_status status;
	struct lockd_lease lease;
	uint64_t ttl_version;
};

struct attempt {
	struct lockd_client *client;
	struct signals signals;
	int poll_fd, signal;
	const char *request_id; /* the user's, or else `random_id` */
	char random_id[2 * sizeof(uint64_t[2]) + 1];
	int64_t wait_end_ms; /* INT64_MAX: no limit */
	bool contended;      /* the cluster has reported that the lock is unavailable */
	bool outstanding;    /* the request may wait or hold */
	bool unconfirmed;    /* the cluster has not answered the withdrawal */
	struct call call;
	struct wait_notice notice;
};

static int report_failure(const struct arguments *arguments, struct lockd_client *client, enum lockd_status status) {
	char what[ARGUMENT_NAME_BYTES_MAX + 32], reason[512];

	(void)snprintf(what, sizeof what, "%s: %s", arguments->verb->name, arguments->operands[0]);
	switch (status) {
	case LOCKD_NOT_HOLDER:
		report("%s: no lease holds this lock with token %" PRIu64
		       "%s; it has expired, or was released or revoked; 'lockctl history' shows which",
		       what, arguments->token, arguments->request_id ? " and this request ID" : "");
		return EXIT_LEASE_LOST;
	case LOCKD_RECALLED:
		if (arguments->verb->run == verb_lease_acquire)
			report("%s: the grant was recalled or revoked; to try again, use a new request ID", what);
		else
			report("%s: the lease was revoked and cannot be renewed; stop the work and release the lease",
			       what);
		return EXIT_LEASE_LOST;
	case LOCKD_CANCELLED:
		report("%s: the request was withdrawn or removed from the queue; to try again, use a new request ID",
		       what);
		return EXIT_NOT_ACQUIRED;
	case LOCKD_MISMATCH:
		report("%s: this request ID holds or waits for the lock in another mode; repeat its --shared or "
		       "--permits, or use a new request ID",
		       what);
		return EXIT_OTHER;
	case LOCKD_DENIED:
		(void)report_status(client, what, status);
		if (arguments->verb->run != verb_lease_acquire)
			report("%s: only the principal that acquired a lease can renew or release it; to end another principal's lease, use 'lockctl revoke'",
			       what);
		return EXIT_DENIED;
	case LOCKD_INVALID:
		lockd_last_error(client, reason, sizeof reason);
		report("%s: %s", what, reason);
		return EXIT_OTHER;
	default: return report_status(client, what, status);
	}
}

static int print_json(const char *name, const struct call *call) {
	const struct lockd_lease *lease = &call->lease;
	int64_t left_ms = call->started_ms + lease->lease_ms - clock_ms();

	return document_print(json_pack("{s:o, s:o, s:o, s:I, s:I, s:I, s:b}", "name", document_text(name), "token",
					document_id(lease->token), "revision", document_id(lease->revision), "ttl_ms",
					(json_int_t)lease->ttl_ms, "ttl_version", (json_int_t)call->ttl_version,
					"lease_ms", (json_int_t)(left_ms > 0 ? left_ms : 0), "recalled",
					lease->recalled),
			      DOCUMENT_LINE);
}

static void on_done(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	struct call *call = user;

	call->answered = true;
	call->status = status;
	call->lease = *lease;
	call->ttl_version = lockd_lease_ttl_version(lease);
}

/* Opens a client whose callbacks run in lockd_dispatch(). Returns 0, or an exit status after a message. */
static int open_polled(const struct arguments *arguments, struct lockd_client **ret_client, int *ret_fd) {
	int r = connection_open(arguments, ret_client);

	if (r || lockd_poll_fd(*ret_client, ret_fd) == LOCKD_OK)
		return r;
	lockd_close(*ret_client);
	return report_resource_error("create a file descriptor to wait for the lease", EMFILE);
}

/* ---- Acquire ----------------------------------------------------------------------------------------------------- */

/* A signal cancels the call. The grant may still have come first. */
static enum lockd_status call_acquire(struct attempt *attempt, const struct lockd_lease_request *request,
				      int64_t timeout_ms) {
	struct pollfd fds[] = {{.fd = attempt->poll_fd, .events = POLLIN},
			       {.fd = attempt->signals.fd, .events = POLLIN}};
	enum lockd_status status;

	attempt->call = (struct call){.started_ms = clock_ms()};
	status = lockd_lease_acquire_async(attempt->client, request,
					   timeout_ms > INT_MAX ? LOCKD_FOREVER : (int)timeout_ms, on_done,
					   &attempt->call, &attempt->call.number);
	while (status == LOCKD_OK && !attempt->call.answered) {
		(void)poll(fds, attempt->signal ? 1 : 2, REJECTION_CHECK_MS);
		if (is_shut_out(attempt->client))
			(void)lockd_lease_cancel(attempt->client, attempt->call.number);
		if (!attempt->signal && (attempt->signal = signals_next_end(&attempt->signals)))
			(void)lockd_lease_cancel(attempt->client, attempt->call.number);
		status = lockd_dispatch(attempt->client);
		if (!attempt->signal && !attempt->call.answered)
			(void)wait_notice_step(&attempt->notice, attempt->client, attempt->wait_end_ms);
	}
	if (status == LOCKD_OK)
		status = attempt->call.status;
	/* With the user's ID, a revoked lease may belong to an earlier call whose caller is still working. */
	if (status == LOCKD_OK || status == LOCKD_QUEUED || lockd_status_outcome(status) == LOCKD_OUTCOME_UNKNOWN ||
	    (status == LOCKD_RECALLED && attempt->request_id == attempt->random_id))
		attempt->outstanding = true;
	return status;
}

/* A try-lock comes first, so that an unreachable cluster is reported after --timeout even if the wait has no limit. */
static enum lockd_status acquire(const struct arguments *arguments, struct attempt *attempt) {
	struct lockd_lease_request request = {
		.size = sizeof request,
		.name = arguments->operands[0],
		.value = arguments->operands[1],
		.label = arguments->label ? arguments->label : "lease",
		.request_id = attempt->request_id,
		.ttl_ms = arguments_given(arguments, OPTION_TTL) ? (uint32_t)arguments->ttl_ms : 0,
		.delay_ms = (uint32_t)arguments->delay_ms,
		.hold_ms = (uint32_t)arguments->max_hold_ms,
	};
	/* Without --timeout, --wait also limits the wait for the cluster. */
	bool wait_is_timeout = arguments->wait_ms > 0 && !arguments_given(arguments, OPTION_TIMEOUT);
	int answer_ms = arguments->wait_ms > ANSWER_MS_MIN ? arguments->wait_ms : ANSWER_MS_MIN;
	enum lockd_status status;

	if (arguments_given(arguments, OPTION_SHARED)) {
		request.flags = LOCKD_SHARED;
	} else if (arguments_given(arguments, OPTION_PERMITS)) {
		request.flags = LOCKD_LEASE_SEMAPHORE;
		request.permits = arguments->permits;
		request.of = arguments->permits_of;
	}
	wait_notice_init(&attempt->notice, arguments);
	attempt->notice.lease_label = request.label;
	if (arguments->outlasts_outages)
		status = call_acquire(attempt, &request, INT64_MAX);
	else
		status = call_acquire(attempt, &request, wait_is_timeout ? answer_ms : arguments->timeout_ms);
	attempt->contended = status == LOCKD_HELD || status == LOCKD_COOLDOWN || status == LOCKD_QUEUED;
	if (!attempt->contended || arguments->wait_ms == LOCKD_TRY || attempt->signal)
		return status;
	attempt->notice.is_queued = true;
	if (arguments->wait_ms == LOCKD_FOREVER) {
		request.wait_ms = LOCKD_FOREVER;
		return call_acquire(attempt, &request, INT64_MAX);
	}
	request.wait_ms = (int)(attempt->wait_end_ms - clock_ms());
	if (request.wait_ms <= 0)
		return LOCKD_WAIT_EXPIRED;
	return call_acquire(attempt, &request,
			    (int64_t)request.wait_ms +
				    (wait_is_timeout ? answer_ms - arguments->wait_ms : arguments->timeout_ms));
}

static void print_release_command(const struct arguments *arguments, const char *request_id) {
	const char *name = arguments->operands[0];
	const char *const options[][2] = {
		{"request-id", request_id},        {"endpoints", arguments->endpoints}, {"tls-ca", arguments->tls_ca},
		{"tls-cert", arguments->tls_cert}, {"tls-key", arguments->tls_key},     {"tls-crl", arguments->tls_crl},
	};

	(void)fputs("  lockctl lease release", stderr);
	if (*name != '-') {
		(void)putc(' ', stderr);
		shell_word_print(stderr, name);
	}
	for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
		if (!options[i][1])
			continue;
		(void)fprintf(stderr, " --%s ", options[i][0]);
		shell_word_print(stderr, options[i][1]);
	}
	if (*name == '-') {
		(void)fputs(" -- ", stderr);
		shell_word_print(stderr, name);
	}
	(void)putc('\n', stderr);
}

/* Only the random ID is withdrawn. A withdrawal of the user's ID could arrive after another command has repeated that
 * ID, and would end its lease. That call is abandoned instead, which the library does itself unless it has reported a
 * grant. The withdrawal of the unused random ID then follows it, and shows whether the cluster has received it.
 *
 * `status` is the result of the acquire. Returns OK if nothing is left to confirm. */
static enum lockd_status withdraw(const struct arguments *arguments, struct attempt *attempt,
				  enum lockd_status status) {
	const char *name = arguments->operands[0];
	int timeout_ms = WITHDRAW_MS;

	if (!attempt->outstanding)
		return LOCKD_OK;
	if (!attempt->signal && status == LOCKD_DEADLINE && !attempt->contended)
		timeout_ms = WITHDRAW_IN_OUTAGE_MS;
	else if (!attempt->signal && status != LOCKD_DEADLINE && arguments_given(arguments, OPTION_TIMEOUT))
		timeout_ms = arguments->timeout_ms;
	if (arguments->request_id && status == LOCKD_OK)
		(void)lockd_lease_abandon(attempt->client, name, arguments->request_id, attempt->call.number);
	status = lockd_lease_withdraw(attempt->client, name, attempt->random_id, 0, timeout_ms);
	attempt->unconfirmed = status != LOCKD_OK;
	attempt->outstanding = attempt->unconfirmed || arguments->request_id;
	return status;
}

/* Withdraws a request that has not brought a usable grant, and returns the exit status. */
static int give_up(const struct arguments *arguments, struct attempt *attempt, enum lockd_status status) {
	/* A call can be in flight when the wait ends. The withdrawal then shows whether the cluster responds. */
	bool wait_is_over = status == LOCKD_QUEUED ||
			    (status == LOCKD_DEADLINE && attempt->contended && clock_ms() >= attempt->wait_end_ms);
	enum lockd_status withdrawn = withdraw(arguments, attempt, status);

	if (attempt->signal)
		return EXIT_SIGNALLED + attempt->signal;
	if (wait_is_over)
		status = withdrawn ? withdrawn : LOCKD_WAIT_EXPIRED;
	if (exit_status_of(status) != EXIT_NOT_ACQUIRED)
		return report_failure(arguments, attempt->client, status);
	if (!arguments_given(arguments, OPTION_QUIET))
		refusal_report(arguments, attempt->client, arguments->operands[0], status);
	else
		attempt->outstanding = attempt->unconfirmed; /* --quiet covers every ordinary end of a wait */
	return arguments->conflict_exit_code;
}

static int deliver(const struct arguments *arguments, struct attempt *attempt) {
	int r = 0;

	if (arguments_given(arguments, OPTION_JSON))
		r = print_json(arguments->operands[0], &attempt->call);
	else
		printf("%" PRIu64 "\n", attempt->call.lease.token);
	if (r == 0)
		r = report_stdout();
	if (r == 0)
		attempt->outstanding = false;
	else
		(void)withdraw(arguments, attempt, LOCKD_OK); /* the caller has no token to release the lease with */
	return r;
}

int verb_lease_acquire(const struct arguments *arguments) {
	struct attempt attempt = {0};
	uint64_t bits[2];
	enum lockd_status status;
	int r;

	nesting_warn(arguments);
	if (getrandom(bits, sizeof bits, 0) != sizeof bits)
		return report_resource_error("generate a request ID", errno);
	(void)snprintf(attempt.random_id, sizeof attempt.random_id, "%016" PRIx64 "%016" PRIx64, bits[0], bits[1]);
	attempt.request_id = arguments->request_id ? arguments->request_id : attempt.random_id;
	/* SIGPIPE stays blocked, so that the lease is released if the reader of the token has gone. */
	r = signals_block_for_lock(&attempt.signals);
	if (r)
		return r;
	/* The token command can use part of the wait. */
	attempt.wait_end_ms = arguments->wait_ms == LOCKD_FOREVER ? INT64_MAX : clock_ms() + arguments->wait_ms;
	r = open_polled(arguments, &attempt.client, &attempt.poll_fd);
	if (r) {
		(void)signals_flush_reports(&attempt.signals, 0);
		return r;
	}
	status = acquire(arguments, &attempt);
	r = status == LOCKD_OK && !attempt.signal ? deliver(arguments, &attempt) : give_up(arguments, &attempt, status);
	if (attempt.outstanding && arguments->request_id)
		report("lease acquire: %s: the request may still hold the lock, because lockctl does not withdraw an ID "
		       "that you can repeat; to give up the ID and release the lock, run:",
		       arguments->operands[0]);
	else if (attempt.outstanding)
		report("lease acquire: %s: the request may still hold the lock, because the cluster has not confirmed "
		       "its withdrawal; to release the lock, run:",
		       arguments->operands[0]);
	/* lockd_close() would wait again for a cluster that has not confirmed the withdrawal. */
	if (!attempt.unconfirmed)
		lockd_close(attempt.client);
	/* The exit status must show that a token was delivered, even if a signal ends this wait. */
	(void)signals_flush_reports(&attempt.signals, attempt.signal);
	if (attempt.outstanding && report_queue_flush(0))
		print_release_command(arguments, attempt.request_id);
	if (attempt.signal)
		signals_die(attempt.signal);
	return r;
}

/* ---- Renew and release ------------------------------------------------------------------------------------------- */

int verb_lease_renew(const struct arguments *arguments) {
	const char *name = arguments->operands[0];
	const struct lockd_lease_change change = {
		.size = sizeof change,
		.name = name,
		.token = arguments->token,
		.value = arguments->value,
		.ttl_ms = arguments_given(arguments, OPTION_TTL) ? (uint32_t)arguments->ttl_ms : 0,
		.request_id = arguments->request_id,
	};
	struct call call = {.started_ms = clock_ms()};
	struct pollfd ready = {.events = POLLIN};
	struct lockd_client *client;
	enum lockd_status status;
	int r = open_polled(arguments, &client, &ready.fd);

	if (r)
		return r;
	/* An update without a change is a plain renewal. */
	status = lockd_lease_update_async(client, &change, arguments->timeout_ms, on_done, &call);
	while (status == LOCKD_OK && !call.answered) {
		(void)poll(&ready, 1, -1);
		status = lockd_dispatch(client);
	}
	if (status == LOCKD_OK)
		status = call.status;

	if (status != LOCKD_OK)
		r = report_failure(arguments, client, status);
	else if (arguments_given(arguments, OPTION_JSON))
		r = print_json(name, &call);
	else if (call.lease.recalled)
		report("lease renew: %s: the lease was renewed, but the lock has been recalled; release it soon", name);
	if (change.ttl_ms > 0 && lockd_status_outcome(status) == LOCKD_OUTCOME_UNKNOWN)
		report("lease renew: %s: the new TTL may have taken effect; rely on the shorter of the two", name);
	lockd_close(client);
	return r;
}

int verb_lease_release(struct lockd_client *client, const struct arguments *arguments) {
	const char *name = arguments->operands[0];
	const struct lockd_lease_change release = {
		.size = sizeof release,
		.name = name,
		.token = arguments->token,
		.flags = LOCKD_LEASE_RELEASE,
		.cooldown_ms = (uint32_t)arguments->cooldown_ms,
		.request_id = arguments->request_id,
	};
	struct lockd_lease unused;
	enum lockd_status status;
	int r = 0;

	if (arguments->token)
		status = lockd_lease_update(client, &release, arguments->timeout_ms, &unused);
	else
		status = lockd_lease_withdraw(client, name, release.request_id, release.cooldown_ms,
					      arguments->timeout_ms);
	if (status != LOCKD_OK)
		r = report_failure(arguments, client, status);
	if (r == EXIT_UNREACHABLE)
		report("lease release: %s: the release was not confirmed, so the lock can stay held until the lease's "
		       "TTL has passed; repeat the command, with a --timeout that outlasts the outage",
		       name);
	return r;
}

/* ---- Run --------------------------------------------------------------------------------------------------------- */

/* Renews the lease once, and leaves the result in the keeper. Returns the signal that ended the wait, or 0. */
static int renew_once(struct lease_keeper *keeper, struct signals *signals, int timeout_ms) {
	int signal;

	lease_keeper_start(keeper, timeout_ms);
	while (!(signal = signals_next_end(signals)) && !lease_keeper_collect(keeper))
		signals_wait(signals, keeper->wake_fd, -1);
	return signal;
}

/* Returns 0 if the command may start, and otherwise an exit status. */
static int confirm_lease(const struct arguments *arguments, struct lease_keeper *keeper, struct signals *signals,
			 int *ret_signal) {
	char limit[16];

	*ret_signal = renew_once(keeper, signals, arguments->timeout_ms);
	if (*ret_signal)
		return EXIT_SIGNALLED + *ret_signal;
	if (keeper->status != LOCKD_OK) {
		int r = report_failure(arguments, keeper->client, keeper->status);

		if (r == EXIT_UNREACHABLE)
			report("lease run: %s: the command was not started; a longer --timeout can outlast an outage",
			       keeper->name);
		return r;
	}
	if (keeper->recalled) {
		report("lease run: %s: the lock has been recalled, so the command was not started; release the lease",
		       keeper->name);
		return EXIT_LEASE_LOST;
	}
	if (arguments_given(arguments, OPTION_KILL_AFTER) && (uint32_t)arguments->kill_after_ms > keeper->ttl_ms / 3) {
		duration_format_exactly((int)(keeper->ttl_ms / 3), limit, sizeof limit);
		report("lease run: %s: --kill-after must be at most %s, a third of the lease's TTL", keeper->name,
		       limit);
		return EXIT_USAGE;
	}
	return 0;
}

/* Renews the lease after the command has exited with `status`. This reveals a loss since the previous renewal, and
 * gives the next step a whole TTL. `last->end_ms` is the end of the lease so far. Returns the exit status. */
static int confirm_result(const struct arguments *arguments, struct lease_keeper *last, struct signals *signals,
			  int status, int *ret_signal) {
	/* An answer after the end of the lease could report an expiry that the command did not overlap. */
	int64_t left_ms = lease_keeper_remaining_ms(last);
	char left[16];

	*ret_signal =
		renew_once(last, signals, left_ms < arguments->timeout_ms ? (int)left_ms + 1 : arguments->timeout_ms);
	if (*ret_signal)
		return EXIT_SIGNALLED + *ret_signal;
	if (last->status == LOCKD_NOT_HOLDER) {
		report("lease run: %s: the command exited with status %d, but the lease was revoked or released "
		       "meanwhile; release a lease after 'lease run', not in its command",
		       last->name, status);
		return EXIT_LEASE_LOST;
	}
	if (last->revoked) {
		(void)report_failure(arguments, last->client, last->status);
		return EXIT_LEASE_LOST;
	}
	/* The command has finished within the lease, so an outage must not make the pipeline repeat it. */
	if (last->status != LOCKD_OK) {
		(void)report_failure(arguments, last->client, last->status);
		duration_format((uint64_t)lease_keeper_remaining_ms(last), left, sizeof left);
		report("lease run: %s: the command has finished, but the last renewal was not confirmed; the lease can "
		       "expire in %s",
		       last->name, left);
	}
	return status;
}

/* `last` makes the renewal after the command, because one of `keeper` can still be in flight. */
static int run_under_lease(const struct arguments *arguments, struct lease_keeper *keeper, struct lease_keeper *last,
			   struct signals *signals, int *ret_signal) {
	const struct child_lock lock = {.name = keeper->name, .token = keeper->token, .session = "", .control = ""};
	struct lease lease = {
		.verb = arguments->verb->name,
		.name = keeper->name,
		.command = arguments->command[0],
		.client = keeper->client,
		.keeper = keeper,
		.token = keeper->token,
	};
	struct job job = {.arguments = arguments, .lease = &lease, .signals = signals, .wake_fd = keeper->wake_fd};
	int r;

	/* A renewal counts from its start, so one that has waited for an election leaves little of a short TTL. */
	r = confirm_lease(arguments, keeper, signals, ret_signal);
	if (r == 0 && lease_keeper_state(keeper) != LOCKD_SAFE)
		r = confirm_lease(arguments, keeper, signals, ret_signal);
	if (r)
		return r;
	if (lease_keeper_state(keeper) != LOCKD_SAFE) {
		report("lease run: %s: the command was not started, because a renewal takes more than half of the TTL; "
		       "see 'lockctl health', or use a longer TTL",
		       keeper->name);
		return EXIT_UNREACHABLE;
	}
	lease_check_margin(arguments, (int)keeper->ttl_ms);
	lease_begin(&lease, arguments, (int)keeper->ttl_ms);
	r = job_run(&job, &lock);
	job_end(&job);
	*ret_signal = job.signal;
	if (!lease.started || lease.ladder.stopping || *ret_signal)
		return r;
	last->client = keeper->client;
	last->wake_fd = keeper->wake_fd;
	last->end_ms = keeper->end_ms;
	return confirm_result(arguments, last, signals, r, ret_signal);
}

int verb_lease_run(const struct arguments *arguments) {
	struct lease_keeper keeper = {
		.name = arguments->operands[0], .token = arguments->token, .request_id = arguments->request_id};
	struct lease_keeper last = keeper;
	struct signals signals = {0};
	int r, end_signal = 0;

	if (!arguments->command) {
		report("lease run: missing COMMAND; put it after --, or use 'lockctl lease renew' to renew the lease once");
		return EXIT_USAGE;
	}
	r = signals_block_for_lock(&signals);
	if (r)
		return r;
	keeper.wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (keeper.wake_fd < 0)
		r = report_resource_error("create a file descriptor to wait for the lease", errno);
	else
		r = connection_open(arguments, &keeper.client);
	if (r == 0) {
		r = run_under_lease(arguments, &keeper, &last, &signals, &end_signal);
		lockd_close(keeper.client);
	}
	if (keeper.wake_fd >= 0)
		(void)close(keeper.wake_fd);
	end_signal = signals_flush_reports(&signals, end_signal);
	if (end_signal)
		signals_die(end_signal);
	signals_unblock(&signals);
	return r;
}
