/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/campaign.h"

#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/lock.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

enum {
	REPLY_MS = 1000,            /* how long after the end of a limited wait the cluster's reply may arrive */
	ATTEMPT_MS_MIN = 3000,      /* even a try has the time to connect and to outlast an election */
	OPEN_US_MAX = 24000 * 1000, /* the timeout for opening a session doubles from ATTEMPT_MS_MIN to this */
	RELEASE_MS = 5000,          /* after these two timeouts, the requests continue in the background */
	CLOSE_MS = 1000,
	BACKOFF_MS_MIN = 50,
	BACKOFF_MS_MAX = 3200,
	IN_USE_POLL_US = 10 * 1000, /* while another thread is returning from a call in a closed session */
};

static int64_t timeout_us(const struct lockd_call *call, uint32_t default_ms) {
	if (call->is_abandoned)
		return 0;
	if (call->state == LOCKD__STOPPED && call->options.release_timeout_ms)
		return (int64_t)call->options.release_timeout_ms * 1000;
	return (int64_t)(call->options.timeout_ms ? call->options.timeout_ms : default_ms) * 1000;
}

static void enter(struct lockd_call *call, enum lockd__campaign_state state, int64_t until_us) {
	call->state = state;
	call->until_us = until_us;
}

static void end(struct lockd_call *call, enum lockd_status status) {
	call->status = status;
	enter(call, LOCKD__ENDED, LOCKD__NEVER);
}

/* Returns OK unless the program wants the wait to end. */
static enum lockd_status find_interruption(const struct lockd_call *call) {
	if (lockd__is_cancelled(call->options.canceller))
		return LOCKD_CANCELLED;
	return call->client->handle.closing || (call->fn && call->client->calls.is_draining) ? LOCKD_CLOSED : LOCKD_OK;
}

static bool has_loss(const struct lockd_call *call) {
	return call->loss.cause || call->loss.paused_ds > 0;
}

static void find_loss(struct lockd_call *call, enum lockd_signal signal) {
	if (signal == LOCKD_SIGNAL_LOST)
		call->loss = lockd__loss_find(call->attempt.session);
	else if (signal == LOCKD_SIGNAL_REVOKED)
		call->loss = LOCKD__LOSS_REVOKED;
}

/* ---- Between attempts ------------------------------------------------------------------------------------------- */

static void reset_backoff(struct lockd_call *call) {
	call->backoff_ms = BACKOFF_MS_MIN;
	call->open_us = timeout_us(call, ATTEMPT_MS_MIN);
}

static void back_off(struct lockd_call *call) {
	int64_t half_us = (int64_t)call->backoff_ms * 1000 / 2;
	int64_t until_us = lockd__clock_us() + half_us + lockd__client_jitter_us(call->client, half_us);

	if (call->backoff_ms < BACKOFF_MS_MAX)
		call->backoff_ms *= 2;
	enter(call, LOCKD__BACKING_OFF, MIN(until_us, call->deadline_us));
}

static bool is_outage(enum lockd_status status) {
	return status == LOCKD_DEADLINE || status == LOCKD_UNREACHABLE || status == LOCKD_DISK_FULL ||
	       status == LOCKD_SESSION_EXPIRED;
}

/* CANCELLED means that an operator has removed the waiter. */
static bool is_temporary(const struct lockd_call *call, enum lockd_status status) {
	return is_outage(status) || (call->leads && (status == LOCKD_LIMIT || status == LOCKD_BUSY ||
						     status == LOCKD_CANCELLED || status == LOCKD_NO_MEMORY));
}

static void retry_or_end(struct lockd_call *call) {
	enum lockd_status interruption = find_interruption(call);

	if (interruption != LOCKD_OK || !is_temporary(call, call->status)) {
		call->loss = (struct lockd__loss){0};
		end(call, interruption != LOCKD_OK ? interruption : call->status);
		return;
	}
	if (lockd__client_is_cluster_replaced(call->client))
		end(call, LOCKD_WRONG_CLUSTER);
	else if (is_outage(call->status) && lockd__client_is_shut_out(call->client))
		end(call, LOCKD_UNREACHABLE);
	else
		back_off(call);
	call->is_retry_due = has_loss(call) || (call->options.progress && call->state != LOCKD__ENDED);
}

