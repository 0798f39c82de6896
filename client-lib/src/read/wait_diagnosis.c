/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/read/wait_diagnosis.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
	READ_US = 250 * 1000,   /* for all names */
	PAUSE_US = 1000 * 1000, /* between checks that find no difference; a read lists all holders and waiters */
};

static const char *find_common_name(const struct lockd_with *a, const struct lockd_with *b) {
	for (size_t i = 0; i < a->n_names; i++)
		for (size_t k = 0; k < b->n_names; k++)
			if (strcmp(a->names[i], b->names[k]) == 0)
				return a->names[i];
	return NULL;
}

const char *lockd__nesting_enter(struct lockd_client *client, struct lockd__shared_call *call,
				 const struct lockd_with *request) {
	struct lockd__wait_diagnosis *diagnosis = &client->wait_diagnosis;
	const struct lockd__shared_call *outer;

	if (diagnosis->has_warned || (!(request->flags & LOCKD_SHARED) && request->of == 0))
		return NULL;
	call->thread = lockd__driver_thread();
	LIST_FOREACH (outer, &diagnosis->shared_calls, link) {
		const char *name = outer->thread == call->thread ? find_common_name(request, outer->request) : NULL;

		if (name && request->wait_ms != LOCKD_TRY) {
			diagnosis->has_warned = true;
			return name;
		}
	}
	call->request = request;
	LIST_INSERT_HEAD(&diagnosis->shared_calls, call, link);
	return NULL;
}

void lockd__nesting_leave(struct lockd__shared_call *call) {
	if (call->request)
		LIST_REMOVE(call, link);
}

/* Returns 0 if the lock is not a semaphore or cannot be read. */
static uint32_t read_size(struct lockd_client *client, const char *name, int64_t deadline_us) {
	const int64_t left_ms = (deadline_us - lockd__clock_us()) / 1000;
	struct lockd_views *views;
	uint32_t size;

	if (left_ms <= 0 || lockd_look(client, name, NULL, (int)left_ms, &views) != LOCKD_OK)
		return 0;
	size = views->n > 0 && !views->views[0]->shared ? views->views[0]->of : 0;
	lockd_views_free(views);
	return size;
}

void lockd__semaphore_explain(struct lockd_client *client, const struct lockd_with *request) {
	struct lockd__wait_diagnosis *diagnosis = &client->wait_diagnosis;
	const int64_t now_us = lockd__clock_us();
	const char *name = NULL;
	uint32_t size = 0;

	if (request->of == 0 || now_us < diagnosis->next_size_check_us)
		return;
	for (size_t i = 0; i < request->n_names && !name; i++) {
		size = read_size(client, request->names[i], now_us + READ_US);
		if (size != 0 && size != request->of)
			name = request->names[i];
	}
	if (lockd__client_enter(client) != LOCKD_OK)
		return;
	if (name) {
		client->error_order = diagnosis->error_order = client->next_order;
		(void)snprintf(client->error, sizeof client->error,
			       "the semaphore %s has size %" PRIu32 ", not %" PRIu32
			       ", until all permits are released; all clients must use the same size",
			       name, size, request->of);
	} else {
		diagnosis->next_size_check_us = now_us + PAUSE_US;
		if (diagnosis->error_order != 0 && diagnosis->error_order == client->error_order)
			client->error[0] = '\0';
	}
	lockd__client_leave(client);
}
