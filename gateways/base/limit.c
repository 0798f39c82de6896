/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/limit.h"
#include "api/share.h"
#include "common/system/clock.h"
#include "gateways/base/log.h"
#include "gateways/base/prometheus.h"
#include "gateways/base/user_file.h"

#include <inttypes.h>

enum { WARNING_INTERVAL_MS = 10 * 1000, UNCOUNTED_BYTES = 32 << 10 };

struct user limit_no_user = {.name = "(unauthenticated)"};
atomic_uint limits_n_users;

static pthread_mutex_t users_mutex = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, user) users;

void limits_add_user(struct user *user) {
	(void)pthread_mutex_lock(&users_mutex);
	limits_n_users++;
	LIST_INSERT_HEAD(&users, user, in_limits);
	(void)pthread_mutex_unlock(&users_mutex);
}

void limits_remove_user(struct user *user) {
	(void)pthread_mutex_lock(&users_mutex);
	limits_n_users--;
	LIST_REMOVE(user, in_limits);
	(void)pthread_mutex_unlock(&users_mutex);
}

unsigned limit_used_by(const struct limit *limit, const struct user *user) {
	return user->used[limit - gateway_limits];
}

bool limit_admits(const struct limit *limit, const struct user *user, unsigned used, unsigned more) {
	return used + more <= limit->max ||
	       share_admits(limit->max, used + limit->unavailable, limit_used_by(limit, user), more);
}

bool limit_take(struct limit *limit, struct user *user) {
	unsigned used = limit->used;

	while (limit_admits(limit, user, used, 1)) {
		if (atomic_compare_exchange_weak(&limit->used, &used, used + 1)) {
			user->used[limit - gateway_limits]++;
			return true;
		}
	}
	limit_note_reached(limit, user, NULL);
	return false;
}

void limit_add(struct limit *limit, struct user *user) {
	limit->used++;
	user->used[limit - gateway_limits]++;
}

void limit_release(struct limit *limit, struct user *user) {
	limit->used--;
	user->used[limit - gateway_limits]--;
}

void limit_assign(struct limit *limit, struct user **owner, struct user *user) {
	if (user)
		user_ref(user)->used[limit - gateway_limits]++;
	if (*owner) {
		(*owner)->used[limit - gateway_limits]--;
		user_unref(*owner);
	}
	*owner = user;
}

bool limit_buffer(struct limit *limit, struct limit_buffer *buffer, struct user *user, size_t bytes) {
	const unsigned kib = bytes > UNCOUNTED_BYTES ? (unsigned)(bytes >> 10) : 0;

	if (kib > buffer->kib && !limit_admits(limit, user, limit->used, kib - buffer->kib)) {
		limit_note_reached(limit, user, NULL);
		return false;
	}
	if (kib > 0)
		user_ref(user)->used[limit - gateway_limits] += kib;
	if (buffer->kib > 0) {
		buffer->user->used[limit - gateway_limits] -= buffer->kib;
		user_unref(buffer->user);
	}
	limit->used += kib - buffer->kib;
	*buffer = (struct limit_buffer){user, kib};
	return true;
}

static const char *name_of(const struct user *user) {
	return user->name ? user_file_loggable_name(user->name) : "(anonymous)";
}

/* Leaves `text` unchanged for a limit that counts no units. */
static void describe_largest(const struct limit *limit, char *text, size_t size) {
	const struct user *user, *largest = &limit_no_user;

	(void)pthread_mutex_lock(&users_mutex);
	LIST_FOREACH (user, &users, in_limits)
		if (limit_used_by(limit, user) > limit_used_by(limit, largest))
			largest = user;
	if (limit_used_by(limit, largest) > 0)
		(void)snprintf(text, size, "; largest user: %s with %u", name_of(largest),
			       limit_used_by(limit, largest));
	(void)pthread_mutex_unlock(&users_mutex);
}

void limit_note_reached(struct limit *limit, const struct user *user, const char *lock) {
	const int64_t now_ms = clock_ms();
	int64_t due_ms = limit->next_warning_ms;
	char max[32] = "", largest[320] = "";

	limit->n_reached++;
	if (now_ms < due_ms ||
	    !atomic_compare_exchange_strong(&limit->next_warning_ms, &due_ms, now_ms + WARNING_INTERVAL_MS))
		return;
	if (limit->max)
		(void)snprintf(max, sizeof max, " (%u)", limit->max);
	describe_largest(limit, largest, sizeof largest);
	gateway_log(LOG_LEVEL_WARNING, "reached the limit on %s%s%s%s: %s; affected user: %s%s", limit->name, max,
		    lock ? " for " : "", lock ? lock : "", limit->effect, name_of(user), largest);
}

void limits_write_metrics(FILE *out) {
	const struct limit *limit;

	prometheus_begin(out, "lockd_gateway_limit_max", "gauge", "Capacity of each limited resource.");
	for (limit = gateway_limits; limit->name; limit++)
		if (limit->max)
			(void)fprintf(out, "lockd_gateway_limit_max{limit=\"%s\"} %u\n", limit->name, limit->max);
	prometheus_begin(out, "lockd_gateway_limit_used", "gauge", "Current use of each limited resource.");
	for (limit = gateway_limits; limit->name; limit++)
		if (limit->max)
			(void)fprintf(out, "lockd_gateway_limit_used{limit=\"%s\"} %u\n", limit->name, limit->used);
	prometheus_begin(out, "lockd_gateway_limit_reached_total", "counter",
			 "Requests and connections that were refused or ended because of each limit.");
	for (limit = gateway_limits; limit->name; limit++)
		(void)fprintf(out, "lockd_gateway_limit_reached_total{limit=\"%s\"} %" PRIu64 "\n", limit->name,
			      limit->n_reached);
}