static enum lockd_status result_of_hold(const struct lockd_call *call) {
	if (call->release_status == LOCKD_CLOSED)
		return LOCKD_CLOSED;
	if (call->attempt.signal == LOCKD_SIGNAL_LOST)
		return LOCKD_SESSION_EXPIRED;
	/* The release discovers a revocation whose notification has not arrived. */
	if (call->attempt.signal == LOCKD_SIGNAL_REVOKED || call->release_status == LOCKD_NOT_HOLDER)
		return LOCKD_NOT_HOLDER;
	return call->release_status != LOCKD_OK && call->attempt.cooldown_ms > 0 ? LOCKD_DEADLINE : LOCKD_OK;
}

/* The session has been closed or kept, or belongs to a client that is closing. */
static void end_attempt(struct lockd_call *call) {
	call->attempt.session = NULL;
	if (!call->attempt.has_started) {
		retry_or_end(call);
		return;
	}
	end(call, result_of_hold(call));
	if (call->status == LOCKD_NOT_HOLDER)
		call->loss = LOCKD__LOSS_REVOKED;
	if (!call->attempt.repeats)
		return;
	call->is_retry_due = has_loss(call);
	reset_backoff(call);
	enter(call, LOCKD__BACKING_OFF, 0);
}

/* ---- Closing the session ---------------------------------------------------------------------------------------- */

static void leave_session_to_client(struct lockd_call *call) {
	call->attempt.session->run = (struct lockd__run_settings){0};
	end_attempt(call);
}

/* If closing fails, the session expires. */
static void begin_close(struct lockd_call *call, bool waits) {
	struct lockd__attempt *attempt = &call->attempt;
	int64_t until_us = waits ? lockd__clock_us() + timeout_us(call, CLOSE_MS) : 0;

	attempt->hold = NULL; /* is freed with the session */
	if (call->client->handle.closing) {
		leave_session_to_client(call);
		return;
	}
	enter(call, LOCKD__CLOSING, MIN(until_us, lockd__session_lease_us(attempt->session)));
	lockd__session_begin_close(attempt->session, &attempt->farewell);
}

static bool step_closing(struct lockd_call *call) {
	struct lockd__attempt *attempt = &call->attempt;
	int64_t now_us = lockd__clock_us();
	enum lockd_status status;

	if (lockd__session_awaits_close(attempt->session, &attempt->farewell) && now_us < call->until_us)
		return false;
	status = lockd__session_end_close(attempt->session, &attempt->farewell, 0);
	if (!attempt->has_started)
		call->release_status = status;
	if (!lockd__session_is_in_use(attempt->session)) {
		lockd__session_free(attempt->session);
		end_attempt(call);
	} else if (call->client->handle.closing) {
		leave_session_to_client(call);
	} else {
		call->until_us = now_us + IN_USE_POLL_US;
		return false;
	}
	return true;
}

