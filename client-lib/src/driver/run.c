/* SPDX-License-Identifier: Apache-2.0 */
/* lockd_run() and lockd_lead(): the caller's thread advances the campaign (session/campaign.h) and runs the program's
 * function. The calls use no callbacks, so they also work after lockd_poll_fd(). They belong to the driver because they
 * install a thread cancellation handler. */
#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/campaign.h"

#include <pthread.h>

#ifndef __EXCEPTIONS
#error "compile this file with -fexceptions, or a C++ exception would leave its lock held"
#endif

struct run {
	struct lockd_call call;
	struct lockd__shared_call shared_call;
	lockd_run_fn *fn;
	void *user;
};

static void leave_client(void *client) {
	lockd__client_leave(client);
}

/* Only the waits before the function are cancellation points. */
static void await_change(struct lockd_call *call) {
	struct lockd_client *client = call->client;
	const bool is_idle = call->state == LOCKD__BACKING_OFF; /* then lockd_close() has no request to end */
	const struct lockd__cancellation cancellation = {
		.canceller = call->options.canceller, .unwind = leave_client, .arg = client, .idle = is_idle};

	if (call->state < LOCKD__GRANTED)
		lockd__driver_wait_cancellable(client, is_idle ? &client->handle.left : &call->changed, call->until_us,
					       &cancellation);
	else
		lockd__driver_wait(client, &call->changed, call->until_us);
}

static bool has_obeyed(enum lockd_signal signal, int result) {
	return signal != LOCKD_SIGNAL_NONE && (result == LOCKD_OK || result == LOCKD_CANCELLED ||
					       result == LOCKD_NOT_HOLDER || result == LOCKD_SESSION_EXPIRED);
}

static int repeat(struct run *run) {
	struct lockd_call *call = &run->call;
	struct lockd_client *client = call->client;
	struct lockd_run_event event;
	int result = 0;

	lockd__driver_lock(client);
	for (;;) {
		while (!lockd__campaign_take_event(call, &event))
			await_change(call);
		if (event.kind == LOCKD_RUN_ENDED)
			break;
		event.session->run.thread = lockd__driver_thread();
		lockd__client_leave(client);
		result = run->fn(run->user, event.hold);
		if (lockd__driver_is_forked(client))
			return result ? result : LOCKD_FORKED;
		lockd__driver_lock(client);
		lockd__campaign_stop(call, has_obeyed(lockd__signal_update(event.hold), result), 0);
		if (call->attempt.repeats)
			result = 0;
	}
	if (result != 0 && call->attempt.signal == LOCKD_SIGNAL_RECALLED)
		lockd__loss_publish(client, call->name, (struct lockd__loss){.cause = "the lock was recalled"});
	lockd__client_leave(client);
	if (event.status == LOCKD_HELD || event.status == LOCKD_WAIT_EXPIRED)
		lockd__semaphore_explain(client, &call->with);
	return result ? result : (int)event.status;
}

/* Also runs if the thread is cancelled or exits, or if the function throws a C++ exception. */
static void finish(void *arg) {
	struct run *run = arg;
	struct lockd_call *call = &run->call;

	if (lockd__driver_is_forked(call->client))
		return;
	lockd__driver_lock(call->client);
	if (call->state == LOCKD__HOLDING)
		lockd__campaign_stop(call, false, 0);
	lockd__campaign_cancel(call, false);
	for (lockd__campaign_advance(call); call->state != LOCKD__ENDED; lockd__campaign_advance(call))
		lockd__driver_wait(call->client, &call->changed, call->until_us);
	lockd__nesting_leave(&run->shared_call);
	lockd__client_leave_blocking(call->client);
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

static int start(struct run *run, struct lockd_client *client, const char *name, int wait_ms,
		 const struct lockd_run_options *options) {
	bool is_valid = run->fn && lockd__campaign_init(&run->call, client, name, wait_ms, options);
	int result = is_valid ? (int)lockd__client_enter_blocking(client) : LOCKD_MISUSE;
	const char *nested;

	if (result != LOCKD_OK)
		return result;
	if (run->call.options.canceller && !lockd__driver_watch_cancellers(client)) {
		lockd__client_leave_blocking(client);
		return LOCKD_NO_MEMORY;
	}
	run->call.options.progress = 0;
	nested = lockd__nesting_enter(client, &run->shared_call, &run->call.with);
	/* The call stays registered until finish(), so lockd_close() waits for it. */
	lockd__client_leave(client);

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
	return start(&(struct run){.fn = fn, .user = user}, client, name, wait_ms, options);
}

int lockd_lead(struct lockd_client *client, const char *name, const struct lockd_run_options *options, lockd_run_fn *fn,
	       void *user) {
	return start(&(struct run){.call.leads = true, .fn = fn, .user = user}, client, name, LOCKD_FOREVER, options);
}
