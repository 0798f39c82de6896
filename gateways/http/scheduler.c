/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/scheduler.h"
#include "gateways/base/clock.h"
#include "gateways/base/log.h"
#include "gateways/base/options.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/workers.h"
#include "gateways/http/protocol/connections.h"

#include <stdlib.h>

enum { WARNING_INTERVAL_MS = 10000, SEND_MS = 1000, DRAIN_POLL_MS = 5 };

struct scheduler {
	struct workers *workers, *priority_workers;
	unsigned long_polls_max, others_max;
	atomic_uint n_long_polls, n_others;
	atomic_uint n_pending, n_tasks;
	_Atomic int64_t next_warning_ms;
};

struct scheduler *scheduler_new(unsigned connections_max) {
	struct scheduler *scheduler = calloc(1, sizeof *scheduler);

	if (!scheduler)
		return NULL;
	scheduler->long_polls_max = connections_max / 2;
	scheduler->others_max = connections_max / 4;
	scheduler->workers = workers_new(WEB_WORKERS_MAX);
	scheduler->priority_workers = workers_new(WEB_WORKERS_MAX);
	if (scheduler->workers && scheduler->priority_workers)
		return scheduler;
	scheduler_free(scheduler);
	return NULL;
}

void scheduler_drain(struct scheduler *scheduler) {
	const struct timespec pause = {.tv_nsec = DRAIN_POLL_MS * 1000000L};
	int64_t until_ms = clock_ms() + SEND_MS;

	while (scheduler->n_tasks > 0) {
		if (scheduler->n_pending > 0)
			until_ms = clock_ms() + SEND_MS;
		else if (clock_ms() >= until_ms)
			return;
		(void)nanosleep(&pause, NULL);
	}
}

void scheduler_free(struct scheduler *scheduler) {
	if (!scheduler)
		return;
	workers_free(scheduler->workers);
	workers_free(scheduler->priority_workers);
	free(scheduler);
}

static void refuse_overload(struct request *request, const char *cause) {
	struct scheduler *scheduler = request->web->scheduler;
	int64_t now_ms = clock_ms(), due_ms = scheduler->next_warning_ms;

	request_fail_with(request, LOCKD_BUSY, NULL, "lockd-web is overloaded: %s; retry later", cause);
	if (now_ms >= due_ms &&
	    atomic_compare_exchange_strong(&scheduler->next_warning_ms, &due_ms, now_ms + WARNING_INTERVAL_MS))
		gateway_log(LOG_LEVEL_WARNING,
			    "rejecting requests with status 503: %s; check the cluster, or add an instance", cause);
}

/* Returns false after setting an error response. */
static bool admit(struct scheduler *scheduler, struct task *task) {
	struct request *request = task->request;
	enum route_class class = request->route->class;
	bool waits = class == ROUTE_LONG_POLL && request_number(request, "wait_ms", LOCKD_FOREVER) != LOCKD_TRY;

	if (request->web->stopping) {
		request_fail_with(request, LOCKD_UNREACHABLE, NULL, "lockd-web is shutting down; retry later");
		return false;
	}
	if (class == ROUTE_PRIORITY || class == ROUTE_PRIORITY_BLOCKING)
		return true;
	task->counted = waits ? &scheduler->n_long_polls : &scheduler->n_others;
	if (atomic_fetch_add(task->counted, 1) < (waits ? scheduler->long_polls_max : scheduler->others_max))
		return true;
	atomic_fetch_sub(task->counted, 1);
	task->counted = NULL;
	refuse_overload(request, waits ? "too many requests are waiting for locks" : "too many requests are pending");
	return false;
}

static void work(void *user) {
	struct task *task = user;
	struct request *request = task->request;

	if (task->counted && clock_ms() - task->queued_ms > request->web->options->timeout_ms)
		refuse_overload(request, "no worker thread became free in time");
	else
		request->route->answer(request);
	request_wake(request);
}

/* Returns false if the connection is suspended. */
static bool start(struct scheduler *scheduler, struct task *task) {
	struct request *request = task->request;
	struct web *web = request->web;
	enum route_class class = request->route->class;

	/* Counted before web->stopping is read, so that scheduler_drain() cannot miss an admitted request. */
	scheduler->n_pending++;
	scheduler->n_tasks++;
	task->pending = true;
	if (!admit(scheduler, task))
		return true;
	connections_set_busy(web->connections, request->connection, true);
	if (class == ROUTE_LONG_POLL || class == ROUTE_PRIORITY) {
		request->suspension.interrupt = &request->user->replaced;
		request->route->answer(request);
		return !request->resume ||
		       !suspension_begin(web->suspensions, &request->suspension, request->connection,
					 request->resume_ms, class == ROUTE_LONG_POLL);
	}
	/* libmicrohttpd does not close a suspended connection, so the worker can use it. */
	(void)suspension_begin(web->suspensions, &request->suspension, request->connection, INT64_MAX, false);
	task->queued_ms = clock_ms();
	if (!workers_submit(class == ROUTE_BLOCKING ? scheduler->workers : scheduler->priority_workers, work, task)) {
		refuse_overload(request, "a worker thread cannot be started");
		request_wake(request);
	}
	return false;
}

static void resume(struct request *request) {
	void (*function)(struct request * request) = request->resume;

	request->resume = NULL;
	function(request);
}

bool scheduler_run(struct task *task, struct request *request) {
	struct web *web = request->web;

	if (!task->request) {
		task->request = request;
		if (!start(web->scheduler, task))
			return false;
	}
	while (request->resume) {
		resume(request);
		if (request->resume && suspension_begin(web->suspensions, &request->suspension, request->connection,
							request->resume_ms, false))
			return false;
	}
	if (task->pending)
		web->scheduler->n_pending--;
	task->pending = false;
	/* Event streams have their own limit. */
	if (task->counted && request->streams) {
		atomic_fetch_sub(task->counted, 1);
		task->counted = NULL;
	}
	return true;
}

void scheduler_end(struct task *task) {
	struct request *request = task->request;
	struct scheduler *scheduler;

	if (!request)
		return;
	scheduler = request->web->scheduler;
	/* libmicrohttpd can close a resumed connection before the handler has continued. */
	request->abandoned = true;
	if (request->resume)
		resume(request);
	if (task->counted)
		atomic_fetch_sub(task->counted, 1);
	if (task->pending)
		scheduler->n_pending--;
	scheduler->n_tasks--;
}
