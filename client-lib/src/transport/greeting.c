/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a node's HELLO_REPLY, and gives the connection to the node that has answered. */
#include "client-lib/src/transport/internal.h"

#include "api/frame.h"
#include "client-lib/src/base/text.h"

#include <stdio.h>

/* Leases are counted with this ρ at a node that does not know its cluster yet. */
enum { DRIFT_PPM_DEFAULT = 100 * 1000 };

/* ---- The cluster ------------------------------------------------------------------------------------------------ */

static bool is_other_cluster(const struct lockd__transport *transport, const Client__HelloReply *reply) {
	return transport->incarnated && reply->incarnation.len == LIMIT_UUID_BYTES &&
	       memcmp(reply->incarnation.data, transport->incarnation, LIMIT_UUID_BYTES) != 0;
}

/* The node that answered first may be left over from a cluster that was recovered without it. Nothing depends on that
 * cluster until it has had a leader, so one that has a leader replaces it. */
bool lockd__greeting_switches_cluster(struct lockd__connection *connection, const Client__HelloReply *reply) {
	struct lockd__transport *transport = connection->transport;

	if (transport->settled || connection->state != LOCKD__DIALLING || connection->toward ||
	    connection->path->kind == LOCKD__PATH_LOCAL || reply->leader == 0 || !is_other_cluster(transport, reply))
		return false;
	/* An address that the user did not name must not draw the client away from a cluster that reports a leader. */
	LOCKD__EACH_NODE (node, transport)
		if (!connection->path->is_given && node->connection && node->leaders[0] != 0)
			return false;
	memcpy(transport->incarnation, reply->incarnation.data, LIMIT_UUID_BYTES);
	LOCKD__EACH_NODE (node, transport)
		if (node->connection && node->is_founded)
			lockd__connection_fail_as(node->connection, LOCKD__FAILURE_OTHER_CLUSTER,
						  lockd_status_text(LOCKD_WRONG_CLUSTER));
	return true;
}

/* Returns true, and stores the reason, if the client cannot use the node. */
static bool refuses(const struct lockd__transport *transport, const Client__HelloReply *reply, char *reason, size_t n) {
	/* The node's text is more exact, and contradicts the status if the node belongs to no cluster. */
	const ProtobufCBinaryData text = reply->text.len ? reply->text : text_of(lockd_status_text((int)reply->status));

	if (reply->status != LOCKD_OK)
		(void)snprintf(reason, n, "refused: %.*s", (int)text.len, (const char *)text.data);
	else if (reply->protocol < PROTOCOL_VERSION_MIN || reply->protocol > PROTOCOL_VERSION_MAX)
		(void)snprintf(reason, n, "%s: the node chose protocol version %u, which this library does not support",
			       lockd_status_text(LOCKD_PROTOCOL), reply->protocol);
	else if (reply->leader != 0 && reply->term == 0) /* it lists no grants, so every hold would seem revoked */
		(void)snprintf(reason, n, "node %u runs lockd 0.3.0 or earlier, which is too old; upgrade the node",
			       reply->node);
	else if ((reply->incarnation.len != 0 && reply->incarnation.len != LIMIT_UUID_BYTES) || reply->node == 0)
		(void)snprintf(reason, n, "the node's handshake is malformed");
	else if (is_other_cluster(transport, reply))
		(void)snprintf(reason, n, "%s", lockd_status_text(LOCKD_WRONG_CLUSTER));
	else
		return false;
	return true;
}

/* A node that is uninitialised or superseded refuses with WRONG_CLUSTER too, but reports no cluster ID. The
 * superseded one omits its node ID too. A node that refuses with PROTOCOL reports its protocol versions, unless the
 * connection does not meet its TLS requirement. */
