/* SPDX-License-Identifier: Apache-2.0 */
#include "proxy.h"

#include "lockd/io/logging/fatal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool proxy_is_member(const struct peers *peers, const struct proxy *proxy) {
	const struct peer *peer = peer_table_find(&peers->table, proxy->node);
	struct node_member member;

	if (peer_table_find_member(peers->node, proxy->node, &member))
		return node_uuid_equals(&member.store, &proxy->store);
	return peer && peer->standing == PEER_LISTED;
}

static void queue_failure(struct peers *peers, struct passage *passage, uint32_t node, const char *why) {
	snprintf(passage->why, sizeof passage->why, "node %u cannot be reached from node %u: %s", node, peers->own.node,
		 why);
	STAILQ_INSERT_TAIL(&peers->passages, passage, next);
}

void passing_begin(struct peers *peers, uint32_t target, node_connection client, const struct node_visitor *visitor) {
	struct peer *peer = peer_table_find(&peers->table, target);
	struct passage *passage = fatal_alloc(sizeof *passage);
	struct link *link;

	passage->client = client;
	snprintf(passage->visitor.principal, sizeof passage->visitor.principal, "%s", visitor->principal);
	snprintf(passage->visitor.address, sizeof passage->visitor.address, "%s", visitor->address);
	passage->visitor.plain = visitor->plain;
	/* Do not dial a disconnected peer: after a leader fails, all its clients request it at once. */
	if (!peer || !peer->outbound || peers->finishing) {
		queue_failure(peers, passage, target, peer ? "it is not connected" : "there is no such member");
		return;
	}
	link = link_dial(peers, peer, PEER_PURPOSE_CLIENT);
	if (!link) {
		queue_failure(peers, passage, target, peer->complaint);
		return;
	}
	link->passage = passage;
	passage->link = link;
}

void passing_arrive(struct peers *peers, struct link *link) {
	struct passage *passage = link->passage;

	link->kind = LINK_PASSED;
	link->deadline = UINT64_MAX;
	link->passage = NULL;
	passage->link = link;
	passage->connection = link->connection;
	STAILQ_INSERT_TAIL(&peers->passages, passage, next);
}

void passing_welcome(struct peers *peers, struct link *link, const struct hello_visitor *visitor) {
	link->passage = fatal_alloc(sizeof *link->passage);
	link->passage->visitor = *visitor;
	link->passage->proxy = (struct proxy){link->peer->node, link->store};
	passing_arrive(peers, link);
}

void passing_fail(struct peers *peers, struct link *link, const char *why) {
	struct passage *passage = link->passage;

	link->passage = NULL;
	passage->link = NULL;
	queue_failure(peers, passage, link->peer->node, why);
}

struct passage *passing_next(struct peers *peers) {
	struct passage *passage = STAILQ_FIRST(&peers->passages);

	if (passage)
		STAILQ_REMOVE_HEAD(&peers->passages, next);
	return passage;
}

void passing_end(struct peers *peers, struct passage *passage, bool taken) {
	struct link *link = passage->link;

	if (link && taken) {
		link_free(link);
	} else if (link) {
		link_replace(peers, link);
		connection_close(link->connection, "too many client connections");
	}
	free(passage);
}

void passing_deinit(struct peers *peers) {
	struct passage *passage;

	while ((passage = passing_next(peers)))
		free(passage);
}
