/* SPDX-License-Identifier: Apache-2.0 */
/* lockd_acquire_with(): validates the options, and takes the hold from the cache or requests it from the cluster. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/sized_struct.h"
#include "client-lib/src/client.h"
#include "client-lib/src/session/hold.h"
#include "client-lib/src/session/lock.h"
#include "client-lib/src/session/lock_cache.h"
#include "client-lib/src/session/multi_lock.h"
#include "client-lib/src/session/recall_subscription.h"

#include "api/permits.h"
#include "api/text.h"

#include <stdlib.h>
#include <string.h>

static int compare_texts(const void *a, const void *b) {
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

bool lockd__hold_read_with(const struct lockd_with *given, struct lockd_with *ret, const char *names[LIMIT_NAMES_MAX]) {
	size_t bytes = 0;

	if (!LOCKD__IS_SUPPORTED(given, offsetof(struct lockd_with, user) + sizeof given->user) || !given->names ||
	    given->n_names == 0 || given->n_names > LIMIT_NAMES_MAX)
		return false;
	*ret = (struct lockd_with){0};
	memcpy(ret, given, given->size < sizeof *ret ? given->size : sizeof *ret);
	for (size_t i = 0; i < ret->n_names; i++) {
		if (!text_is_lock_name(ret->names[i]))
			return false;
		names[i] = ret->names[i];
		bytes += strlen(names[i]);
	}
	qsort(names, ret->n_names, sizeof names[0], compare_texts);
	for (size_t i = 1; i < ret->n_names; i++)
		if (strcmp(names[i - 1], names[i]) == 0)
			return false;
	ret->names = names;
	if (ret->flags &
	    ~(unsigned)(LOCKD_SHARED | LOCKD_CACHE | LOCKD_UNLESS_COOLDOWN | LOCKD_UNLESS_DEADLOCK | LOCKD_KEEP_PLACE))
		return false;
	if (ret->flags & LOCKD_CACHE && (ret->n_names > 1 || ret->flags & LOCKD_SHARED || ret->of > 1))
		return false;
	if (ret->flags & LOCKD_SHARED && permits_limit_holders(ret->permits, ret->of))
		return false;
	return bytes <= LIMIT_NAMES_BYTES_MAX && text_fits(ret->value, LIMIT_VALUE_BYTES_MAX) &&
	       ret->wait_ms >= LOCKD_FOREVER && ret->permits <= ret->of && (ret->permits > 0 || ret->of == 0);
}

bool lockd__hold_prepare_request(struct lockd__request *request, struct lockd_session *part,
				 const struct lockd_with *with) {
	struct lockd_hold *hold = lockd__hold_new(part, with->names, with->n_names, with->value ? with->value : "");

	free(request->command.body);
	request->command = lockd__command_take(with, with->names);
	request->as.acquire.hold = hold;
	if (!request->command.body || !hold)
		return false;
	request->wait_ms = with->wait_ms == LOCKD_FOREVER ? UINT32_MAX : (uint32_t)with->wait_ms;
	request->as.acquire.resume_until_us = with->flags & LOCKD_KEEP_PLACE ? LOCKD__NEVER : 0;
	request->slot = request->as.acquire.spare->slot = hold->slot;
	hold->keep = (with->flags & LOCKD_CACHE) != 0;
	hold->shared = (with->flags & LOCKD_SHARED) || with->of == UINT32_MAX;
	hold->on_recall = with->on_recall;
	hold->user = with->user;
	lockd__recall_subscribe(part);
	return true;
}

/* `part` is the sub-session for the first name. */
static struct lockd__request *acquire_new(struct lockd_session *part, const struct lockd_with *with) {
	bool wide = lockd__multi_lock_slot(with->names, with->n_names) == LOCKD__NO_SLOT;
	struct lockd__request *request = lockd__request_new_numbered(part, LOCKD__ACQUIRE, with->names[0], NULL);
	struct lockd_with stage = *with;

