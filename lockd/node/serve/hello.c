/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/serve/hello.h"

#include "api/frame.h"
#include "api/wire.h"
#include "lockd/node/base/configuration.h"
#include "lockd/node/members/health.h"
#include "lockd/node/members/members.h"
#include "lockd/node/members/route.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/replica.h"
#include "lockd/node/serve/admission.h"
#include "lockd/node/serve/field.h"

#include <lockd/status.h>

enum { HELLO_TEXT_BYTES_MAX = 128 };

/* The members of the cluster, or before it is founded the nodes that this one was told of. */
static void hello_fill_nodes(struct node *node, Client__HelloReply *reply) {
	Client__Node *rows = turn_alloc(&node->turn, node->n_addresses * sizeof *rows);
	const struct raft_configuration *members = members_of_cluster(node);

	reply->nodes = turn_alloc(&node->turn, node->n_addresses * sizeof *reply->nodes);
	for (size_t i = 0; i < node->n_addresses; i++) {
		const struct node_address *address = &node->addresses[i];
		const char *client_address = members_client_address(node, address);
		Client__Node *row = &rows[reply->n_nodes];

		if (!client_address || (members && !configuration_find(members, address->node)))
			continue;
		client__node__init(row);
		row->node = address->node;
		row->client_address = wire_text(client_address);
		reply->nodes[reply->n_nodes++] = row;
	}
}

/* All but the first one. */
static void hello_fill_groups(struct node *node, Client__HelloReply *reply) {
	Client__Group *rows = turn_alloc(&node->turn, node->n_replicas * sizeof *rows);

	reply->groups = turn_alloc(&node->turn, node->n_replicas * sizeof *reply->groups);
	for (size_t i = 1; i < node->n_replicas; i++) {
		client__group__init(&rows[i]);
		rows[i].group = node->replicas[i]->group;
		rows[i].leader = bystander_find_leader(node->replicas[i]);
		rows[i].term = node->replicas[i]->status.term;
		rows[i].bystander = node->replicas[i]->bystander.is;
		reply->groups[reply->n_groups++] = &rows[i];
	}
}

static void hello_fill(struct node *node, Client__HelloReply *reply) {
	struct replica *replica = node_find_replica(node, NODE_GROUP_MEMBERS);
	const struct raft_configuration *members = raft_members(replica->raft, NULL);

	reply->protocol_min = PROTOCOL_VERSION_MIN;
	reply->protocol_max = PROTOCOL_VERSION_MAX;
	reply->node = node->id;
	reply->group = replica->group;
	reply->process = node->process;
	reply->leader = replica->status.leader;
	reply->term = replica->status.term;
	reply->disk_full = node->blocked;
	reply->ttl_ms_min = field_ttl_ms_min(&node->config.timing);
	reply->spread_ms = client_load_spread_ms(node);
	reply->passes = true;
	reply->dealt = node->map.dealt > 1 ? node->map.dealt : 0;
	if (members)
		reply->drift_ppm = members->drift_ppm;
	if (!node_is_blank(node))
		reply->incarnation =
			(ProtobufCBinaryData){.len = sizeof node->incarnation, .data = node->incarnation.bytes};
	hello_fill_nodes(node, reply);
	if (node->n_replicas > 1)
		hello_fill_groups(node, reply);
}

/* ---- News ---------------------------------------------------------------------------------------------------------
 */

/* Of the further groups. */
static bool hello_has_new_leaders(const struct node *node) {
	for (size_t i = 1; i < node->n_replicas; i++) {
		if (node->replicas[i]->told_leader != bystander_find_leader(node->replicas[i]))
			return true;
	}
	return false;
}

/* Only a change by a factor is news, so the cost of a growing number of clients stays linear. */
static bool hello_has_new_spread(const struct node *node) {
	uint64_t spread_ms = client_load_spread_ms(node), told_ms = node->news.spread_ms;

	if (spread_ms == 0) /* the number of clients may vary around the threshold */
		return 2 * client_load_count(node) * node->config.handshake < told_ms * 1000;
	return 2 * spread_ms > 3 * told_ms || 2 * spread_ms < told_ms;
}

/* Counts the news when there are any. */
static void hello_take_news(struct node *node) {
	const struct replica *replica = node_find_replica(node, NODE_GROUP_MEMBERS);
	struct hello_news *news = &node->news;
	bool blank = node_is_blank(node);

	if (!news->members && news->leader == replica->status.leader && news->blank == blank &&
	    news->disk_full == node->blocked && !hello_has_new_leaders(node) && !hello_has_new_spread(node))
		return;
	for (size_t i = 1; i < node->n_replicas; i++)
		node->replicas[i]->told_leader = bystander_find_leader(node->replicas[i]);
	news->members = false;
	news->spread_ms = client_load_spread_ms(node);
	news->leader = replica->status.leader;
	news->blank = blank;
	news->disk_full = node->blocked;
	news->number++;
}

static void hello_send(struct node *node, struct client *client, uint64_t id, Client__HelloReply *reply) {
	map_fill(node, client->edition, reply);
	client_greet(node, client, id, reply);
}

void hello_again(struct node *node, struct client *client) {
	Client__HelloReply reply = CLIENT__HELLO_REPLY__INIT;

	hello_take_news(node);
	hello_fill(node, &reply);
	reply.protocol = client->protocol;
	hello_send(node, client, 0, &reply);
}

