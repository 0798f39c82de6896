/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/run_async.h"

#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/campaign.h"

#include <stdlib.h>

static int compare_timers(const struct lockd_call *a, const struct lockd_call *b) {
	if (a->wake_us != b->wake_us)
		return a->wake_us < b->wake_us ? -1 : 1;
	return (a->order > b->order) - (a->order < b->order);
}

RB_GENERATE_INTERNAL(lockd__call_timers, lockd_call, timer, compare_timers, __attribute__((unused)) static)

static void schedule(struct lockd_call *call, int64_t wake_us) {
	struct lockd__calls *calls = &call->client->calls;

	if (call->wake_us != LOCKD__NEVER)
		RB_REMOVE(lockd__call_timers, &calls->timers, call);
	call->wake_us = wake_us;
	if (wake_us != LOCKD__NEVER)
		RB_INSERT(lockd__call_timers, &calls->timers, call);
	if (wake_us < calls->check_us) {
		calls->check_us = wake_us;
		lockd__client_kick(call->client);
	}
}

static void make_due(struct lockd_call *call) {
	if (call->is_due)
		return;
	call->is_due = true;
	TAILQ_INSERT_TAIL(&call->client->calls.due, call, due);
	lockd__client_due(call->client);
}

static void advance(struct lockd_call *call) {
	if (call == call->client->calls.running)
		return;
	lockd__campaign_advance(call);
	schedule(call, call->until_us);
	if (lockd__campaign_has_event(call))
		make_due(call);
}

/* A client that is closing has no more ticks, but taking an event also advances the call. */
void lockd__calls_wake(struct lockd_call *call) {
	if (call == call->client->calls.running)
		return;
	if (call->client->handle.closing)
		make_due(call);
	else
		schedule(call, 0);
}

void lockd__calls_interrupt(struct lockd_client *client) {
	struct lockd_call *call;

	LIST_FOREACH (call, &client->calls.all, link)
		if (client->calls.is_draining || lockd__is_cancelled(call->options.canceller))
			lockd__calls_wake(call);
}

int64_t lockd__calls_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__calls *calls = &client->calls;
	struct lockd_call *call;

	calls->check_us = 0;
	while ((call = RB_MIN(lockd__call_timers, &calls->timers)) && call->wake_us <= now_us)
		advance(call);
	if (calls->is_draining)
		lockd__driver_signal(&client->handle.left);
	calls->check_us = call ? call->wake_us : LOCKD__NEVER;
	return calls->check_us;
}

/* An interrupted call has a timer until it has ended, unless the program has its hold. */
void lockd__calls_drain(struct lockd_client *client, int64_t deadline_us) {
	struct lockd__calls *calls = &client->calls;

	calls->is_draining = true;
	lockd__calls_interrupt(client);
	while ((!RB_EMPTY(&calls->timers) || calls->running) && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &client->handle.left, deadline_us);
}

bool lockd__calls_begin_event(struct lockd_client *client, struct lockd_run_event *ret) {
	struct lockd_call *call;

	while ((call = TAILQ_FIRST(&client->calls.due))) {
		TAILQ_REMOVE(&client->calls.due, call, due);
		call->is_due = false;
		schedule(call, LOCKD__NEVER);
		client->calls.running = call;
		if (lockd__campaign_take_event(call, ret))
			return true;
		lockd__calls_end_event(ret);
	}
	return false;
}

void lockd__calls_end_event(const struct lockd_run_event *event) {
	struct lockd_call *call = event->call;

	call->client->calls.running = NULL;
	if (event->kind != LOCKD_RUN_ENDED) {
		advance(call);
		return;
	}
	LIST_REMOVE(call, link);
	free(call);
}

/* ---- Public calls ----------------------------------------------------------------------------------------------- */

