/* SPDX-License-Identifier: Apache-2.0 */
/* lockd_run() and lockd_lead(): a campaign, then the program's function, then the release (ADR 42).
 *
 * A session serves one attempt at a time. Closing it withdraws a waiter and releases a late grant, and an operator who
 * blocks its renewal affects no other lock. After a confirmed release, lockd_run() keeps it for the next call (ADR 57).
 * The calls use no callbacks, so they also work after lockd_poll_fd(). They belong to the driver because they install a
 * thread cancellation handler. */
#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"

#include <pthread.h>
#include <string.h>

#ifndef __EXCEPTIONS
#error "compile this file with -fexceptions, or a C++ exception would leave its lock held"
#endif

enum {
	REPLY_MS = 1000,       /* how long after the end of a limited wait the cluster's reply may arrive */
	ATTEMPT_MS_MIN = 3000, /* even a try has the time to connect and to outlast an election */
	OPEN_MS_MAX = 24000,   /* the timeout for opening a session doubles from ATTEMPT_MS_MIN to this */
	RELEASE_MS = 5000,     /* after these two timeouts, the requests continue in the background */
	CLOSE_MS = 1000,
	BACKOFF_MS_MIN = 50,
	BACKOFF_MS_MAX = 3200,
};

struct run {
	struct lockd_client *client;
	const char *name;
	struct lockd_run_options options;
	const char *names[LIMIT_NAMES_MAX];
	struct lockd_with request;
	struct lockd__shared_call shared_call;
	lockd_run_fn *fn;
	void *user;
	bool leads;
	int wait_ms;
	int64_t wait_end_us; /* when the caller leaves the queue */
	int64_t deadline_us; /* when the caller stops waiting for the cluster */
	int open_ms;
	struct lockd_session *session; /* of the current attempt, or NULL */
	struct lockd_hold *hold;       /* or NULL */
	bool started;                  /* the function has been called with `hold` */
	enum lockd_signal signal;      /* of the hold when the function last ended */
	struct lockd__loss loss;       /* of the last attempt, until it is reported */
};

static int ms_until(int64_t deadline_us, int ms_max) {
	int64_t left_ms;

	if (deadline_us == LOCKD__NEVER)
		return ms_max;
	left_ms = (deadline_us - lockd__clock_us() + 999) / 1000;
	return left_ms < 0 ? 0 : left_ms < ms_max ? (int)left_ms : ms_max;
}

static bool is_cancelled(const struct run *run) {
	return lockd__is_cancelled(run->options.canceller);
}

/* Returns the rest of the period, or 0 if another caller may run the job. After a job that outlasted the period, the
 * cooldown is 1 ms. That still dismisses the waiters of lockctl --once-per, which would otherwise repeat the job.
 *
 * The cluster may still have a lease that the client has lost. The release then starts the lock-delay, as the expiry
 * would have. */
static uint32_t find_cooldown_ms(const struct run *run) {
	uint32_t period_ms = run->options.once_per_ms;
	uint64_t age_ms;

	if (period_ms == 0 || !run->started || run->hold->no_cooldown)
		return 0;
	if (run->signal >= LOCKD_SIGNAL_LOST)
		return run->options.lock_delay_ms;
	age_ms = lockd_hold_age_ms(run->hold);
	return age_ms < period_ms ? period_ms - (uint32_t)age_ms : 1;
}

/* Returns false if the session must be closed. */
static bool keep_session(const struct run *run) {
	bool kept;

	if (run->leads || !run->started || run->signal != LOCKD_SIGNAL_NONE ||
	    lockd__client_enter(run->client) != LOCKD_OK)
		return false;
	kept = lockd__idle_sessions_keep(run->session);
	lockd__client_leave(run->client);
	return kept;
}

/* Releases the lock, and keeps or closes the session. Returns the result of the release. */
static enum lockd_status end_attempt(struct run *run, int close_ms) {
	uint32_t cooldown_ms = find_cooldown_ms(run);
	enum lockd_status status = LOCKD_OK;

