/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/internal.h"

#include "client-lib/src/base/text.h"

#include <stdio.h>
#include <string.h>

enum {
	/* The back-off doubles up to this, and then grows by a sixteenth, to about an eighth of the outage. */
	BACKOFF_US_URGENT = 1000 * 1000,
	BACKOFF_US_MAX = 8 * 1000 * 1000,
	/* Each attempt at a node that is down costs its gateway a handshake. */
	BACKOFF_US_BEYOND = 500 * 1000,
	/* After this many failures, a given endpoint yields to the advertised address. A socket waits for a restart. */
	GIVEN_FAILURES = 2,
	SOCKET_FAILURES = 8,
	/* Idle clients take this many delays, so they use little of a node's capacity for handshakes. */
	IDLE_FACTOR = 25,
};

/* A program that was given only sockets is known by its user, and would be somebody else at any port. */
static enum lockd__path_kind classify(struct lockd__transport *transport, const char *address, bool is_given) {
	bool has_only_sockets = !is_given;

	if (*address != '/' && strchr(address, '/'))
		return LOCKD__PATH_GATEWAY;
	if (!is_given && transport->paths[0].kind == LOCKD__PATH_GATEWAY)
		return LOCKD__PATH_TUNNEL;
	LOCKD__EACH_PATH (path, transport)
		has_only_sockets &= !path->is_given || path->kind == LOCKD__PATH_SOCKET;
	return has_only_sockets ? LOCKD__PATH_HIDDEN : *address == '/' ? LOCKD__PATH_SOCKET : LOCKD__PATH_TCP;
}

struct lockd__path *lockd__path_add(struct lockd__transport *transport, const char *address, bool is_given) {
	struct lockd__path *added = transport->paths + transport->n_paths;

	LOCKD__EACH_PATH (path, transport) {
		if (strcmp(path->address, address) == 0)
			return path;
		added = path->kind == LOCKD__PATH_UNUSED ? path : added;
	}
	if (added == transport->paths + (is_given ? LOCKD__ENDPOINTS_MAX : LOCKD__PATHS_MAX))
		return NULL;
	*added = (struct lockd__path){.kind = classify(transport, address, is_given), .is_given = is_given};
	(void)snprintf(added->address, sizeof added->address, "%s", address);
	transport->n_paths += added == transport->paths + transport->n_paths;
	/* All clients learn of a new member at the same moment. */
	if (transport->settled || added->kind == LOCKD__PATH_TUNNEL)
		added->delay_us = lockd__pacing_draw_delay_us(transport, added);
	added->dial_us = added->urgent_us = is_given ? 0 : lockd__clock_us();
	added->is_tried = added->delay_us > 0;
	return added;
}

/* An endpoint that no node advertises may hide the members, unless they answer elsewhere or each has an endpoint. */
bool lockd__path_is_shared(struct lockd__transport *transport, const struct lockd__path *path) {
	size_t n_given = 0, n_members = 0;

	if (path->kind != LOCKD__PATH_TCP || path->has_several_nodes || !path->is_given)
		return path->kind == LOCKD__PATH_GATEWAY || path->has_several_nodes;
	LOCKD__EACH_NODE (node, transport) {
		if (node->path == path || (node->path && !node->path->is_given && node->path->is_reached))
			return false;
		n_members += node->id != 0 && !node->has_left;
	}
	LOCKD__EACH_PATH (other, transport)
		n_given += other->is_given;
	return n_given < (path->is_reached ? n_members : 2);
}

struct lockd__connection *lockd__path_find_connection(struct lockd__transport *transport,
						      const struct lockd__path *path) {
	LOCKD__EACH_CONNECTION (connection, transport)
		if (connection->path == path && !connection->toward && !connection->race &&
		    connection->state != LOCKD__SILENT)
			return connection;
	return NULL;
}

/* ---- The back-off ----------------------------------------------------------------------------------------------- */