static enum lockd__failure classify_refusal(const struct lockd__transport *transport, const Client__HelloReply *reply) {
	if (reply->status == LOCKD_BUSY)
		return LOCKD__FAILURE_FULL;
	if (reply->status == LOCKD_PROTOCOL && reply->protocol_max == 0)
		return LOCKD__FAILURE_TLS_SETTINGS;
	if (reply->status == LOCKD_WRONG_CLUSTER && reply->incarnation.len == LIMIT_UUID_BYTES)
		return reply->leader != 0 ? LOCKD__FAILURE_FOREIGN : LOCKD__FAILURE_OTHER_CLUSTER;
	if (reply->status == LOCKD_WRONG_CLUSTER && reply->node != 0)
		return LOCKD__FAILURE_UNINITIALISED;
	return is_other_cluster(transport, reply) ? LOCKD__FAILURE_OTHER_CLUSTER : LOCKD__FAILURE_OTHER;
}

static void take_report(struct lockd__transport *transport, struct lockd__node *node, const Client__HelloReply *reply) {
	node->process = reply->process;
	node->is_founded = reply->incarnation.len > 0;
	node->is_disk_full = reply->disk_full;
	node->drift_ppm = reply->drift_ppm ? reply->drift_ppm : DRIFT_PPM_DEFAULT;
	node->ttl_ms_min = reply->ttl_ms_min;
	node->spread_ms = reply->spread_ms;
	node->bystander = 0;
	for (size_t i = 0; i < reply->n_groups && i + 1 < LIMIT_GROUPS_MAX; i++)
		node->bystander |= (uint64_t)reply->groups[i]->bystander << (i + 1);
	if (node->is_founded && !transport->incarnated) {
		memcpy(transport->incarnation, reply->incarnation.data, LIMIT_UUID_BYTES);
		transport->incarnated = true;
	}
	/* A node reports too little after its restart or a gateway's crash, so the others' last reports count too. */
	transport->spread_us = 0;
	LOCKD__EACH_NODE (member, transport)
		transport->spread_us = MAX(transport->spread_us, (int64_t)member->spread_ms * 1000);
}

/* ---- The node --------------------------------------------------------------------------------------------------- */

static void note_answerer(struct lockd__path *path, const Client__HelloReply *reply) {
	if (path->kind == LOCKD__PATH_GATEWAY || reply->node == 0)
		return;
	path->has_several_nodes |= reply->status == LOCKD_OK && path->node != 0 && path->node != reply->node;
	path->node = reply->node;
	path->process = reply->process;
}

/* A racer may replace the connection to an earlier process. Otherwise two processes use one ID. */
static struct lockd__node *find_answerer(const struct lockd__connection *attempt, const Client__HelloReply *reply) {
	struct lockd__node *found = NULL;

	LOCKD__EACH_NODE (node, attempt->transport) {
		if (node->id != reply->node)
			continue;
		if (node->connection && (node->process == reply->process || !node->process || !reply->process))
			return node;
		if (!node->connection || attempt->race)
			found = node;
	}
	return found ? found : lockd__node_add(attempt->transport, reply->node);
}

/* A connection on probation loses against a racer that has completed a later round trip. A direct one also loses against
 * any proxy, or a distant client would close the working path each time that both are dialled together. */
static bool replaces(const struct lockd__connection *attempt, const struct lockd__connection *used) {
	const struct lockd__transport *transport = used->transport;
	const bool may_close =
		used->n_unrepeatable == 0 || lockd__node_is_in(transport, used->node, transport->demand.endangered);

	if (used->state == LOCKD__ON_PROBATION && attempt->race)
		return (may_close || lockd__connection_is_overdue(used, LOCKD__REACH_US)) &&
		       ((used->question_us > 0 && used->question_us <= attempt->phase_us) ||
			(attempt->toward && !used->toward));
	return may_close && used->toward && !attempt->toward && used->path->kind != LOCKD__PATH_SOCKET &&
	       !lockd__handle_of(used->client)->closing;
}

/* Nodes that were away together come back together. Further tunnels wait until the first one has renewed the leases. */
static void restart_backoffs(struct lockd__transport *transport) {
	lockd__paths_hurry(transport, 0);
	LOCKD__EACH_PATH (path, transport) {
		if (path->n_failures == 0 || path->failure == LOCKD__FAILURE_FULL)
			continue;
		path->backoff_us = 0;
		path->dial_us = MAX(path->dial_us, lockd__clock_us());
	}
}