static void fail_attempt(struct lockd_call *call, enum lockd_status status) {
	struct lockd__attempt *attempt = &call->attempt;
	int64_t waited_us = lockd__clock_us() - attempt->queued_us;

	if (status == LOCKD_HELD && call->with.wait_ms != LOCKD_TRY)
		status = LOCKD_WAIT_EXPIRED;
	/* A request for several locks holds some while it waits. The cluster does not report which. */
	if (status == LOCKD_SESSION_EXPIRED && call->with.n_names > 1)
		find_loss(call, LOCKD_SIGNAL_LOST);
	if (status == LOCKD_SESSION_EXPIRED && lockd__loss_is_early(lockd__loss_find(attempt->session)))
		attempt->signal = LOCKD_SIGNAL_REVOKED;
	/* An operator who has ended the session before this call did not mean this call. */
	if (status == LOCKD_CANCELLED && attempt->is_reused && call->with.n_names == 1 &&
	    waited_us < LOCKD__REUSE_US_MAX)
		status = LOCKD_SESSION_EXPIRED;
	/* An idle session that had ended gave the call no place. */
	if (status == LOCKD_SESSION_EXPIRED && call->with.wait_ms != LOCKD_TRY && !has_loss(call) &&
	    !(attempt->is_reused && waited_us < LOCKD__REUSE_US_MAX)) {
		find_loss(call, LOCKD_SIGNAL_LOST);
		call->loss.is_of_waiter = true;
	}
	if (status == LOCKD_DEADLINE && lockd__quorum_lacks_space(lockd__session_group(attempt->session)))
		status = LOCKD_DISK_FULL;
	if (status == LOCKD_CANCELLED)
		call->loss.cause = "an operator revoked one of the requested locks or cancelled the request";
	/* A standby can wait for days between two outages. */
	if (waited_us > (int64_t)BACKOFF_MS_MAX * 1000)
		reset_backoff(call);
	call->status = status;
	begin_close(call, !is_outage(status) || find_interruption(call) != LOCKD_OK);
}

/* ---- Campaigning ------------------------------------------------------------------------------------------------ */

static void submit(struct lockd_call *call, struct lockd__request *request) {
	call->attempt.waiter =
		(struct lockd__waiter){.call = call, .wake = lockd__campaign_wake, .deadline_us = call->until_us};
	call->attempt.request = request;
	request->waiter = &call->attempt.waiter;
	lockd__request_submit(call->client, request);
}

/* Returns false while the call waits for its request. A timeout or an interruption gives the request up. */
static bool take_result(struct lockd_call *call, enum lockd_status *ret) {
	if (!call->attempt.waiter.done && find_interruption(call) == LOCKD_OK && lockd__clock_us() < call->until_us)
		return false;
	*ret = lockd__waiter_wait(call->client, &call->attempt.waiter, call->attempt.request, 0);
	return true;
}

static void begin_acquire(struct lockd_call *call) {
	struct lockd__attempt *attempt = &call->attempt;
	enum lockd_status status = find_interruption(call);
	struct lockd_with with = call->with;
	struct lockd__request *request = NULL;

	attempt->session->run.call = call;
	attempt->session->run.margin_ms = call->options.margin_ms;
	attempt->queued_us = lockd__clock_us();
	if (with.wait_ms > 0)
		with.wait_ms = (int)MAX(0, (call->wait_end_us - attempt->queued_us + 999) / 1000);
	if (with.wait_ms != LOCKD_TRY)
		with.flags |= LOCKD_KEEP_PLACE;
	if (status == LOCKD_OK)
		status = lockd__hold_new_request(attempt->session, &with, &request);
	if (status != LOCKD_OK) {
		fail_attempt(call, status);
		return;
	}
	enter(call, LOCKD__ACQUIRING, call->deadline_us);
	submit(call, request);
}

static void begin_attempt(struct lockd_call *call) {
	const struct lockd_session_options options = {.ttl_ms = call->options.ttl_ms, .label = call->options.label};
	struct lockd__attempt *attempt = &call->attempt;
	struct lockd_client *client = call->client;
	struct lockd__request *request;

	*attempt = (struct lockd__attempt){.had_idle_sessions = lockd__idle_sessions_any(client)};
	/* Only the first attempt reuses a session. If one idle session fails, the others may have ended too. */
	if (!call->leads && call->status == LOCKD_OK &&
	    (attempt->session = lockd__idle_sessions_take(client, &options))) {
		attempt->is_reused = true;
		begin_acquire(call);
		return;
	}
	attempt->session = lockd__session_new(client, &options);
	request = attempt->session ? lockd__request_new(client, attempt->session, LOCKD__OPEN, NULL, NULL) : NULL;
	if (!request) {
		if (attempt->session)
			lockd__session_free(attempt->session);
		call->status = LOCKD_NO_MEMORY;
		end_attempt(call);
		return;
	}
	attempt->session->run.margin_ms = call->options.margin_ms;
	attempt->session->run.reuse_end_us = lockd__idle_sessions_reuse_end_us(options.ttl_ms);
	enter(call, LOCKD__OPENING, MIN(lockd__clock_us() + call->open_us, call->deadline_us));
	if (call->open_us < OPEN_US_MAX)
		call->open_us *= 2;
	submit(call, request);
}

