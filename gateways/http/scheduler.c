/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/scheduler.h"
#include "common/system/clock.h"
#include "gateways/base/options.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/usage.h"
#include "gateways/http/base/workers.h"
#include "gateways/http/handlers/events.h"
#include "gateways/http/protocol/connections.h"
#include "gateways/http/waiters.h"

enum { SEND_MS = 1000, DRAIN_POLL_MS = 5 };

static struct {
	struct workers *workers, *priority_workers;
	atomic_uint n_pending, n_tasks;
} scheduler;

bool scheduler_start(void) {
	scheduler.workers = workers_new(WEB_WORKERS_MAX);
	scheduler.priority_workers = workers_new(WEB_WORKERS_MAX);
	return scheduler.workers && scheduler.priority_workers;
}

void scheduler_drain(void) {
	const struct timespec pause = {.tv_nsec = DRAIN_POLL_MS * 1000000L};
	int64_t until_ms = clock_ms() + SEND_MS;

	while (scheduler.n_tasks > 0) {
		if (scheduler.n_pending > 0)
			until_ms = clock_ms() + SEND_MS;
		else if (clock_ms() >= until_ms)
			return;
		(void)nanosleep(&pause, NULL);
	}
}

void scheduler_stop(void) {
	workers_free(scheduler.workers);
	workers_free(scheduler.priority_workers);
}

static void refuse_overload(struct request *request, const char *cause) {
	request_fail_with(request, LOCKD_BUSY, NULL, "lockd-web is overloaded: %s; retry later", cause);
}

static void refuse_for_workers(struct request *request, const char *cause) {
	limit_note_reached(&gateway_limits[USAGE_WORKERS], request->user, NULL);
	refuse_overload(request, cause);
}

/* Returns false after setting an error response. */
static bool admit(struct task *task) {
	struct request *request = task->request;
	enum route_class class = request->route->class;
	bool waits = class == ROUTE_LONG_POLL && request_number(request, "wait_ms", LOCKD_FOREVER) != LOCKD_TRY;
	struct limit *limit;

	if (request->web->stopping) {
		request_fail_with(request, LOCKD_UNREACHABLE, NULL, "lockd-web is shutting down; retry later");
		return false;
	}
	if (class == ROUTE_PRIORITY || class == ROUTE_PRIORITY_BLOCKING)
		return true;
	limit = &gateway_limits[waits ? USAGE_WAITERS : class == ROUTE_STREAM ? USAGE_STREAMS : USAGE_REQUESTS];
	if (class == ROUTE_TUNNEL && gateway_limits[USAGE_TUNNELS].max > 0)
		limit = &gateway_limits[USAGE_TUNNELS];
	if (waits ? waiters_add(request) : limit_take(limit, request->user))
		task->counted = limit;
	else if (limit == &gateway_limits[USAGE_TUNNELS]) /* proxies eject a gateway for a status of 5xx */
		request_refuse(request, MHD_HTTP_TOO_MANY_REQUESTS, NULL,
			       "the limit of %u tunnels has been reached; add an instance of lockd-web", limit->max);
	else if (class == ROUTE_STREAM)
		events_refuse(request, limit->max);
	else if (!waits)
		refuse_overload(request, "too many requests are pending");
	return task->counted != NULL;
}

static void work(void *user) {
	struct task *task = user;
	struct request *request = task->request;

	if (task->counted && clock_ms() - task->queued_ms > request->web->options->timeout_ms)
		refuse_for_workers(request, "no worker thread became free in time");
	else
		request->route->answer(request);
	request_wake(request);
}

/* Returns false if the request must continue at once. A batch suspends its connection for all of its lines. */
static bool suspend(struct request *request, bool interruptible) {
	return request->batch ||
	       suspension_begin(&request->suspension, request->connection, request->resume_ms, interruptible);
}

/* Returns false if the connection is suspended. */
static bool start(struct task *task) {
	struct request *request = task->request;
	enum route_class class = request->route->class;

	/* Counted before web->stopping is read, so that scheduler_drain() cannot miss an admitted request. */
	scheduler.n_pending++;
	scheduler.n_tasks++;
	task->pending = true;
	if (!admit(task))
		return true;
	connections_set_idle(request->connection, NULL);
	if (class == ROUTE_LONG_POLL || class == ROUTE_PRIORITY) {
		request->suspension.interrupt = &request->user->removed;
		request->route->answer(request);
		return !request->resume || !suspend(request, class == ROUTE_LONG_POLL);
	}
	/* libmicrohttpd does not close a suspended connection, so the worker can use it. */
	(void)suspension_begin(&request->suspension, request->connection, INT64_MAX, false);
	if (class == ROUTE_TUNNEL) {
		request->route->answer(request);
		return false;
	}
	task->queued_ms = clock_ms();
	if (!workers_submit(class == ROUTE_PRIORITY_BLOCKING ? scheduler.priority_workers : scheduler.workers,
			    request->user, work, task)) {
		refuse_for_workers(request, "a worker thread cannot be started");
		request_wake(request);
	}
	return false;
}

static void resume(struct request *request) {
	void (*function)(struct request *request) = request->resume;

	request->resume = NULL;
	function(request);
}

bool scheduler_run(struct task *task, struct request *request) {
	if (!task->request) {
		task->request = request;
		if (!start(task))
			return false;
	}
	while (request->resume) {
		resume(request);
		if (request->resume && suspend(request, false))
			return false;
	}
	if (task->pending)
		scheduler.n_pending--;
	task->pending = false;
	return true;
}

void scheduler_end(struct task *task) {
	struct request *request = task->request;

	if (!request)
		return;
	/* libmicrohttpd can close a resumed connection before the handler has continued. */
	request->abandoned = true;
	if (request->resume)
		resume(request);
	if (task->counted == &gateway_limits[USAGE_WAITERS])
		waiters_remove(request);
	else if (task->counted)
		limit_release(task->counted, request->user);
	if (task->pending)
		scheduler.n_pending--;
	scheduler.n_tasks--;
}
