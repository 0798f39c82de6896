/* SPDX-License-Identifier: Apache-2.0 */
/* The registration of descriptors with the gateway's epoll instance. One thread handles all of them. */
#ifndef GATEWAYS_REDIS_EVENT_LOOP_H
#define GATEWAYS_REDIS_EVENT_LOOP_H

#include <stdint.h>
#include <sys/epoll.h>

struct watcher {
	void (*on_event)(void *arg, uint32_t events);
	void *arg;
	uint32_t events; /* 0: not registered */
};

/* Sets the events for which the watcher is called; 0 removes it. Returns false if the kernel is out of memory. */
static inline bool watcher_set(int epoll_fd, int fd, struct watcher *watcher, uint32_t events) {
	const int operation = !watcher->events ? EPOLL_CTL_ADD : events ? EPOLL_CTL_MOD : EPOLL_CTL_DEL;

	if (events != watcher->events &&
	    epoll_ctl(epoll_fd, operation, fd, &(struct epoll_event){.events = events, .data.ptr = watcher}) < 0)
		return false;
	watcher->events = events;
	return true;
}

#endif
