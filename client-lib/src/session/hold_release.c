/* SPDX-License-Identifier: Apache-2.0 */
/* The program's release of a hold, with all its stages. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/hold.h"
#include "client-lib/src/session/lock_cache.h"

enum lockd_status lockd_hold_set_release_mode(struct lockd_hold *hold, enum lockd_release_mode mode) {
	enum lockd_status status;

	if (!hold || (mode != LOCKD_RELEASE_WAIT && mode != LOCKD_RELEASE_NOWAIT && mode != LOCKD_RELEASE_NO_COOLDOWN))
		return LOCKD_MISUSE;
	status = lockd__client_enter(hold->client);
	if (status != LOCKD_OK)
		return status;
	for (struct lockd_hold *stage = hold; stage; stage = stage->next_stage)
		stage->nowait = mode == LOCKD_RELEASE_NOWAIT;
	hold->no_cooldown = mode == LOCKD_RELEASE_NO_COOLDOWN;
	lockd__client_leave(hold->client);
	return LOCKD_OK;
}

/* Waits until the hold's callback has returned, unless called from a callback. */
static void await_callback(struct lockd_client *client, const struct lockd_hold *hold) {
	while (client->running == hold && !lockd__client_is_caller(client))
		lockd__driver_wait(client, &client->handle.left, LOCKD__NEVER);
}

/* Returns the request that releases the hold. Returns NULL, with the result in *ret, if the lock was cached instead,
 * the session is unusable, or memory is exhausted. */
static struct lockd__request *release_new(struct lockd_hold *hold, bool is_stage, uint32_t cooldown_ms,
					  enum lockd_status *ret) {
	struct lockd_session *session = hold->session;
	struct lockd__request *request;

	*ret = lockd__session_status(session);
	/* A sub-session ends alone if all its locks were released by name or revoked. The session itself is intact. */
	if (*ret == LOCKD_OK && session->ended) {
		if (!(hold->nowait && cooldown_ms == 0) && !(is_stage && lockd__hold_count_unreleased(hold) == 0))
			*ret = LOCKD_NOT_HOLDER;
		lockd__hold_free(hold);
		return NULL;
	}
	if (*ret == LOCKD_OK && cooldown_ms == 0 && lockd__cache_accepts(hold)) {
		lockd__signal_reset(hold);
		lockd__hold_discard_recalls(hold);
		lockd__cache_keep(hold, lockd__clock_us());
		return NULL;
	}
	if (*ret != LOCKD_OK && *ret != LOCKD_LIMIT) {
		/* Release anyway, so that waiters need not wait until the session also expires on the cluster. */
		if (lockd__session_takes_releases(session, *ret) && !session->ended)
			(void)lockd__request_submit_own(session, hold->slot,
							lockd__command_release_hold(hold->sequence, cooldown_ms));
		lockd__hold_free(hold);
		return NULL;
	}
	request = lockd__request_new_command(session, hold->slot,
					     lockd__command_release_hold(hold->sequence, cooldown_ms));
	/* An earlier release by name would fail, or end the grant of another shared hold, if this one overtook it. */
	if (request && lockd__hold_is_incomplete(hold)) {
		lockd__hold_order_release(request);
		request->as.release.is_repeat = is_stage && lockd__hold_count_unreleased(hold) == 0;
	}
	/* Only a committed release guarantees a cooldown, so the caller waits for that. */
	if (request && hold->nowait && cooldown_ms == 0)
		lockd__nowait_add(session->client, request, hold->slot);
	if (request)
		lockd__hold_free(hold);
	else
		*ret = LOCKD_NO_MEMORY;
	return request;
}

/* Detaches and returns the later stages, which are released next. Their recalls are no longer reported. */
static struct lockd_hold *detach_later_stages(struct lockd_hold *hold) {
	struct lockd_hold *next_stage = hold->next_stage;

	for (struct lockd_hold *h = next_stage; h; h = h->next_stage)
		h->first = NULL;
	hold->next_stage = NULL;
	return next_stage;
}

/* Submits the releases of all stages before waiting for any, so that an unavailable group delays only its own locks. */
static enum lockd_status release_stages(struct lockd_hold *hold, uint32_t cooldown_ms, int timeout_ms) {
	struct lockd__request *requests[LIMIT_NAMES_MAX];
	struct lockd__waiter waiters[LIMIT_NAMES_MAX];
	struct lockd_session *whole = hold->whole;
	struct lockd_client *client = hold->client;
	enum lockd_status first = LOCKD_OK;
	bool nowait = hold->nowait && cooldown_ms == 0, has_stages = hold->next_stage != NULL;
	int64_t deadline_us = 0;
	size_t n = 0;

