/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/poller.h"

#include "client-lib/src/base/clock.h"

#include <limits.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

static bool control(int epoll, int operation, int fd, uint32_t events) {
	return epoll_ctl(epoll, operation, fd, &(struct epoll_event){.events = events, .data.fd = fd}) == 0;
}

bool lockd__poller_init(struct lockd__poller *poller) {
	poller->epoll[LOCKD__READER] = epoll_create1(EPOLL_CLOEXEC);
	poller->epoll[LOCKD__IO_THREAD] = epoll_create1(EPOLL_CLOEXEC);
	poller->wake = eventfd(1, EFD_CLOEXEC);
	if (control(poller->epoll[LOCKD__READER], EPOLL_CTL_ADD, poller->wake, 0) &&
	    control(poller->epoll[LOCKD__IO_THREAD], EPOLL_CTL_ADD, poller->wake, 0))
		return true;
	lockd__poller_deinit(poller);
	return false;
}

void lockd__poller_deinit(struct lockd__poller *poller) {
	const int fds[] = {poller->epoll[LOCKD__READER], poller->epoll[LOCKD__IO_THREAD], poller->wake};

	for (size_t i = 0; i < sizeof fds / sizeof *fds; i++)
		if (fds[i] >= 0)
			(void)close(fds[i]);
}

bool lockd__poller_add_connecting(struct lockd__poller *poller, int fd) {
	return control(poller->epoll[LOCKD__IO_THREAD], EPOLL_CTL_ADD, fd, EPOLLOUT);
}

bool lockd__poller_set_connected(struct lockd__poller *poller, int fd, bool output) {
	const uint32_t input = EPOLLIN | EPOLLEXCLUSIVE;

	lockd__poller_remove(poller, fd); /* EPOLLEXCLUSIVE does not permit EPOLL_CTL_MOD */
	return control(poller->epoll[LOCKD__READER], EPOLL_CTL_ADD, fd, input) &&
	       control(poller->epoll[LOCKD__IO_THREAD], EPOLL_CTL_ADD, fd, output ? input | EPOLLOUT : input);
}

bool lockd__poller_add_event(struct lockd__poller *poller, int fd) {
	return control(poller->epoll[LOCKD__IO_THREAD], EPOLL_CTL_ADD, fd, EPOLLIN | EPOLLET);
}

void lockd__poller_remove(struct lockd__poller *poller, int fd) {
	(void)control(poller->epoll[LOCKD__READER], EPOLL_CTL_DEL, fd, 0);
	(void)control(poller->epoll[LOCKD__IO_THREAD], EPOLL_CTL_DEL, fd, 0);
}

void lockd__poller_wake(struct lockd__poller *poller, enum lockd__poller_role role) {
	(void)control(poller->epoll[role], EPOLL_CTL_MOD, poller->wake, EPOLLIN | EPOLLONESHOT);
}

static int timeout_ms(int64_t deadline_us) {
	int64_t left_ms;

	if (deadline_us == LOCKD__NEVER)
		return -1;
	left_ms = (deadline_us - lockd__clock_us() + 999) / 1000;
	return left_ms < 0 ? 0 : left_ms > INT_MAX ? INT_MAX : (int)left_ms;
}

int lockd__poller_wait(struct lockd__poller *poller, enum lockd__poller_role role, int64_t deadline_us,
		       int ret_fds[LOCKD__POLLER_EVENTS_MAX]) {
	struct epoll_event events[LOCKD__POLLER_EVENTS_MAX];
	int n = epoll_wait(poller->epoll[role], events, LOCKD__POLLER_EVENTS_MAX, timeout_ms(deadline_us)), n_fds = 0;

	/* Input that arrived together with a timeout or signal was announced only to this thread. After
	 * SIGCONT, the I/O thread too must see waiting replies before it concludes that they are overdue. */
	if (n < 0 || (n == 0 && role == LOCKD__READER))
		n = epoll_wait(poller->epoll[role], events, LOCKD__POLLER_EVENTS_MAX, 0);
	for (int i = 0; i < n; i++)
		if (events[i].data.fd != poller->wake)
			ret_fds[n_fds++] = events[i].data.fd;
	return n_fds;
}
