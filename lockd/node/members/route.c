/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/route.h"

#include "lockd/node/replica.h"

/* Probing starts after this many heartbeats without an answer, so a relay is in use before an election timeout. */
enum { ROUTE_SILENT_HEARTBEATS = 2 };

static raft_usec route_patience(const struct node *node) {
	return ROUTE_SILENT_HEARTBEATS * node->config.timing.heartbeat;
}

static bool route_is_within(const struct node *node, raft_usec at, raft_usec period) {
	return at > 0 && node->clocks.mono - at <= period;
}

static bool route_is_recent(const struct node *node, raft_usec at) {
	return route_is_within(node, at, node->config.timing.election_min);
}

static const struct route *route_find(const struct node *node, uint32_t peer) {
	for (int i = 0; peer > 0 && i < RAFT_MEMBERS_MAX; i++)
		if (node->routes.all[i].peer == peer)
			return &node->routes.all[i];
	return NULL;
}

/* If the table is full, the least recently used route belongs to a former member. */
static struct route *route_get(struct node *node, uint32_t peer) {
	struct route *oldest = &node->routes.all[0];

	for (int i = 0; i < RAFT_MEMBERS_MAX; i++) {
		struct route *route = &node->routes.all[i];

		if (route->peer == peer)
			return route;
		if (route->used_at < oldest->used_at)
			oldest = route;
	}
	*oldest = (struct route){.peer = peer, .used_at = node->clocks.mono};
	return oldest;
}

static void route_begin_probing(const struct node *node, struct route *route) {
	if (route->ping_at == 0)
		route->ping_at = node->clocks.mono;
}

static void route_end_probing(struct route *route) {
	route->ping_at = route->unanswered_at = 0;
	route->via = 0;
	memset(route->relays, 0, sizeof route->relays);
}

/* ---- Observations ---- */

/* A single unanswered message means nothing, because replies are not answered. */
uint32_t route_use(struct node *node, uint32_t peer) {
	struct route *route;

	if (node->n_replicas == 1)
		return 0;
	route = route_get(node, peer);
	if (route->unanswered_at == 0 || !route_is_within(node, route->used_at, 2 * node->config.timing.election_max))
		route->unanswered_at = node->clocks.mono;
	else if (!route_is_within(node, route->unanswered_at, route_patience(node)))
		route_begin_probing(node, route);
	route->used_at = node->clocks.mono;
	return route->via;
}

void route_hear(struct node *node, uint32_t peer) {
	struct route *route;

	if (node->n_replicas == 1)
		return;
	route = route_get(node, peer);
	route->heard_at = node->clocks.mono;
	route->unanswered_at = 0;
}

/* The link may be broken only towards the peer, which this node cannot notice by itself. A ping that closely follows a
 * direct pong is ignored, or two nodes would keep each other probing. */
void route_hear_ping(struct node *node, uint32_t peer, uint32_t via) {
	struct route *route = route_get(node, peer);

	if (via == 0 || route_is_within(node, route->confirmed_at, route_patience(node)))
		return;
	route->used_at = route->relayed_at = node->clocks.mono;
	route_begin_probing(node, route);
}

void route_hear_pong(struct node *node, uint32_t peer, uint32_t via) {
	struct route *route = route_get(node, peer);
	struct route_relay *relay = &route->relays[0];

	if (via == 0) {
		if (route->reported)
			TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=link-restored peer=%u", peer);
		route->reported = false;
		route->confirmed_at = node->clocks.mono;
		route_end_probing(route);
		return;
	}
	if (route->ping_at == 0)
		return;
	for (int i = 1; i < RAFT_MEMBERS_MAX && relay->node != via; i++)
		if (route->relays[i].node == via || route->relays[i].pong_at < relay->pong_at)
			relay = &route->relays[i];
	*relay = (struct route_relay){.node = via, .pong_at = node->clocks.mono};
	route->relayed_at = node->clocks.mono;
	if (route->via == 0) {
		route->via = via;
		route->indirect_since = node->clocks.mono;
	}
}

/* ---- Time ---- */

/* Keeps the relay in use unless it has fallen behind another one, because each change reorders messages. */
static uint32_t route_choose_relay(const struct node *node, const struct route *route) {
	const struct route_relay *latest = &route->relays[0];
	raft_usec current = 0;

	for (int i = 0; i < RAFT_MEMBERS_MAX; i++) {
		if (route->relays[i].pong_at > latest->pong_at)
			latest = &route->relays[i];
		if (route->relays[i].node == route->via)
			current = route->relays[i].pong_at;
	}
	if (!route_is_recent(node, latest->pong_at))
		return 0;
	return current + route_patience(node) >= latest->pong_at ? route->via : latest->node;
}

/* A node that has only one group so far answers no pings, so its ordinary messages must end the probing too. */
static bool route_needs_probing(const struct node *node, const struct route *route) {
	return route_is_within(node, route->used_at, 2 * node->config.timing.election_max) &&
	       (route->unanswered_at > 0 || route_is_recent(node, route->relayed_at));
}

bool route_advance(struct node *node, struct route *route) {
	if (route->ping_at == 0 || route->ping_at > node->clocks.mono)
		return false;
	if (!route_needs_probing(node, route)) {
		route_end_probing(route);
		return false;
	}
	if (route->via > 0)
		route->via = route_choose_relay(node, route);
	/* A node that starts is often reached through a relay first, which is not worth a log line. */
	if (route->via > 0 && !route->reported && !route_is_recent(node, route->indirect_since)) {
		route->reported = true;
		TURN_TRACE(&node->turn, NODE_GROUP_MEMBERS, "event=link-broken peer=%u relay=%u reason=\"%s\"",
			   route->peer, route->via,
			   "the peer answers only through another node; check the network between the two");
	}
	route->ping_at = node->clocks.mono + node->config.timing.heartbeat;
	return true;
}

void routes_get_deadline(const struct node *node, raft_usec *deadline) {
	for (int i = 0; node->n_replicas > 1 && i < RAFT_MEMBERS_MAX; i++)
		if (node->routes.all[i].ping_at > 0 && node->routes.all[i].ping_at < *deadline)
			*deadline = node->routes.all[i].ping_at;
}

/* ---- Queries ---- */

uint32_t route_find_relay(const struct node *node, uint32_t peer) {
	const struct route *route = route_find(node, peer);

	return route ? route->via : 0;
}

raft_usec route_indirect_since(const struct node *node, uint32_t peer) {
	const struct route *route = route_find(node, peer);

	return route && route->via > 0 ? route->indirect_since : UINT64_MAX;
}

bool route_is_offered_by(const struct node *node, uint32_t peer, uint32_t relay) {
	const struct route *route = route_find(node, peer);

	for (int i = 0; route && i < RAFT_MEMBERS_MAX; i++)
		if (route->relays[i].node == relay)
			return route_is_recent(node, route->relays[i].pong_at);
	return false;
}

bool route_hears_directly(const struct node *node, uint32_t peer) {
	const struct route *route = route_find(node, peer);

	return route && route_is_recent(node, route->heard_at);
}
