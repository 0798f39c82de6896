/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the result of an asynchronous library call to the main thread, which also waits for signals. One call is
 * outstanding at a time. The struct must outlive the client, because an abandoned call still completes. */
#ifndef CLI_RUN_ASYNC_CALL_H
#define CLI_RUN_ASYNC_CALL_H

#include <lockd/lease.h>
#include <lockd/lockd.h>
#include <pthread.h>

struct async_result {
	enum lockd_status status;
	/* On success, the member that the call's callback receives is set, if it is one of these. */
	struct lockd_hold *hold;
	struct lockd_session *session;
	struct lockd_lease lease;
};

struct async_call {
	int wake_fd;           /* an eventfd that becomes readable when the call completes */
	pthread_mutex_t mutex; /* protects the following members */
	bool completed;
	struct async_result result;
};

/* Callbacks for the library. Their `user` argument is the struct async_call. */
lockd_grant_fn async_call_on_grant;
lockd_hold_fn async_call_on_hold;
lockd_session_done_fn async_call_on_session;
lockd_lease_fn async_call_on_lease;

/* Wakes the main thread without a result. */
void async_call_wake(struct async_call *call);
/* Removes and returns the result. Returns false if the call has not completed. */
bool async_call_take(struct async_call *call, struct async_result *ret);

#endif
