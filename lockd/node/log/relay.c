/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/log/relay.h"

#include "api/frame.h"
#include "lockd/node/base/configuration.h"
#include "lockd/node/replica.h"

enum { RELAY_WORDS_PER_GROUP = 3 }; /* term, vote and last index */

/* The frame may be dropped from a full queue. Otherwise it would replace a direct message that must not be lost. */
static void relay_emit(struct node *node, uint32_t next_hop, Peer__Relay *relay) {
	Peer__Message out = PEER__MESSAGE__INIT;

	out.from = node->id;
	out.to = next_hop;
	out.relay = relay;
	turn_send(&node->turn, next_hop, turn_pack(&node->turn, &out.base), true);
}

static void relay_originate(struct node *node, Peer__Relay__Kind kind, uint32_t target, uint32_t next_hop,
			    struct node_bytes message) {
	Peer__Relay relay = PEER__RELAY__INIT;

	relay.kind = kind;
	relay.origin = node->id;
	relay.target = target;
	relay.message = (ProtobufCBinaryData){.len = message.n, .data = (uint8_t *)message.bytes};
	relay_emit(node, next_hop, &relay);
}

void relay_send(struct node *node, uint32_t target, uint32_t via, struct node_bytes message) {
	relay_originate(node, PEER__RELAY__KIND__MESSAGE, target, via, message);
}

static void relay_ping(struct node *node, uint32_t peer) {
	const struct raft_configuration *members = members_of_cluster(node);

	relay_originate(node, PEER__RELAY__KIND__PING, peer, peer, (struct node_bytes){0});
	for (uint16_t i = 0; members && i < members->n; i++)
		if (members->members[i].node != node->id && members->members[i].node != peer)
			relay_originate(node, PEER__RELAY__KIND__PING, peer, members->members[i].node,
					(struct node_bytes){0});
}

void relay_advance(struct node *node) {
	for (int i = 0; node->n_replicas > 1 && i < RAFT_MEMBERS_MAX; i++)
		if (route_advance(node, &node->routes.all[i]))
			relay_ping(node, node->routes.all[i].peer);
}

/* ---- On the relay ---- */

static void relay_forward(struct node *node, const struct node_event *from, const Peer__Relay *in) {
	const struct node_memory *memory = testimony_find_process(node, from->peer, &from->store);
	uint64_t words[RELAY_WORDS_PER_GROUP * LIMIT_GROUPS_MAX];
	Peer__Relay out = PEER__RELAY__INIT;

	if (!configuration_has_store(members_of_cluster(node), from->peer, &from->store) || !memory ||
	    in->target == from->peer || !configuration_find(members_of_cluster(node), in->target))
		return;
	out.kind = in->kind;
	out.origin = from->peer;
	out.target = in->target;
	out.message = in->message;
	out.store = (ProtobufCBinaryData){.len = sizeof from->store.bytes, .data = (uint8_t *)from->store.bytes};
	out.boot = memory->boot;
	out.boot_count = memory->boot_count;
	out.durable = words;
	for (size_t group = 0; group <= memory->n_further; group++) {
		struct node_memory_group durable = testimony_memory(memory, group);

		words[out.n_durable++] = durable.term;
		words[out.n_durable++] = durable.vote;
		words[out.n_durable++] = durable.last;
	}
	relay_emit(node, in->target, &out);
}

/* ---- On the target ---- */

static bool relay_unpack_origin(const Peer__Relay *in, struct node_uuid *ret_store, struct node_memory *ret) {
	size_t groups = in->n_durable / RELAY_WORDS_PER_GROUP;

	if (in->store.len != sizeof ret_store->bytes || groups == 0 || groups > LIMIT_GROUPS_MAX)
		return false;
	memcpy(ret_store->bytes, in->store.data, sizeof ret_store->bytes);
	*ret = (struct node_memory){.boot = in->boot,
				    .boot_count = in->boot_count,
				    .term = in->durable[0],
				    .vote = (uint32_t)in->durable[1],
				    .last = in->durable[2]};
	for (size_t group = 1; group < groups; group++) {
		const uint64_t *words = &in->durable[RELAY_WORDS_PER_GROUP * group];

		ret->further[ret->n_further++] =
			(struct node_memory_group){.term = words[0], .vote = (uint32_t)words[1], .last = words[2]};
	}
	return true;
}

/* An origin that this node does not know may have been added by entries that it lacks. A leader lacks none. */
static bool relay_admits(struct node *node, const Peer__Relay *in, struct node_uuid *ret_store) {
	const struct raft_member *member = configuration_find(members_of_cluster(node), in->origin);
	struct node_memory memory;

	if (in->origin == 0 || in->origin == node->id || !relay_unpack_origin(in, ret_store, &memory))
		return false;
	if (member ? !configuration_has_store(members_of_cluster(node), in->origin, ret_store)
		   : node->replicas[0]->leading)
		return false;
	return testimony_meet_relayed(node, in->origin, ret_store, &memory, route_hears_directly(node, in->origin));
}

bool relay_recv(struct node *node, const struct node_event *from, const Peer__Message *in, struct node_event *ret) {
	const Peer__Relay *relay = in->relay;
	uint32_t via = relay->origin == from->peer ? 0 : from->peer;
	struct node_uuid store = from->store;

	if (node->n_replicas == 1 || !members_of_cluster(node) || in->from != from->peer || in->to != node->id)
		return false;
	if (relay->target != node->id) {
		if (via == 0)
			relay_forward(node, from, relay);
		return false;
	}
	if (via > 0 && !relay_admits(node, relay, &store))
		return false;
	if (relay->kind == PEER__RELAY__KIND__PING) {
		relay_originate(node, PEER__RELAY__KIND__PONG, relay->origin, from->peer, (struct node_bytes){0});
		route_hear_ping(node, relay->origin, via);
	} else if (relay->kind == PEER__RELAY__KIND__PONG) {
		route_hear_pong(node, relay->origin, via);
	}
	if (relay->kind != PEER__RELAY__KIND__MESSAGE || relay->message.len == 0)
		return false;
	/* Decoding the message reuses the arena that holds its bytes. */
	*ret = (struct node_event){
		.kind = NODE_PEER_FRAME,
		.type = FRAME_PEER_MESSAGE,
		.peer = relay->origin,
		.store = store,
		.body = memcpy(turn_alloc(&node->turn, relay->message.len), relay->message.data, relay->message.len),
		.body_bytes = relay->message.len};
	return true;
}