	if (run->hold && (status = lockd__client_enter(run->client)) == LOCKD_OK) {
		int release_ms = ms_until(lockd__session_lease_us(run->session), RELEASE_MS);

		run->session->run.thread = NULL;
		if (run->hold->nowait)
			close_ms = 0;
		lockd__client_leave(run->client);
		status = lockd_hold_release(run->hold, cooldown_ms, release_ms);
	}
	if (status != LOCKD_OK || !keep_session(run)) /* if closing fails, the session expires */
		(void)lockd_session_close(run->session, status == LOCKD_DEADLINE ? 0 : close_ms);
	run->hold = NULL;
	run->session = NULL;
	run->started = false;
	return status;
}

/* For a loss that the call does not return. The session is closed by now, so a slow log delays no other client. */
static void report_loss(struct run *run) {
	char text[LOCKD__REFUSAL_BYTES_MAX];

	if ((run->loss.cause || run->loss.paused_ds > 0) && lockd__client_enter(run->client) == LOCKD_OK) {
		lockd__loss_publish(run->client, run->name, run->loss);
		memcpy(text, run->client->error, sizeof text);
		lockd__client_leave(run->client);
		lockd__driver_warn("lockd: %s\n", text);
	}
	run->loss = (struct lockd__loss){0};
}

static void find_loss(struct run *run, enum lockd_signal signal) {
	run->loss = signal == LOCKD_SIGNAL_REVOKED ? LOCKD__LOSS_REVOKED : (struct lockd__loss){0};
	if (signal == LOCKD_SIGNAL_LOST && lockd__client_enter(run->client) == LOCKD_OK) {
		run->loss = lockd__loss_find(run->session);
		lockd__client_leave(run->client);
	}
}

/* ---- Campaigning ------------------------------------------------------------------------------------------------ */

static bool reuse_session(struct run *run) {
	const struct lockd_session_options options = {.ttl_ms = run->options.ttl_ms, .label = run->options.label};

	if (run->leads || lockd__client_enter(run->client) != LOCKD_OK)
		return false;
	run->session = lockd__idle_sessions_take(run->client, &options);
	if (run->session) {
		run->session->run.canceller = run->options.canceller;
		run->session->run.margin_ms = run->options.margin_ms;
	}
	lockd__client_leave(run->client);
	return run->session != NULL;
}

static enum lockd_status open_session(struct run *run) {
	const struct lockd_session_options options = {.ttl_ms = run->options.ttl_ms, .label = run->options.label};
	const struct lockd__run_settings settings = {
		.canceller = run->options.canceller,
		.margin_ms = run->options.margin_ms,
		.reuse_end_us = lockd__idle_sessions_reuse_end_us(run->options.ttl_ms),
	};
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), ms_until(run->deadline_us, run->open_ms));

	if (run->open_ms < OPEN_MS_MAX)
		run->open_ms *= 2;
	return lockd__session_open(run->client, &options, NULL, &settings, (struct lockd__command){0}, deadline_us,
				   &run->session);
}

static enum lockd_status acquire(struct run *run) {
	struct lockd_with with = run->request;
	int timeout_ms = run->wait_ms == LOCKD_FOREVER ? LOCKD_FOREVER : ms_until(run->deadline_us, INT32_MAX);
	enum lockd_status status;

	if (run->wait_ms > 0)
		with.wait_ms = ms_until(run->wait_end_us, INT32_MAX);
	status = lockd_acquire_with(run->session, &with, timeout_ms, &run->hold);
	if (status == LOCKD_HELD && run->wait_ms != LOCKD_TRY)
		return LOCKD_WAIT_EXPIRED;
	/* A grant that arrives after a pause or an outage may already be useless. */
	if (status == LOCKD_OK && lockd_hold_signal(run->hold) >= LOCKD_SIGNAL_LOST) {
		find_loss(run, lockd_hold_signal(run->hold));
		return LOCKD_SESSION_EXPIRED;
	}
	/* A request for several locks holds some while it waits. The cluster does not report which. */
	if (with.n_names > 1 && status == LOCKD_SESSION_EXPIRED)
		find_loss(run, LOCKD_SIGNAL_LOST);
	if (status == LOCKD_CANCELLED)
		run->loss.cause = "an operator revoked one of the requested locks or cancelled the request";
	return status;
}

static bool is_outage(enum lockd_status status) {
	return status == LOCKD_DEADLINE || status == LOCKD_UNREACHABLE || status == LOCKD_DISK_FULL ||
	       status == LOCKD_SESSION_EXPIRED;
}