static bool step_backing_off(struct lockd_call *call) {
	enum lockd_status interruption = find_interruption(call), failure = call->status;
	int64_t now_us = lockd__clock_us();

	if (interruption != LOCKD_OK) {
		end(call, interruption);
	} else if (now_us < call->until_us) {
		return false;
	} else if (now_us >= call->deadline_us) {
		end(call, failure == LOCKD_DISK_FULL || failure == LOCKD_LIMIT ? failure : LOCKD_UNREACHABLE);
	} else if (call->is_retry_due) {
		call->until_us = LOCKD__NEVER; /* until the event is taken */
		return false;
	} else {
		begin_attempt(call);
	}
	return true;
}

/* Idle sessions count towards the quota of an access rule, until the leader has applied their CLOSE requests. */
static bool make_room_in_quota(struct lockd_call *call) {
	if (!call->attempt.had_idle_sessions && !lockd__idle_sessions_any(call->client))
		return false;
	if (call->quota_end_us == 0)
		call->quota_end_us = lockd__clock_us() + LOCKD__NOWAIT_DRAIN_US;
	lockd__idle_sessions_close(call->client);
	return lockd__clock_us() < call->quota_end_us;
}

static bool step_opening(struct lockd_call *call) {
	if (!take_result(call, &call->status))
		return false;
	if (call->status == LOCKD_OK) {
		begin_acquire(call);
		return true;
	}
	/* A session that the cluster has opened after all holds nothing, and expires. */
	lockd__session_free(call->attempt.session);
	call->attempt.session = NULL;
	if (call->status == LOCKD_LIMIT && make_room_in_quota(call))
		back_off(call);
	else
		end_attempt(call);
	return true;
}

static bool step_acquiring(struct lockd_call *call) {
	struct lockd__attempt *attempt = &call->attempt;
	enum lockd_status status;

	if (!take_result(call, &status))
		return false;
	status = lockd__acquire_report(attempt->session, call->names[0], status, &attempt->waiter.grant,
				       &attempt->waiter.hold);
	if (status != LOCKD_OK) {
		fail_attempt(call, status);
		return true;
	}
	attempt->hold = attempt->waiter.hold;
	lockd__signal_monitor(attempt->hold);
	enter(call, LOCKD__GRANTED, LOCKD__NEVER);
	return true;
}

/* A pause, an outage or a slow callback can make a grant useless before the program receives it. */
static bool step_granted(struct lockd_call *call) {
	enum lockd_signal signal = lockd__signal_update(call->attempt.hold);

	if (signal == LOCKD_SIGNAL_LOST) {
		find_loss(call, signal);
		fail_attempt(call, LOCKD_SESSION_EXPIRED);
	} else if (signal == LOCKD_SIGNAL_REVOKED || find_interruption(call) != LOCKD_OK) {
		fail_attempt(call, LOCKD_CANCELLED);
	}
	return call->state != LOCKD__GRANTED;
}

/* ---- Holding and releasing -------------------------------------------------------------------------------------- */

/* Returns the rest of the period, or 0 if another caller may run the job. After a job that outlasted the period, the
 * cooldown is 1 ms. That still dismisses the waiters of lockctl --once-per, which would otherwise repeat the job.
 *
 * The cluster may still have a lease that the client has lost. The release then starts the lock-delay, as the expiry
 * would have. */
