/* SPDX-License-Identifier: Apache-2.0 */
/* Explains two waits of lockd_run() and lockd_lead() that may never end: for a lock that the thread already shares, and
 * for a semaphore whose holders use another size. */
#ifndef CLIENT_LIB_READ_WAIT_DIAGNOSIS_H
#define CLIENT_LIB_READ_WAIT_DIAGNOSIS_H

#include <bsd/sys/queue.h>
#include <lockd/lockd.h>

/* A call for shared locks or semaphores. */
struct lockd__shared_call {
	LIST_ENTRY(lockd__shared_call) link;
	const void *thread;
	const struct lockd_with *request; /* NULL unless the call is in the list */
};

/* Per client. */
struct lockd__wait_diagnosis {
	LIST_HEAD(, lockd__shared_call) shared_calls;
	bool has_warned;
	_Atomic int64_t next_size_check_us;
	uint64_t error_order; /* equals that of the client while its error text names two sizes */
};

/* These two require the client's mutex. The first returns the name to warn about, or NULL. */
const char *lockd__nesting_enter(struct lockd_client *client, struct lockd__shared_call *call,
				 const struct lockd_with *request);
void lockd__nesting_leave(struct lockd__shared_call *call);

/* Call after HELD or WAIT_EXPIRED, without the mutex. If the sizes differ, lockd_last_error() then names both. */
void lockd__semaphore_explain(struct lockd_client *client, const struct lockd_with *request);

#endif
