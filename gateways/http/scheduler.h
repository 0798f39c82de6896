/* SPDX-License-Identifier: Apache-2.0 */
/* Admits validated requests and runs their handlers according to enum route_class. The limits of
 * usage.h leave connections for the requests that renew or release a lock. */
#ifndef GATEWAYS_HTTP_SCHEDULER_H
#define GATEWAYS_HTTP_SCHEDULER_H

#include "gateways/http/protocol/request.h"

/* The scheduler's record of one request. Starts zeroed. */
struct task {
	struct request *request; /* NULL until scheduler_run() is called */
	struct limit *counted;   /* the limit that includes this request, or NULL */
	int64_t queued_ms;
	bool pending; /* the handler has not finished */
};

/* Returns false if out of memory. */
bool scheduler_start(void);
/* Call after setting web->stopping. Returns when all handlers have finished, and their responses have been sent or
 * have had a second to be sent. */
void scheduler_drain(void);
/* Ends the worker threads, if there are any. */
void scheduler_stop(void);

/* Starts or continues the request. Returns false if the connection is suspended; call it again when libmicrohttpd
 * resumes the connection. For a line of a batch, call it again when the line is woken. */
bool scheduler_run(struct task *task, struct request *request);
/* Call when the request has ended, whether or not its response was sent. */
void scheduler_end(struct task *task);

#endif