static uint32_t find_cooldown_ms(const struct lockd_call *call) {
	uint32_t period_ms = call->options.once_per_ms;
	uint64_t age_ms;

	if (period_ms == 0 || call->attempt.hold->no_cooldown)
		return 0;
	if (call->attempt.signal >= LOCKD_SIGNAL_LOST)
		return call->options.lock_delay_ms;
	age_ms = lockd_hold_age_ms(call->attempt.hold);
	return age_ms < period_ms ? period_ms - (uint32_t)age_ms : 1;
}

void lockd__campaign_stop(struct lockd_call *call, bool repeats, uint32_t cooldown_ms) {
	struct lockd__attempt *attempt = &call->attempt;

	attempt->signal = lockd__signal_update(attempt->hold);
	attempt->repeats = repeats && call->leads;
	attempt->cooldown_ms = cooldown_ms ? cooldown_ms : find_cooldown_ms(call);
	attempt->session->run.thread = NULL;
	find_loss(call, attempt->signal);
	enter(call, LOCKD__STOPPED, LOCKD__NEVER);
}

/* lockd_close() waits for the function of a blocking call, but not for an answer to LOCKD_RUN_STOP. */
static bool step_holding(struct lockd_call *call) {
	(void)lockd__signal_update(call->attempt.hold);
	if (!call->client->handle.closing || call->attempt.signal < LOCKD_SIGNAL_LOST)
		return false;
	lockd__campaign_stop(call, false, 0);
	return true;
}

static void end_release(struct lockd__request *request, enum lockd_status status) {
	struct lockd_call *call = request->session->whole->run.call;

	if (!call || call->state != LOCKD__RELEASING)
		return;
	if (call->release_status == LOCKD_OK)
		call->release_status = status;
	if (--call->attempt.n_releases == 0)
		lockd__campaign_wake(call);
}

static bool step_stopped(struct lockd_call *call) {
	struct lockd__attempt *attempt = &call->attempt;
	int64_t until_us = lockd__clock_us() + timeout_us(call, RELEASE_MS);
	enum lockd_status status = LOCKD_CLOSED;

	enter(call, LOCKD__RELEASING, MIN(until_us, lockd__session_lease_us(attempt->session)));
	call->release_status = LOCKD_OK;
	attempt->is_nowait = attempt->hold->nowait;
	if (!call->client->handle.closing)
		status = lockd__hold_submit_releases(attempt->hold, attempt->cooldown_ms, end_release, NULL,
						     &attempt->n_releases);
	attempt->hold = NULL;
	if (status != LOCKD_OK)
		call->release_status = status;
	return true;
}

static bool step_releasing(struct lockd_call *call) {
	struct lockd__attempt *attempt = &call->attempt;

	if (attempt->n_releases > 0 && !(attempt->is_nowait && attempt->cooldown_ms == 0)) {
		if (lockd__clock_us() < call->until_us)
			return false;
		if (call->release_status == LOCKD_OK)
			call->release_status = LOCKD_DEADLINE;
	}
	if (call->release_status == LOCKD_OK && !call->leads && attempt->signal == LOCKD_SIGNAL_NONE &&
	    !call->client->handle.closing && lockd__idle_sessions_keep(attempt->session))
		end_attempt(call);
	else
		begin_close(call, !attempt->is_nowait && call->release_status != LOCKD_DEADLINE);
	return true;
}

/* ---- Steps and events ------------------------------------------------------------------------------------------- */

/* Each returns false if the call must wait. */
static bool (*const steps[LOCKD__ENDED])(struct lockd_call *) = {
	[LOCKD__BACKING_OFF] = step_backing_off, [LOCKD__OPENING] = step_opening, [LOCKD__ACQUIRING] = step_acquiring,
	[LOCKD__GRANTED] = step_granted,         [LOCKD__HOLDING] = step_holding, [LOCKD__STOPPED] = step_stopped,
	[LOCKD__RELEASING] = step_releasing,     [LOCKD__CLOSING] = step_closing,
};

