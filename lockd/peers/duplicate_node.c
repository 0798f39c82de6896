/* SPDX-License-Identifier: Apache-2.0 */
#include "duplicate_node.h"

#include "greeting.h"
#include "lockd/io/logging/fatal.h"

#include <stdlib.h>
#include <string.h>

/* Whether the link is open and belongs to a different process with the same store ID. */
static bool is_other_process(const struct link *link, const struct hello *hello) {
	return link && !link->deaf && link->boot != hello->memory.boot &&
	       memcmp(link->store.bytes, hello->store.bytes, sizeof link->store.bytes) == 0;
}

static void start_probe(struct peers *peers, struct peer *peer) {
	struct link *link;

	/* This probe covers only the handshakes that are already waiting. Later ones need a new probe. */
	LIST_FOREACH (link, &peers->links, next) {
		if (link->waits && link->waits->node == peer->node)
			link->asked = true;
	}
	peer->doubt = DOUBT_ASKED;
	if (!link_dial(peers, peer, PEER_PURPOSE_LOOK))
		doubt_answer(peer, 0);
}

bool doubt_begin(struct peers *peers, struct link *link, const struct hello *hello) {
	struct peer *peer = peer_table_find(&peers->table, hello->node);

	if (!peer || peer->standing != PEER_MEMBER || !peer->peer_address[0] || peers->finishing ||
	    (!is_other_process(peer->outbound, hello) && !is_other_process(peer->inbound, hello)))
		return false;
	link->waits = fatal_alloc(sizeof *link->waits);
	*link->waits = *hello;
	link->asked = false;
	if (peer->doubt == DOUBT_NONE)
		start_probe(peers, peer);
	return true;
}

void doubt_answer(struct peer *peer, uint64_t boot) {
	peer->doubt = DOUBT_ANSWERED;
	peer->runs_there = boot;
}

static void resolve_handshake(struct peers *peers, struct peer *peer, struct link *link, struct events *events) {
	struct link *others[] = {peer->outbound, peer->inbound};
	struct hello hello = *link->waits;

	free(link->waits);
	link->waits = NULL;
	for (int i = 0; i < 2; i++) {
		if (!is_other_process(others[i], &hello))
			continue;
		if (others[i]->boot == peer->runs_there) {
			greeting_refuse_copy(peers, link, peer, &hello);
			return;
		}
	}
	for (int i = 0; i < 2; i++) {
		if (!is_other_process(others[i], &hello))
			continue;
		if (others[i] == peer->outbound)
			announced_address_on_failed_probe(&peer->announced);
		others[i]->deaf = true;
		connection_close(others[i]->connection, "the peer has restarted");
	}
	greeting_answer(peers, link, &hello, events);
}

void doubt_tick(struct peers *peers, struct peer *peer, struct events *events) {
	struct link *link;
	bool more = false;

	if (peer->doubt != DOUBT_ANSWERED)
		return;
	peer->doubt = DOUBT_NONE;
	LIST_FOREACH (link, &peers->links, next) {
		if (!link->waits || link->deaf || link->waits->node != peer->node)
			continue;
		if (link->asked)
			resolve_handshake(peers, peer, link, events);
		else
			more = true;
	}
	if (more && peer->doubt == DOUBT_NONE)
		start_probe(peers, peer);
}
