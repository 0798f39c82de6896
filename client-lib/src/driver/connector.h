/* SPDX-License-Identifier: Apache-2.0 */
/* Connects to one endpoint without blocking. The addresses of a host are tried in the order of common/discovery/address_queue.h,
 * beginning with the one that the endpoint specifies: the next attempt starts when one fails or has been silent for
 * 250 ms, and the first to succeed is used (RFC 8305). Only the I/O thread calls these functions, with the client's
 * mutex held. */
#ifndef CLIENT_LIB_DRIVER_CONNECTOR_H
#define CLIENT_LIB_DRIVER_CONNECTOR_H

#include "client-lib/src/transport/connection.h"

#include "common/discovery/address_queue.h"

#include <errno.h>

struct lockd__connector {
	struct lockd__connection *connection;
	char address[LOCKD__ADDRESS_BYTES_MAX]; /* "host:port", "[v6]:port", or the path of a Unix socket */
	bool is_proxy;                          /* the address is that of HTTPS_PROXY */
	struct lookup lookup;
	bool resolving; /* the lookup's callback has not run */
	struct address_queue queue;
	int64_t wait_end_us;        /* when to stop waiting for the lookup */
	int fds[ADDRESS_QUEUE_MAX]; /* by attempt; -1 after the attempt has ended */
	size_t n_started;
	int64_t attempt_us; /* the next attempt does not start before this time */
	int64_t next_us;    /* when lockd__connector_step() is due */
	int error;          /* errno of the last attempt that failed */
};

static inline enum lockd__failure lockd__failure_of_errno(int error) {
	return error == ENOMEM || error == ENOBUFS ? LOCKD__FAILURE_NO_MEMORY : LOCKD__FAILURE_OTHER;
}

/* Returns the connected socket, or -1 if there is none yet. Fails the connection if all attempts have failed. */
int lockd__connector_step(struct lockd__connector *connector);

/* Ends all attempts. Returns false if the lookup's callback is about to run; it then requests a tick. */
bool lockd__connector_cancel(struct lockd__connector *connector);

#endif
