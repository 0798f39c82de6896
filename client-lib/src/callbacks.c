/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the program's callbacks: one at a time per client, with the mutex released. This file is compiled without
 * unwind tables, so that a C++ exception in a callback terminates the process; see unwinding.cmake. */
#include "client-lib/src/client.h"
#include "client-lib/src/session/campaign.h"
#include "client-lib/src/session/lock.h"

#include <stdlib.h>
#include <string.h>

/* Callbacks per batch. The requests that they make are sent together at the end of the batch. */
enum { BATCH_MAX = 256 };

/* Runs the next completion callback of session `of`, or of any session if `of` is NULL. */
static bool call_done(struct lockd_client *client, const struct lockd_session *of) {
	struct lockd__request *request = TAILQ_FIRST(&client->finished);
	struct lockd_session *session;
	enum lockd_status status;
	bool opened;

	while (request && of && (!request->session || request->session->whole != of))
		request = TAILQ_NEXT(request, link);
	if (!request)
		return false;
	session = request->session;
	status = request->status;
	opened = request->session_done != NULL;
	TAILQ_REMOVE(&client->finished, request, link);
	if (request->kind == LOCKD__ACQUIRE)
		status = lockd__acquire_report(session->whole, request->name, status, &request->grant,
					       &request->as.acquire.hold);
	client->callback_limit = request->limit;
	lockd__driver_unlock(client);
	if (opened)
		request->session_done(request->user, status, status == LOCKD_OK ? session : NULL);
	else if (request->hold_done)
		request->hold_done(request->user, status, request->as.acquire.hold);
	else
		request->done(request->user, status, &request->grant);
	lockd__request_free(request);
	lockd__driver_lock(client);
	client->callback_limit = NULL;
	if (!session)
		return true;
	session->callbacks--;
	if (lockd__session_is_closed(session))
		lockd__driver_signal(&client->handle.left);
	if (opened)
		lockd__session_handed_over(session, status);
	return true;
}

static void callback_returned(struct lockd_client *client) {
	lockd__driver_lock(client);
	client->running = NULL;
	lockd__driver_signal(&client->handle.left);
}

static bool call_on_run_event(struct lockd_client *client) {
	struct lockd_run_event event;

	if (!lockd__calls_begin_event(client, &event))
		return false;
	lockd__driver_unlock(client);
	event.call->fn(event.call->user, &event);
	callback_returned(client);
	lockd__calls_end_event(&event);
	return true;
}

static bool call_on_state(struct lockd_client *client) {
	struct lockd_session *session = TAILQ_FIRST(&client->changed);
	enum lockd_session_state state;

	if (!session)
		return false;
	state = session->changes[0];
	TAILQ_REMOVE(&client->changed, session, changed);
	memmove(session->changes, session->changes + 1, --session->n_changes * sizeof session->changes[0]);
	if (session->n_changes > 0)
		TAILQ_INSERT_HEAD(&client->changed, session, changed);
	client->running = session;
	lockd__driver_unlock(client);
	session->on_state(session->user, session, state);
	callback_returned(client);
	return true;
}

static bool call_on_event(struct lockd_client *client) {
	struct lockd_observation *observation;
	struct lockd__event *event = lockd__observe_take(client, &observation);
	void (*on_refused)(void *user, enum lockd_status status);
	lockd_event_fn *on_event;
	void *user;

	if (!event)
		return false;
	on_event = observation->on_event;
	on_refused = observation->on_refused;
	user = observation->user;
	client->running = observation;
	lockd__driver_unlock(client);
	if (event->refused)
		on_refused(user, event->refused);
	else
		on_event(user, &event->event);
	free(event);
	callback_returned(client);
	return true;
}

static bool call_on_recall(struct lockd_client *client) {
	enum lockd_recall recall;
	struct lockd_hold *hold = lockd__hold_take_recall(client, &recall);
	struct lockd_session *session;
	lockd_recall_fn *on_recall;
	void *user;

	if (!hold)
		return false;
	if (lockd__session_is_closed(hold->whole))
		return true;
	on_recall = hold->on_recall;
	user = hold->user;
	session = hold->whole;
	session->callers++;
	client->running = hold;
	lockd__driver_unlock(client);
	on_recall(user, hold, recall);
	callback_returned(client);
	session->callers--;
	return true;
}

