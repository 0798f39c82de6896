/* SPDX-License-Identifier: Apache-2.0 */
/* The calls on locks: acquire, release, change of value, cancel, resolve. */
#include "client-lib/src/session/lock.h"

#include "client-lib/src/client.h"
#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"

#include "api/text.h"

#include <lockd/groups.h>
#include <string.h>

/* ---- Acquire ---------------------------------------------------------------------------------------------------- */

static bool may_acquire(struct lockd_session *session, const char *name, const char *value, int wait_ms) {
	return session && text_is_lock_name(name) && text_fits(value, LIMIT_VALUE_BYTES_MAX) &&
	       wait_ms >= LOCKD_FOREVER;
}

static struct lockd__request *acquire_new(struct lockd_session *session, const char *name, const char *value,
					  int wait_ms) {
	struct lockd_session *part = lockd__part_find(session, name);
	struct lockd__request *request = part ? lockd__request_new_numbered(part, LOCKD__ACQUIRE, name, value) : NULL;

	if (request)
		request->wait_ms = wait_ms == LOCKD_FOREVER ? UINT32_MAX : (uint32_t)wait_ms;
	return request;
}

/* A blocking acquire, on its thread's stack. */
struct acquire_wait {
	struct lockd__waiter waiter;
	struct lockd__request *request; /* valid until the waiter is done */
	struct lockd_session *whole;    /* a sub-session may be freed during the wait */
	const char *name;
};

static struct lockd__request *release_new(struct lockd_session *session, const char *name, uint64_t token);
static enum lockd_status release_status(struct lockd_session *session, const char *name, uint64_t token);

static void give_up(struct lockd_session *whole, const char *name, uint64_t token, struct lockd_hold *hold) {
	struct lockd__request *release;

	if (hold)
		lockd__hold_give_up(hold);
	else if (whole->state == LOCKD_EXPIRED && !whole->client->handle.closing)
		(void)release_status(whole, name, token); /* sends the release if the cluster still needs it */
	else if (!whole->closing && !whole->client->handle.closing && (release = release_new(whole, name, token)))
		lockd__request_submit(whole->client, release);
}

/* A grant can end while it waits for its callback or its thread. `hold` is NULL for a plain acquire. */
static enum lockd_status check_grant(struct lockd_session *whole, const char *name, uint64_t token,
				     const struct lockd_hold *hold) {
	if (lockd__session_is_closed(whole))
		return LOCKD_CLOSED;
	if (lockd__session_status(whole) == LOCKD_SESSION_EXPIRED)
		return LOCKD_SESSION_EXPIRED;
	if (hold)
		return lockd__hold_is_incomplete(hold) || lockd__hold_get_recall(hold) == LOCKD_TAKEN ? LOCKD_CANCELLED
												      : LOCKD_OK;
	return lockd__part_holding(whole, name, token) ? LOCKD_OK : LOCKD_CANCELLED;
}

enum lockd_status lockd__acquire_report(struct lockd_session *whole, const char *name, enum lockd_status status,
					struct lockd_grant *grant, struct lockd_hold **hold) {
	if (status != LOCKD_OK)
		return status;
	status = check_grant(whole, name, grant->token, *hold);
	if (status == LOCKD_OK) {
		lockd__hold_deliver(*hold);
		return LOCKD_OK;
	}
	give_up(whole, name, grant->token, *hold);
	*grant = (struct lockd_grant){.sequence = grant->sequence};
	*hold = NULL;
	lockd__session_amend(whole, grant, status);
	return status;
}

static void unwind_acquire(void *arg) {
	struct acquire_wait *wait = arg;
	struct lockd_session *whole = wait->whole;

	if (lockd__waiter_wait(whole->client, &wait->waiter, wait->request, 0) == LOCKD_OK)
		give_up(whole, wait->name, wait->waiter.grant.token, wait->waiter.hold);
	lockd__session_leave(whole);
}

enum lockd_status lockd__acquire_run(struct lockd_session *session, const char *name, struct lockd__request *request,
				     int timeout_ms, struct lockd_grant *ret_grant, struct lockd_hold **ret_hold) {
	struct acquire_wait wait = {.request = request, .whole = session->whole, .name = name};
	const struct lockd__cancellation cancellation = {.unwind = unwind_acquire, .arg = &wait};
	enum lockd_status status;

	status = lockd__request_run_cancellable(session->client, request, &wait.waiter,
						lockd__clock_deadline_us(lockd__clock_us(), timeout_ms), &cancellation);
	/* Another thread closed the client between the grant and this thread's wake-up. */
	if (status == LOCKD_OK && wait.whole->client->handle.closing)
		return LOCKD_CLOSED;
	status = lockd__acquire_report(wait.whole, name, status, &wait.waiter.grant, &wait.waiter.hold);
	if (ret_grant)
		*ret_grant = wait.waiter.grant;
	if (ret_hold)
		*ret_hold = wait.waiter.hold;
	return status;
}

