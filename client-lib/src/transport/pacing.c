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
	/* A large cluster gets this long for an election. The minimum is about the time that a small one gets. */
	SEARCH_US_MIN = 500 * 1000,
	SEARCH_US_MAX = 1500 * 1000,
	/* For the name lookup, the handshake's computation and the timers of a new connection. */
	CONNECT_US = 500 * 1000,
	/* TCP, TLS, the HELLO and a request, for each of two connections: the first one may reach a follower. */
	CONNECT_ROUND_TRIPS = 8,
	/* For a race on a path with a proxy or a load balancer, which can pick a dead node several times. */
	DETOUR_US = 2500 * 1000,
	/* An established attempt gets this long, and the spread, before a racer follows it without need. */
	ESTABLISHED_US = 2000 * 1000,
	/* The least pause between racers. It grows to an eighth of the race's duration, within the second bound. */
	RACE_US_MIN = 150 * 1000,
	RACE_US_MAX = 1000 * 1000,
	/* Below this spread, a node can do the handshakes of all its clients within a default lease. */
	SPREAD_US_AFFORDABLE = 6000 * 1000,
	/* One gateway makes two handshakes for each node's tunnel, and one even if the node is down. A tunnel that is not
	 * needed follows those that are, within this many spreads. A short command opens only one. */
	TUNNEL_US = 1000 * 1000,
	TUNNEL_FACTOR = 8,
	/* A tunnel is greeted after four round trips, so at most two racers make their handshakes at a time. */
	TUNNEL_RACE_ROUND_TRIPS = 2,
	PERCENT = 100,
};

static int64_t draw_us(struct lockd_client *client, int64_t max_us) {
	return max_us > 0 ? lockd__client_jitter_us(client, max_us) : 0;
}

int64_t lockd__pacing_draw_us(struct lockd_client *client) {
	return draw_us(client, client->spread_us);
}

int64_t lockd__pacing_draw_unneeded_us(struct lockd_client *client) {
	if (!client->uses_tunnels)
		return lockd__pacing_draw_us(client);
	return TUNNEL_US + client->spread_us + draw_us(client, TUNNEL_US + TUNNEL_FACTOR * client->spread_us);
}

/* A deadline that the library cannot see counts as leaving only the time to connect. */
static int64_t find_deadline_us(struct lockd_client *client) {
	return lockd__client_deadline_us(client, lockd__clock_us() + CONNECT_US);
}

/* Returns the time from a dial until the leader's first reply. */
static int64_t connect_us(const struct lockd_client *client, const struct lockd__endpoint *endpoint) {
	const bool may_need_proxy = endpoint->through[0] || lockd__proxy_is_balancer(client, endpoint);

	return CONNECT_US + CONNECT_ROUND_TRIPS * endpoint->round_trip_us + (may_need_proxy ? DETOUR_US : 0);
}

/* Each pause takes at most half of the time that remains, so a client that has time adds no load to a busy node, and one
 * that has none tries several paths. A deadline that the library cannot see allows LOCKD__REACH_US. */
int64_t lockd__pacing_race_us(struct lockd_client *client, const struct lockd__endpoint *endpoint,
			      const struct lockd__endpoint *way, bool established) {
	const struct lockd__race *race = &endpoint->race;
	const int64_t ready_us = race->last_us + CONNECT_US + CONNECT_ROUND_TRIPS * way->round_trip_us;
	const int64_t left_us = lockd__client_deadline_us(client, ready_us + 2 * LOCKD__REACH_US) - ready_us;
	/* A SYN without an answer is no sign of load, and neither its repetition nor the first detour waits for a crowd. */
	const bool is_unreachable = !established && endpoint->connection && (race->n_started == 0 || way == endpoint);
	const bool is_balanced = lockd__proxy_is_balancer(client, way);
	const int64_t spread_us = is_unreachable ? 0 : client->spread_us;
	const int64_t patience_us = (established ? ESTABLISHED_US : LOCKD__REACH_US) + spread_us;
	int64_t least_us = MAX(RACE_US_MIN, (race->last_us - race->began_us) / 8);

	/* A crowd delays neither the first racer nor the second one through a load balancer, which may pick a dead node.
	 * But after an outage, thousands of clients are near their deadlines, and a proxy would triple their handshakes. */
	if (race->n_started >= (is_balanced ? 2 : 1))
		least_us = MAX(least_us, spread_us / RETRY_DIVISOR);
	if (!is_balanced && way != endpoint && endpoint->silence.connection && endpoint->silence.wait_percent > 0 &&
	    client->spread_us > SPREAD_US_AFFORDABLE)
		least_us = MAX(least_us, client->spread_us / RETRY_DIVISOR);
	if (client->uses_tunnels && established && race->n_started >= 1)
		least_us = MAX(least_us, TUNNEL_RACE_ROUND_TRIPS * (endpoint->reached ? endpoint : way)->round_trip_us);
	return race->last_us + MAX(MIN(least_us, RACE_US_MAX), MIN(patience_us, left_us / 2));
}

int64_t lockd__pacing_retry_us(struct lockd_client *client, const struct lockd__endpoint *dialled) {
	int64_t deadline_us, left_us;

	if (client->spread_us == 0)
		return 0;
	deadline_us = find_deadline_us(client);
	left_us = deadline_us - lockd__clock_us() - (dialled ? connect_us(client, dialled) : 0);
	return draw_us(client, MIN(client->spread_us / RETRY_DIVISOR,
				   deadline_us == LOCKD__NEVER ? RETRY_US_MAX : left_us / 4));
}

int64_t lockd__pacing_search_us(struct lockd_client *client, int64_t lost_us) {
	int64_t left_us;

	if (client->spread_us == 0)
		return LOCKD__NEVER;
	left_us = find_deadline_us(client) - connect_us(client, &client->endpoints[0]) - lost_us;
	return lost_us + MAX(SEARCH_US_MIN, MIN(SEARCH_US_MAX, left_us));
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
	int64_t max_us =
		client->requests > 0 || deadline_us == LOCKD__NEVER ? CALL_DELAY_US_MAX : LIMIT_SILENCE_MS * 1000;

	max_us = MIN(MIN(max_us, client->spread_us), left_us - connect_us(client, endpoint) - queue_us);
	return max_us / PERCENT * endpoint->silence.wait_percent;
}

bool lockd__pacing_is_idle(const struct lockd_client *client) {
	return client->requests == 0 && client->handle.callers == 0 && RB_EMPTY(&client->sessions) &&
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
