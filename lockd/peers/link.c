/* SPDX-License-Identifier: Apache-2.0 */
#include "link.h"

#include "api/limits.h"
#include "duplicate_node.h"
#include "lockd/io/logging/fatal.h"
#include "common/log/log.h"
#include "proxy.h"
#include "peer_snapshots.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

struct link *link_new(struct peers *peers, enum link_kind kind, struct peer *peer, raft_usec deadline) {
	struct link *link = fatal_alloc(sizeof *link);

	link->kind = kind;
	link->purpose = PEER_PURPOSE_RAFT;
	link->peer = peer;
	link->deadline = deadline;
	LIST_INSERT_HEAD(&peers->links, link, next);
	return link;
}

void link_free(struct link *link) {
	LIST_REMOVE(link, next);
	free(link->waits);
	free(link);
}

int link_connect(struct peers *peers, struct link *link, nng_stream *stream) {
	struct connection_config config = {.kind = FRAME_PEER,
					   .inbox = peers->inbox,
					   .owner = link,
					   .frame_bytes_max = LIMIT_FRAME_BYTES_MAX_UNGREETED,
					   .output_bytes_high = SIZE_MAX,
					   .inbox_bytes_high = SIZE_MAX,
					   .security = peers->security,
					   .address = link->peer ? link->address : NULL,
					   .proxies_client = link->purpose == PEER_PURPOSE_CLIENT};

	return connection_new(&config, stream, &link->connection);
}

void link_replace(struct peers *peers, struct link *link) {
	link->kind = LINK_REPLACED;
	link->deadline = peers_after_ms(peers, PEERS_FINISH_MS);
	connection_finish(link->connection);
}

void link_complain_of_stranger(struct peers *peers, const struct link *link, const char *why) {
	unsigned unreported;

	if (throttle_pass_refusal(&peers->complaints, peers->now, connection_remote(link->connection), why, &unreported))
		log_warning("refused a node: from=%s reason=\"%s\" unreported=%u", connection_remote(link->connection),
			    why, unreported);
}

void link_violate(struct link *link, const char *what) {
	log_info("closed a peer connection: peer=%u from=%s reason=\"%s\"", link->peer->node,
		 connection_remote(link->connection), what);
	link->deaf = true;
	connection_close(link->connection, what);
}

void link_complain(struct peer *peer, const char *why) {
	if (strcmp(peer->complaint, why) == 0)
		return;
	snprintf(peer->complaint, sizeof peer->complaint, "%s", why);
	log_warning("peer cannot be reached: peer=%u address=%s reason=\"%s\"", peer->node, peer_table_address(peer),
		    why);
	peer->reachable = false;
}

void link_dial_later(struct peers *peers, struct peer *peer) {
	uint32_t fraction; /* of the backoff, in units of 2^-32 */

	if (getrandom(&fraction, sizeof fraction, GRND_NONBLOCK) != sizeof fraction)
		fraction = UINT32_MAX;
	peer->dial_at = peers->now + (((uint64_t)peer->backoff_ms * 1000 * fraction) >> 32);
	peer->backoff_ms = peer->backoff_ms * 2 < PEER_BACKOFF_MS_MAX ? peer->backoff_ms * 2 : PEER_BACKOFF_MS_MAX;
}

void link_dial_soon(struct peers *peers, struct peer *peer) {
	raft_usec soon = peers_after_ms(peers, DIAL_NEXT_MS);

	peer->backoff_ms = PEER_BACKOFF_MS_MIN;
	if (peer->attempt && peer->attempt->kind == LINK_DIALLING && peer->attempt->deadline > soon)
		peer->attempt->deadline = soon;
	else if (!peer->attempt && !peer->outbound)
		link_dial_later(peers, peer);
}

struct link *link_dial(struct peers *peers, struct peer *peer, enum peer_purpose purpose) {
	struct link *link = link_new(peers, LINK_DIALLING, peer, peers_after_ms(peers, PEERS_DIAL_MS_MAX));
	const struct address_hint *hint = announced_address_hint(&peer->announced, peer_table_address(peer));
	int r;

	link->announced_first = hint && hint->first;
	link->purpose = purpose;
	snprintf(link->address, sizeof link->address, "%s", peer_table_address(peer));
	r = dialler_start(link->address, hint, peers->inbox, link, &link->dialler);
	if (r == 0)
		return link;
	link_complain(peer, error_text(r));
	link_free(link);
	return NULL;
}

/* A leader was elected by those who reach it. It may have moved while this node was away, and its entries say so only
 * when it hears that they are missing here. */
static void take_address_of_leader(struct peers *peers, struct peer *peer) {
	struct raft_status status;

	if (!peer->inbound || peer->elsewhere || strcmp(peer->hello.peer_address, peer->peer_address) == 0)
		return;
	raft_get_status(node_raft(peers->node, NODE_GROUP_MEMBERS), &status);
	if (status.leader == peer->node && peer->hello.peer_address[0])
		memcpy(peer->other_address, peer->hello.peer_address, sizeof peer->other_address);
}

void link_fail(struct peers *peers, struct link *link) {
	if (link->kind == LINK_GREETING)
		announced_address_on_failed_handshake(&link->peer->announced, link->announced_first);
	if (link->purpose == PEER_PURPOSE_SNAPSHOT) {
		peer_snapshots_fail(peers, link->send);
	} else if (link->purpose == PEER_PURPOSE_LOOK) {
		doubt_answer(link->peer, 0);
	} else if (link->purpose == PEER_PURPOSE_CLIENT) {
		passing_fail(peers, link, link->peer->complaint);
	} else {
		link->peer->attempt = NULL;
		take_address_of_leader(peers, link->peer);
		peer_table_miss(link->peer, peers->now);
		link_dial_later(peers, link->peer);
	}
}