enum lockd_status lockd_acquire(struct lockd_session *session, const char *name, const char *value, int wait_ms,
				int timeout_ms, struct lockd_grant *ret_grant) {
	struct lockd__request *request;
	enum lockd_status status;

	if (!may_acquire(session, name, value, wait_ms) || timeout_ms < LOCKD_FOREVER || !ret_grant)
		return LOCKD_MISUSE;
	*ret_grant = (struct lockd_grant){0};
	status = lockd__session_enter(session);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK) {
		request = acquire_new(session, name, value, wait_ms);
		status = request ? lockd__acquire_run(session, name, request, timeout_ms, ret_grant, NULL)
				 : LOCKD_NO_MEMORY;
	}
	lockd__session_leave(session);
	return status;
}

static enum lockd_status submit_async(struct lockd_session *session, struct lockd__request *request,
				      lockd_grant_fn *done, void *user, uint64_t *ret_sequence) {
	if (!request)
		return LOCKD_NO_MEMORY;
	request->done = done;
	request->user = user;
	if (ret_sequence)
		*ret_sequence = request->number;
	lockd__timeout_start(session->client, request);
	lockd__request_submit(session->client, request);
	return LOCKD_OK;
}

enum lockd_status lockd_acquire_async(struct lockd_session *session, const char *name, const char *value, int wait_ms,
				      lockd_grant_fn *done, void *user, uint64_t *ret_sequence) {
	enum lockd_status status;

	if (!may_acquire(session, name, value, wait_ms) || !done)
		return LOCKD_MISUSE;
	status = lockd__client_enter(session->client);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK)
		status = submit_async(session, acquire_new(session, name, value, wait_ms), done, user, ret_sequence);
	lockd__client_leave(session->client);
	return status;
}

/* ---- Release ---------------------------------------------------------------------------------------------------- */

static struct lockd_session *find_holder(struct lockd_session *session, const char *name, uint64_t token) {
	struct lockd_session *part = TAILQ_EMPTY(&session->parts) ? NULL : lockd__part_holding(session, name, token);

	return part ? part : lockd__part_find(session, name);
}

static struct lockd__request *release_new(struct lockd_session *session, const char *name, uint64_t token) {
	struct lockd_session *part = find_holder(session, name, token);
	struct lockd__request *request = part ? lockd__request_new_numbered(part, LOCKD__RELEASE, name, NULL) : NULL;
	struct lockd__granted *grant;

	if (!request)
		return NULL;
	request->as.release.token = token;
	grant = lockd__grants_find(&part->grants, request->slot, token);
	if (grant && strcmp(grant->name, name) == 0)
		grant->releasing = true;
	else
		lockd__hold_release_by_name(request);
	return request;
}

/* As lockd__session_status(). Where the lease is over by our own clock alone the cluster is told all the same: nobody else
 * need wait until its clock says so, too. */
static enum lockd_status release_status(struct lockd_session *session, const char *name, uint64_t token) {
	enum lockd_status status = lockd__session_status(session);
	struct lockd_session *part = lockd__session_takes_releases(session, status) ? find_holder(session, name, token) : NULL;
	bool is_plain = part && lockd__grants_remove(&part->grants, lockd_slot_of(name), token);
	struct lockd__request *request;

	if (status == LOCKD_LIMIT)
		return LOCKD_OK;
	if (!part || part->ended || part->opened == 0)
		return status;
	request = lockd__request_new(session->client, part, LOCKD__RELEASE, name, NULL);
	if (request) {
		request->as.release.token = token;
		if (!is_plain)
			lockd__hold_release_by_name(request);
		lockd__request_submit(session->client, request);
	}
	return status;
}

enum lockd_status lockd_release(struct lockd_session *session, const char *name, uint64_t token, int timeout_ms) {
	struct lockd__request *request;
	enum lockd_status status;

