/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/node/base/client.h"

#include "api/frame.h"
#include "api/limits.h"
#include "api/text.h"
#include "api/varint.h"
#include "api/wire.h"
#include "lockd/node/base/memory.h"
#include "lockd/node/base/reply_padding.h"
#include "lockd/node/replica.h"

#include <assert.h>
#include <lockd/status.h>

/* Every request looks its connection up several times, and uthash's own function costs ten times as much. */
static unsigned client_hash(node_connection connection) {
	return (unsigned)(connection * UINT64_C(0x9e3779b97f4a7c15) >> 32);
}

struct client *client_find(struct node *node, node_connection connection) {
	struct client *client;

	HASH_FIND_BYHASHVALUE(hh, node->clients, &connection, sizeof connection, client_hash(connection), client);
	return client;
}

struct client *client_open(struct node *node, node_connection connection) {
	struct client *client = client_find(node, connection);

	if (client)
		return client;
	client = memory_new(sizeof *client);
	client->connection = connection;
	client->usage = usage_open(node, "");
	LIST_INIT(&client->seats);
	TAILQ_INIT(&client->reads.tasks[0]);
	TAILQ_INIT(&client->reads.tasks[1]);
	HASH_ADD_BYHASHVALUE(hh, node->clients, connection, sizeof connection, client_hash(connection), client);
	return client;
}

/* A name that nobody could write down is none. */
void client_meet(struct node *node, node_connection connection, const struct node_visitor *visitor) {
	struct client *client = client_open(node, connection);
	size_t n = strlen(visitor->principal);

	assert(!client->address);
	client->address = memory_copy(visitor->address, strlen(visitor->address) + 1);
	client->plain = visitor->plain;
	client->certificate_end = visitor->certificate_end;
	client->certificate_warning = visitor->certificate_warning;
	client->certificate_issuer = visitor->certificate_issuer;
	client->proxied = visitor->proxied;
	if (n == 0 || n > LIMIT_PRINCIPAL_BYTES_MAX || !text_is_valid(visitor->principal, n))
		return;
	usage_unref(node, client->usage);
	client->usage = usage_open(node, visitor->principal);
	client->principal = client->usage->principal;
}

struct node_bytes client_principal(const struct client *client) {
	return (struct node_bytes){.bytes = (const uint8_t *)client->principal,
				   .n = client->principal ? strlen(client->principal) : 0};
}

void client_free(struct node *node, struct client *client) {
	HASH_DELETE(hh, node->clients, client);
	usage_remove(node, client->usage, USAGE_CONNECTIONS, client->sockets);
	if (client->sockets > 0)
		client->usage->counters->connections--;
	usage_unref(node, client->usage);
	free(client->address);
	free(client);
}

struct asker asker_admit(struct node *node, struct client *client, uint64_t id, size_t bytes) {
	client->requests++;
	client->usage->references++;
	usage_add(node, client->usage, USAGE_REQUESTS, 1);
	usage_add(node, client->usage, USAGE_REQUEST_BYTES, bytes);
	return (struct asker){.connection = client->connection, .id = id, .bytes = bytes, .usage = client->usage};
}

void asker_use_reserve(struct node *node, struct asker *asker) {
	asker->reserved = true;
	usage_add(node, asker->usage, USAGE_RELEASES, asker_weight(asker->bytes));
}

void asker_settle(struct node *node, const struct asker *asker) {
	struct client *client = client_find(node, asker->connection);

	usage_remove(node, asker->usage, USAGE_REQUESTS, 1);
	usage_remove(node, asker->usage, USAGE_REQUEST_BYTES, asker->bytes);
	if (asker->reserved)
		usage_remove(node, asker->usage, USAGE_RELEASES, asker_weight(asker->bytes));
	usage_unref(node, asker->usage);
	if (client)
		client->requests--;
}

static struct node_client_frame *client_frame(struct node *node, node_connection connection, uint8_t type, uint64_t id,
					      size_t bytes) {
	struct node_client_frame *frame = turn_client_frame(&node->turn);

	frame->connection = connection;
	frame->type = type;
	frame->id = id;
	frame->body = turn_alloc(&node->turn, bytes);
	frame->body_bytes = bytes;
	node->turn.client_bytes += bytes;
	return frame;
}

/* Before any reply or event: it hears where slots have gone. NULL: it listens no more. */
static struct client *client_address(struct node *node, node_connection connection) {
	struct client *client = client_find(node, connection);

	if (!client || client->closing)
		return NULL;
	if (client->edition != node->map.edition)
		hello_again(node, client);
	return client;
}

/* A program that is older than a refusal could only guess whether its request was done. INVALID says that it was not.
 * INCOMPLETE and MOVED are no refusals: their outcome is unknown. */
