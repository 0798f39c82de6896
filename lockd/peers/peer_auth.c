/* SPDX-License-Identifier: Apache-2.0 */
#include "peer_auth.h"

#include <lockd/status.h>
#include <stdio.h>

static bool certificate_matches(const struct link *link, const char *address) {
	return address && *address && connection_may_be_at(link->connection, address);
}

static bool certificate_matches_node(const struct peers *peers, const struct link *link, const struct hello *hello) {
	const struct peer *peer = peer_table_find(&peers->table, hello->node);
	bool known = peer && (peer->standing == PEER_MEMBER || peer->standing == PEER_LISTED);

	if (known && certificate_matches(link, peer->peer_address))
		return true;
	for (size_t i = 0; i < peers->table.n_listed; i++) {
		const struct node_address *listed = &peers->table.listed[i];

		if (listed->node != hello->node)
			continue;
		known = true;
		if (certificate_matches(link, listed->peer_address))
			return true;
	}
	return !known && certificate_matches(link, hello->peer_address);
}

/* A shared CA also certifies other services, so without node-principal a new node needs a tie to this cluster. */
static bool certificate_is_of_cluster(const struct peers *peers, const struct link *link) {
	const struct peer *peer;

	if (security_knows_node(peers->security, connection_principal(link->connection)))
		return true;
	TAILQ_FOREACH (peer, &peers->table.all, next)
		if (peer->standing <= PEER_MEMBER && certificate_matches(link, peer->peer_address))
			return true;
	for (size_t i = 0; i < peers->table.n_listed; i++)
		if (certificate_matches(link, peers->table.listed[i].peer_address))
			return true;
	return false;
}

bool passport_is_good(const struct peers *peers, const struct link *link, const struct hello *hello,
		      struct hello_verdict *ret_verdict) {
	const char *fault = connection_find_fault(link->connection);
	const bool uses_tls = connection_cover(link->connection) == CONNECTION_TLS;

	if (!fault && uses_tls && !certificate_is_of_cluster(peers, link))
		fault = "the certificate has neither the nodes' principal nor a member's host; if it is a new node's, "
			"set node-principal on every node";
	if (!fault && (!uses_tls || certificate_matches_node(peers, link, hello)))
		return true;
	*ret_verdict = (struct hello_verdict){.status = LOCKD_PROTOCOL};
	if (fault)
		snprintf(ret_verdict->text, sizeof ret_verdict->text, "%s", fault);
	else
		snprintf(ret_verdict->text, sizeof ret_verdict->text,
			 "the certificate does not match the host in the peer address of node %u", hello->node);
	return false;
}

void passport_check_all(struct peers *peers) {
	bool dials = security_get_mode(peers->security) >= SECURITY_DIAL;
	struct link *link;
	struct peer *peer;

	LIST_FOREACH (link, &peers->links, next) {
		const char *fault = link->connection ? connection_find_fault(link->connection) : NULL;

		if (fault)
			connection_close(link->connection, fault);
	}
	/* A plaintext connection stays in use until its TLS replacement completes the handshake. */
	TAILQ_FOREACH (peer, &peers->table.all, next) {
		if (dials && peer->outbound && connection_cover(peer->outbound->connection) == CONNECTION_OPEN)
			peer->moved = true;
	}
}

static bool is_plaintext(const struct link *link) {
	return link && connection_cover(link->connection) == CONNECTION_OPEN;
}

uint32_t passport_count_open(const struct peers *peers) {
	const struct peer *peer;
	uint32_t n = 0;

	TAILQ_FOREACH (peer, &peers->table.all, next)
		n += is_plaintext(peer->outbound) || is_plaintext(peer->inbound);
	return n;
}
