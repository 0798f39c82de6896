/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/async_call.h"

#include <unistd.h>

void async_call_wake(struct async_call *call) {
	uint64_t one = 1;

	/* EAGAIN means that the descriptor is readable already. */
	(void)!write(call->wake_fd, &one, sizeof one);
}

static void complete(struct async_call *call, struct async_result result) {
	(void)pthread_mutex_lock(&call->mutex);
	call->completed = true;
	call->result = result;
	(void)pthread_mutex_unlock(&call->mutex);
	async_call_wake(call);
}

void async_call_on_grant(void *user, enum lockd_status status, const struct lockd_grant *grant) {
	(void)grant;
	complete(user, (struct async_result){.status = status});
}

void async_call_on_hold(void *user, enum lockd_status status, struct lockd_hold *hold) {
	complete(user, (struct async_result){.status = status, .hold = hold});
}

void async_call_on_session(void *user, enum lockd_status status, struct lockd_session *session) {
	complete(user, (struct async_result){.status = status, .session = session});
}

void async_call_on_lease(void *user, enum lockd_status status, const struct lockd_lease *lease) {
	complete(user, (struct async_result){.status = status, .lease = *lease});
}

bool async_call_take(struct async_call *call, struct async_result *ret) {
	bool completed;

	(void)pthread_mutex_lock(&call->mutex);
	completed = call->completed;
	call->completed = false;
	if (completed)
		*ret = call->result;
	(void)pthread_mutex_unlock(&call->mutex);
	return completed;
}