static uint32_t client_known_status(const struct client *client, uint32_t status) {
	if (status == LOCKD_INCOMPLETE || status == LOCKD_MOVED)
		return status;
	return status > LOCKD_TOO_OLD && status > client->status_max ? LOCKD_INVALID : status;
}

void client_reply(struct node *node, node_connection connection, uint64_t id, const Client__Reply *reply) {
	struct client *client = client_address(node, connection);
	struct node_client_frame *frame;
	Client__Reply known, padded;
	size_t bytes, padding;

	if (!client)
		return;
	if (reply->status > LOCKD_TOO_OLD) {
		known = *reply;
		known.status = client_known_status(client, reply->status);
		reply = &known;
	}
	tally_reply(node, client->usage, reply->status);
	bytes = client__reply__get_packed_size(reply);
	padding = reply_padding(reply, bytes);
	if (padding > 0) {
		padded = *reply;
		padded.padding.len = padding;
		padded.padding.data = memset(turn_alloc(&node->turn, padding), 0, padding);
		reply = &padded;
		bytes = client__reply__get_packed_size(reply);
	}
	frame = client_frame(node, connection, FRAME_REPLY, id, bytes);
	(void)client__reply__pack(reply, (uint8_t *)frame->body);
}

/* A client.Reply with the fields 1, 4 and 5 of its schema. */
void client_reply_outcome(struct node *node, const struct asker *asker, const struct state_outcome *outcome) {
	struct client *client = client_address(node, asker->connection);
	uint8_t body[3 * (1 + VARINT_BYTES_MAX)], *end = body;
	struct node_client_frame *frame;
	uint32_t status;

	if (!client)
		return;
	if (outcome->status == LOCKD_LIMIT && outcome->limit) {
		Client__Reply reply = CLIENT__REPLY__INIT;

		reply.status = LOCKD_LIMIT;
		reply.revision = outcome->revision;
		reply.text = wire_text(outcome->limit);
		client_reply(node, asker->connection, asker->id, &reply);
		return;
	}
	status = client_known_status(client, (uint32_t)outcome->status);
	tally_reply(node, client->usage, status);
	end = varint_put_field(end, 1, status);
	end = varint_put_field(end, 4, outcome->revision);
	end = varint_put_field(end, 5, outcome->token);
	frame = client_frame(node, asker->connection, FRAME_REPLY, asker->id, (size_t)(end - body));
	memcpy((uint8_t *)frame->body, body, frame->body_bytes);
}

void client_reply_status(struct node *node, node_connection connection, uint64_t id, int status, const char *text) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.status = (uint32_t)status;
	reply.text = wire_text(text);
	client_reply(node, connection, id, &reply);
}

void client_redirect(struct replica *replica, node_connection connection, uint64_t id, const char *text) {
	Client__Reply reply = CLIENT__REPLY__INIT;

	reply.status = LOCKD_NOT_LEADER;
	/* A node that gives up leadership must not send its clients back to itself. */
	reply.leader = replica->status.leader == replica->node->id ? 0 : replica->status.leader;
	reply.text = wire_text(text);
	client_reply(replica->node, connection, id, &reply);
}

void client_event(struct node *node, node_connection connection, uint64_t id, const struct node_bytes *body) {
	struct node_client_frame *frame;

	if (!client_address(node, connection))
		return;
	frame = turn_client_frame(&node->turn);
	frame->connection = connection;
	frame->type = FRAME_EVENT;
	frame->id = id;
	frame->body = body->bytes;
	frame->body_bytes = body->n;
	node->turn.client_bytes += body->n;
}

void client_greet(struct node *node, struct client *client, uint64_t id, const Client__HelloReply *reply) {
	size_t bytes = client__hello_reply__get_packed_size(reply);
	struct node_client_frame *frame = client_frame(node, client->connection, FRAME_HELLO_REPLY, id, bytes);

	(void)client__hello_reply__pack(reply, (uint8_t *)frame->body);
	frame->close = reply->status != LOCKD_OK;
	client->greeted = !frame->close;
	client->protocol = reply->protocol;
	client->news = node->news.number;
	client->edition = node->map.edition;
	client->closing = frame->close;
}

void client_pass_on(struct node *node, struct client *client, const struct node_event *hello, uint32_t toward) {
	struct node_client_frame *frame = client_frame(node, client->connection, FRAME_HELLO, hello->id, hello->body_bytes);

	memcpy((uint8_t *)frame->body, hello->body, hello->body_bytes);
	frame->toward = toward;
	client->closing = true;
}

void client_refuse(struct node *node, struct client *client, uint64_t id, const char *text) {
	client_reply_status(node, client->connection, id, LOCKD_INVALID, text);
	node->turn.client_frames[node->turn.n_client_frames - 1].close = true;
	client->closing = true;
}

void client_close(struct node *node, struct client *client) {
	struct node_client_frame *frame = turn_client_frame(&node->turn);

	frame->connection = client->connection;
	frame->close = true;
	client->closing = true;
}
