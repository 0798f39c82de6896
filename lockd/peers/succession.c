/* SPDX-License-Identifier: Apache-2.0 */
#include "succession.h"

#include <stdio.h>
#include <string.h>

static bool has_address(const struct node_member *member, const char *address) {
	return member->peer_address && *address && strcmp(member->peer_address, address) == 0;
}

static const struct node_member *find_member(const struct node_member *members, size_t n, uint32_t node) {
	for (size_t i = 0; i < n; i++)
		if (members[i].node == node)
			return &members[i];
	return NULL;
}

/* An outdated DNS record or `peer` line can lead to a restored copy, which has another address and another store. A
 * recovered node keeps its store, and is recognized even if its address was recorded differently, as behind NAT. */
static bool is_in_place_of(const struct node_member *member, const char *address, const struct hello *reply) {
	return node_uuid_equals(&member->store, &reply->store) ||
	       (has_address(member, address) && has_address(member, reply->peer_address));
}

const char *succession_find(const struct hello *own, const struct node_member *members, size_t n_members,
			    uint32_t dialled, const char *address, const struct hello *reply) {
	const struct node_member *self = find_member(members, n_members, own->node);
	const struct node_member *member = find_member(members, n_members, dialled);

	/* A joining node passes through earlier configurations, whose addresses may have been given away since. */
	if (own->blank || reply->blank || !self || !node_uuid_equals(&self->store, &own->store))
		return NULL;
	if (!member || !is_in_place_of(member, address, reply))
		return NULL;
	if (!node_uuid_equals(&own->incarnation, &reply->incarnation))
		return reply->supersedes ? member->peer_address : NULL;

	/* A peer that has missed the removal of a member may have met a copy there. It must not stop the others. */
	for (size_t i = 0; i < n_members; i++)
		if (has_address(&members[i], reply->superseded_at))
			return members[i].peer_address;
	return NULL;
}

/* The highest round in which the node has stopped for this cluster, or 0. */
static uint32_t find_round(const struct successors *undone, const struct node_uuid *cluster) {
	uint32_t round = 0;

	for (size_t i = 0; i < undone->n; i++)
		if (node_uuid_equals(&undone->all[i].cluster, cluster) && undone->all[i].round > round)
			round = undone->all[i].round;
	return round;
}

/* A marker that release 0.4.0 wrote has only the address. */
static bool is_undone(const struct successors *undone, const struct successor *reported) {
	if (reported->round > 0)
		return reported->round <= find_round(undone, &reported->cluster);
	for (size_t i = 0; i < undone->n; i++)
		if (strcmp(undone->all[i].address, reported->address) == 0)
			return true;
	return false;
}

bool succession_identify(const struct successors *undone, const struct hello *reply, const char *address,
			 struct successor *ret) {
	struct successor found = {.cluster = reply->successor, .round = reply->successor_round};

	(void)snprintf(found.address, sizeof found.address, "%s", address);
	if (reply->supersedes) {
		found.cluster = reply->incarnation;
		found.round = find_round(undone, &found.cluster) + 1;
	} else if (is_undone(undone, &found)) {
		return false;
	}
	*ret = found;
	return true;
}

void succession_announce(struct peers *peers, const struct successor *successor) {
	peers->superseded = true;
	(void)snprintf(peers->own.superseded_at, sizeof peers->own.superseded_at, "%s", successor->address);
	peers->own.successor = successor->cluster;
	peers->own.successor_round = successor->round;
}

/* A full list takes no entries, because two nodes would otherwise exchange their oldest ones endlessly. */
void succession_on_handshake(struct peers *peers, const struct hello *hello) {
	struct successors *undone = &peers->own.undone;

	for (size_t i = 0; i < hello->undone.n && undone->n < SUCCESSORS_MAX && !peers->superseded; i++) {
		const struct successor *entry = &hello->undone.all[i];

		if (entry->round <= find_round(undone, &entry->cluster))
			continue;
		undone->all[undone->n++] = *entry;
		peers->undone_is_unsaved = true;
	}
}

void succession_on_refusal(struct peers *peers, const struct link *link, const struct hello *reply) {
	struct node_member members[RAFT_MEMBERS_MAX];
	struct successor successor;
	const char *address;
	size_t n = 0;

	/* The link may have been dialled before the TLS mode was raised. */
	if (security_get_mode(peers->security) >= SECURITY_DIAL && connection_cover(link->connection) != CONNECTION_TLS)
		return;
	while (n < RAFT_MEMBERS_MAX && node_get_member(peers->node, n, &members[n]))
		n++;
	address = succession_find(&peers->own, members, n, link->peer->node, link->address, reply);
	if (address && !peers->superseded && succession_identify(&peers->own.undone, reply, address, &successor))
		succession_announce(peers, &successor);
}
