/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/handlers/size_check.h"
#include "common/system/clock.h"
#include "gateways/http/protocol/request.h"

#include <inttypes.h>
#include <lockd/groups.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

/* A read lists the holders and waiters, so one for each waiter would have quadratic cost. */
enum {
	READ_MS = 250, /* less than the time after which the packages try another gateway */
	READS_MAX = 16,
	PAUSE_MS = 1000, /* after a read that has found no difference */
	BUCKETS = 1024,
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct request *reads[READS_MAX]; /* under `mutex`: the list of requests that wait for each read */
static _Atomic int64_t pause_ends_ms[BUCKETS];

static uint32_t requested_size(const struct request *request) {
	return (uint32_t)request_number(request, "of", 0);
}

static _Atomic int64_t *pause_end_of(const struct request *request) {
	return &pause_ends_ms[(lockd_slot_of(request_text(request, "name")) + requested_size(request)) % BUCKETS];
}

static void on_view(void *user, enum lockd_status status, const struct lockd_view *view) {
	const uint32_t size = status == LOCKD_OK && !view->shared ? view->of : 0;
	struct request **read = user, *request, *next;

	pthread_mutex_lock(&mutex);
	request = *read;
	*read = NULL;
	pthread_mutex_unlock(&mutex);
	for (; request; request = next) {
		next = request->next_in_size_check;
		if (size != 0 && size != requested_size(request))
			request->conflicting_size = size;
		else
			*pause_end_of(request) = clock_ms() + PAUSE_MS;
		request_wake(request);
		request_unref(request);
	}
}

/* Adds the request to the same user's read of its lock, or else to an unused one. Returns NULL if there is neither. */
static struct request **join_read(struct request *request, const char *name) {
	struct request **read = NULL;

	pthread_mutex_lock(&mutex);
	for (size_t i = 0; i < READS_MAX && !(read && *read); i++)
		if (!reads[i] || (reads[i]->user == request->user && strcmp(request_text(reads[i], "name"), name) == 0))
			read = &reads[i];
	if (read) {
		request->next_in_size_check = *read;
		*read = request_ref(request);
	}
	pthread_mutex_unlock(&mutex);
	return read;
}

void size_check_run(struct request *request, void (*respond)(struct request *request)) {
	const char *name = request_text(request, "name");
	const bool is_due = name && requested_size(request) > 0 && !request->abandoned && !request->web->stopping &&
			    clock_ms() >= *pause_end_of(request);
	struct request **read = is_due ? join_read(request, name) : NULL;

	if (!read) {
		respond(request);
		return;
	}
	if (!request->next_in_size_check &&
	    lockd_look_async(request->user->client, name, READ_MS, on_view, read) != LOCKD_OK)
		on_view(read, LOCKD_UNREACHABLE, NULL);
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