void hello_repeat(struct node *node) {
	struct hello_news *news = &node->news;
	size_t left = node->config.news_per_turn;
	Client__HelloReply reply;

	hello_take_news(node);
	if (news->told != news->number)
		news->next = node->clients;
	news->told = news->number;
	if (!news->next)
		return;
	client__hello_reply__init(&reply);
	hello_fill(node, &reply);
	for (; news->next && left > 0; news->next = news->next->hh.next) {
		struct client *client = news->next;

		if (!client->greeted || client->closing || client->news == news->number)
			continue;
		reply.protocol = client->protocol;
		hello_send(node, client, 0, &reply);
		left--;
	}
	node->stirred = node->stirred || news->next;
}

void hello_forget_client(struct node *node, const struct client *client) {
	if (node->news.next == client)
		node->news.next = client->hh.next;
}

/* ---- Greeting -----------------------------------------------------------------------------------------------------
 */

/* The highest version that both speak; 0: none. */
static uint32_t hello_choose_protocol(const Client__Hello *hello) {
	uint32_t max = hello->protocol_max < PROTOCOL_VERSION_MAX ? hello->protocol_max : PROTOCOL_VERSION_MAX;

	return max >= hello->protocol_min && max >= PROTOCOL_VERSION_MIN ? max : 0;
}

static bool hello_names_another_cluster(const struct node *node, const Client__Hello *hello) {
	if (hello->incarnation.len == 0)
		return false;
	return node_is_blank(node) || hello->incarnation.len != sizeof node->incarnation.bytes ||
	       memcmp(hello->incarnation.data, node->incarnation.bytes, hello->incarnation.len) != 0;
}

static void hello_answer(struct node *node, struct client *client, uint64_t id, const Client__Hello *hello) {
	Client__HelloReply reply = CLIENT__HELLO_REPLY__INIT;
	char text[HELLO_TEXT_BYTES_MAX];

	client->status_max = hello->status_max;
	hello_take_news(node);
	hello_fill(node, &reply);
	reply.protocol = hello_choose_protocol(hello);
	if (reply.protocol == 0) {
		(void)snprintf(text, sizeof text, "the client supports protocol %u to %u, but the node supports %d "
						  "to %d",
			       hello->protocol_min, hello->protocol_max, PROTOCOL_VERSION_MIN, PROTOCOL_VERSION_MAX);
		reply.status = LOCKD_PROTOCOL;
		reply.text = wire_text(text);
	} else if (!hello->follows) {
		/* Such a client would list or back up only group 1, and report success. */
		reply.status = LOCKD_PROTOCOL;
		reply.text =
			wire_text("the client is too old for this node: upgrade lockctl or liblockd to 0.9.0 or later");
	} else if (hello_names_another_cluster(node, hello)) {
		reply.status = LOCKD_WRONG_CLUSTER;
		reply.text = wire_text(
			node_is_blank(node)
				? "the node belongs to no cluster yet"
				: "the node belongs to another cluster; a restore or forced recovery changes the "
				  "cluster ID");
	}
	hello_send(node, client, id, &reply);
}

/* The reply omits the node's ID, because a library skips its back-off for an address that it knows as the leader's. */
static void hello_refuse(struct node *node, struct client *client, uint64_t id, uint32_t status, const char *text) {
	Client__HelloReply refusal = CLIENT__HELLO_REPLY__INIT;

	refusal.status = status;
	refusal.text = wire_text(text);
	client_greet(node, client, id, &refusal);
}

/* Only the first proxy may choose a relay, so that the connection cannot loop. */
static uint32_t hello_next_hop(const struct node *node, const struct client *client, uint32_t target) {
	uint32_t relay = client->proxied ? 0 : route_find_relay(node, target);

	return relay > 0 ? relay : target;
}

/* Dialling across a broken link would only time out, while the client's lease runs and another node could serve it. */
static void hello_proxy(struct node *node, struct client *client, const struct node_event *event, uint32_t target) {
	uint32_t next_hop = hello_next_hop(node, client, target);
	char text[HELLO_TEXT_BYTES_MAX];

	if (!health_is_cut_off_from(node, next_hop)) {
		client_pass_on(node, client, event, next_hop);
		return;
	}
	(void)snprintf(text, sizeof text, "node %u cannot be reached from node %u: it does not respond", next_hop,
		       node->id);
	hello_refuse(node, client, event->id, LOCKD_UNREACHABLE, text);
}

void hello_recv(struct node *node, struct client *client, const struct node_event *event) {
	Client__Hello *hello;
	bool proxies;

	if (event->type != FRAME_HELLO) {
		client_close(node, client);
		return;
	}
	node_arena_reset(&node->arena, event->body_bytes);
	hello = client__hello__unpack(&node->arena.allocator, event->body_bytes, event->body);
	proxies = hello && hello->toward != 0 && hello->toward != node->id;
	if (!admission_admit_connection(node, client, proxies ? 2 : 1))
		hello_refuse(node, client, event->id, LOCKD_BUSY,
			     "too many connections; close unused clients (the node's log names the largest user), "
			     "or raise max-connections");
	else if (proxies)
		hello_proxy(node, client, event, hello->toward);
	else if (hello)
		hello_answer(node, client, event->id, hello);
	else
		client_refuse(node, client, event->id, "the HELLO cannot be decoded");
}
