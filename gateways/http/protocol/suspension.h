/* SPDX-License-Identifier: Apache-2.0 */
/* Suspends a connection without occupying a thread, until another thread wakes it, its socket has an event, or its
 * deadline passes. Handlers use it through request_suspend() and request_wake(). */
#ifndef GATEWAYS_HTTP_PROTOCOL_SUSPENSION_H
#define GATEWAYS_HTTP_PROTOCOL_SUSPENSION_H

#include <bsd/sys/queue.h>
#include <microhttpd.h>
#include <stdatomic.h>
#include <stdint.h>

/* Starts zeroed. All members are protected by the module's mutex. */
struct suspension {
	TAILQ_ENTRY(suspension) next;
	struct MHD_Connection *connection; /* NULL unless suspended */
	int64_t until_ms;
	bool interruptible;
	/* Unless NULL, a flag that interrupts just this suspension at the next scan. Constant while suspended. */
	const atomic_bool *interrupt;
	bool woken; /* suspension_wake() was called while the connection was not suspended */
	int fd;
	uint32_t events; /* for epoll; the first one on `fd` ends a suspension, and resets them to 0 */
};

/* Starts the thread that resumes connections. Returns false if that fails. */
bool suspensions_start(void);
/* Wakes the interruptible suspensions and prevents further ones. */
void suspensions_interrupt(void);
/* Call when no thread can call suspension_wake() any more. Does nothing unless the thread runs. */
void suspensions_stop(void);

/* Suspends the connection until `until_ms`. Call it only from a libmicrohttpd callback of that connection. Returns
 * false, without suspending, if the suspension has been woken or interrupted already. */
bool suspension_begin(struct suspension *suspension, struct MHD_Connection *connection, int64_t until_ms,
		      bool interruptible);
/* Ends one later suspension when the client has closed the connection, which libmicrohttpd would not notice. */
void suspension_watch(struct suspension *suspension, struct MHD_Connection *connection);
/* Returns whether the client has closed a watched connection. */
bool suspension_is_disconnected(const struct suspension *suspension);
/* Returns the time since the kernel last received data on a watched connection, or 0 if that is unknown. */
int64_t suspension_silent_ms(const struct suspension *suspension);
/* Ends the current suspension, or else the next one. Thread-safe. */
void suspension_wake(struct suspension *suspension);

#endif