void lockd__campaign_advance(struct lockd_call *call) {
	while (call->state != LOCKD__ENDED && steps[call->state](call))
		;
}

void lockd__campaign_wake(struct lockd_call *call) {
	if (call->fn)
		lockd__calls_wake(call);
	else
		lockd__driver_signal(&call->changed);
}

void lockd__campaign_cancel(struct lockd_call *call, bool abandons) {
	static const struct lockd_canceller cancelled = {1};

	call->options.canceller = (struct lockd_canceller *)&cancelled;
	call->is_abandoned |= abandons;
	if (abandons && (call->state == LOCKD__RELEASING || call->state == LOCKD__CLOSING))
		call->until_us = 0;
}

/* A waiter that keeps its place stays in JEOPARDY when its lease runs out. */
static enum lockd_session_state find_session_state(const struct lockd_call *call) {
	const struct lockd_session *session = call->attempt.session;

	return lockd__clock_us() < lockd__session_lease_us(session) ? session->told : LOCKD_EXPIRED;
}

static enum lockd_run_event_kind find_progress(const struct lockd_call *call) {
	if (!call->options.progress)
		return 0;
	if (call->state == LOCKD__ACQUIRING && !call->attempt.is_waiting_told)
		return LOCKD_RUN_WAITING;
	return find_session_state(call) != call->attempt.told_state ? LOCKD_RUN_SESSION_STATE : 0;
}

/* Returns 0 if there is none. */
static enum lockd_run_event_kind find_event(const struct lockd_call *call) {
	if (call->is_retry_due)
		return LOCKD_RUN_RETRYING;
	switch (call->state) {
	case LOCKD__ACQUIRING: return find_progress(call);
	case LOCKD__GRANTED: return LOCKD_RUN_GRANTED;
	case LOCKD__HOLDING:
		return call->attempt.hold->signal.value > call->attempt.signal ? LOCKD_RUN_STOP : find_progress(call);
	case LOCKD__ENDED: return LOCKD_RUN_ENDED;
	default: return 0;
	}
}

bool lockd__campaign_has_event(const struct lockd_call *call) {
	return find_event(call) != 0;
}

/* The signal has published a loss before, but any request since then can have replaced the text. */
static void publish_loss(struct lockd_call *call) {
	lockd__loss_publish(call->client, call->name, call->loss);
	call->loss = (struct lockd__loss){0};
	call->is_retry_due = false;
	if (call->state == LOCKD__BACKING_OFF && call->until_us == LOCKD__NEVER)
		call->until_us = 0;
}

/* The session is closed by now, so a slow log delays no other client. */
static void warn_of_loss(struct lockd_call *call) {
	char text[LOCKD__REFUSAL_BYTES_MAX];

	publish_loss(call);
	memcpy(text, call->client->error, sizeof text);
	lockd__driver_unlock(call->client);
	lockd__driver_warn("lockd: %s\n", text);
	lockd__driver_lock(call->client);
}

/* Other calls can replace the client's error at any time, so the event gets a copy. */
static const char *publish_error(struct lockd_call *call) {
	struct lockd_client *client = call->client;
	const char *cause = has_loss(call) ? client->error : lockd_status_text(call->status);
	char *text = client->calls.error;

	publish_loss(call);
	if (!call->fn || call->status == LOCKD_OK)
		return NULL;
	(void)snprintf(text, sizeof client->calls.error, "%s", cause);
	if (is_outage(call->status))
		lockd__client_describe_nodes(client, text, sizeof client->calls.error, strlen(text));
	return text;
}

