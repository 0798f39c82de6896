/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/suspension.h"
#include "common/system/clock.h"

#include <assert.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/timerfd.h>

enum {
	SCAN_MS_MIN = 10,  /* bounds the cost of scanning thousands of deadlines */
	SCAN_MS_MAX = 500, /* bounds the delay of an `interrupt` */
	EVENTS_MAX = 64,
};

static struct {
	pthread_t thread;
	int epoll_fd, timer_fd;
	pthread_mutex_t mutex; /* protects the members below, and the sockets in `epoll_fd` */
	TAILQ_HEAD(, suspension) list;
	int64_t scan_ms; /* time of the next scan */
	bool interrupted, running;
} suspensions = {.mutex = PTHREAD_MUTEX_INITIALIZER, .list = TAILQ_HEAD_INITIALIZER(suspensions.list)};

static void resume(struct suspension *suspension, bool has_event) {
	struct MHD_Connection *connection = suspension->connection;

	if (suspension->events)
		(void)epoll_ctl(suspensions.epoll_fd, EPOLL_CTL_DEL, suspension->fd, NULL);
	if (has_event)
		suspension->events = 0;
	TAILQ_REMOVE(&suspensions.list, suspension, next);
	suspension->connection = NULL;
	MHD_resume_connection(connection); /* the event thread can free `suspension` from here on */
}

void suspension_watch(struct suspension *suspension, struct MHD_Connection *connection) {
	suspension->fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	suspension->events = EPOLLRDHUP;
}

bool suspension_is_disconnected(const struct suspension *suspension) {
	struct pollfd socket = {.fd = suspension->fd, .events = POLLRDHUP};

	return poll(&socket, 1, 0) > 0;
}

int64_t suspension_silent_ms(const struct suspension *suspension) {
	struct tcp_info info;
	socklen_t n = sizeof info;

	return getsockopt(suspension->fd, IPPROTO_TCP, TCP_INFO, &info, &n) == 0 ? info.tcpi_last_data_recv : 0;
}

static void scan_at(int64_t ms) {
	const struct itimerspec time = {.it_value = {ms / 1000, ms % 1000 * 1000000}};

	suspensions.scan_ms = ms;
	(void)timerfd_settime(suspensions.timer_fd, TFD_TIMER_ABSTIME, &time, NULL);
}

static bool is_interrupted(const struct suspension *suspension) {
	return suspension->interruptible &&
	       (suspensions.interrupted || (suspension->interrupt && *suspension->interrupt));
}

static void resume_due(void) {
	const int64_t now_ms = clock_ms();
	int64_t first_ms = now_ms + SCAN_MS_MAX;
	struct suspension *each, *following;

	TAILQ_FOREACH_SAFE (each, &suspensions.list, next, following)
		if (each->until_ms <= now_ms || is_interrupted(each))
			resume(each, false);
		else
			first_ms = MIN(first_ms, each->until_ms);
	scan_at(MAX(first_ms, now_ms + SCAN_MS_MIN));
}

/* The events are taken under the mutex, because another thread could otherwise end their suspensions meanwhile. */
static void *run(void *) {
	struct pollfd sources[] = {{suspensions.epoll_fd, .events = POLLIN}, {suspensions.timer_fd, .events = POLLIN}};
	struct epoll_event events[EVENTS_MAX];

	(void)pthread_mutex_lock(&suspensions.mutex);
	while (suspensions.running) {
		const int n = epoll_wait(suspensions.epoll_fd, events, EVENTS_MAX, 0);

		for (int i = 0; i < n; i++)
			resume(events[i].data.ptr, true);
		if (clock_ms() >= suspensions.scan_ms)
			resume_due();
		(void)pthread_mutex_unlock(&suspensions.mutex);
		(void)poll(sources, 2, -1);
		(void)pthread_mutex_lock(&suspensions.mutex);
	}
	(void)pthread_mutex_unlock(&suspensions.mutex);
	return NULL;
}

bool suspensions_start(void) {
	suspensions.epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	suspensions.timer_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
	suspensions.running = suspensions.epoll_fd >= 0 && suspensions.timer_fd >= 0;
	if (suspensions.running && pthread_create(&suspensions.thread, NULL, run, NULL) != 0)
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
	scan_at(clock_ms());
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
	/* If the kernel lacks the memory for this, the suspension ends in one of the other ways. */
	if (begins && suspension->events)
		(void)epoll_ctl(suspensions.epoll_fd, EPOLL_CTL_ADD, suspension->fd,
				&(struct epoll_event){suspension->events, {.ptr = suspension}});
	if (begins && until_ms < suspensions.scan_ms)
		scan_at(until_ms);
	(void)pthread_mutex_unlock(&suspensions.mutex);
	return begins;
}

void suspension_wake(struct suspension *suspension) {
	(void)pthread_mutex_lock(&suspensions.mutex);
	if (suspension->connection)
		resume(suspension, false);
	else
		suspension->woken = true;
	(void)pthread_mutex_unlock(&suspensions.mutex);
}