	if (!session || !text_is_lock_name(name) || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = lockd__session_enter(session);
	if (status != LOCKD_OK)
		return status;
	status = release_status(session, name, token);
	if (status == LOCKD_OK) {
		request = release_new(session, name, token);
		status = request ? lockd__request_run(session, request, timeout_ms) : LOCKD_NO_MEMORY;
	}
	lockd__session_leave(session);
	return status;
}

enum lockd_status lockd_release_async(struct lockd_session *session, const char *name, uint64_t token,
				      lockd_grant_fn *done, void *user, uint64_t *ret_sequence) {
	enum lockd_status status;

	if (!session || !text_is_lock_name(name) || !done)
		return LOCKD_MISUSE;
	status = lockd__client_enter(session->client);
	if (status != LOCKD_OK)
		return status;
	status = release_status(session, name, token);
	if (status == LOCKD_OK)
		status = submit_async(session, release_new(session, name, token), done, user, ret_sequence);
	lockd__client_leave(session->client);
	return status;
}

/* ---- Values ----------------------------------------------------------------------------------------------------- */

static bool may_set_value(const struct lockd_session *session, const char *name, const char *value) {
	return session && text_is_lock_name(name) && text_fits(value, LIMIT_VALUE_BYTES_MAX);
}

static struct lockd__request *set_value_new(struct lockd_session *session, const char *name, uint64_t token,
					    const char *value) {
	struct lockd_session *part = find_holder(session, name, token);
	struct lockd_hold *hold;

	if (!part)
		return NULL;
	hold = lockd__hold_find(part, name, token);
	/* The next use of a cached lock would publish the changed value in place of its own. */
	if (hold)
		hold->in_doubt = true;
	return lockd__request_new_command(
		part, lockd_slot_of(name),
		lockd__command_set_value(name, token, hold ? hold->sequence : 0, value ? value : ""));
}

enum lockd_status lockd_set_value(struct lockd_session *session, const char *name, uint64_t token, const char *value,
				  int timeout_ms) {
	struct lockd__request *request;
	enum lockd_status status;

	if (!may_set_value(session, name, value) || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = lockd__session_enter(session);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK) {
		request = set_value_new(session, name, token, value);
		status = request ? lockd__request_run(session, request, timeout_ms) : LOCKD_NO_MEMORY;
	}
	lockd__session_leave(session);
	return status;
}

enum lockd_status lockd_set_value_async(struct lockd_session *session, const char *name, uint64_t token,
					const char *value, lockd_grant_fn *done, void *user) {
	enum lockd_status status;

	if (!may_set_value(session, name, value) || !done)
		return LOCKD_MISUSE;
	status = lockd__client_enter(session->client);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK)
		status = submit_async(session, set_value_new(session, name, token, value), done, user, NULL);
	lockd__client_leave(session->client);
	return status;
}

/* ---- Outcomes --------------------------------------------------------------------------------------------------- */

static struct lockd__request *find(struct lockd_session *session, uint64_t number) {
	struct lockd__request *request;

	for (struct lockd_session *part = session; part; part = lockd__part_next(session, part))
		TAILQ_FOREACH (request, &part->requests, member)
			if (request->number == number)
				return request;
	return NULL;
}

enum lockd_status lockd_cancel(struct lockd_session *session, uint64_t sequence) {
	struct lockd__request *request;
	enum lockd_status status;

	if (!session)
		return LOCKD_MISUSE;
	status = lockd__client_enter(session->client);
	if (status != LOCKD_OK)
		return status;
	request = find(session, sequence);
	if (sequence == 0 || sequence >= session->next_number || (request && request->kind != LOCKD__ACQUIRE)) {
		status = LOCKD_MISUSE;
	} else if (request) {
		lockd__timeout_start_cancellation(session->client, request);
		lockd__request_cancel(session->client, request);
	}
	lockd__client_leave(session->client);
	return status;
}

static enum lockd_status recall(const struct lockd_session *session, uint64_t number, struct lockd_grant *ret_grant) {
	const struct lockd__outcome *outcome = lockd__session_outcome(session, number);

	if (outcome->number != number)
		return LOCKD_STALE;
	if (ret_grant)
		*ret_grant = outcome->grant;
	return outcome->status;
}

static enum lockd_status resolve(struct lockd_session *session, uint64_t number, int64_t deadline_us,
				 struct lockd_grant *ret_grant) {
	struct lockd_client *client = session->client;
	enum lockd_status status;

	if (number == 0 || number >= session->next_number)
		return LOCKD_MISUSE;
	session->resolving++;
	while (find(session, number) && !lockd__session_is_closed(session) && lockd__clock_us() < deadline_us)
		lockd__driver_wait(client, &session->resolved, deadline_us);
	status = find(session, number) ? LOCKD_DEADLINE : recall(session, number, ret_grant);
	session->resolving--;
	lockd__driver_signal(&client->handle.left);
	return status;
}

enum lockd_status lockd_resolve(struct lockd_session *session, uint64_t sequence, int timeout_ms,
				struct lockd_grant *ret_grant) {
	enum lockd_status status;

	if (!session || timeout_ms < LOCKD_FOREVER)
		return LOCKD_MISUSE;
	status = lockd__session_enter(session);
	if (status != LOCKD_OK)
		return status;
	status = resolve(session, sequence, lockd__clock_deadline_us(lockd__clock_us(), timeout_ms), ret_grant);
	lockd__session_leave(session);
	return status;
}