/* CANCELLED means that an operator has removed the waiter. */
static bool is_temporary(const struct run *run, enum lockd_status status) {
	return is_outage(status) || (run->leads && (status == LOCKD_LIMIT || status == LOCKD_BUSY ||
						    status == LOCKD_CANCELLED || status == LOCKD_NO_MEMORY));
}

/* One node with the wrong TLS settings must not end a campaign while the others are down. */
static bool all_nodes_need_other_tls_files(const struct lockd_client *client) {
	for (const struct lockd__endpoint *e = client->endpoints; e < client->endpoints + LOCKD__ENDPOINTS_MAX; e++)
		if (e->used && (e->greeted || e->failure != LOCKD__FAILURE_TLS_SETTINGS))
			return false;
	return true;
}

static bool has_bad_credentials(struct lockd_client *client) {
	bool bad;

	if (lockd__client_enter(client) != LOCKD_OK)
		return false;
	bad = client->credentials_unusable || all_nodes_need_other_tls_files(client);
	lockd__client_leave(client);
	return bad || lockd_is_rejected(client);
}

static void leave_client(void *client) {
	lockd__client_leave(client);
}

static void back_off(struct run *run, int backoff_ms) {
	struct lockd_client *client = run->client;
	const struct lockd__cancellation cancellation = {
		.canceller = run->options.canceller, .unwind = leave_client, .arg = client, .idle = true};
	int64_t half_us = (int64_t)backoff_ms * 1000 / 2, until_us;

	if (lockd__client_enter(client) != LOCKD_OK)
		return;
	until_us = lockd__clock_us() + half_us + lockd__client_jitter_us(client, half_us);
	if (until_us > run->deadline_us)
		until_us = run->deadline_us;
	while (!client->closing && !is_cancelled(run) && lockd__clock_us() < until_us)
		lockd__driver_wait_cancellable(client, &client->left, until_us, &cancellation);
	lockd__client_leave(client);
}

/* On OK, `run` has a session and a hold. Otherwise it has neither. */
static enum lockd_status campaign(struct run *run) {
	int backoff_ms = BACKOFF_MS_MIN;

	run->open_ms = ATTEMPT_MS_MIN;
	for (bool is_first = true; !is_cancelled(run); is_first = false) {
		/* If an idle session fails, the others may have ended too. */
		bool is_reused = is_first && reuse_session(run);
		enum lockd_status status = is_reused ? LOCKD_OK : open_session(run);
		int64_t queued_us = lockd__clock_us();

		if (status == LOCKD_OK)
			status = acquire(run);
		/* An operator who has ended the session before this call did not mean this call. */
		if (status == LOCKD_CANCELLED && is_reused && run->request.n_names == 1 &&
		    lockd__clock_us() < queued_us + LOCKD__REUSE_US_MAX) {
			run->loss = (struct lockd__loss){0};
			status = LOCKD_SESSION_EXPIRED;
		}
		if (status == LOCKD_OK && !is_cancelled(run))
			return LOCKD_OK;
		/* A standby can wait for days between two outages. */
		if (lockd__clock_us() - (int64_t)BACKOFF_MS_MAX * 1000 > queued_us) {
			backoff_ms = BACKOFF_MS_MIN;
			run->open_ms = ATTEMPT_MS_MIN;
		}
		(void)end_attempt(run, is_outage(status) && !is_cancelled(run) ? 0 : CLOSE_MS);
		if (is_cancelled(run))
			break;
		if (status == LOCKD_HELD || status == LOCKD_WAIT_EXPIRED)
			lockd__semaphore_explain(run->client, &run->request);
		if (!is_temporary(run, status))
			return status;
		report_loss(run);
		if (lockd_is_replaced(run->client))
			return LOCKD_WRONG_CLUSTER;
		if (is_outage(status) && has_bad_credentials(run->client))
			return LOCKD_UNREACHABLE;
		back_off(run, backoff_ms);
		if (lockd__clock_us() >= run->deadline_us)
			return status == LOCKD_DISK_FULL ? status : LOCKD_UNREACHABLE;
		if (backoff_ms < BACKOFF_MS_MAX)
			backoff_ms *= 2;
	}
	return LOCKD_CANCELLED;
}