	stage.n_names = lockd__multi_lock_count(part->client, with->names, with->n_names);
	if (!request)
		return NULL;
	if ((wide && !lockd__multi_lock_begin(request, with, stage.n_names)) ||
	    !lockd__hold_prepare_request(request, part, &stage)) {
		lockd__request_free(request);
		return NULL;
	}
	return request;
}

enum lockd_status lockd__hold_new_request(struct lockd_session *whole, const struct lockd_with *with,
					  struct lockd__request **ret) {
	enum lockd_status status = lockd__session_status(whole);
	struct lockd_session *part;

	if (status != LOCKD_OK)
		return status;
	part = lockd__part_find(whole, with->names[0]);
	*ret = part ? acquire_new(part, with) : NULL;
	return *ret ? LOCKD_OK : LOCKD_NO_MEMORY;
}

enum lockd_status lockd_acquire_with(struct lockd_session *session, const struct lockd_with *with, int timeout_ms,
				     struct lockd_hold **ret) {
	const char *names[LIMIT_NAMES_MAX];
	struct lockd_session *part = NULL;
	struct lockd__request *request;
	struct lockd_with asked;
	enum lockd_status status;
	struct lockd_hold *hold;

	if (!session || !lockd__hold_read_with(with, &asked, names) || timeout_ms < LOCKD_FOREVER || !ret)
		return LOCKD_MISUSE;
	status = lockd__session_enter(session);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK && !(part = lockd__part_find(session, names[0])))
		status = LOCKD_NO_MEMORY;
	if (status == LOCKD_OK)
		status = lockd__cache_await_tokens(part, &asked, &timeout_ms);
	/* The slot may have moved during the wait. */
	if (status == LOCKD_OK && !(part = lockd__part_find(session, names[0])))
		status = LOCKD_NO_MEMORY;
	hold = status == LOCKD_OK ? lockd__cache_take(part, &asked) : NULL;
	if (hold) {
		lockd__hold_deliver(hold);
	} else if (status == LOCKD_OK) {
		request = acquire_new(part, &asked);
		status = request ? lockd__acquire_run(part, names[0], request, timeout_ms, NULL, &hold)
				 : LOCKD_NO_MEMORY;
	}
	if (status == LOCKD_OK)
		*ret = hold;
	lockd__session_leave(session);
	return status;
}

/* Completes a request that has not been submitted. */
static void finish_from_cache(struct lockd__request *request, struct lockd_hold *cached) {
	lockd__hold_free(request->as.acquire.hold);
	request->as.acquire.hold = cached;
	request->state = LOCKD__FINISHED;
	request->grant = (struct lockd_grant){cached->locks[0].token, cached->revision, request->number};
	lockd__session_note(request->session, request);
	lockd__request_call_back(cached->client, request);
}

enum lockd_status lockd_acquire_with_async(struct lockd_session *session, const struct lockd_with *with,
					   lockd_hold_fn *done, void *user, uint64_t *ret_sequence) {
	const char *names[LIMIT_NAMES_MAX];
	struct lockd__request *request = NULL;
	struct lockd_session *part = NULL;
	struct lockd_hold *cached = NULL;
	struct lockd_with asked;
	enum lockd_status status;

	if (!session || !lockd__hold_read_with(with, &asked, names) || !done)
		return LOCKD_MISUSE;
	status = lockd__client_enter(session->client);
	if (status != LOCKD_OK)
		return status;
	status = lockd__session_status(session);
	if (status == LOCKD_OK && !(part = lockd__part_find(session, names[0])))
		status = LOCKD_NO_MEMORY;
	if (status == LOCKD_OK) {
		cached = lockd__cache_take(part, &asked);
		request = acquire_new(part, &asked);
		status = request ? LOCKD_OK : LOCKD_NO_MEMORY;
	}
	if (cached && !request)
		lockd__hold_release_in_background(cached);
	if (request) {
		request->hold_done = done;
		request->user = user;
		if (ret_sequence)
			*ret_sequence = request->number;
		if (cached) {
			finish_from_cache(request, cached);
		} else {
			lockd__timeout_start(session->client, request);
			lockd__request_submit(session->client, request);
		}
	}
	lockd__client_leave(session->client);
	return status;
}
