/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/multi_lock.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"

#include <stdlib.h>
#include <string.h>

struct lockd__stages {
	struct lockd_hold *first, *last; /* holds acquired so far, or NULL */
	int64_t wait_until_us;           /* LOCKD__NEVER if the wait is unlimited */
	struct lockd_with with;
	size_t n_requested;  /* number of names requested so far */
	const char *names[]; /* the strings are stored after this array */
};

static size_t count_in_slot(const char *const *names, size_t n) {
	size_t i = 1;

	while (i < n && lockd_slot_of(names[i]) == lockd_slot_of(names[0]))
		i++;
	return i;
}

uint32_t lockd__multi_lock_slot(const char *const *names, size_t n) {
	return count_in_slot(names, n) == n ? lockd_slot_of(names[0]) : LOCKD__NO_SLOT;
}

size_t lockd__multi_lock_count(const struct lockd_client *client, const char *const *names, size_t n) {
	return client->n_groups == 1 ? n : count_in_slot(names, n);
}

/* On success, joins the holds of all stages into the request's hold. Otherwise releases them. */
static void end_stages(struct lockd__request *request, enum lockd_status status) {
	struct lockd__stages *stages = request->as.acquire.stages;

	if (status == LOCKD_OK)
		request->as.acquire.hold = lockd__hold_join(stages->first);
	else if (stages->first)
		lockd__hold_give_up(stages->first);
	stages->first = NULL;
}

bool lockd__multi_lock_begin(struct lockd__request *request, const struct lockd_with *with, size_t n_first) {
	size_t bytes = strlen(with->value ? with->value : "") + 1;
	struct lockd__stages *stages;
	char *at;

	for (size_t i = 0; i < with->n_names; i++)
		bytes += strlen(with->names[i]) + 1;
	stages = calloc(1, sizeof *stages + with->n_names * sizeof stages->names[0] + bytes);
	if (!stages)
		return false;
	at = (char *)&stages->names[with->n_names];
	for (size_t i = 0; i < with->n_names; i++)
		stages->names[i] = put_text(&at, with->names[i]);
	stages->with = *with;
	stages->with.names = stages->names;
	stages->with.value = put_text(&at, with->value ? with->value : "");
	stages->wait_until_us = lockd__clock_deadline_us(lockd__clock_us(), with->wait_ms);
	stages->n_requested = n_first;
	request->as.acquire.staged = n_first < with->n_names;
	request->as.acquire.stages = stages;
	request->on_end = end_stages;
	return true;
}

static void add(struct lockd__stages *stages, struct lockd_hold *hold) {
	if (stages->last)
		stages->last->next_stage = hold;
	else
		stages->first = hold;
	stages->last = hold;
}

/* LOCKD_TRY and LOCKD_FOREVER apply to every stage; a timeout is shared between the stages. */
static int wait_left_ms(const struct lockd__stages *stages) {
	int64_t left_us = stages->wait_until_us - lockd__clock_us();

	if (stages->with.wait_ms == LOCKD_TRY || stages->with.wait_ms == LOCKD_FOREVER)
		return stages->with.wait_ms;
	return left_us > 1000 ? (int)(left_us / 1000) : 1;
}

static void request_next_stage(struct lockd__request *request) {
	struct lockd_session *whole = request->session->whole, *part;
	struct lockd__stages *stages = request->as.acquire.stages;
	struct lockd_with with = stages->with;

	with.names += stages->n_requested;
	with.n_names = count_in_slot(with.names, with.n_names - stages->n_requested);
	with.wait_ms = wait_left_ms(stages);
	stages->n_requested += with.n_names;
	request->as.acquire.staged = stages->n_requested < stages->with.n_names;
	part = lockd__part_find(whole, with.names[0]);
	if (part && lockd__hold_prepare_request(request, part, &with))
		lockd__request_move(request, part, with.names[0]);
	else
		lockd__request_finish(whole->client, request, LOCKD_NO_MEMORY, 0, 0);
}

bool lockd__multi_lock_advance(struct lockd__request *request, bool cancelled) {
	struct lockd__stages *stages = request->as.acquire.stages;
	bool revoked;

	if (!stages)
		return false;
	add(stages, request->as.acquire.hold);
	request->as.acquire.hold->request = request;
	request->as.acquire.hold = NULL;
	revoked = lockd__hold_get_recall(stages->first) == LOCKD_TAKEN;
	if (stages->n_requested == stages->with.n_names && !revoked)
		return false;
	if (cancelled || revoked)
		lockd__request_finish(request->session->client, request, LOCKD_CANCELLED, 0, 0);
	else
		request_next_stage(request);
	return true;
}

void lockd__multi_lock_restart(struct lockd__request *request) {
	lockd__hold_free(request->as.acquire.hold);
	request->as.acquire.hold = NULL;
	request->as.acquire.stages->n_requested = 0;
	request_next_stage(request);
}