/* ---- Running ---------------------------------------------------------------------------------------------------- */

/* Calls the function and releases the lock. */
static int execute(struct run *run) {
	enum lockd_status released = lockd__client_enter(run->client);
	const struct lockd__loss recall = {.cause = "the lock was recalled"};
	bool needs_cooldown, was_interrupted;
	int result = 0;

	if (released == LOCKD_OK) {
		run->session->run.thread = lockd__driver_thread();
		run->hold->default_name = run->name;
		lockd__signal_monitor(run->hold);
		lockd__client_leave(run->client);
		run->started = true;
		result = run->fn(run->user, run->hold);
	}
	run->signal = lockd_hold_signal(run->hold);
	needs_cooldown = find_cooldown_ms(run) > 0;
	find_loss(run, run->signal);
	released = end_attempt(run, CLOSE_MS);
	was_interrupted = run->signal == LOCKD_SIGNAL_RECALLED && result != 0;
	if (released == LOCKD_NOT_HOLDER && run->signal != LOCKD_SIGNAL_LOST)
		run->loss = LOCKD__LOSS_REVOKED;
	/* The signal has published the loss, but any request since then can have replaced the text. */
	if ((run->signal >= LOCKD_SIGNAL_LOST || released == LOCKD_NOT_HOLDER || was_interrupted) &&
	    lockd__client_enter(run->client) == LOCKD_OK) {
		lockd__loss_publish(run->client, run->name, was_interrupted ? recall : run->loss);
		lockd__client_leave(run->client);
	}

	if (result != 0)
		return result;
	if (released == LOCKD_CLOSED || released == LOCKD_FORKED)
		return released;
	if (run->signal == LOCKD_SIGNAL_REVOKED)
		return LOCKD_NOT_HOLDER;
	if (run->signal == LOCKD_SIGNAL_LOST)
		return LOCKD_SESSION_EXPIRED;
	/* The release discovers a revocation whose notification has not arrived. */
	if (released == LOCKD_NOT_HOLDER)
		return LOCKD_NOT_HOLDER;
	return released != LOCKD_OK && needs_cooldown ? LOCKD_DEADLINE : LOCKD_OK;
}

static bool has_obeyed(enum lockd_signal signal, int result) {
	return signal != LOCKD_SIGNAL_NONE && (result == LOCKD_OK || result == LOCKD_CANCELLED ||
					       result == LOCKD_NOT_HOLDER || result == LOCKD_SESSION_EXPIRED);
}

static int repeat(struct run *run) {
	for (;;) {
		int result = campaign(run);

		if (result != LOCKD_OK)
			return result;
		result = execute(run);
		if (!run->leads || !has_obeyed(run->signal, result))
			return result;
		report_loss(run);
	}
}

/* Also runs if the thread is cancelled or exits, or if the function throws a C++ exception. */
static void finish(void *arg) {
	struct run *run = arg;

	if (lockd__driver_is_forked(run->client))
		return;
	if (run->started)
		run->signal = lockd_hold_signal(run->hold);
	(void)end_attempt(run, CLOSE_MS);
	lockd__driver_lock(run->client);
	lockd__nesting_leave(&run->shared_call);
	lockd__client_leave_blocking(run->client);
}

#ifndef __GLIBC__
/* The macros of musl ignore exceptions. These call the same functions, but also run the handler during unwinding. */
static void pop_handler(struct __ptcb *handler) {
	_pthread_cleanup_pop(handler, 1);
}
#define BEGIN_CLEANUP(function, arg)                                                                                   \
	struct __ptcb handler __attribute__((cleanup(pop_handler)));                                                   \
	_pthread_cleanup_push(&handler, function, arg)
#define END_CLEANUP() (void)0
#else
#define BEGIN_CLEANUP(function, arg) pthread_cleanup_push(function, arg)
#define END_CLEANUP() pthread_cleanup_pop(1)
#endif

/* ---- Arguments -------------------------------------------------------------------------------------------------- */

