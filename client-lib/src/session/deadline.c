/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/session/deadline.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <sys/param.h>

/* With more sessions or requests than this, the deadline counts as unknown. */
enum { SCAN_MAX = 32 };

/* A program that reads the remaining time may stop by its own rule, so it gets the largest margin that it could declare. */
static int64_t stop_us(const struct lockd_session *session) {
	const struct lockd_session *whole = session->whole;

	if (whole->run.margin_ms == 0 && whole->run.reads_remaining)
		return session->lease_us - (int64_t)LOCKD__MARGIN_MS_MAX(whole->ttl_ms) * 1000;
	return session->lease_us - lockd__signal_margin_us(whole);
}

/* The caller of an asynchronous request has its own timer, and other clients may be waiting for a release. An acquire
 * that is older than its session's last renewal has been queued, and has until the end of its wait. */
static int64_t request_deadline_us(const struct lockd__request *request, int64_t unknown_us) {
	if (request->waiter && request->waiter->deadline_us > 0)
		return request->waiter->deadline_us;
	if (request->kind == LOCKD__ACQUIRE && request->sent_us > 0 && request->sent_us < request->session->good_us)
		return request->sent_us + (int64_t)request->wait_ms * 1000;
	return unknown_us;
}

int64_t lockd__deadline_find_us(struct lockd_client *client, int64_t unknown_us) {
	const int64_t now_us = lockd__clock_us();
	int64_t deadline_us = LOCKD__NEVER;
	const struct lockd__roll *roll;
	struct lockd__request *request;
	unsigned n = 0;

	if (client->requests > SCAN_MAX || !RB_EMPTY(&client->leases.by_number) ||
	    client->leases.held_until_us > now_us)
		return unknown_us;
	TAILQ_FOREACH (roll, &client->rolls, link) {
		n += roll->n - roll->gone;
		if (n > SCAN_MAX)
			return MIN(deadline_us, unknown_us);
		for (uint32_t i = 0; i < roll->n; i++)
			if (roll->places[i].session && roll->places[i].session->lease_us > now_us)
				deadline_us = MIN(deadline_us, stop_us(roll->places[i].session));
	}
	RB_FOREACH (request, lockd__sent, &client->sent)
		deadline_us = MIN(deadline_us, request_deadline_us(request, unknown_us));
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		RB_FOREACH (request, lockd__waiting, &group->waiting)
			deadline_us = MIN(deadline_us, request_deadline_us(request, unknown_us));
	return deadline_us;
}
