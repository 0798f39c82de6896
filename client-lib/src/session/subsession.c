/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/subsession.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <stdlib.h>

struct lockd_session *lockd__part_next(struct lockd_session *whole, struct lockd_session *part) {
	if (!part)
		return whole;
	return part == whole ? TAILQ_FIRST(&whole->parts) : TAILQ_NEXT(part, part);
}

/* Frees expired sub-sessions that have no callbacks, requests or holds left. */
static void free_expired(struct lockd_session *whole) {
	struct lockd_session *part, *next;

	if (whole->resolving > 0) /* a thread in lockd_resolve() may be reading them */
		return;
	TAILQ_FOREACH_SAFE (part, &whole->parts, part, next)
		if (part->state == LOCKD_EXPIRED && part->callbacks == 0 && TAILQ_EMPTY(&part->requests) &&
		    TAILQ_EMPTY(&part->holds))
			lockd__session_free(part);
}

struct lockd_session *lockd__subsession_new(struct lockd_session *whole, uint32_t group) {
	const struct lockd_session_options options = {.ttl_ms = whole->ttl_ms, .label = whole->label};
	struct lockd_session *part = lockd__session_new(whole->client, &options);

	if (!part)
		return NULL;
	part->whole = whole;
	part->group = group;
	TAILQ_INSERT_TAIL(&whole->parts, part, part);
	part->farewell = calloc(1, sizeof *part->farewell);
	if (part->farewell)
		return part;
	lockd__session_free(part);
	return NULL;
}

static void end_entrust(struct lockd__request *request, enum lockd_status status) {
	struct lockd_session *part = request->session;

	if (part->entrusting != request)
		return;
	part->entrusting = NULL;
	if (status != LOCKD_CLOSED && status != LOCKD_SESSION_EXPIRED)
		lockd__requests_resume(part);
}

bool lockd__subsession_entrust(struct lockd_session *part) {
	struct lockd__request *entrust = lockd__request_new(part->client, part, LOCKD__COMMAND, NULL, NULL);

	if (!entrust)
		return false;
	entrust->command = lockd__command_entrust_copy(&part->whole->entrust);
	if (!entrust->command.body) {
		lockd__request_free(entrust);
		return false;
	}
	entrust->on_end = end_entrust;
	part->entrusting = entrust;
	lockd__request_submit(part->client, entrust);
	return true;
}

void lockd__subsession_open(struct lockd_session *part, struct lockd__request *open) {
	lockd__request_submit(part->client, open);
	if (part->whole->entrust.body)
		(void)lockd__subsession_entrust(part);
}

/* Creates a sub-session and submits its OPEN. `command`, if not empty, replaces the request body. `waiter` may be
 * NULL. */
static struct lockd_session *create_and_open(struct lockd_session *whole, uint32_t group, struct lockd__command command,
					     struct lockd__waiter *waiter, struct lockd__request **ret_open) {
	struct lockd_session *part = lockd__subsession_new(whole, group);
	enum lockd__request_kind kind = command.body ? LOCKD__INHERIT : LOCKD__OPEN;
	struct lockd__request *request = part ? lockd__request_new(whole->client, part, kind, NULL, NULL) : NULL;

	if (!request) {
		free(command.body);
		if (part)
			lockd__session_free(part);
		return NULL;
	}
	request->command = command;
	request->waiter = waiter;
	if (!waiter)
		request->as.open.give_up_us = lockd__clock_us() + (int64_t)whole->ttl_ms * 1000;
	*ret_open = request;
	lockd__subsession_open(part, request);
	return part;
}

enum lockd_status lockd__subsession_inherit(struct lockd_session *whole, uint32_t group, struct lockd__command command,
					    int64_t deadline_us) {
	struct lockd__request *request;
	struct lockd__waiter waiter = {0};
	enum lockd_status status = LOCKD_NO_MEMORY;

	if (command.body && create_and_open(whole, group, command, &waiter, &request))
		status = lockd__waiter_wait(whole->client, &waiter, request, deadline_us);
	if (status != LOCKD_OK && whole->state != LOCKD_EXPIRED)
		free_expired(whole);
	return status;
}