bool lockd__campaign_take_event(struct lockd_call *call, struct lockd_run_event *ret) {
	struct lockd__attempt *attempt = &call->attempt;

	for (lockd__campaign_advance(call); call->is_retry_due && !call->options.progress;
	     lockd__campaign_advance(call))
		warn_of_loss(call);
	*ret = (struct lockd_run_event){.kind = find_event(call), .call = call};
	if (ret->kind == LOCKD_RUN_RETRYING || ret->kind == LOCKD_RUN_ENDED) {
		ret->status = call->status;
		ret->release_status = ret->kind == LOCKD_RUN_ENDED ? call->release_status : LOCKD_OK;
		ret->signal = ret->kind == LOCKD_RUN_RETRYING ? attempt->signal : LOCKD_SIGNAL_NONE;
		ret->error = publish_error(call);
		return true;
	}
	if (ret->kind == LOCKD_RUN_WAITING) {
		attempt->is_waiting_told = true;
	} else if (ret->kind == LOCKD_RUN_SESSION_STATE) {
		attempt->told_state = find_session_state(call);
	} else if (ret->kind == LOCKD_RUN_GRANTED) {
		attempt->has_started = true;
		attempt->hold->default_name = call->name;
		enter(call, LOCKD__HOLDING, LOCKD__NEVER);
	} else if (ret->kind == LOCKD_RUN_STOP) {
		ret->signal = attempt->signal = attempt->hold->signal.value;
	}
	ret->hold = attempt->hold;
	ret->session = attempt->session;
	return ret->kind != 0;
}

/* ---- Arguments -------------------------------------------------------------------------------------------------- */

static bool build_request(struct lockd_call *call, int wait_ms) {
	const struct lockd_run_options *options = &call->options;
	const struct lockd_with with = {
		.size = sizeof with,
		.names = call->names,
		.n_names = 1 + options->n_more_names,
		.value = options->value,
		.wait_ms = wait_ms,
		.flags = options->flags | (options->once_per_ms > 0 ? LOCKD_UNLESS_COOLDOWN : 0),
		.permits = options->permits,
		.of = options->of,
		.delay_ms = options->lock_delay_ms,
		.hold_ms = options->max_hold_ms,
	};

	if (options->n_more_names >= LIMIT_NAMES_MAX || (options->n_more_names > 0 && !options->more_names))
		return false;
	call->names[0] = call->name;
	for (size_t i = 0; i < options->n_more_names; i++)
		call->names[1 + i] = options->more_names[i];
	return lockd__hold_read_with(&with, &call->with, call->names);
}

/* Holders that overlap would each run the job of a period. */
static bool is_valid_kind(const struct lockd_run_options *options, int wait_ms) {
	unsigned flags = options->flags & ~(unsigned)LOCKD_UNLESS_COOLDOWN;

	if (options->once_per_ms > 0)
		return options->once_per_ms <= LIMIT_COOLDOWN_MS_MAX && wait_ms == LOCKD_TRY && flags == 0 &&
		       options->of == 0;
	return flags == 0 || (flags == LOCKD_SHARED && options->of == 0);
}

bool lockd__campaign_init(struct lockd_call *call, struct lockd_client *client, const char *name, int wait_ms,
			  const struct lockd_run_options *given) {
	struct lockd_run_options *options = &call->options;
	int64_t now_us = lockd__clock_us();

	if (given && !LOCKD__IS_SUPPORTED(given, offsetof(struct lockd_run_options, more_names)))
		return false;
	if (given)
		memcpy(options, given, MIN(given->size, sizeof *options));
	call->client = client;
	call->name = name;
	reset_backoff(call);
	call->wait_end_us = call->deadline_us = lockd__clock_deadline_us(now_us, wait_ms);
	if (wait_ms >= 0)
		call->deadline_us =
			MAX(call->wait_end_us + MIN(call->open_us, (int64_t)REPLY_MS * 1000), now_us + call->open_us);
	return client && is_valid_kind(options, wait_ms) && build_request(call, wait_ms) &&
	       lockd__session_is_label(options->label) && options->lock_delay_ms <= LIMIT_COOLDOWN_MS_MAX &&
	       options->max_hold_ms <= LIMIT_COOLDOWN_MS_MAX &&
	       options->margin_ms <= LOCKD__MARGIN_MS_MAX(options->ttl_ms ? options->ttl_ms : LOCKD__TTL_MS_DEFAULT);
}