void lockd__path_note_success(struct lockd__path *path) {
	path->is_tried = path->is_reached = true;
	path->changed_us = lockd__clock_us();
	path->n_failures = 0;
	path->failure = LOCKD__FAILURE_OTHER;
	path->error[0] = '\0';
	path->is_refusing = false;
	path->backoff_us = path->dial_us = path->urgent_us = path->delay_us = 0;
}

static int64_t grow_backoff_us(const struct lockd__path *path) {
	int64_t backoff_us = path->backoff_us < BACKOFF_US_URGENT ? 2 * path->backoff_us : path->backoff_us * 17 / 16;

	if (path->failure == LOCKD__FAILURE_FULL)
		backoff_us = MAX(2 * backoff_us, BACKOFF_US_URGENT);
	if (path->failure == LOCKD__FAILURE_BEYOND && path->kind == LOCKD__PATH_TUNNEL)
		backoff_us = MAX(backoff_us, BACKOFF_US_BEYOND);
	return MIN(MAX(backoff_us, LOCKD__BACKOFF_US_MIN), BACKOFF_US_MAX);
}

void lockd__path_note_failure(struct lockd__transport *transport, struct lockd__path *path, enum lockd__failure failure,
			      const char *reason, int64_t since_us) {
	/* The first repetition is quick, because the fault may be that of one connection. */
	const int64_t crowd_us = path->n_failures > 0 ? lockd__pacing_retry_us(transport, path) : 0;
	int64_t pause_us;

	assert(failure != LOCKD__FAILURE_REPLACED);
	path->is_tried = true;
	path->changed_us = lockd__clock_us();
	path->n_failures++;
	path->failure = failure;
	(void)snprintf(path->error, sizeof path->error, "%s", reason);
	lockd__text_make_printable(path->error);
	path->is_refusing = false;
	path->backoff_us = grow_backoff_us(path);
	pause_us = 1 + lockd__client_jitter_us(transport->client, path->backoff_us);
	since_us = failure == LOCKD__FAILURE_SLOW ? since_us : path->changed_us;
	path->dial_us = MAX(since_us + pause_us, path->changed_us) + crowd_us;
	path->urgent_us = MAX(since_us + pause_us % BACKOFF_US_URGENT, path->changed_us) + crowd_us;
	path->delay_us = lockd__pacing_draw_delay_us(transport, path);
}

void lockd__paths_hurry(struct lockd__transport *transport, uint32_t node) {
	LOCKD__EACH_PATH (path, transport) {
		if (path->n_failures == 0 || (node != 0 && path->node != node))
			continue;
		if (path->failure != LOCKD__FAILURE_FULL) {
			const int64_t pause_us = lockd__client_jitter_us(transport->client, LOCKD__BACKOFF_US_MIN);

			path->urgent_us = MIN(path->urgent_us, lockd__clock_us() + pause_us);
		}
		path->dial_us = MIN(path->dial_us, path->urgent_us);
	}
	lockd__client_kick(transport->client);
}

/* ---- Dialling --------------------------------------------------------------------------------------------------- */

/* A socket that has not answered yet may be that of any node. */
static bool yields_to_endpoint(struct lockd__transport *transport, const struct lockd__path *path) {
	LOCKD__EACH_PATH (given, transport) {
		const bool is_socket = given->kind == LOCKD__PATH_SOCKET;

		if (given->is_given &&
		    ((is_socket && !given->is_tried) ||
		     (given->node == path->node && given->n_failures < (is_socket ? SOCKET_FAILURES : GIVEN_FAILURES))))
			return true;
	}
	return false;
}

/* The first tunnel lets the gateway choose the node, which is the leader if it can reach that. Only a new client tries
 * several gateways at once. */
static bool is_gateways_turn(struct lockd__transport *transport, const struct lockd__path *gateway) {
	if (lockd__nodes_any_serves(transport))
		return false;
	LOCKD__EACH_PATH (path, transport)
		if (path->kind == LOCKD__PATH_GATEWAY && lockd__path_find_connection(transport, path))
			return !gateway->is_tried;
	return gateway == lockd__route_choose_gateway(transport, 0);
}