/* The slot's migrated session takes precedence, because it owns the slot's cached locks. */
struct lockd_session *lockd__part_find(struct lockd_session *whole, const char *name) {
	struct lockd_session *part, *found = NULL;
	struct lockd__request *request;
	uint32_t slot, group;

	if (whole->client->n_groups == 1)
		return whole;
	slot = lockd_slot_of(name);
	group = lockd__group_of_slot(whole->client, slot)->number;
	TAILQ_FOREACH (part, &whole->parts, part) {
		if (part->group != group || (part->state == LOCKD_EXPIRED && whole->state != LOCKD_EXPIRED))
			continue;
		if (part->slot == slot)
			return part;
		if (part->slot == LOCKD__NO_SLOT)
			found = part;
	}
	if (group == LOCKD__GROUP_MEMBERS)
		return whole;
	if (found || whole->state == LOCKD_EXPIRED)
		return found;
	free_expired(whole);
	return create_and_open(whole, group, (struct lockd__command){0}, NULL, &request);
}

struct lockd_session *lockd__part_holding(struct lockd_session *whole, const char *name, uint64_t token) {
	uint32_t slot = lockd_slot_of(name);

	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		if (lockd__grants_find(&part->grants, slot, token))
			return part;
	for (struct lockd_session *part = whole; part; part = lockd__part_next(whole, part))
		if (lockd__hold_find(part, name, token))
			return part;
	return NULL;
}

static bool is_due_to_give_up(const struct lockd__request *request, int64_t now_us) {
	return lockd__request_type(request)->opens && request->as.open.give_up_us != 0 &&
	       request->as.open.give_up_us <= now_us;
}

void lockd__parts_give_up(struct lockd__group *group, int64_t now_us) {
	struct lockd__request *request, *next;

	/* The request may still be on a silent connection. */
	if (group->leader.suspended)
		RB_FOREACH_SAFE (request, lockd__sent, &group->client->sent, next)
			if (request->home == group && is_due_to_give_up(request, now_us))
				lockd__request_send_again(group->client, request, 0);
	request = RB_MIN(lockd__waiting, &group->waiting);
	while (request) {
		struct lockd__request position;

		if (!is_due_to_give_up(request, now_us)) {
			request = RB_NEXT(lockd__waiting, &group->waiting, request);
			continue;
		}
		/* The sub-session's other requests end too, possibly including the next one in the tree. */
		position = (struct lockd__request){.retry_us = request->retry_us, .order = request->order};
		lockd__request_finish(group->client, request, LOCKD_UNREACHABLE, 0, 0);
		request = RB_NFIND(lockd__waiting, &group->waiting, &position);
	}
}

void lockd__part_refused(struct lockd_session *part, enum lockd_status status) {
	/* Rules and limits refuse the lookup of a migrated session only if it would create a new one. */
	const bool holds_nothing = part->slot == LOCKD__NO_SLOT || status == LOCKD_DENIED || status == LOCKD_LIMIT;
	struct lockd__request *request;

	/* In these states, the code that closes or expires the session ends its requests. */
	if (part->client->handle.closing || part->closing || part->state == LOCKD_EXPIRED)
		return;
	/* A migrated session whose locks or waiters did not survive in the new group. */
	if (part->granted || status == LOCKD_SESSION_EXPIRED) {
		lockd__session_expire(part);
		return;
	}
	part->state = LOCKD_EXPIRED;
	part->ended = true;
	part->whole->left_to_expire |= !holds_nothing;
	while ((request = TAILQ_FIRST(&part->requests))) {
		bool is_stale = holds_nothing && request->kind != LOCKD__ACQUIRE;

		lockd__request_finish(part->client, request, is_stale ? LOCKD_NOT_HOLDER : status, 0, 0);
	}
}
