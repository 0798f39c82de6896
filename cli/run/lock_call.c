/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/lock_call.h"

#include "cli/run/lease_monitor.h"
#include "common/text/escape.h"

#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>

void lock_call_wake(void *user) {
	(void)eventfd_write(((struct lock_call *)user)->wake_fd, 1); /* fails only if it is readable already */
}

static void on_event(void *user, const struct lockd_run_event *event) {
	struct lock_call *call = user;
	struct lock_progress *progress = &call->progress;

	(void)pthread_mutex_lock(&call->mutex);
	progress->has_lapsed = event->session && lockd_session_remaining_ms(event->session) == 0;
	if (event->kind == LOCKD_RUN_WAITING || event->kind == LOCKD_RUN_GRANTED) {
		(void)snprintf(progress->session_id, sizeof progress->session_id, "%s",
			       lockd_session_id(event->session));
		progress->ttl_ms = (int)lockd_session_ttl_ms(event->session);
		lease_declare_margin(event->session, call->arguments, progress->ttl_ms);
	}
	if (event->kind == LOCKD_RUN_GRANTED) {
		progress->hold = event->hold;
		progress->session = event->session;
	} else if (event->kind == LOCKD_RUN_RETRYING) {
		progress->failure = event->status;
		if (progress->session_id[0])
			(void)snprintf(progress->lost_place, sizeof progress->lost_place, "%s", event->error);
		progress->was_evicted |= event->signal == LOCKD_SIGNAL_REVOKED;
		progress->session_id[0] = '\0';
	} else if (event->kind == LOCKD_RUN_ENDED) {
		call->handle = NULL;
		progress->has_ended = true;
		progress->status = event->status;
		progress->release_status = event->release_status;
	}
	(void)pthread_mutex_unlock(&call->mutex);
	lock_call_wake(call);
}

enum { ESCAPED_LABEL_BYTES = VISIBLE_GROWTH * ARGUMENT_LABEL_BYTES_MAX + 1 };

static const char *label_of(const struct arguments *arguments, char escaped[ESCAPED_LABEL_BYTES]) {
	/* The name alone: arguments may hold secrets, and every client can list labels. */
	if (arguments->label || !arguments->command || strlen(arguments->command[0]) > ARGUMENT_LABEL_BYTES_MAX)
		return arguments->label;
	/* A file name can contain any bytes, but a label must be UTF-8 without control characters. */
	visible_copy(arguments->command[0], escaped);
	return strlen(escaped) <= ARGUMENT_LABEL_BYTES_MAX ? escaped : NULL;
}

void lock_call_start(struct lock_call *call, struct lockd_client *client, unsigned flags, int wait_ms) {
	const struct arguments *arguments = call->arguments;
	const char *name = arguments->operands[0];
	char label[ESCAPED_LABEL_BYTES];
	const struct lockd_run_options options = {
		.size = sizeof options,
		.value = call->value,
		.label = label_of(arguments, label),
		.ttl_ms = arguments_given(arguments, OPTION_TTL) ? (uint32_t)arguments->ttl_ms : 0,
		.more_names = arguments->names + 1,
		.n_more_names = arguments->n_names > 0 ? arguments->n_names - 1 : 0,
		.flags = flags,
		.permits = arguments->permits,
		.of = arguments->permits_of,
		.lock_delay_ms = (uint32_t)arguments->delay_ms,
		.max_hold_ms = (uint32_t)arguments->max_hold_ms,
		.timeout_ms = (uint32_t)arguments->timeout_ms,
		.progress = true,
		.release_timeout_ms = arguments->once_per_ms > 0 ? UINT32_MAX : 0, /* cooldown.c decides */
	};
	enum lockd_status status;

	call->progress = (struct lock_progress){};
	if (wait_ms == LOCKD_FOREVER && arguments->outlasts_outages)
		status = lockd_lead_async(client, name, &options, on_event, call, &call->handle);
	else
		status = lockd_run_async(client, name, wait_ms, &options, on_event, call, &call->handle);
	if (status != LOCKD_OK)
		call->progress = (struct lock_progress){.has_ended = true, .status = status};
}

struct lock_progress lock_call_poll(struct lock_call *call) {
	struct lock_progress progress;

	(void)pthread_mutex_lock(&call->mutex);
	progress = call->progress;
	call->progress.failure = LOCKD_OK;
	call->progress.lost_place[0] = '\0';
	(void)pthread_mutex_unlock(&call->mutex);
	return progress;
}

void lock_call_end(struct lock_call *call, uint32_t cooldown_ms) {
	(void)pthread_mutex_lock(&call->mutex);
	/* A grant may be on its way to on_event(), so both are needed. Without one, the second has no effect. */
	if (call->handle && lockd_run_end(call->handle, LOCKD_END_CANCEL, 0) == LOCKD_OK)
		(void)lockd_run_end(call->handle, LOCKD_END_DONE, cooldown_ms);
	(void)pthread_mutex_unlock(&call->mutex);
}

void lock_call_abandon(struct lock_call *call) {
	(void)pthread_mutex_lock(&call->mutex);
	if (call->handle)
		(void)lockd_run_end(call->handle, LOCKD_END_ABANDON, 0);
	(void)pthread_mutex_unlock(&call->mutex);
}
