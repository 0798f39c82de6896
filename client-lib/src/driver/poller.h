/* SPDX-License-Identifier: Apache-2.0 */
/* Lets two threads wait for the same sockets, so that input wakes only one of them.
 *
 * Each role has an epoll instance. A socket is added to both with EPOLLEXCLUSIVE, to the reader's first. Linux then
 * wakes the reader if one is waiting, and the I/O thread otherwise, so a change of roles costs no system call. Only
 * speed depends on this order: either thread may read any socket. */
#ifndef CLIENT_LIB_DRIVER_POLLER_H
#define CLIENT_LIB_DRIVER_POLLER_H

#include <stdint.h>

enum lockd__poller_role {
	LOCKD__READER, /* a thread that waits for its own reply */
	LOCKD__IO_THREAD,
};

enum { LOCKD__POLLER_EVENTS_MAX = 64 };

struct lockd__poller {
	int epoll[2]; /* by role */
	int wake;     /* an eventfd that is always readable; arming it in an instance ends one wait */
};

bool lockd__poller_init(struct lockd__poller *poller);
void lockd__poller_deinit(struct lockd__poller *poller);

/* Reports the end of a connect() to the I/O thread. On failure, this and the next function return false and set errno. */
bool lockd__poller_add_connecting(struct lockd__poller *poller, int fd);

/* Reports input to either role and, if `output` is set, free buffer space to the I/O thread. Replaces the earlier
 * registration. */
bool lockd__poller_set_connected(struct lockd__poller *poller, int fd, bool output);

/* Reports every write to the eventfd, or expiry of the timerfd, `fd` to the I/O thread, which does not read it. */
bool lockd__poller_add_event(struct lockd__poller *poller, int fd);

/* Call before close(), which leaves a descriptor registered while a forked child has a copy of it. */
void lockd__poller_remove(struct lockd__poller *poller, int fd);

/* Ends the role's current or next wait. */
void lockd__poller_wake(struct lockd__poller *poller, enum lockd__poller_role role);

/* Returns the number of ready descriptors. The caller must read all their input, because the other role may not have
 * been notified of it. */
int lockd__poller_wait(struct lockd__poller *poller, enum lockd__poller_role role, int64_t deadline_us,
		       int ret_fds[LOCKD__POLLER_EVENTS_MAX]);

#endif
