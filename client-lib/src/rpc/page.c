/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/page.h"

#include "api/slot.h"
#include "client-lib/src/base/decode.h"
#include "client-lib/src/client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void lockd__page_deinit(struct lockd__page *page) {
	free(page->waiter.body);
	arena_deinit(&page->arena);
}

enum lockd_status lockd__page_decode(struct lockd__page *page) {
	struct lockd__waiter *waiter = &page->waiter;
	const void *reply;

	arena_init(&page->arena);
	if (waiter->status != LOCKD_OK || !waiter->body)
		return waiter->status;
	/* It was decoded once when it came; only memory can be missing. */
	if (lockd__decode(&page->arena, &client__reply__descriptor, waiter->body, waiter->body_bytes, &reply) < 0)
		return LOCKD_NO_MEMORY;
	page->reply = reply;
	return LOCKD_OK;
}

enum lockd_status lockd__page_fetch(struct lockd_client *client, struct lockd__request *request, int64_t deadline_us,
				    struct lockd__page *page) {
	*page = (struct lockd__page){0};
	request->waiter = &page->waiter;
	lockd__request_submit(client, request);
	(void)lockd__waiter_wait(client, &page->waiter, request, deadline_us);
	return lockd__page_decode(page);
}

enum lockd_status lockd__page_query(struct lockd_client *client, const char *name, struct lockd__command command,
				    int64_t deadline_us, struct lockd__page *page) {
	struct lockd__request *request = command.body ? lockd__request_new(client, NULL, LOCKD__QUERY, name, NULL) : NULL;

	if (!request) {
		*page = (struct lockd__page){0};
		free(command.body);
		return LOCKD_NO_MEMORY;
	}
	request->command = command;
	return lockd__page_fetch(client, request, deadline_us, page);
}

/* ---- Whom to ask ------------------------------------------------------------------------------------------------ */

bool lockd__page_is_read(const struct lockd_read *read) {
	return !read || ((unsigned)read->level <= LOCKD_READ_STALE &&
			 (read->at_least == 0 || read->level == LOCKD_READ_SESSION));
}

enum lockd_status lockd__page_aim(struct lockd_client *client, struct lockd__request *request,
				  const struct lockd_read *read, const struct lockd_answer *before,
				  int64_t deadline_us) {
	if (!read)
		return LOCKD_OK;
	if (read->at_least > 0 && client->n_groups > 1 && lockd__request_type(request)->spans_group) {
		(void)snprintf(client->error, sizeof client->error,
			       "a listing of several Raft groups cannot require a minimum revision, because each "
			       "group has its own revisions; use a linearizable read");
		return LOCKD_INVALID;
	}
	request->as.read.level = read->level;
	request->as.read.at_least = read->at_least;
	request->anywhere = read->node == 0 && read->level != LOCKD_READ_LINEARIZABLE;
	request->rather = before->node;
	if (read->node)
		(void)lockd__request_pin(client, request, read->node, deadline_us);
	if (client->handle.closing)
		return LOCKD_CLOSED;
	return read->node && !request->pinned ? LOCKD_UNREACHABLE : LOCKD_OK;
}

void lockd__page_note(struct lockd_answer *answer, const Client__Reply *reply) {
	int64_t age_ms = 0;

	if (reply->read_level != CLIENT__READ_LEVEL__LINEARIZABLE)
		age_ms = reply->age_ms == UINT32_MAX ? -1 : (int64_t)reply->age_ms;
	if (answer->age_ms < 0 || (age_ms >= 0 && answer->age_ms > age_ms))
		age_ms = answer->age_ms;
	*answer = (struct lockd_answer){
		.level = (enum lockd_read_level)reply->read_level,
		.node = reply->node_id,
		.revision = reply->revision,
		.age_ms = age_ms,
	};
}

/* ---- Page by page ----------------------------------------------------------------------------------------------- */

/* Takes `after`: the last name of the page before, or NULL. */
static enum lockd_status ask_locks(struct lockd_client *client, const struct lockd__page_locks *asked, uint32_t group,
				   char *after, struct lockd__request **ret) {
	struct lockd__request *request = lockd__request_new(client, NULL, asked->kind, asked->name, NULL);
	enum lockd_status status;

	if (!request) {
		free(after);
		return LOCKD_NO_MEMORY;
	}
	request->group = group;
	request->as.read.resting = asked->resting;
	request->as.read.waits = asked->waits;
	request->as.read.after = after;
	if (asked->range)
		request->as.read.limit = asked->range->limit / (uint32_t)client->n_groups + 1;
	status = lockd__page_aim(client, request, asked->read, asked->answer, asked->deadline_us);
	if (status == LOCKD_OK)
		*ret = request;
	else
		lockd__request_free(request);
	return status;
}

