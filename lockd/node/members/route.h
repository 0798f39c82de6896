/* SPDX-License-Identifier: Apache-2.0 */
/* Routes around broken links. The groups of a cluster read each other's replicas on the same node, so the leader of one
 * group must also follow the leaders of the others. A quorum for each group does not ensure that. In a cluster with
 * several groups, two members that cannot reach each other therefore exchange their Raft messages through a third.
 *
 * A node probes a peer when its messages to the peer go unanswered, or when the peer probes it through a relay. It pings
 * the peer directly and through every other member, once per heartbeat, and each pong returns along the path of its
 * ping. A relayed pong selects that relay, and a direct pong ends the probing. Nothing is sent while all links work.
 *
 * This module only chooses paths. log/relay.h encodes the messages. */
#ifndef LOCKD_NODE_MEMBERS_ROUTE_H
#define LOCKD_NODE_MEMBERS_ROUTE_H

#include "lockd/node/node.h"

/* Times are on the monotonic clock, and 0 means never. */
struct route {
	uint32_t peer;            /* 0: unused */
	raft_usec used_at;        /* the last message for the peer, or the last relayed ping from it */
	raft_usec heard_at;       /* the last frame that arrived directly */
	raft_usec unanswered_at;  /* the first message for the peer since then */
	raft_usec confirmed_at;   /* the last direct pong */
	raft_usec ping_at;        /* when the next pings are due; 0: not probing */
	raft_usec relayed_at;     /* the last ping or pong that arrived through a relay */
	raft_usec indirect_since; /* valid while `via` is set */
	uint32_t via;             /* the relay in use; 0: the direct link */
	bool reported;            /* the log has named the relay */
	struct route_relay {
		uint32_t node;
		raft_usec pong_at;
	} relays[RAFT_MEMBERS_MAX];
};

struct routes {
	struct route all[RAFT_MEMBERS_MAX];
};

/* Notes that a Raft message is being sent to the peer, and returns the relay for it, or 0 for the direct link. */
uint32_t route_use(struct node *node, uint32_t peer);
/* Notes a frame that arrived directly from the peer. */
void route_hear(struct node *node, uint32_t peer);
/* `via` is the relay that delivered the message, or 0. */
void route_hear_ping(struct node *node, uint32_t peer, uint32_t via);
void route_hear_pong(struct node *node, uint32_t peer, uint32_t via);

/* Drops relays that no longer answer and ends needless probing. Returns whether the peer must be pinged in this turn. */
bool route_advance(struct node *node, struct route *route);
void routes_get_deadline(const struct node *node, raft_usec *deadline);

/* Returns the relay in use for the peer, or 0. */
uint32_t route_find_relay(const struct node *node, uint32_t peer);
/* Returns the time since which a relay has been in use for the peer, or UINT64_MAX. */
raft_usec route_indirect_since(const struct node *node, uint32_t peer);
/* Whether `relay` has recently delivered a pong from the peer, and therefore has a working link to it. */
bool route_is_offered_by(const struct node *node, uint32_t peer, uint32_t relay);
/* Whether a frame has recently arrived directly from the peer. */
bool route_hears_directly(const struct node *node, uint32_t peer);

#endif
