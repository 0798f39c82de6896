/* SPDX-License-Identifier: Apache-2.0 */
/* The error response of an acquire, with or without a session. */
#ifndef GATEWAYS_HTTP_HANDLERS_ACQUIRE_FAILURE_H
#define GATEWAYS_HTTP_HANDLERS_ACQUIRE_FAILURE_H

#include <lockd/status.h>

struct request;

/* Like request_fail(). During the waiting period after a recovery, the cluster reports a free lock as held, so the
 * message names the waiting period instead. For a semaphore, this function may suspend the request; see size_check.h. */
void fail_acquire(struct request *request, enum lockd_status status);

#endif
