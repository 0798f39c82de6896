/* SPDX-License-Identifier: Apache-2.0 */
/* Reaches a peer whose host name has a new address that this machine's DNS cache does not have yet (ADR 15).
 *
 * A node announces in its HELLO the address of its own host name, provided that this address is local. A cloned machine
 * normally has nothing to announce, because the name still resolves to the original. Peers dial the announced address
 * in addition to those from their own resolvers. They ignore it while the previous process may still be running.
 *
 * Two nodes that have both moved cannot dial each other, so each HELLO also relays the announcements of the members to
 * which its sender is connected. */
#ifndef LOCKD_PEERS_ANNOUNCED_ADDRESS_H
#define LOCKD_PEERS_ANNOUNCED_ADDRESS_H

#include "common/discovery/address_queue.h"
#include "common/net/address.h"
#include "lockd/peers/hello.h"

enum {
	ANNOUNCED_LOOKUP_S = 1, /* limits the delay at startup */
	/* A process that exits closes both of its connections within this time. In a partition, the inbound connection
	 * times out minutes before the outbound one. */
	ANNOUNCED_EXIT_MS = 2000,
};

/* The state for one peer. All zeros is the initial state. */
struct announced_address {
	char peer_address[ADDRESS_BYTES_MAX]; /* the "host:port" to which `hint` applies */
	struct address_hint hint;
	bool may_be_running;        /* the last process that answered became unreachable, and was not seen to exit */
	raft_usec inbound_ended_at; /* 0 unless the inbound connection has ended since the last handshake */
};

/* Sets `ret` to the address that this node announces, or to an empty one. Blocks for up to ANNOUNCED_LOOKUP_S. */
void announced_address_find_own(const char *peer_address, struct lookup_address *ret);

/* Returns the hint for dialing `peer_address`, or NULL. */
const struct address_hint *announced_address_hint(const struct announced_address *announced, const char *peer_address);

/* The peer has connected from `remote` ("address:port") and was accepted. Returns true if there is a new address. */
bool announced_address_on_inbound(struct announced_address *announced, const struct hello *hello, const char *remote);
/* The peer has answered on a connection that this node dialed to `remote`. */
void announced_address_on_outbound(struct announced_address *announced, const struct hello *hello, const char *remote);
/* Another node, connected from `remote`, reaches the peer at `address`. Returns true if that address is new. */
bool announced_address_on_relay(struct announced_address *announced, const char *peer_address,
				const struct lookup_address *address, const char *remote);
/* A dialed connection was established, but its handshake failed: the address may belong to another host by now.
 * `was_first` is the order that the dial used. The next dial uses the opposite one. */
void announced_address_on_failed_handshake(struct announced_address *announced, bool was_first);

void announced_address_on_inbound_end(struct announced_address *announced, raft_usec now);
void announced_address_on_outbound_end(struct announced_address *announced, raft_usec now);
/* The peer's connections are open, but it has not answered a probe. */
void announced_address_on_failed_probe(struct announced_address *announced);

#endif