/* Returns a copy that has its own strings, or NULL if out of memory. */
static struct lockd_call *copy_call(const struct lockd_call *given) {
	const char *value = given->with.value ? given->with.value : "";
	const char *label = given->options.label ? given->options.label : "";
	size_t bytes = strlen(given->name) + 1 + strlen(value) + 1 + strlen(label) + 1;
	struct lockd_call *call;
	char *at;

	for (size_t i = 0; i < given->with.n_names; i++)
		bytes += strlen(given->names[i]) + 1;
	call = malloc(sizeof *call + bytes);
	if (!call)
		return NULL;
	*call = *given;
	at = (char *)(call + 1);
	call->name = put_text(&at, given->name);
	call->with.value = put_text(&at, value);
	call->options.label = put_text(&at, label);
	call->with.names = call->names;
	for (size_t i = 0; i < given->with.n_names; i++)
		call->names[i] = put_text(&at, given->names[i]);
	return call;
}

static enum lockd_status start(struct lockd_call *given, struct lockd_client *client, const char *name, int wait_ms,
			       const struct lockd_run_options *options, struct lockd_call **ret) {
	bool is_valid = given->fn && lockd__campaign_init(given, client, name, wait_ms, options);
	enum lockd_status status = is_valid ? lockd__client_enter(client) : LOCKD_MISUSE;
	struct lockd_call *call;

	if (status != LOCKD_OK)
		return status;
	if (client->calls.is_draining) {
		status = LOCKD_CLOSED;
	} else if ((given->options.canceller && !lockd__driver_watch_cancellers(client)) ||
		   !(call = copy_call(given))) {
		status = LOCKD_NO_MEMORY;
	} else {
		call->order = client->next_order++;
		call->wake_us = LOCKD__NEVER;
		LIST_INSERT_HEAD(&client->calls.all, call, link);
		if (ret)
			*ret = call;
		advance(call);
	}
	lockd__client_leave(client);
	return status;
}

enum lockd_status lockd_run_async(struct lockd_client *client, const char *name, int wait_ms,
				  const struct lockd_run_options *options, lockd_run_event_fn *fn, void *user,
				  struct lockd_call **ret) {
	return start(&(struct lockd_call){.fn = fn, .user = user}, client, name, wait_ms, options, ret);
}

enum lockd_status lockd_lead_async(struct lockd_client *client, const char *name,
				   const struct lockd_run_options *options, lockd_run_event_fn *fn, void *user,
				   struct lockd_call **ret) {
	return start(&(struct lockd_call){.fn = fn, .user = user, .leads = true}, client, name, LOCKD_FOREVER, options,
		     ret);
}

enum lockd_status lockd_run_end(struct lockd_call *call, enum lockd_end how, uint32_t cooldown_ms) {
	bool is_valid =
		call && how >= LOCKD_END_CANCEL && how <= LOCKD_END_ABANDON && cooldown_ms <= LIMIT_COOLDOWN_MS_MAX;
	enum lockd_status status = is_valid ? lockd__client_enter(call->client) : LOCKD_MISUSE;
	struct lockd_client *client;

	if (status != LOCKD_OK)
		return status;
	client = call->client;
	if (how == LOCKD_END_CANCEL || how == LOCKD_END_ABANDON)
		lockd__campaign_cancel(call, how == LOCKD_END_ABANDON);
	else if (call->state == LOCKD__HOLDING)
		lockd__campaign_stop(call, how == LOCKD_END_AGAIN, cooldown_ms);
	else
		status = LOCKD_MISUSE;
	advance(call);
	lockd__client_leave(client);
	return status;
}

uint64_t lockd_run_token(struct lockd_call *call) {
	uint64_t token = 0;

	if (!call || lockd__client_enter(call->client) != LOCKD_OK)
		return 0;
	if (call->state == LOCKD__HOLDING && lockd__signal_update(call->attempt.hold) == LOCKD_SIGNAL_NONE)
		token = lockd__hold_token(call->attempt.hold, NULL);
	lockd__client_leave(call->client);
	return token;
}
