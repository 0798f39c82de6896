/* SPDX-License-Identifier: Apache-2.0 */
/* Computes the transport's input from the requests and sessions. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include <sys/param.h>

enum {
	/* With more sessions or requests than this, the deadline counts as hidden. */
	SCAN_MAX = 32,
	/* Covers the shortened back-off of a path. */
	URGENT_US = 1000 * 1000,
	/* A call then fails rather than that the holders lose their locks. */
	LATE_KEEPALIVE_US = 1000 * 1000,
};

/* A program that reads the remaining time may stop by its own rule, so it gets the largest margin that it could declare. */
static int64_t stop_us(const struct lockd_session *session) {
	const struct lockd_session *whole = session->whole;

	if (whole->run.margin_ms == 0 && whole->run.reads_remaining)
		return session->lease_us - (int64_t)LOCKD__MARGIN_MS_MAX(whole->ttl_ms) * 1000;
	return session->lease_us - lockd__signal_margin_us(whole);
}

/* The caller of an asynchronous request has its own timer, and other clients may be waiting for a release. An acquire
 * that is older than its session's last renewal has been queued, and has until the end of its wait. */
static void note_request(struct lockd__demand *demand, const struct lockd__request *request) {
	if (request->waiter && request->waiter->deadline_us > 0)
		demand->deadline_us = MIN(demand->deadline_us, request->waiter->deadline_us);
	else if (request->kind == LOCKD__ACQUIRE && request->sent_us > 0 &&
		 request->sent_us < request->session->good_us)
		demand->deadline_us = MIN(demand->deadline_us, request->sent_us + (int64_t)request->wait_ms * 1000);
	else
		demand->has_hidden_deadline = true;
}

static void find_deadline(struct lockd_client *client, struct lockd__demand *demand, int64_t now_us) {
	const struct lockd__roll *roll;
	struct lockd__request *request;
	unsigned n = 0;

	TAILQ_FOREACH (roll, &client->rolls, link) {
		n += roll->n - roll->gone;
		demand->has_hidden_deadline = n > SCAN_MAX;
		if (demand->has_hidden_deadline)
			return;
		for (uint32_t i = 0; i < roll->n; i++)
			if (roll->places[i].session && roll->places[i].session->lease_us > now_us)
				demand->deadline_us = MIN(demand->deadline_us, stop_us(roll->places[i].session));
	}
	RB_FOREACH (request, lockd__sent, &client->sent)
		note_request(demand, request);
	for (struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		RB_FOREACH (request, lockd__waiting, &group->waiting)
			note_request(demand, request);
}

struct lockd__demand lockd__demand_find(struct lockd_client *client, int64_t now_us) {
	struct lockd__transport *transport = &client->transport;
	const bool holds_leases = client->leases.held_until_us > now_us;
	const struct lockd__keepalive *keepalive;
	struct lockd__demand demand = {
		.has_leader = client->groups[0].leader.node != 0 && !client->groups[0].leader.doubted,
		.has_calls = client->requests > 0,
		.is_urgent = holds_leases || now_us - client->wanted_us < URGENT_US,
		.has_lease_at_stake = holds_leases || !TAILQ_EMPTY(&client->keepalives),
		.deadline_us = LOCKD__NEVER,
		.has_hidden_deadline =
			holds_leases || client->requests > SCAN_MAX || !RB_EMPTY(&client->leases.by_number),
	};

	demand.is_idle = !demand.has_calls && RB_EMPTY(&client->sessions) && !holds_leases &&
			 client->handle.callers == 0 && TAILQ_EMPTY(&client->observations) &&
			 TAILQ_EMPTY(&client->watches);
	demand.is_urgent |= !TAILQ_EMPTY(&client->rolls);
	if (!demand.has_hidden_deadline)
		find_deadline(client, &demand, now_us);
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++) {
		const uint64_t leader = lockd__node_bit(transport, lockd__node_find(transport, group->leader.node));

		demand.needed |=
			leader | lockd__node_bit(transport, lockd__node_find(transport, group->leader.expected));
		demand.is_searching |= group->leader.searching;
		/* A gateway renews its leases with ordinary requests. */
		if (group->leader.doubted || (holds_leases && (group->sent > 0 || !RB_EMPTY(&group->waiting))))
			demand.overdue |= leader;
	}
	TAILQ_FOREACH (keepalive, &client->keepalives, link) {
		const uint64_t node = lockd__node_bit(transport, keepalive->connection->node);

		demand.overdue |= node;
		demand.endangered |= now_us - keepalive->sent_us >= LATE_KEEPALIVE_US ? node : 0;
	}
	return demand;
}
