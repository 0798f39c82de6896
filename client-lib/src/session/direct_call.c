/* SPDX-License-Identifier: Apache-2.0 */
/* The functions of <lockd/direct.h>. Each brackets an asynchronous call with begin() and end(). */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"
#include "client-lib/src/rpc/direct_wait.h"
#include "client-lib/src/session/hold.h"
#include "client-lib/src/session/lock.h"

#include <lockd/direct.h>
#include <stdlib.h>

struct frame {
	struct lockd_session *session;
	struct lockd_direct *call;
	struct lockd__direct_wait *wait;
	const char *name;  /* of a plain acquire */
	void *interpreter; /* the result of unlock() */
};

static bool is_usable(const struct lockd_direct *call, bool returns_hold) {
	return LOCKD__IS_SUPPORTED(call, sizeof *call) && call->state == LOCKD_DIRECT_UNUSED && call->timeout_ms >= 0 &&
	       !call->unlock == !call->relock && (returns_hold ? call->hold_done != NULL : call->done != NULL);
}

/* Counts the thread as a caller, so that the session and its holds are not freed before end(). */
static bool begin(struct lockd_session *session, struct lockd_direct *call, bool returns_hold, struct frame *ret) {
	struct lockd__direct_wait *wait = session && is_usable(call, returns_hold) ? malloc(sizeof *wait) : NULL;

	if (!wait || lockd__session_enter(session) != LOCKD_OK) {
		free(wait);
		return false;
	}
	lockd__driver_unlock(session->client);
	*wait = (struct lockd__direct_wait){.done = call->done, .hold_done = call->hold_done, .user = call->user};
	*ret = (struct frame){.session = session, .call = call, .wait = wait};
	call->state = LOCKD_DIRECT_STARTED;
	return true;
}

static void unlock_interpreter(struct frame *frame) {
	if (frame->call->unlock)
		frame->interpreter = frame->call->unlock();
}

/* `status` is the result of the asynchronous call. */
static int end(struct frame *frame, enum lockd_status status) {
	struct lockd_client *client = frame->session->client;
	struct lockd__waiter *waiter = &frame->wait->waiter;
	struct lockd_direct *call = frame->call;
	int64_t deadline_us = lockd__clock_deadline_us(lockd__clock_us(), call->timeout_ms);
	bool is_finished;

	lockd__driver_lock(client);
	if (status != LOCKD_OK)
		*waiter = (struct lockd__waiter){.done = true, .status = status};
	while (!waiter->done && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &waiter->cond, deadline_us);
	is_finished = waiter->done;
	frame->wait->has_left = !is_finished;
	if (is_finished) {
		call->status = frame->name || waiter->hold
				       ? lockd__acquire_report(frame->session, frame->name, waiter->status,
							       &waiter->grant, &waiter->hold)
				       : waiter->status;
		call->token = waiter->hold ? waiter->hold->locks[0].token : waiter->grant.token;
		call->revision = waiter->grant.revision;
		call->hold = waiter->hold;
		free(frame->wait);
	}
	/* relock() comes last, because an interpreter that is exiting can end the thread there. */
	lockd__session_leave(frame->session);
	if (call->relock)
		lockd__driver_relock(call->relock, frame->interpreter);
	if (is_finished)
		call->state = LOCKD_DIRECT_FINISHED;
	return 1;
}

int lockd_direct_acquire(struct lockd_session *session, const char *name, const char *value, int wait_ms,
			 uint64_t *ret_sequence, struct lockd_direct *call) {
	struct frame frame;

	if (!begin(session, call, false, &frame))
		return 0;
	frame.name = name;
	unlock_interpreter(&frame);
	return end(&frame, lockd_acquire_async(session, name, value, wait_ms, lockd__direct_wait_done, frame.wait,
					       ret_sequence));
}

int lockd_direct_acquire_with(struct lockd_session *session, const struct lockd_with *with, uint64_t *ret_sequence,
			      struct lockd_direct *call) {
	struct frame frame;

	if (!begin(session, call, true, &frame))
		return 0;
	unlock_interpreter(&frame);
	return end(&frame,
		   lockd_acquire_with_async(session, with, lockd__direct_wait_hold_done, frame.wait, ret_sequence));
}

int lockd_direct_release(struct lockd_session *session, const char *name, uint64_t token, struct lockd_direct *call) {
	struct frame frame;

	if (!begin(session, call, false, &frame))
		return 0;
	unlock_interpreter(&frame);
	return end(&frame, lockd_release_async(session, name, token, lockd__direct_wait_done, frame.wait, NULL));
}

int lockd_direct_hold_release(struct lockd_hold **hold, struct lockd_direct *call) {
	struct lockd_hold *taken = hold ? *hold : NULL;
	struct frame frame;

	if (!taken || !begin(taken->whole, call, false, &frame))
		return 0;
	*hold = NULL;
	unlock_interpreter(&frame);
	if (taken->nowait) {
		frame.wait->waiter.done = true;
		return end(&frame, lockd_hold_release_async(taken, 0));
	}
	return end(&frame, lockd_hold_release_async_with(taken, 0, lockd__direct_wait_done, frame.wait));
}
