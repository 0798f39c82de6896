/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/waiters.h"
#include "api/share.h"
#include "gateways/http/base/usage.h"

#include <pthread.h>
#include <sys/param.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static json_t *counts; /* by lock name; a lock without waiters has no member */

/* Returns NULL after the request's last name. */
static const char *name_at(const struct request *request, size_t i) {
	const json_t *names = json_object_get(request->arguments, "names");

	if (names)
		return json_string_value(json_array_get(names, i));
	return i == 0 ? request_text(request, "name") : NULL;
}

static json_int_t count_of(const char *name) {
	return json_integer_value(json_object_get(counts, name));
}

/* Undoes the counting of the first `n` names, and frees the request's place. */
static void remove_locked(const struct request *request, size_t n) {
	const char *name;

	for (size_t i = 0; i < n && (name = name_at(request, i)); i++) {
		const json_int_t count = count_of(name);

		if (count > 1)
			(void)json_integer_set(json_object_get(counts, name), count - 1);
		else
			(void)json_object_del(counts, name);
	}
	limit_release(&gateway_limits[USAGE_WAITERS], request->user);
	limit_release(&gateway_limits[USAGE_WAITERS_PER_LOCK], request->user);
}

static bool add_locked(struct request *request) {
	struct limit *limit = &gateway_limits[USAGE_WAITERS];
	const json_int_t places = (json_int_t)limit->max - limit->used;
	const size_t own = limit_used_by(limit, request->user), lock_max = (2 * limit->max + 2) / 3;
	const char *name;

	if (!limit_take(limit, request->user)) {
		request_fail_with(request, LOCKD_BUSY, NULL,
				  "lockd-web is overloaded: too many requests are waiting for locks; retry later");
		return false;
	}
	limit_add(&gateway_limits[USAGE_WAITERS_PER_LOCK], request->user);
	for (size_t i = 0; (name = name_at(request, i)); i++) {
		const json_int_t count = count_of(name);

		if (count > 0 && count >= 2 * places && !share_admits(lock_max, MAX((size_t)count, lock_max), own, 1)) {
			limit_note_reached(&gateway_limits[USAGE_WAITERS_PER_LOCK], request->user, name);
			request_fail_with(request, LOCKD_BUSY, NULL,
					  "too many requests are waiting for the lock %s; retry later", name);
		} else if (json_object_set_new(counts, name, json_integer(count + 1)) < 0) {
			request_fail(request, LOCKD_NO_MEMORY, NULL);
		} else {
			continue;
		}
		remove_locked(request, i);
		return false;
	}
	return true;
}

bool waiters_add(struct request *request) {
	bool added;

	(void)pthread_mutex_lock(&mutex);
	if (!counts)
		counts = json_object(); /* if this fails, add_locked() reports it */
	added = add_locked(request);
	(void)pthread_mutex_unlock(&mutex);
	return added;
}

void waiters_remove(const struct request *request) {
	(void)pthread_mutex_lock(&mutex);
	remove_locked(request, SIZE_MAX);
	(void)pthread_mutex_unlock(&mutex);
}
