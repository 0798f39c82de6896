/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/rpc/timeout.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <sys/param.h>

enum {
	REPLY_US = 1000 * 1000,  /* for the reply after the end of a wait, or to a cancellation */
	OUTAGE_US = 3000 * 1000, /* enough to connect and to outlast an election */
};

static int compare(const struct lockd__request *a, const struct lockd__request *b) {
	if (a->timeout.due_us != b->timeout.due_us)
		return a->timeout.due_us < b->timeout.due_us ? -1 : 1;
	return (a->order > b->order) - (a->order < b->order);
}

RB_GENERATE_INTERNAL(lockd__timed, lockd__request, timeout.node, compare, [[maybe_unused]] static)

void lockd__timeout_set(struct lockd_client *client, struct lockd__request *request, int64_t due_us) {
	if (request->timeout.due_us != LOCKD__NEVER)
		RB_REMOVE(lockd__timed, &client->timeouts.requests, request);
	request->timeout.due_us = due_us;
	if (due_us != LOCKD__NEVER)
		RB_INSERT(lockd__timed, &client->timeouts.requests, request);
	if (due_us < client->timeouts.tick_us) {
		client->timeouts.tick_us = due_us;
		lockd__client_kick(client);
	}
}

void lockd__timeout_start(struct lockd_client *client, struct lockd__request *request) {
	const int timeout_ms = client->timeouts.timeout_ms;
	const int64_t wait_us = (int64_t)request->wait_ms * 1000;

	if (timeout_ms == LOCKD_FOREVER || request->wait_ms == UINT32_MAX)
		return;
	request->timeout.is_default = timeout_ms == 0;
	if (timeout_ms > 0)
		lockd__timeout_set(client, request, lockd__clock_deadline_us(lockd__clock_us() + wait_us, timeout_ms));
	else if (request->kind == LOCKD__ACQUIRE || request->kind == LOCKD__OPEN)
		lockd__timeout_set(client, request, lockd__clock_us() + MAX(wait_us + REPLY_US, OUTAGE_US));
}

void lockd__timeout_start_cancellation(struct lockd_client *client, struct lockd__request *acquire) {
	const int64_t due_us = lockd__clock_us() + REPLY_US;

	if ((acquire->done || acquire->hold_done) && (acquire->timeout.is_default || due_us < acquire->timeout.due_us))
		lockd__timeout_set(client, acquire, due_us);
	acquire->timeout.is_default = false;
}

/* By default, an open lasts until the credentials turn out to be unusable. An acquire lasts while its group serves the
 * client, because it may be behind thousands of the program's other requests. */
static int64_t find_due_us(struct lockd_client *client, const struct lockd__request *request, int64_t now_us) {
	if (!request->timeout.is_default)
		return now_us;
	if (request->kind == LOCKD__OPEN)
		return lockd__client_is_shut_out(client) ? now_us : now_us + OUTAGE_US;
	return request->home->served_us + OUTAGE_US;
}

int64_t lockd__timeouts_tick(struct lockd_client *client, int64_t now_us) {
	struct lockd__timeouts *timeouts = &client->timeouts;
	struct lockd__request *request;

	while ((request = RB_MIN(lockd__timed, &timeouts->requests)) && request->timeout.due_us <= now_us) {
		const int64_t due_us = find_due_us(client, request, now_us);

		if (due_us > now_us)
			lockd__timeout_set(client, request, due_us);
		else if (!lockd__request_time_out(client, request))
			lockd__timeout_set(client, request, now_us + REPLY_US);
	}
	/* An earlier tick time stays, so that consecutive calls do not each wake the I/O thread. */
	if (timeouts->tick_us <= now_us)
		timeouts->tick_us = request ? request->timeout.due_us : LOCKD__NEVER;
	return timeouts->tick_us;
}

enum lockd_status lockd_set_async_timeout(struct lockd_client *client, int timeout_ms) {
	const enum lockd_status status =
		client && timeout_ms >= LOCKD_FOREVER ? lockd__client_enter(client) : LOCKD_MISUSE;

	if (status != LOCKD_OK)
		return status;
	client->timeouts.timeout_ms = timeout_ms;
	lockd__client_leave(client);
	return LOCKD_OK;
}