/* The last row of the page stays where it is. */
static enum lockd_status add_unlisted(const struct lockd__page_locks *asked, const Client__Reply *page, const bool *listed) {
	Client__Reply reply = *page;

	reply.n_locks = 0;
	for (size_t i = 0; i < page->n_locks; i++)
		if (page->locks[i]->name.len == 0 || !listed[slot_of_name(page->locks[i]->name.data, page->locks[i]->name.len)])
			reply.locks[reply.n_locks++] = page->locks[i];
	return asked->add(asked->list, &reply);
}

/* Frees `last`, the name at which the page of a group was cut off. */
static enum lockd_status end_range(struct lockd__page_range *range, char *last) {
	bool valid = strlen(last) < sizeof range->last && strcmp(last, range->after) > 0;

	if (valid && (!range->last[0] || strcmp(last, range->last) < 0))
		memcpy(range->last, last, strlen(last) + 1);
	free(last);
	return valid ? LOCKD_OK : LOCKD_PROTOCOL;
}

static enum lockd_status fetch_group(struct lockd_client *client, const struct lockd__page_locks *asked, uint32_t group, const bool *listed) {
	struct lockd__request *request;
	char *after = NULL;
	struct lockd__page page;
	enum lockd_status status;

	if (asked->range && !(after = strdup(asked->range->after)))
		return LOCKD_NO_MEMORY;
	do {
		status = ask_locks(client, asked, group, after, &request);
		if (status != LOCKD_OK)
			return status;
		after = NULL;
		status = lockd__page_fetch(client, request, asked->deadline_us, &page);
		if (status == LOCKD_OK)
			status = add_unlisted(asked, page.reply, listed);
		if (status == LOCKD_OK && page.reply->more && page.reply->n_locks > 0) {
			const ProtobufCBinaryData *last = &page.reply->locks[page.reply->n_locks - 1]->name;

			if (last->len ==
			    0) /* no lock has this name, and behind it the list would begin anew, for ever */
				status = LOCKD_PROTOCOL;
			else if (!(after = strndup((const char *)last->data, last->len)))
				status = LOCKD_NO_MEMORY;
		}
		lockd__page_deinit(&page);
	} while (after && !asked->range);
	return after ? end_range(asked->range, after) : status;
}

struct lock_scan {
	const struct lockd__page_locks *asked;
	bool listed[LIMIT_SLOTS];
};

static uint64_t unlisted_groups(struct lockd_client *client, void *user) {
	const struct lock_scan *locks = user;
	uint64_t groups = 0;

	for (uint32_t slot = 0; slot < LIMIT_SLOTS; slot++)
		if (!locks->listed[slot])
			groups |= UINT64_C(1) << (lockd__group_of_slot(client, slot)->number - 1);
	return locks->asked->range ? groups & ~locks->asked->range->skipped : groups;
}

/* A slot is listed once it has stayed in a group while all pages of that were read. */
static enum lockd_status list_group(struct lockd_client *client, uint32_t group, void *user) {
	struct lock_scan *locks = user;
	uint32_t stays[LIMIT_SLOTS];
	enum lockd_status status;

	memcpy(stays, client->map.stays, sizeof stays);
	status = fetch_group(client, locks->asked, group, locks->listed);
	for (uint32_t slot = 0; status == LOCKD_OK && slot < LIMIT_SLOTS; slot++)
		if (lockd__group_of_slot(client, slot)->number == group && client->map.stays[slot] == stays[slot])
			locks->listed[slot] = true;
	return status;
}

enum lockd_status lockd__page_fetch_locks(struct lockd_client *client, const struct lockd__page_locks *asked) {
	struct lock_scan locks = {.asked = asked};
	const struct lockd__scan scan = {
		.kind = LOCKD__LIST, .prefix = asked->name, .read = asked->read, .partial = asked->partial,
		.remaining = unlisted_groups, .fetch = list_group, .user = &locks};
	enum lockd_status status;

	if (asked->kind != LOCKD__LIST)
		return fetch_group(client, asked, LOCKD__GROUP_MEMBERS, locks.listed);
	status = lockd__scan_run(client, &scan, asked->deadline_us);
	if (client->n_groups > 1)
		asked->answer->revision = 0;
	return status;
}

size_t lockd__page_sort(void *rows, size_t n, size_t row_bytes, int (*compare)(const void *, const void *)) {
	uint8_t *bytes = rows;
	size_t left = 0;

	qsort(rows, n, row_bytes, compare);
	for (size_t i = 0; i < n; i++)
		if (left == 0 || compare(bytes + (left - 1) * row_bytes, bytes + i * row_bytes) != 0)
			memmove(bytes + left++ * row_bytes, bytes + i * row_bytes, row_bytes);
	return left;
}
