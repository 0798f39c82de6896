/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/size_check.h"
#include "cli/base/clock.h"
#include "gateways/http/protocol/request.h"
#include "gateways/http/protocol/user_auth.h"

#include <inttypes.h>
#include <lockd/groups.h>
#include <stdio.h>

/* A read lists the holders and waiters, so one for each waiter would have quadratic cost. */
enum {
	READ_MS = 250, /* less than the time after which the packages try another gateway */
	READS_MAX = 16,
	PAUSE_MS = 1000, /* after a read that has found no difference */
	BUCKETS = 1024,
};

static atomic_uint n_reads;
static _Atomic int64_t pause_ends_ms[BUCKETS];

static uint32_t requested_size(const struct request *request) {
	return (uint32_t)request_number(request, "of", 0);
}

static _Atomic int64_t *pause_end_of(const struct request *request) {
	return &pause_ends_ms[(lockd_slot_of(request_text(request, "name")) + requested_size(request)) % BUCKETS];
}

static void on_view(void *user, enum lockd_status status, const struct lockd_view *view) {
	struct request *request = user;

	if (status == LOCKD_OK && !view->shared && view->of > 0 && view->of != requested_size(request))
		request->conflicting_size = view->of;
	else
		*pause_end_of(request) = clock_ms() + PAUSE_MS;
	n_reads--;
	request_wake(request);
	request_unref(request);
}

void size_check_run(struct request *request, void (*respond)(struct request *request)) {
	const char *name = request_text(request, "name");

	if (!name || requested_size(request) == 0 || request->abandoned || request->web->stopping ||
	    n_reads >= READS_MAX || clock_ms() < *pause_end_of(request)) {
		respond(request);
		return;
	}
	n_reads++;
	if (lockd_look_async(request->user->client, name, READ_MS, on_view, request_ref(request)) != LOCKD_OK)
		on_view(request, LOCKD_UNREACHABLE, NULL);
	request_suspend(request, READ_MS, respond);
}

const char *size_check_conflict(const struct request *request, char ret[SIZE_CONFLICT_BYTES]) {
	const uint32_t size = request->conflicting_size;

	if (size == 0)
		return NULL;
	(void)snprintf(ret, SIZE_CONFLICT_BYTES,
		       "the semaphore %s has size %" PRIu32 ", not %" PRIu32
		       ", until all permits are released; all clients must use the same size",
		       request_text(request, "name"), size, requested_size(request));
	return ret;
}
