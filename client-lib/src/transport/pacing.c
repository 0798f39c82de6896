/* SPDX-License-Identifier: Apache-2.0 */
/* Delays that keep thousands of clients from recovering at the same moment (ADR 77).
 *
 * The nodes report a *spread*: the time that a node needs for the handshakes of all its clients. The delays are random
 * multiples of it, so the load on a node does not grow with the number of clients. A small cluster reports 0. Every wait
 * ends before the deadline of the demand, less the time that a new connection needs. */
#include "client-lib/src/transport/internal.h"

enum {
	/* A status request or a refused connection costs at most this fraction of a handshake. */
	RETRY_DIVISOR = 16,
	/* The longest pause before a retry of a client that has no deadline. */
	RETRY_US_MAX = 750 * 1000,
	/* A silent connection delays a call or an event by at most this time, however long the client's leases are. */
	CALL_DELAY_US_MAX = 2500 * 1000,
	/* An election gets this long before the client searches, and in a crowd up to the second time. */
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
	/* The bounds of the least pause between racers. */
	RACE_US_MIN = 150 * 1000,
	RACE_US_MAX = 1000 * 1000,
	/* After this many racers in an outage, the pause is long unless a deadline is near. */
	OUTAGE_RACERS = 32,
	OUTAGE_RACE_US = 4000 * 1000,
	/* Below this spread, a node can do the handshakes of all its clients within a default lease. */
	SPREAD_US_AFFORDABLE = 6000 * 1000,
	/* One gateway makes two handshakes for each node's tunnel, and one even if the node is down. A tunnel that is not
	 * needed follows those that are, within this many spreads. A short command opens only one. */
	TUNNEL_US = 1000 * 1000,
	TUNNEL_FACTOR = 8,
	PERCENT = 100,
};

/* A hidden deadline counts as `hidden_us`. */
static int64_t find_deadline_us(const struct lockd__transport *transport, int64_t hidden_us) {
	return MIN(transport->demand.deadline_us, transport->demand.has_hidden_deadline ? hidden_us : LOCKD__NEVER);
}

static const struct lockd__path *find_front(struct lockd__transport *transport, const struct lockd__path *path) {
	return path->kind == LOCKD__PATH_TUNNEL ? lockd__route_choose_gateway(transport, path->node) : path;
}

/* Returns the time from a dial until the leader's first reply. */
static int64_t connect_us(struct lockd__transport *transport, const struct lockd__path *front, bool is_proxied) {
	const bool is_detour = is_proxied || lockd__path_is_shared(transport, front);

	return CONNECT_US + CONNECT_ROUND_TRIPS * front->round_trip_us + (is_detour ? DETOUR_US : 0);
}

int64_t lockd__pacing_draw_delay_us(struct lockd__transport *transport, const struct lockd__path *path) {
	const int64_t spread_us = transport->spread_us;

	if (path->kind != LOCKD__PATH_TUNNEL)
		return lockd__client_jitter_us(transport->client, spread_us);
	return TUNNEL_US + spread_us +
	       lockd__client_jitter_us(transport->client, TUNNEL_US + TUNNEL_FACTOR * spread_us);
}

int64_t lockd__pacing_retry_us(struct lockd__transport *transport, const struct lockd__path *path) {
	const int64_t now_us = lockd__clock_us(), deadline_us = find_deadline_us(transport, now_us + CONNECT_US);
	const int64_t needed_us = path ? connect_us(transport, find_front(transport, path), false) : 0;
	const int64_t max_us = deadline_us == LOCKD__NEVER ? RETRY_US_MAX : (deadline_us - now_us - needed_us) / 4;

	return lockd__client_jitter_us(transport->client, MIN(transport->spread_us / RETRY_DIVISOR, max_us));
}

int64_t lockd__pacing_search_us(struct lockd__transport *transport, int64_t lost_us) {
	const int64_t left_us = find_deadline_us(transport, lockd__clock_us() + CONNECT_US) -
				connect_us(transport, transport->paths, false) - lost_us;

	return lost_us + MAX(SEARCH_US_MIN, transport->spread_us == 0 ? 0 : MIN(SEARCH_US_MAX, left_us));
}

/* ---- Outages ---------------------------------------------------------------------------------------------------- */

/* If another connection works, only this path is at fault, and the search for a proxy needs all the time that is left. */
unsigned lockd__pacing_draw_wait_percent(const struct lockd__connection *silent) {
	LOCKD__EACH_CONNECTION (other, silent->transport)
		if (other != silent && other->heard_us >= silent->asked_us)
			return 0;
	return PERCENT - (unsigned)lockd__client_jitter_us(silent->client, PERCENT / 5);
}

