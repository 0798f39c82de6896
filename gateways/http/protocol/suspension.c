/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/suspension.h"
#include "common/system/clock.h"

#include <assert.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>

enum {
	SCAN_MS_MIN = 10, /* bounds the cost of scanning thousands of deadlines */
	SCAN_MS_MAX = 60000,
	WATCH_MS = 250, /* between two checks of the watched connections */
};

static struct {
	pthread_t thread;
	pthread_mutex_t mutex; /* protects the members below */
	pthread_cond_t changed;
	TAILQ_HEAD(, suspension) list;
	int64_t scan_ms;  /* time of the next scan */
	int64_t watch_ms; /* earliest time of the next check of the watched connections */
	bool interrupted, running;
} suspensions = {.mutex = PTHREAD_MUTEX_INITIALIZER, .list = TAILQ_HEAD_INITIALIZER(suspensions.list)};

static void resume(struct suspension *suspension) {
	struct MHD_Connection *connection = suspension->connection;

	TAILQ_REMOVE(&suspensions.list, suspension, next);
	suspension->connection = NULL;
	MHD_resume_connection(connection); /* the event thread can free `suspension` from here on */
}

void suspension_watch(struct suspension *suspension, struct MHD_Connection *connection) {
	suspension->fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	suspension->watched = true;
}

bool suspension_is_disconnected(const struct suspension *suspension) {
	struct pollfd socket = {.fd = suspension->fd, .events = POLLRDHUP};

	return suspension->watched && poll(&socket, 1, 0) > 0;
}

int64_t suspension_silent_ms(const struct suspension *suspension) {
	struct tcp_info info;
	socklen_t n = sizeof info;

	return getsockopt(suspension->fd, IPPROTO_TCP, TCP_INFO, &info, &n) == 0 ? info.tcpi_last_data_recv : 0;
}

/* Returns when the timer thread must next look at the suspension. */
static int64_t due_ms(const struct suspension *suspension) {
	return suspension->watched && suspensions.watch_ms < suspension->until_ms ? suspensions.watch_ms
										  : suspension->until_ms;
}

static bool is_interrupted(const struct suspension *suspension) {
	return suspension->interruptible &&
	       (suspensions.interrupted || (suspension->interrupt && *suspension->interrupt));
}

static void resume_due(void) {
	const int64_t now_ms = clock_ms();
	int64_t first_ms = now_ms + SCAN_MS_MAX;
	const bool checks = suspensions.watch_ms <= now_ms;
	struct suspension *next;

	if (checks)
		suspensions.watch_ms = now_ms + WATCH_MS;
	for (struct suspension *each = TAILQ_FIRST(&suspensions.list); each; each = next) {
		next = TAILQ_NEXT(each, next);
		if (each->until_ms <= now_ms || is_interrupted(each) || (checks && suspension_is_disconnected(each)))
			resume(each);
		else if (due_ms(each) < first_ms)
			first_ms = due_ms(each);
	}
	suspensions.scan_ms = first_ms > now_ms + SCAN_MS_MIN ? first_ms : now_ms + SCAN_MS_MIN;
}

static void *run(void *) {
	(void)pthread_mutex_lock(&suspensions.mutex);
	while (suspensions.running)
		if (!clock_wait(&suspensions.changed, &suspensions.mutex, suspensions.scan_ms))
			resume_due();
	(void)pthread_mutex_unlock(&suspensions.mutex);
	return NULL;
}

bool suspensions_start(void) {
	clock_cond_init(&suspensions.changed);
	suspensions.running = true;
	if (pthread_create(&suspensions.thread, NULL, run, NULL) != 0)
		suspensions.running = false;
	return suspensions.running;
}

void suspensions_interrupt(void) {
	(void)pthread_mutex_lock(&suspensions.mutex);
	suspensions.interrupted = true;
	resume_due();
	(void)pthread_mutex_unlock(&suspensions.mutex);
}

void suspensions_stop(void) {
	if (!suspensions.running)
		return;
	(void)pthread_mutex_lock(&suspensions.mutex);
	assert(TAILQ_EMPTY(&suspensions.list));
	suspensions.running = false;
	(void)pthread_cond_signal(&suspensions.changed);
	(void)pthread_mutex_unlock(&suspensions.mutex);
	(void)pthread_join(suspensions.thread, NULL);
}

bool suspension_begin(struct suspension *suspension, struct MHD_Connection *connection, int64_t until_ms,
		      bool interruptible) {
	bool begins;

	(void)pthread_mutex_lock(&suspensions.mutex);
	assert(!suspension->connection);
	begins = !suspension->woken && !(interruptible && suspensions.interrupted);
	suspension->woken = false;
	if (begins) {
		MHD_suspend_connection(connection);
		suspension->connection = connection;
		suspension->until_ms = until_ms;
		suspension->interruptible = interruptible;
		TAILQ_INSERT_TAIL(&suspensions.list, suspension, next);
	}
	if (begins && due_ms(suspension) < suspensions.scan_ms) {
		suspensions.scan_ms = due_ms(suspension);
		(void)pthread_cond_signal(&suspensions.changed);
	}
	(void)pthread_mutex_unlock(&suspensions.mutex);
	return begins;
}

void suspension_wake(struct suspension *suspension) {
	(void)pthread_mutex_lock(&suspensions.mutex);
	if (suspension->connection)
		resume(suspension);
	else
		suspension->woken = true;
	(void)pthread_mutex_unlock(&suspensions.mutex);
}