	for (struct lockd_hold *next_stage; hold; hold = next_stage, n++) {
		next_stage = detach_later_stages(hold);
		waiters[n] = (struct lockd__waiter){0};
		requests[n] = release_new(hold, has_stages, cooldown_ms, &waiters[n].status);
		if (!requests[n])
			continue;
		deadline_us = lockd__clock_deadline_us(lockd__clock_us(), timeout_ms);
		if (nowait) {
			lockd__request_submit(client, requests[n]);
			requests[n] = NULL;
			continue;
		}
		requests[n]->waiter = &waiters[n];
		lockd__request_submit(client, requests[n]);
	}
	if (nowait)
		lockd__nowait_throttle(whole, deadline_us);
	for (size_t i = 0; i < n; i++) {
		if (requests[i])
			(void)lockd__waiter_wait(client, &waiters[i], requests[i], deadline_us);
		if (first == LOCKD_OK)
			first = waiters[i].status;
	}
	return first;
}

enum lockd_status lockd_hold_release(struct lockd_hold *hold, uint32_t cooldown_ms, int timeout_ms) {
	struct lockd_session *whole;
	enum lockd_status status;

	if (!hold)
		return LOCKD_OK;
	if (timeout_ms < LOCKD_FOREVER || cooldown_ms > LIMIT_COOLDOWN_MS_MAX)
		return LOCKD_MISUSE;
	whole = hold->whole;
	status = lockd__session_enter(whole);
	if (status != LOCKD_OK)
		return status;
	await_callback(whole->client, hold);
	status = whole->run.call ? LOCKD_MISUSE : release_stages(hold, cooldown_ms, timeout_ms);
	lockd__session_leave(whole);
	return status;
}

enum lockd_status lockd__hold_submit_releases(struct lockd_hold *hold, uint32_t cooldown_ms,
					      void (*on_end)(struct lockd__request *, enum lockd_status),
					      struct lockd__request *completion, unsigned *n_pending) {
	struct lockd_client *client = hold->client;
	enum lockd_status first = LOCKD_OK, status;
	bool has_stages = hold->next_stage != NULL;

	for (struct lockd_hold *next_stage; hold; hold = next_stage) {
		struct lockd__request *request;

		next_stage = detach_later_stages(hold);
		request = release_new(hold, has_stages, cooldown_ms, &status);
		if (!request) {
			first = first == LOCKD_OK ? status : first;
			continue;
		}
		request->as.release.completion = completion;
		request->on_end = on_end;
		++*n_pending;
		if (completion)
			lockd__timeout_start(client, request);
		lockd__request_submit(client, request);
	}
	return first;
}

static void complete_stage(struct lockd__request *completion, enum lockd_status status) {
	if (completion->status == LOCKD_OK)
		completion->status = status;
	if (--completion->as.release.n_stages == 0)
		lockd__request_call_back(completion->session->client, completion);
}

static void end_stage_release(struct lockd__request *request, enum lockd_status status) {
	complete_stage(request->as.release.completion, status);
}

/* `done` may be NULL. Otherwise an unsubmitted request carries the callback until all stages have ended. */
static enum lockd_status release_async(struct lockd_hold *hold, uint32_t cooldown_ms, lockd_grant_fn *done,
				       void *user) {
	struct lockd_client *client = hold->client;
	enum lockd_status status = lockd__client_enter(client), first;
	struct lockd__request *completion = NULL;
	struct lockd_session *whole;

	if (status != LOCKD_OK)
		return status;
	whole = hold->whole;
	if (whole->run.call || cooldown_ms > LIMIT_COOLDOWN_MS_MAX) {
		lockd__client_leave(client);
		return LOCKD_MISUSE;
	}
	if (done && !(completion = lockd__request_new(client, whole, LOCKD__RELEASE, NULL, NULL))) {
		lockd__client_leave(client);
		return LOCKD_NO_MEMORY;
	}
	if (completion) {
		completion->done = done;
		completion->user = user;
		completion->as.release.n_stages = 1;
	}
	/* This call is allowed in callbacks, but it may also wait for one. */
	whole->callers++;
	client->handle.callers++;
	await_callback(client, hold);
	first = lockd__hold_submit_releases(hold, cooldown_ms, completion ? end_stage_release : NULL, completion,
					    completion ? &completion->as.release.n_stages : &(unsigned){0});
	if (completion)
		complete_stage(completion, first);
	lockd__session_leave(whole);
	return completion ? LOCKD_OK : first;
}

enum lockd_status lockd_hold_release_async(struct lockd_hold *hold, uint32_t cooldown_ms) {
	return hold ? release_async(hold, cooldown_ms, NULL, NULL) : LOCKD_OK;
}

enum lockd_status lockd_hold_release_async_with(struct lockd_hold *hold, uint32_t cooldown_ms, lockd_grant_fn *done,
						void *user) {
	return hold && done ? release_async(hold, cooldown_ms, done, user) : LOCKD_MISUSE;
}