/* The network is probably down, and the connections will recover with TCP's next retransmission. The pauses between
 * retransmissions double, so the client waits as long as it can. All clients may need a new connection instead, as
 * after a firewall's restart, so it leaves time to queue for the handshake if that can suffice at all. */
static int64_t find_wait_us(struct lockd__transport *transport, const struct lockd__connection *silent) {
	const int64_t deadline_us = find_deadline_us(transport, lockd__clock_us() + CONNECT_US);
	const int64_t left_us = deadline_us - silent->silent_us, spread_us = transport->spread_us;
	const int64_t queue_us = spread_us < MAX(left_us, SPREAD_US_AFFORDABLE) ? spread_us / 2 : 0;
	const int64_t max_us = transport->demand.has_calls || deadline_us == LOCKD__NEVER ? CALL_DELAY_US_MAX
											  : LIMIT_SILENCE_MS * 1000;
	const int64_t spare_us = left_us - connect_us(transport, silent->front, silent->toward) - queue_us;

	return MIN(MIN(max_us, spread_us), spare_us) / PERCENT * silent->wait_percent;
}

int64_t lockd__pacing_wait_end_us(struct lockd__transport *transport, uint32_t node, const struct lockd__path *front) {
	int64_t end_us = 0;

	LOCKD__EACH_CONNECTION (connection, transport) {
		if (connection->state == LOCKD__SILENT &&
		    (connection->node->id == node || connection->front == front)) {
			const int64_t its_end_us = connection->silent_us + find_wait_us(transport, connection);

			end_us = end_us == 0 ? its_end_us : MIN(end_us, its_end_us);
		}
	}
	return end_us;
}

/* ---- Races ------------------------------------------------------------------------------------------------------ */

/* Each pause takes at most half of the time that remains, so a client that has time adds no load to a busy node, and one
 * that has none tries several paths. A hidden deadline allows LOCKD__REACH_US. */
int64_t lockd__pacing_race_us(struct lockd__transport *transport, const struct lockd__node *node,
			      const struct lockd__path *path, const struct lockd__attempts *attempts) {
	const struct lockd__race *race = node ? &node->race : &transport->race;
	const struct lockd__path *front = find_front(transport, path);
	const int64_t ready_us = race->last_us + CONNECT_US + CONNECT_ROUND_TRIPS * front->round_trip_us;
	const bool is_outage = race->n_started >= OUTAGE_RACERS && !transport->demand.has_lease_at_stake &&
			       !lockd__nodes_any_serves(transport);
	const int64_t reach_us = is_outage ? OUTAGE_RACE_US : LOCKD__REACH_US;
	const int64_t left_us = find_deadline_us(transport, ready_us + 2 * reach_us) - ready_us;
	const bool is_shared = lockd__path_is_shared(transport, front), is_own = !node || path->node == node->id;
	const bool is_connected = node && node->connection, waits = attempts->own || (is_connected && node->is_suspect);
	/* A SYN without an answer is no sign of load, and neither its repetition nor the first detour waits for a crowd. */
	const bool is_unreachable = !attempts->is_established && waits && (race->n_started == 0 || is_own);
	const int64_t spread_us = is_unreachable ? 0 : transport->spread_us;
	const int64_t patience_us = (attempts->is_established ? ESTABLISHED_US : reach_us) + spread_us;
	int64_t least_us = RACE_US_MIN;

	/* A crowd delays neither the first racer nor the second one on a shared path, which may pick a dead node. */
	if (race->n_started >= (is_shared ? 2 : 1))
		least_us = MAX(least_us, spread_us / RETRY_DIVISOR);
	/* But after an outage, thousands of clients are near their deadlines, and a proxy would triple their handshakes. */
	if (!is_shared && !is_own && transport->spread_us > SPREAD_US_AFFORDABLE && !node->is_suspect &&
	    lockd__pacing_wait_end_us(transport, node->id, NULL) != 0)
		least_us = MAX(least_us, transport->spread_us / RETRY_DIVISOR);
	/* An attempt that is on time is greeted first: after TCP, TLS, a tunnel's upgrade and the HELLO. */
	if (attempts->is_established)
		least_us = MAX(least_us, (front->kind == LOCKD__PATH_GATEWAY ? 4 : 3) * front->round_trip_us);
	else if (is_connected) /* its reply takes one round trip */
		least_us = MAX(least_us, 2 * front->round_trip_us);
	return race->last_us + MAX(MIN(least_us, RACE_US_MAX), MIN(patience_us, left_us / 2));
}
