/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a client that every layer uses: entering and leaving calls, and requests to the driver. All functions but
 * the two that enter require the client's mutex. */
#ifndef CLIENT_LIB_BASE_HANDLE_H
#define CLIENT_LIB_BASE_HANDLE_H

#include "client-lib/src/base/driver.h"

#include <lockd/lockd.h>

struct lockd__handle {
	/* Requests to the driver. */
	bool kicked;            /* call lockd__client_tick() */
	bool output_pending;    /* write the output of the connections */
	bool output_delayable;  /* that output may wait up to LOCKD__NOWAIT_DELAY_US for more */
	int64_t batch_delay_us; /* it may wait for this time, even if a thread waits for the replies */
	bool callbacks_due;     /* call lockd__callbacks_run() or, if polled, make the descriptor readable */

	bool closing;
	struct lockd__condition left; /* a caller has left, a callback has returned, or a connection has changed */
	unsigned callers;             /* threads inside blocking calls */
	bool calling;                 /* a thread is running callbacks */
	const void *caller;           /* that thread */

	uint32_t pid;
	uint64_t seed;          /* of jitter */
	uint64_t next_frame_id; /* unique in the client, so that no connection's answer is taken for another's */
};

static inline struct lockd__handle *lockd__handle_of(struct lockd_client *client) {
	return (struct lockd__handle *)client;
}

/* Begins a call, and takes the mutex unless the result is FORKED or CLOSED. */
enum lockd_status lockd__client_enter(struct lockd_client *client);
/* The same for calls that wait. Returns MISUSE in a callback. */
enum lockd_status lockd__client_enter_blocking(struct lockd_client *client);
void lockd__client_leave(struct lockd_client *client);
void lockd__client_leave_blocking(struct lockd_client *client);

/* Requests a tick. */
static inline void lockd__client_kick(struct lockd_client *client) {
	lockd__handle_of(client)->kicked = true;
}

/* A callback is due. */
static inline void lockd__client_due(struct lockd_client *client) {
	lockd__handle_of(client)->callbacks_due |= !lockd__handle_of(client)->calling;
}

/* Whether this thread runs callbacks. */
static inline bool lockd__client_is_caller(struct lockd_client *client) {
	return lockd__handle_of(client)->calling && lockd__handle_of(client)->caller == lockd__driver_thread();
}

/* Returns a random time below `max_us`, or 0 if that is not positive. It keeps clients from acting in step. */
int64_t lockd__client_jitter_us(struct lockd_client *client, int64_t max_us);

#endif