/* Whether the path is left undialled, although its node is not connected. `node` may be NULL. */
static bool is_resting(struct lockd__transport *transport, const struct lockd__path *path,
		       const struct lockd__node *node) {
	const bool is_pinned = node && node->n_pinned > 0;

	/* Leaked clients must not keep a full node busy with handshakes. */
	if (path->failure == LOCKD__FAILURE_FULL && transport->demand.is_idle)
		return true;
	/* A leader that was cut off may have omitted the node that leads now. */
	if (node && node->has_left && !is_pinned && transport->demand.has_leader)
		return true;
	if (path->kind == LOCKD__PATH_GATEWAY)
		return !is_gateways_turn(transport, path);
	if (path->kind == LOCKD__PATH_TUNNEL)
		return !is_pinned && !lockd__nodes_any_serves(transport);
	return !path->is_given && yields_to_endpoint(transport, path);
}

static int64_t find_dial_us(struct lockd__transport *transport, const struct lockd__path *path) {
	const struct lockd__demand *demand = &transport->demand;
	const struct lockd__node *node = lockd__node_find(transport, path->node);
	const struct lockd__connection *used = node ? node->connection : NULL;
	int64_t due_us;
	bool is_needed;

	if (path->kind == LOCKD__PATH_UNUSED || path->kind == LOCKD__PATH_HIDDEN ||
	    lockd__path_find_connection(transport, path))
		return LOCKD__NEVER;
	/* A probe. A socket determines the principal, so a proxy there stays in use. */
	if (used && used->toward && node->path == path && used->path != path)
		return used->path->kind == LOCKD__PATH_SOCKET ? LOCKD__NEVER : node->probe_us;
	if (used && (node->process == path->process || !node->process || !path->process))
		return LOCKD__NEVER;
	if (is_resting(transport, path, node))
		return LOCKD__NEVER;

	is_needed = (node && node->n_pinned > 0) || lockd__node_is_in(transport, node, demand->needed) ||
		    !lockd__nodes_any_serves(transport);
	due_us = is_needed && demand->is_urgent ? path->urgent_us : path->dial_us;
	if (path->kind == LOCKD__PATH_TUNNEL)
		due_us = MAX(due_us, lockd__route_choose_gateway(transport, path->node)->urgent_us);
	due_us = MAX(due_us, lockd__pacing_wait_end_us(transport, path->node, path));
	if (demand->is_idle)
		return due_us + IDLE_FACTOR * path->delay_us;
	return is_needed || demand->is_searching ? due_us : due_us + path->delay_us;
}

bool lockd__paths_are_tried(struct lockd__transport *transport) {
	LOCKD__EACH_PATH (path, transport)
		if (!path->is_tried &&
		    (lockd__path_find_connection(transport, path) || find_dial_us(transport, path) != LOCKD__NEVER))
			return false;
	return true;
}

static bool is_obsolete(struct lockd__transport *transport, const struct lockd__path *path) {
	LOCKD__EACH_NODE (node, transport)
		if (node->path == path)
			return false;
	LOCKD__EACH_CONNECTION (connection, transport)
		if (connection->path == path)
			return false;
	return !path->is_given;
}

int64_t lockd__paths_tick(struct lockd__transport *transport, int64_t now_us) {
	int64_t next_us = LOCKD__NEVER;

	LOCKD__EACH_PATH (path, transport) {
		int64_t due_us;

		if (path->kind != LOCKD__PATH_UNUSED && is_obsolete(transport, path))
			*path = (struct lockd__path){};
		due_us = find_dial_us(transport, path);
		if (due_us <= now_us)
			lockd__connection_dial(transport, path, 0, NULL);
		else
			next_us = MIN(next_us, due_us);
	}
	return next_us;
}