static bool copy_options(const struct lockd_run_options *given, struct lockd_run_options *ret) {
	if (!LOCKD__IS_SUPPORTED(given, offsetof(struct lockd_run_options, more_names)))
		return false;
	memcpy(ret, given, given->size < sizeof *ret ? given->size : sizeof *ret);
	return true;
}

static bool build_request(struct run *run) {
	const struct lockd_run_options *options = &run->options;

	if (options->n_more_names >= LIMIT_NAMES_MAX || (options->n_more_names > 0 && !options->more_names))
		return false;
	run->names[0] = run->name;
	for (size_t i = 0; i < options->n_more_names; i++)
		run->names[1 + i] = options->more_names[i];
	run->request = (struct lockd_with){
		.size = sizeof run->request,
		.names = run->names,
		.n_names = 1 + options->n_more_names,
		.value = options->value,
		.wait_ms = run->wait_ms,
		.flags = options->flags | (options->once_per_ms > 0 ? LOCKD_UNLESS_COOLDOWN : 0),
		.permits = options->permits,
		.of = options->of,
		.delay_ms = options->lock_delay_ms,
		.hold_ms = options->max_hold_ms,
	};
	return lockd__hold_is_valid_request(&run->request);
}

/* Holders that overlap would each run the job of a period. */
static bool is_valid_kind(const struct lockd_run_options *options, int wait_ms) {
	if (options->once_per_ms > 0)
		return options->once_per_ms <= LIMIT_COOLDOWN_MS_MAX && wait_ms == LOCKD_TRY && options->flags == 0 &&
		       options->of == 0;
	return options->flags == 0 || (options->flags == LOCKD_SHARED && options->of == 0);
}

/* Returns false if any argument is invalid. */
static bool read_arguments(struct run *run, const struct lockd_run_options *given) {
	struct lockd_run_options *options = &run->options;

	if (given && !copy_options(given, options))
		return false;
	return run->client && run->fn && is_valid_kind(options, run->wait_ms) && build_request(run) &&
	       lockd__session_is_label(options->label) && options->lock_delay_ms <= LIMIT_COOLDOWN_MS_MAX &&
	       options->max_hold_ms <= LIMIT_COOLDOWN_MS_MAX &&
	       options->margin_ms <= LOCKD__MARGIN_MS_MAX(options->ttl_ms ? options->ttl_ms : LOCKD__TTL_MS_DEFAULT);
}

static int start(struct run *run, const struct lockd_run_options *options) {
	int result = read_arguments(run, options) ? lockd__client_enter_blocking(run->client) : LOCKD_MISUSE;
	const char *nested;

	if (result != LOCKD_OK)
		return result;
	if (run->options.canceller && !lockd__driver_watch_cancellers(run->client)) {
		lockd__client_leave_blocking(run->client);
		return LOCKD_NO_MEMORY;
	}
	nested = lockd__nesting_enter(run->client, &run->shared_call, &run->request);
	/* The call stays registered until finish(), so lockd_close() waits for it. */
	lockd__client_leave(run->client);

	run->wait_end_us = run->deadline_us = lockd__clock_deadline_us(lockd__clock_us(), run->wait_ms);
	if (run->wait_ms != LOCKD_FOREVER)
		run->deadline_us +=
			(int64_t)(run->wait_ms < ATTEMPT_MS_MIN - REPLY_MS ? ATTEMPT_MS_MIN - run->wait_ms : REPLY_MS) *
			1000;
	BEGIN_CLEANUP(finish, run);
	if (nested)
		lockd__driver_warn(
			"lockd: this thread already holds %s, so this nested request can deadlock as soon as another request waits; pass the hold to the inner code instead\n",
			nested);
	result = repeat(run);
	END_CLEANUP();
	return result;
}

int lockd_run(struct lockd_client *client, const char *name, int wait_ms, const struct lockd_run_options *options,
	      lockd_run_fn *fn, void *user) {
	struct run run = {.client = client, .name = name, .wait_ms = wait_ms, .fn = fn, .user = user};

	return start(&run, options);
}

int lockd_lead(struct lockd_client *client, const char *name, const struct lockd_run_options *options, lockd_run_fn *fn,
	       void *user) {
	struct run run = {
		.client = client, .name = name, .wait_ms = LOCKD_FOREVER, .fn = fn, .user = user, .leads = true};

	return start(&run, options);
}
