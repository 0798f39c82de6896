/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/pacing.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/transport/proxy.h"

#include <sys/param.h>

enum {
	/* A status request or a refused connection costs at most this fraction of a handshake. */
	RETRY_DIVISOR = 16,
	/* Idle clients take this many spreads, so they use little of a node's capacity for handshakes. */
	IDLE_FACTOR = 25,
	/* The longest pause before a retry of a client that has no deadline. */
	RETRY_US_MAX = 750 * 1000,
	/* A silent connection delays a call or an event by at most this time, however long the client's leases are. */
	CALL_DELAY_US_MAX = 2500 * 1000,
	/* The client does not look at more sessions or requests than this. */
	SCAN_MAX = 32,
	/* For the name lookup, the handshake's computation and the timers of a new connection. */
	CONNECT_US = 500 * 1000,
	/* TCP, TLS, the HELLO and a request, for each of two connections: the first one may reach a follower. */
	CONNECT_ROUND_TRIPS = 8,
	/* Below this spread, a node can do the handshakes of all its clients within a default lease. */
	SPREAD_US_AFFORDABLE = 6000 * 1000,
	PERCENT = 100,
};

static int64_t draw_us(struct lockd_client *client, int64_t max_us) {
	return max_us > 0 ? lockd__client_jitter_us(client, max_us) : 0;
}

int64_t lockd__pacing_draw_us(struct lockd_client *client) {
	return draw_us(client, client->spread_us);
}

/* ---- Deadlines -------------------------------------------------------------------------------------------------- */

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

/* Returns the earliest time at which a holder must stop or a call fails. A deadline that the library cannot see, such
 * as that of a gateway's caller, counts as leaving only the time to connect. */
static int64_t find_deadline_us(struct lockd_client *client) {
	const int64_t now_us = lockd__clock_us(), unknown_us = now_us + CONNECT_US;
	int64_t deadline_us = LOCKD__NEVER;
	const struct lockd__roll *roll;
	struct lockd__request *request;
	unsigned n = 0;

	if (client->requests > SCAN_MAX || !RB_EMPTY(&client->leases.by_number) || client->leases.held_until_us > now_us)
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

/* Returns the time from a dial until the leader's first reply. With a proxy, the leader's own address is tried first,
 * and a load balancer can pick a dead node for each of the two connections. */
static int64_t connect_us(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	const bool may_need_proxy = endpoint->through[0] || lockd__proxy_is_balancer(client, endpoint);

	return CONNECT_US + CONNECT_ROUND_TRIPS * endpoint->round_trip_us +
	       (may_need_proxy ? LOCKD__REACH_US + 2 * LOCKD__RECONNECT_US : 0);
}

/* ---- Waits ------------------------------------------------------------------------------------------------------ */

int64_t lockd__pacing_retry_us(struct lockd_client *client, const struct lockd__endpoint *dialled) {
	int64_t deadline_us, left_us;

	if (client->spread_us == 0)
		return 0;
	deadline_us = find_deadline_us(client);
	left_us = deadline_us - lockd__clock_us() - (dialled ? connect_us(client, dialled) : 0);
	return draw_us(client,
		       MIN(client->spread_us / RETRY_DIVISOR, deadline_us == LOCKD__NEVER ? RETRY_US_MAX : left_us / 4));
}

unsigned lockd__pacing_draw_outage_percent(struct lockd_client *client) {
	return client->spread_us == 0 ? 0 : PERCENT - (unsigned)draw_us(client, PERCENT / 5);
}

/* The network is probably down, and the connections will recover with TCP's next retransmission. The pauses between
 * retransmissions double, so the client waits as long as it can. All clients may need a new connection instead, as
 * after a firewall's restart, so it leaves time to queue for the handshake if that can suffice at all. */
static int64_t outage_us(struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	const int64_t deadline_us = find_deadline_us(client), left_us = deadline_us - endpoint->silence.since_us;
	const int64_t queue_us = client->spread_us < MAX(left_us, SPREAD_US_AFFORDABLE) ? client->spread_us / 2 : 0;
	int64_t max_us = client->requests > 0 || deadline_us == LOCKD__NEVER ? CALL_DELAY_US_MAX : LIMIT_SILENCE_MS * 1000;

	max_us = MIN(MIN(max_us, client->spread_us), left_us - connect_us(client, endpoint) - queue_us);
	return max_us / PERCENT * endpoint->silence.wait_percent;
}

bool lockd__pacing_is_idle(const struct lockd_client *client) {
	return client->requests == 0 && client->callers == 0 && RB_EMPTY(&client->sessions) &&
	       TAILQ_EMPTY(&client->observations) && TAILQ_EMPTY(&client->watches) &&
	       client->leases.held_until_us <= lockd__clock_us();
}

/* Otherwise the connection only prepares for the next change of the leader. */
static bool is_needed(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	for (const struct lockd__group *group = client->groups; group < client->groups + client->n_groups; group++)
		if (group->leader.searching ||
		    (group->leader.expected != 0 && group->leader.expected == endpoint->node))
			return true;
	return endpoint->pinned > 0 || !lockd__endpoint_is_any_greeted(client);
}

int64_t lockd__pacing_dial_us(struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	int64_t due_us = endpoint->dial_us;

	if (endpoint->silence.connection && endpoint->silence.wait_percent > 0) {
		const int64_t end_us = endpoint->silence.since_us + outage_us(client, endpoint);

		due_us = MAX(due_us, end_us);
	}
	if (endpoint->spread_us == 0)
		return due_us;
	if (lockd__pacing_is_idle(client))
		return due_us + IDLE_FACTOR * endpoint->spread_us;
	return is_needed(client, endpoint) ? due_us : due_us + endpoint->spread_us;
}
