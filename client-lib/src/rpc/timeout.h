/* SPDX-License-Identifier: Apache-2.0 */
/* The timeouts of asynchronous calls. No thread waits for their requests, so the client's tick abandons them. */
#ifndef CLIENT_LIB_RPC_TIMEOUT_H
#define CLIENT_LIB_RPC_TIMEOUT_H

#include "client-lib/src/rpc/request.h"

struct lockd__timeouts {
	RB_HEAD(lockd__timed, lockd__request) requests; /* in order of `timeout.due_us` */
	int64_t tick_us;                                /* the next tick comes no later than this */
	int timeout_ms;                                 /* of lockd_set_async_timeout() */
};

/* All functions require the client's mutex. */

/* Replaces the request's timeout. LOCKD__NEVER removes it. */
void lockd__timeout_set(struct lockd_client *client, struct lockd__request *request, int64_t due_us);
/* Applies the client's timeout to a request that is about to be submitted. */
void lockd__timeout_start(struct lockd_client *client, struct lockd__request *request);
/* Limits the time for which the callback of an acquire waits for its cancellation. */
void lockd__timeout_start_cancellation(struct lockd_client *client, struct lockd__request *acquire);
/* Ends the calls that are due. Returns the time of the next check. */
int64_t lockd__timeouts_tick(struct lockd_client *client, int64_t now_us);

#endif
