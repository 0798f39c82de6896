/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/members/client_load.h"

#include "lockd/node/replica.h"

/* Holders return at a steady rate. The clients that are missing after a pause of this length are idle, have departed,
 * or cannot reach the member. */
enum { ARRIVAL_PAUSE_US = 5000 * 1000 };
/* All clients have had their turn to return after this many spreads. */
enum { ARRIVAL_SPREADS = 2, US_PER_MS = 1000 };

static bool are_many(const struct node *node, uint32_t clients) {
	return clients * node->config.handshake >= CLIENT_LOAD_SMALL_US;
}

uint32_t client_load_count(const struct node *node) {
	return (uint32_t)node->usages.used[USAGE_CONNECTIONS];
}

uint32_t client_load_spread_ms(const struct node *node) {
	uint32_t clients = client_load_count(node);

	return are_many(node, clients) ? (uint32_t)(clients * node->config.handshake / US_PER_MS) : 0;
}

void client_load_note_report(const struct node *node, struct client_load *load, uint32_t reported, bool is_first) {
	load->clients = reported > 0 ? reported - 1 : 0;
	if (is_first || (load->clients > load->mark && are_many(node, load->clients - load->mark))) {
		load->mark = load->clients;
		load->grew_at = node->clocks.mono;
	}
}

uint32_t client_load_find_missing(const struct node *node, uint32_t member) {
	const struct health_peer *peer = health_find_peer(node, member);
	const raft_usec now = node->clocks.mono, spread_us = (raft_usec)client_load_spread_ms(node) * US_PER_MS;
	const raft_usec limit = ARRIVAL_PAUSE_US + ARRIVAL_SPREADS * spread_us;
	const uint32_t own = client_load_count(node);

	if (!health_hears(node, peer) || peer->load.clients >= own)
		return 0;
	if (now - peer->load.grew_at > ARRIVAL_PAUSE_US || now - peer->heard_since > limit)
		return 0;
	return are_many(node, own - peer->load.clients) ? own - peer->load.clients : 0;
}