static bool call_on_grant_recall(struct lockd_client *client) {
	struct lockd__notice *notice = TAILQ_FIRST(&client->notices);
	struct lockd_session *session;

	if (!notice)
		return false;
	TAILQ_REMOVE(&client->notices, notice, link);
	session = notice->whole;
	if (!lockd__session_is_closed(session)) {
		client->running = session;
		lockd__driver_unlock(client);
		session->on_recall(session->recall_user, notice->name, notice->token, notice->recall);
		callback_returned(client);
	}
	free(notice);
	return true;
}

static bool call_on_news(struct lockd_client *client) {
	struct lockd_watcher *watch;
	struct lockd__watch_event *news = lockd__watch_take(client, &watch);
	void (*on_refused)(void *user, enum lockd_status status);
	lockd_start_fn *on_start;
	lockd_news_fn *on_news;
	void *user;

	if (!news)
		return false;
	on_refused = watch->on_refused;
	on_start = watch->on_start;
	on_news = watch->on_news;
	user = watch->user;
	client->running = watch;
	lockd__driver_unlock(client);
	if (news->refusal)
		on_refused(user, LOCKD_LIMIT);
	else if (news->start)
		on_start(user, news->news.resume);
	else
		on_news(user, &news->news);
	lockd__watch_event_free(news);
	callback_returned(client);
	return true;
}

/* The order matters: a program learns that a session has ended before it receives a grant in that session, and
 * receives a grant before its recall. */
static bool call_one(struct lockd_client *client) {
	return call_on_state(client) || call_done(client, NULL) || call_on_run_event(client) ||
	       call_on_recall(client) || call_on_grant_recall(client) || call_on_event(client) || call_on_news(client);
}

static void begin_batch(struct lockd_client *client) {
	client->handle.calling = true;
	client->caller_cancel_state = lockd__driver_defer_cancellation();
	client->handle.caller = lockd__driver_thread();
}

static void end_batch(struct lockd_client *client, bool more) {
	client->handle.calling = false;
	lockd__driver_restore_cancellation(client->caller_cancel_state);
	client->handle.callbacks_due = more;
	lockd__driver_signal(&client->handle.left);
}

void lockd__callbacks_run(struct lockd_client *client) {
	unsigned n = 0;

	if (client->handle.calling)
		return;
	client->handle.callbacks_due = false;
	begin_batch(client);
	while (n < BATCH_MAX && call_one(client))
		n++;
	end_batch(client, n == BATCH_MAX);
}

void lockd__callbacks_complete(struct lockd_client *client, const struct lockd_session *session) {
	begin_batch(client);
	while (call_done(client, session) || (!session && call_on_run_event(client)))
		;
	end_batch(client, true);
}

enum lockd_status lockd_poll_fd(struct lockd_client *client, int *ret_fd) {
	enum lockd_status status = client && ret_fd ? lockd__client_enter(client) : LOCKD_MISUSE;
	int fd;

	if (status != LOCKD_OK)
		return status;
	if (!client->polled &&
	    !(RB_EMPTY(&client->sessions) && TAILQ_EMPTY(&client->observations) && TAILQ_EMPTY(&client->watches))) {
		status = LOCKD_MISUSE;
	} else if ((fd = lockd__driver_poll_fd(client)) < 0) {
		status = LOCKD_NO_MEMORY;
	} else {
		client->polled = true;
		*ret_fd = fd;
	}
	lockd__client_leave(client);
	return status;
}

enum lockd_status lockd_set_batching(struct lockd_client *client, int enabled) {
	enum lockd_status status = client ? lockd__client_enter(client) : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	client->batching = enabled != 0;
	if (!enabled)
		client->handle.batch_delay_us = 0;
	lockd__client_leave(client);
	return LOCKD_OK;
}

enum lockd_status lockd_dispatch(struct lockd_client *client) {
	enum lockd_status status = client ? lockd__client_enter_blocking(client) : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	if (client->polled) {
		lockd__driver_poll_reset(client);
		lockd__callbacks_run(client);
	} else {
		status = LOCKD_MISUSE;
	}
	lockd__client_leave_blocking(client);
	return status;
}
