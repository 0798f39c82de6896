/* SPDX-License-Identifier: Apache-2.0 */
/* A request for a semaphore waits until the lock is free if the holders use another size. The cluster does not say so,
 * so the gateway reads the lock before it reports that a request is refused or still queued. */
#ifndef GATEWAYS_HTTP_HANDLERS_SIZE_CHECK_H
#define GATEWAYS_HTTP_HANDLERS_SIZE_CHECK_H

struct request;

enum { SIZE_CONFLICT_BYTES = 1024 };

/* For the event thread. Calls `respond` at once or after the read, which concurrent requests share. */
void size_check_run(struct request *request, void (*respond)(struct request *request));

/* For `respond`. Returns a message with both sizes, or NULL if no difference is known. */
const char *size_check_conflict(const struct request *request, char ret[SIZE_CONFLICT_BYTES]);

#endif