static bool give_to_node(struct lockd__connection *attempt, const Client__HelloReply *reply) {
	struct lockd__transport *transport = attempt->transport;
	struct lockd__node *node = find_answerer(attempt, reply);
	const struct lockd__connection *used = node ? node->connection : NULL;

	assert(attempt->state == LOCKD__DIALLING && !attempt->node);
	/* A retransmitted greeting must not relax the test of a suspect link. */
	if (!used || !node->is_suspect || attempt->front->round_trip_us == 0)
		attempt->front->round_trip_us = lockd__clock_us() - attempt->phase_us;
	attempt->front->is_tried = true;
	if (!attempt->toward && attempt->path->kind != LOCKD__PATH_GATEWAY)
		lockd__path_note_success(attempt->path);
	if (!node || (used && !replaces(attempt, used))) {
		lockd__connection_fail_as(attempt, node ? LOCKD__FAILURE_REPLACED : LOCKD__FAILURE_OTHER,
					  "too many nodes");
		return false;
	}
	attempt->node = node;
	if (attempt->path->kind == LOCKD__PATH_GATEWAY && node->path && node->path->node == node->id)
		attempt->path = node->path;
	if (used && !attempt->toward && !attempt->race && node->is_suspect) {
		attempt->state = LOCKD__GREETED;
		lockd__attempt_test(attempt);
		return false;
	}
	node->is_suspect |= used && !used->toward;
	if (!lockd__nodes_any_connected(transport))
		restart_backoffs(transport);
	lockd__attempt_use(attempt);
	return true;
}

static void take_local_greeting(struct lockd__connection *connection, const Client__HelloReply *reply) {
	connection->state = LOCKD__GREETED;
	connection->path->is_tried = true;
	connection->path->is_reached = reply->incarnation.len == LIMIT_UUID_BYTES;
	if (connection->path->is_reached) {
		memcpy(connection->transport->local_incarnation, reply->incarnation.data, LIMIT_UUID_BYTES);
		connection->end_us = LOCKD__NEVER;
	}
}

bool lockd__greeting_take(struct lockd__connection *connection, const Client__HelloReply *reply, uint32_t leader) {
	struct lockd__transport *transport = connection->transport;
	const uint32_t expected = connection->node ? connection->node->id : connection->toward;
	const bool is_direct_attempt = connection->state == LOCKD__DIALLING && !connection->toward;
	char reason[LOCKD__ERROR_BYTES_MAX] = "a different node responded at this address";

	lockd__client_kick(connection->client);
	if (connection->path->kind == LOCKD__PATH_LOCAL)
		take_local_greeting(connection, reply);
	if (connection->state == LOCKD__GREETED)
		return false;
	if (refuses(transport, reply, reason, sizeof reason) || (expected != 0 && reply->node != expected)) {
		/* An advertised address stays with its member, even if a node of another cluster has taken it. */
		if (is_direct_attempt && (connection->path->is_given || connection->path->node == reply->node))
			note_answerer(connection->path, reply);
		lockd__connection_fail_as(connection, classify_refusal(transport, reply), reason);
		if (is_direct_attempt && !connection->race)
			connection->path->is_refusing = reply->node == 0 || reply->node == connection->path->node;
		return false;
	}
	transport->spread_us = MAX(transport->spread_us, (int64_t)reply->spread_ms * 1000); /* for new paths */
	/* A follower's list may be outdated. */
	if (leader == 0 || leader == reply->node || reply->leader == reply->node)
		for (size_t i = 0; i < reply->n_nodes; i++)
			lockd__node_learn(transport, reply->nodes[i]);
	if (is_direct_attempt)
		note_answerer(connection->path, reply);
	if (connection->state == LOCKD__DIALLING && !give_to_node(connection, reply))
		return false;
	assert(connection->node);
	take_report(transport, connection->node, reply);
	return true;
}
