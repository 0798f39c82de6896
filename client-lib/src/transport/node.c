/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/internal.h"

static int fitness(const struct lockd__node *node) {
	return !node->connection ? 0 : node->is_founded ? 2 + (node->leaders[0] != 0) : 1;
}

struct lockd__node *lockd__node_find(struct lockd__transport *transport, uint32_t id) {
	struct lockd__node *found = NULL;

	LOCKD__EACH_NODE (node, transport)
		if (id != 0 && node->id == id && (!found || fitness(node) > fitness(found)))
			found = node;
	return found;
}

struct lockd__node *lockd__node_add(struct lockd__transport *transport, uint32_t id) {
	const struct lockd__node *twin = lockd__node_find(transport, id);
	struct lockd__node *node = transport->nodes;

	assert(id != 0);
	while (node < transport->nodes + transport->n_nodes && node->id != 0)
		node++;
	if (node == transport->nodes + LOCKD__PATHS_MAX)
		return NULL;
	transport->n_nodes += node == transport->nodes + transport->n_nodes;
	*node = (struct lockd__node){.id = id,
				     .path = twin ? twin->path : NULL,
				     .has_left = twin ? twin->has_left : transport->knows_members};
	return node;
}

struct lockd__path *lockd__node_find_path(struct lockd__transport *transport, const struct lockd__node *node) {
	const struct lockd__connection *connection = node->connection;

	if (connection && !connection->toward)
		return connection->path;
	LOCKD__EACH_PATH (path, transport)
		if (path->is_given && path->node == node->id)
			return path;
	return node->path;
}

bool lockd__node_is_reached(struct lockd__transport *transport, uint32_t id) {
	LOCKD__EACH_PATH (path, transport)
		if (path->node == id && path->is_reached)
			return true;
	return false;
}

void lockd__node_hurry(struct lockd__transport *transport, struct lockd__node *node) {
	if (node->connection)
		return;
	if (node->n_pinned == 0 && !lockd__node_is_in(transport, node, transport->demand.needed))
		node->race = (struct lockd__race){};
	node->race.n_failed = 0;
	lockd__paths_hurry(transport, node->id);
}

bool lockd__nodes_any_connected(struct lockd__transport *transport) {
	LOCKD__EACH_NODE (node, transport)
		if (node->connection)
			return true;
	return false;
}

bool lockd__nodes_any_serves(struct lockd__transport *transport) {
	LOCKD__EACH_NODE (node, transport)
		if (node->connection && (!lockd__connection_is_overdue(node->connection, LOCKD__REACH_US) ||
					 lockd__node_is_in(transport, node, transport->demand.needed)))
			return true;
	return false;
}

/* ---- Membership ------------------------------------------------------------------------------------------------- */

void lockd__node_learn(struct lockd__transport *transport, const Client__Node *member) {
	const ProtobufCBinaryData *text = &member->client_address;
	struct lockd__node *node = lockd__node_find(transport, member->node);
	const struct lockd__connection *connection;
	char address[LOCKD__ADDRESS_BYTES_MAX];
	struct lockd__path *path;

	if (member->node == 0 || lockd__address_parse((const char *)text->data, text->len, address) < 0)
		return;
	node = node ? node : lockd__node_add(transport, member->node);
	path = node ? lockd__path_add(transport, address, false) : NULL;
	if (!path || path == node->path)
		return;
	LOCKD__EACH_NODE (other, transport)
		path->has_several_nodes |= other->path == path && other->id != node->id && !other->has_left;
	node->path = path;
	connection = lockd__path_find_connection(transport, path);
	if (path->node != node->id && !(connection && connection->node) && !path->has_several_nodes) {
		path->node = node->id;
		path->process = 0;
	}
}

void lockd__nodes_mark_left(struct lockd__transport *transport, const Client__HelloReply *reply) {
	uint64_t listed = 0;

	LOCKD__EACH_NODE (node, transport)
		for (size_t i = 0; i < reply->n_nodes; i++)
			listed |= reply->nodes[i]->node == node->id ? lockd__node_bit(transport, node) : 0;
	if (!lockd__node_is_in(transport, lockd__node_find(transport, reply->node), listed))
		return;
	transport->knows_members = true;
	LOCKD__EACH_NODE (node, transport)
		node->has_left = node->id != 0 && !lockd__node_is_in(transport, node, listed);
}

/* A node that has left stays known while an endpoint leads to it, so that the endpoint is a last resort. */
void lockd__nodes_forget(struct lockd__transport *transport) {
	LOCKD__EACH_NODE (node, transport) {
		const bool is_done = node->has_left && node->n_pinned == 0 && transport->demand.has_leader &&
				     !lockd__node_is_in(transport, node, transport->demand.needed);
		const struct lockd__path *path;

		if (is_done && node->connection)
			lockd__connection_fail_as(node->connection, LOCKD__FAILURE_REPLACED, "");
		if (node->id == 0 || node->connection || node->n_pinned > 0)
			continue;
		path = lockd__node_find_path(transport, node);
		if ((is_done && !(path && path->is_given && path->node == node->id)) ||
		    lockd__node_find(transport, node->id) != node)
			*node = (struct lockd__node){};
	}
}
