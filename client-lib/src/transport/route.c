/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the path for a racer: the node's own address, or another one at which a proxy is asked for it (ADR 98). A proxy
 * is an address, not a node: any node that answers there will do, including the target itself. */
#include "client-lib/src/transport/internal.h"

enum rank { UNUSABLE, LAST_RESORT, USABLE, FOLLOWER };

/* A new client does not know the spread yet. */
enum { FIRST_RACERS_MAX = 2 };

static unsigned count_doubts(struct lockd__transport *transport, const struct lockd__path *gateway, uint32_t target) {
	unsigned n = gateway->n_failures > 0;

	LOCKD__EACH_CONNECTION (connection, transport)
		n += connection->front == gateway && connection->state <= LOCKD__ON_PROBATION &&
		     lockd__attempt_target(connection) == target;
	return n;
}

/* The gateway that has answered last comes first. In a rolling restart, the one that stopped first is likely to be back. */
static int64_t order(const struct lockd__path *gateway) {
	return gateway->n_failures > 0 ? gateway->changed_us : -gateway->changed_us;
}

struct lockd__path *lockd__route_choose_gateway(struct lockd__transport *transport, uint32_t target) {
	struct lockd__path *best = transport->paths;
	unsigned least = count_doubts(transport, best, target);

	assert(best->kind == LOCKD__PATH_GATEWAY);
	LOCKD__EACH_PATH (path, transport) {
		const unsigned n = count_doubts(transport, path, target);

		if (path->kind == LOCKD__PATH_GATEWAY && (n < least || (n == least && order(path) < order(best)))) {
			best = path;
			least = n;
		}
	}
	return best;
}

static bool follows(const struct lockd__node *proxy, uint32_t leader) {
	for (size_t i = 0; i < LIMIT_GROUPS_MAX; i++)
		if (proxy->leaders[i] == leader)
			return true;
	return false;
}

/* Unless the path is shared, a second attempt there can only replace a lost SYN. */
static enum rank rank_own(struct lockd__transport *transport, const struct lockd__path *path,
			  const struct lockd__race *race) {
	const struct lockd__connection *own = lockd__path_find_connection(transport, path);

	if (path->kind == LOCKD__PATH_TUNNEL)
		return own ? USABLE : UNUSABLE;
	if (lockd__path_is_shared(transport, path))
		return path->is_reached || race->n_started < FIRST_RACERS_MAX ? USABLE : UNUSABLE;
	return path->is_reached && own && own->phase == LOCKD__CONNECTING ? LAST_RESORT : UNUSABLE;
}

static enum rank rank_proxy(struct lockd__transport *transport, const struct lockd__path *path, uint32_t target) {
	const struct lockd__node *proxy = lockd__node_find(transport, path->node);
	const struct lockd__connection *connection = proxy ? proxy->connection : NULL;

	if (connection && connection->path == path && !connection->toward) {
		/* Without an answer, the proxy may have failed, or a firewall may have forgotten only this connection. */
		if (lockd__connection_is_overdue(connection, LOCKD__REACH_US))
			return LAST_RESORT;
		return follows(proxy, target) ? FOLLOWER : USABLE;
	}
	/* The client opens the followers' tunnels late, and a proxied node's address may work before its next probe. */
	if (path->kind == LOCKD__PATH_TUNNEL ? path->n_failures <= 1
					     : path->is_reached && connection && follows(proxy, target))
		return USABLE;
	/* A load balancer can pick another node next. */
	return path->is_reached && lockd__path_is_shared(transport, path) ? LAST_RESORT : UNUSABLE;
}

/* A gateway does not notice that the node of its choice hangs after the handshake. */
static bool is_gateway_working(struct lockd__transport *transport) {
	LOCKD__EACH_CONNECTION (attempt, transport)
		if (!attempt->node && attempt->phase == LOCKD__CONNECTED &&
		    lockd__clock_us() - attempt->phase_us >= LOCKD__REACH_US)
			return true;
	return lockd__nodes_any_serves(transport);
}

static enum rank rank(struct lockd__transport *transport, const struct lockd__path *path,
		      const struct lockd__node *node, const struct lockd__race *race) {
	if (path->kind == LOCKD__PATH_UNUSED || path->kind == LOCKD__PATH_HIDDEN ||
	    path->failure == LOCKD__FAILURE_FULL)
		return UNUSABLE;
	if (path->kind == LOCKD__PATH_GATEWAY && (node || path != lockd__route_choose_gateway(transport, 0)))
		return UNUSABLE;
	if (path->kind == LOCKD__PATH_TUNNEL &&
	    (!node || !is_gateway_working(transport) ||
	     lockd__route_choose_gateway(transport, node->id)->failure == LOCKD__FAILURE_FULL))
		return UNUSABLE;
	return !node || path->node == node->id ? rank_own(transport, path, race)
					       : rank_proxy(transport, path, node->id);
}

/* Each usable path gets a turn, the best one first. */
struct lockd__path *lockd__route_choose(struct lockd__transport *transport, const struct lockd__node *node) {
	const struct lockd__race *race = node ? &node->race : &transport->race;
	struct lockd__path *best[LOCKD__PATHS_MAX];
	unsigned best_rank = LAST_RESORT;
	size_t n = 0;

	LOCKD__EACH_PATH (path, transport) {
		unsigned its_rank = rank(transport, path, node, race);

		/* The node is reachable, and a proxy could substitute another process that uses its ID. */
		if (node && path->node == node->id && path->is_refusing)
			return NULL;
		if (its_rank != UNUSABLE && !(race->tried >> (path - transport->paths) & 1))
			its_rank += FOLLOWER;
		if (its_rank < best_rank)
			continue;
		n = its_rank > best_rank ? 0 : n;
		best_rank = its_rank;
		best[n++] = path;
	}
	/* The process ID spreads clients over the proxies. */
	return n > 0 ? best[(lockd__handle_of(transport->client)->pid + race->n_started) % n] : NULL;
}
