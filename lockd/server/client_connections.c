/* SPDX-License-Identifier: Apache-2.0 */
#include "client_connections.h"

#include "api/client.pb-c.h"
#include "api/limits.h"
#include "lockd/io/logging/fatal.h"
#include "common/log/log.h"
#include "lockd/io/network/listener.h"

#include <assert.h>
#include <lockd/status.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REFUSAL_BYTES_MAX = 512 };

_Static_assert(sizeof((struct passage *)0)->why + 16 <= REFUSAL_BYTES_MAX, "the longest reason fits into a refusal");
_Static_assert(TLS_PRINCIPAL_BYTES_MAX <= LIMIT_PRINCIPAL_BYTES_MAX + 1, "no certificate's principal is too long");

struct client {
	struct connection *connection;
	node_connection number;
	bool stranger, stalled, dirty;
	bool met;             /* the node knows who it is */
	bool refused;         /* the node never hears of it */
	bool told;            /* the node knows that it is stalled */
	uint64_t turn, frames; /* the last iteration with input from it, and the frames offered in that one */
	raft_usec deadline;   /* of a stranger */
	raft_usec stalled_to; /* the deadline of one that does not read */
	/* Where a client is passed on to another node, one stands for it and one for that node: each one's frames go to the other.
	 * NULL: neither, or the other one has gone. */
	struct client *pair;
	bool carrier;                  /* it stands for the other node */
	struct node_client_frame hello; /* what asks for it, until the other node is reached; its body is owned, or NULL */
	struct hello_visitor *visitor; /* who it is, as the node says that passes it on to us; NULL: nobody does */
	struct proxy proxy;            /* that node */
	TAILQ_ENTRY(client) stranger_next, stalled_next, dirty_next;
};

void client_connections_init(struct client_connections *clients, struct inbox *inbox, struct security *security,
			     uint32_t n_max) {
	*clients = (struct client_connections){.inbox = inbox, .security = security, .n_max = n_max, .generation = 1};
	clients->slots = fatal_alloc(n_max * sizeof(struct client *));
	clients->free = fatal_alloc(n_max * sizeof *clients->free);
	for (uint32_t i = 0; i < n_max; i++)
		clients->free[i] = n_max - 1 - i;
	TAILQ_INIT(&clients->strangers);
	TAILQ_INIT(&clients->stalled);
	TAILQ_INIT(&clients->dirty);
}

void client_connections_deinit(struct client_connections *clients) {
	assert(clients->n == 0);
	free(clients->slots);
	free(clients->free);
	*clients = (struct client_connections){0};
}

static void forget_stranger(struct client_connections *clients, struct client *client) {
	if (!client->stranger)
		return;
	TAILQ_REMOVE(&clients->strangers, client, stranger_next);
	clients->n_strangers--;
	client->stranger = false;
}

static void add_stranger(struct client_connections *clients, struct client *client) {
	forget_stranger(clients, client);
	client->stranger = true;
	client->deadline = clients->now + LIMIT_HELLO_MS * 1000;
	TAILQ_INSERT_TAIL(&clients->strangers, client, stranger_next);
	clients->n_strangers++;
}

bool client_connections_are_full(const struct client_connections *clients) {
	/* Near the last slot, new clients wait in the backlog until a handshake ends. Two listeners have accepts armed. */
	return clients->n_strangers >= LIMIT_UNGREETED_CONNECTIONS_MAX ||
	       (clients->n_strangers > 0 && clients->n + 2 * LISTENER_ACCEPTS >= clients->n_max);
}

static void drop_silent_strangers(struct client_connections *clients) {
	struct client *client, *next;

	for (client = TAILQ_FIRST(&clients->strangers); client; client = next) {
		next = TAILQ_NEXT(client, stranger_next);
		if (connection_silent_since(client->connection) > clients->now - CLIENT_CONNECTIONS_QUIET_MS * 1000)
			continue;
		connection_close(client->connection, "no handshake was received, and too many connections are pending");
		forget_stranger(clients, client);
	}
}

static void forget_stalled(struct client_connections *clients, struct client *client) {
	if (client->stalled)
		TAILQ_REMOVE(&clients->stalled, client, stalled_next);
	client->stalled = false;
}

static void watch_output(struct client_connections *clients, struct client *client) {
	size_t unsent = connection_output_bytes(client->connection);

	if (unsent > LIMIT_OUTPUT_BYTES_MAX) {
		connection_close(client->connection, "the client does not read its replies");
	} else if (unsent > LIMIT_OUTPUT_BYTES_HIGH && !client->stalled) {
		client->stalled = true;
		client->told = false;
		client->stalled_to = clients->now + CLIENT_CONNECTIONS_STALLED_MS * 1000;
		TAILQ_INSERT_TAIL(&clients->stalled, client, stalled_next);
		connection_await_drained(client->connection, LIMIT_OUTPUT_BYTES_HIGH);
		if (client->pair)
			connection_hold(client->pair->connection, true);
	}
}

void client_connections_drained(struct client_connections *clients, struct connection *connection,
				struct events *events) {
	struct client *client = connection_owner(connection);

	connection_take_drained(connection);
	if (client->stalled && client->told)
		events_add(events, NODE_CLIENT_DRAINED)->connection = client->number;
	forget_stalled(clients, client);
	if (client->pair)
		connection_hold(client->pair->connection, false);
	watch_output(clients, client); /* more may have come since */
}

/* Those it does not know of came last. */
void client_connections_tell_stalled(struct client_connections *clients, struct events *events) {
	struct client *client;

	TAILQ_FOREACH_REVERSE(client, &clients->stalled, client_list, stalled_next) {
		if (client->told)
			return;
		events_add(events, NODE_CLIENT_STALLED)->connection = client->number;
		client->told = true;
	}
}

/* ---- Frames to them -----------------------------------------------------------------------------------------------
 */

static struct client *find(const struct client_connections *clients, node_connection number) {
	struct client *client = clients->slots[number % clients->n_max];

	return client && client->number == number ? client : NULL;
}

static void send_frame(struct client_connections *clients, struct client *client, uint8_t type, uint64_t id, const uint8_t *body, size_t n) {
	connection_send(client->connection, type, id, body, n);
	/* Last first: the answer to a release is made before the grant that it brings about, and the new holder has waited
	 * longer. */
	if (!client->dirty)
		TAILQ_INSERT_HEAD(&clients->dirty, client, dirty_next);
	client->dirty = true;
}

/* Its HELLO is answered well. */
static void let_in(struct client_connections *clients, struct client *client) {
	if (!client->stranger)
		return;
	forget_stranger(clients, client);
	connection_set_frame_bytes_max(client->connection, LIMIT_FRAME_BYTES_MAX);
}

/* ---- Whoever connects ---------------------------------------------------------------------------------------------
 */

static bool has_room(struct client_connections *clients) {
	if (clients->n < clients->n_max) {
		clients->refusing = false;
		return true;
	}
	if (!clients->refusing)
		log_warning("refusing clients: connections=%u reason=\"limit reached\"", clients->n);
	clients->refusing = true;
	return false;
}

static void take_slot(struct client_connections *clients, struct client *client) {
	uint32_t slot = clients->free[clients->n_max - 1 - clients->n++];

	client->number = clients->generation++ * clients->n_max + slot;
	clients->slots[slot] = client;
	add_stranger(clients, client);
}

void client_connections_accept(struct client_connections *clients, nng_stream *stream) {
	struct client *client;
	struct connection_config config = {.kind = FRAME_CLIENT,
					   .inbox = clients->inbox,
					   .security = clients->security,
					   .frame_bytes_max = LIMIT_FRAME_BYTES_MAX_UNGREETED,
					   .output_bytes_high = LIMIT_OUTPUT_BYTES_HIGH,
					   .inbox_bytes_high = CLIENT_CONNECTIONS_INBOX_BYTES_HIGH};

	if (!has_room(clients)) {
		nng_stream_free(stream);
		return;
	}
	client = fatal_alloc(sizeof *client);
	config.owner = client;
	if (connection_new(&config, stream, &client->connection) < 0) {
		free(client);
		return;
	}
	take_slot(clients, client);
	connection_start(client->connection);
}

static struct node_visitor describe(const struct client *client) {
	if (client->visitor)
		return (struct node_visitor){.principal = client->visitor->principal,
					     .address = client->visitor->address,
					     .plain = client->visitor->plain,
					     .proxied = true};
	return (struct node_visitor){.principal = connection_principal(client->connection),
				     .address = connection_remote(client->connection),
				     .certificate_end = connection_certificate_end(client->connection),
				     .certificate_warning = connection_certificate_warning(client->connection),
				     .certificate_issuer = connection_certificate_issuer(client->connection),
				     .plain = connection_cover(client->connection) == CONNECTION_OPEN};
}

static const char *find_fault(const struct client_connections *clients, const struct client *client) {
	if (client->visitor && client->visitor->plain && security_get_mode(clients->security) == SECURITY_REQUIRE)
		return "this node requires TLS";
	return connection_find_fault(client->connection);
}

static void complain(struct client_connections *clients, const struct connection *connection, const char *why) {
	unsigned unreported;

	if (throttle_pass_refusal(&clients->complaints, clients->now, connection_remote(connection), why, &unreported))
		log_info("closed a client connection: from=%s reason=\"%s\" unreported=%u",
			 connection_remote(connection), why, unreported);
}

static void log_refusal(struct client_connections *clients, const struct client *client, uint32_t status, const char *why) {
	/* A proxy request for a node that is down is routine, and the peer's failure has its own log line. */
	if (status == LOCKD_UNREACHABLE)
		log_debug("cannot proxy a client connection: from=%s reason=\"%s\"", connection_remote(client->connection), why);
	else if (why != clients->wrong_cluster) /* That reason has been logged once, with its remedy. */
		complain(clients, client->connection, why);
}

/* The answer to a HELLO, which libraries of any age understand. */
static void refuse(struct client_connections *clients, struct client *client, enum lockd_status status, const char *why) {
	Client__HelloReply reply = CLIENT__HELLO_REPLY__INIT;
	uint8_t body[REFUSAL_BYTES_MAX];

	log_refusal(clients, client, status, why);
	client->refused = true;
	reply.status = (uint32_t)status;
	reply.text = (ProtobufCBinaryData){.len = strlen(why), .data = (uint8_t *)why};
	assert(client__hello_reply__get_packed_size(&reply) <= sizeof body);
	client_connections_send(clients, &(struct node_client_frame){.connection = client->number,
								     .type = FRAME_HELLO_REPLY,
								     .body = body,
								     .body_bytes = client__hello_reply__pack(&reply, body),
								     .close = true});
}

/* ---- Passed on to another node ------------------------------------------------------------------------------------
 */

bool client_connections_pass_on(struct client_connections *clients, const struct node_client_frame *hello, struct node_visitor *ret) {
	struct client *client = find(clients, hello->connection);

	if (!client)
		return false;
	client->hello = *hello;
	client->hello.body = fatal_alloc(hello->body_bytes);
	memcpy((uint8_t *)client->hello.body, hello->body, hello->body_bytes);
	*ret = describe(client);
	return true;
}

/* It stands for the other node. */
static struct client *add_carrier(struct client_connections *clients, struct client *client) {
	struct client *carrier = fatal_alloc(sizeof *carrier);

	carrier->carrier = true;
	carrier->pair = client;
	client->pair = carrier;
	clients->n_carriers++;
	return carrier;
}

/* Another node passes it on to us. */
static struct client *add_passed(const struct hello_visitor *visitor) {
	struct client *client = fatal_alloc(sizeof *client);

	client->visitor = fatal_alloc(sizeof *client->visitor);
	*client->visitor = *visitor;
	return client;
}

bool client_connections_join(struct client_connections *clients, const struct passage *passage) {
	struct client *passed = passage->client ? find(clients, passage->client) : NULL, *added;

	if (passage->client && !passed)
		return false;
	if (!passage->connection || !has_room(clients)) {
		if (passed)
			refuse(clients, passed, LOCKD_UNREACHABLE, passage->connection ? "too many connections" : passage->why);
		return false;
	}
	added = passed ? add_carrier(clients, passed) : add_passed(&passage->visitor);
	added->connection = passage->connection;
	added->proxy = passage->proxy;
	connection_give_to_client(added->connection, added, LIMIT_OUTPUT_BYTES_HIGH, CLIENT_CONNECTIONS_INBOX_BYTES_HIGH);
	take_slot(clients, added);
	if (passed) {
		send_frame(clients, added, passed->hello.type, passed->hello.id, passed->hello.body, passed->hello.body_bytes);
		free((void *)passed->hello.body);
		passed->hello.body = NULL;
	}
	return true;
}

static void carry(struct client_connections *clients, struct client *from, const struct connection_batch *batch) {
	if (!from->pair) {
		connection_close(from->connection, "the client sent data before the handshake completed");
		return;
	}
	for (uint32_t i = 0; i < batch->n; i++) {
		const struct frame *frame = &batch->frames[i];

		send_frame(clients, from->pair, frame->type, frame->id, frame->body, frame->body_bytes);
		if (from->carrier && frame->type == FRAME_HELLO_REPLY) {
			let_in(clients, from);
			let_in(clients, from->pair);
		}
	}
}

/* The other end has gone: what it has said still arrives. */
static void let_go(struct client_connections *clients, struct client *client) {
	client->pair = NULL;
	client->refused = true;
	connection_finish(client->connection);
	add_stranger(clients, client);
}

/* ---- Frames from them, and their end ------------------------------------------------------------------------------
 */

bool client_connections_defer(struct client_connections *clients, const struct connection *connection, uint32_t n) {
	struct client *client = connection_owner(connection);

	client->frames = n + (client->turn == clients->turn ? client->frames : 0);
	client->turn = clients->turn;
	/* Both counts only grow within an iteration, so nothing overtakes deferred input. */
	if (clients->frames >= CLIENT_CONNECTIONS_FRAMES_PER_TURN && client->frames > CLIENT_CONNECTIONS_FRAMES_FEW)
		return true;
	clients->frames += n;
	return false;
}

void client_connections_frames(struct client_connections *clients, const struct connection_batch *batch,
			       struct events *events) {
	struct client *client = connection_owner(batch->connection);
	const char *fault = client->met || client->carrier ? NULL : find_fault(clients, client);
	struct node_visitor visitor;

	if (client->refused)
		return;
	if (fault) {
		refuse(clients, client, LOCKD_PROTOCOL, fault);
		return;
	}
	if (clients->wrong_cluster) {
		refuse(clients, client, LOCKD_WRONG_CLUSTER, clients->wrong_cluster);
		return;
	}
	if (client->pair || client->hello.body) {
		carry(clients, client, batch);
		return;
	}
	if (!client->met) {
		visitor = describe(client);
		events_add_visitor(events, client->number, &visitor);
	}
	client->met = true;
	for (uint32_t i = 0; i < batch->n; i++) {
		struct node_event *event = events_add(events, NODE_CLIENT_FRAME);

		event->connection = client->number;
		event->type = batch->frames[i].type;
		event->id = batch->frames[i].id;
		event->body = batch->frames[i].body;
		event->body_bytes = batch->frames[i].body_bytes;
	}
}

void client_connections_closed(struct client_connections *clients, struct connection *connection,
			       struct events *events) {
	struct client *client = connection_owner(connection);
	uint32_t slot = (uint32_t)(client->number % clients->n_max);

	if (connection_is_malformed(connection))
		complain(clients, connection, connection_reason(connection));
	else
		log_debug("client connection ended: from=%s reason=\"%s\"", connection_remote(connection),
			  connection_reason(connection));

	events_add(events, NODE_CLIENT_GONE)->connection = client->number;
	forget_stranger(clients, client);
	forget_stalled(clients, client);
	if (client->dirty)
		TAILQ_REMOVE(&clients->dirty, client, dirty_next);
	if (client->pair)
		let_go(clients, client->pair);
	clients->n_carriers -= client->carrier;
	clients->slots[slot] = NULL;
	clients->free[clients->n_max - clients->n--] = slot;
	connection_free(connection);
	free((void *)client->hello.body);
	free(client->visitor);
	free(client);
}

/* A refused handshake is no fault of the client. A joining node, for example, refuses the clients of its cluster. */
static void explain_close(struct client_connections *clients, const struct client *client,
			  const struct node_client_frame *frame) {
	Client__HelloReply *reply;
	char why[REFUSAL_BYTES_MAX] = "the node refused the handshake";

	if (frame->type != FRAME_HELLO_REPLY) {
		complain(clients, client->connection, "the client violated the protocol");
		return;
	}
	reply = client__hello_reply__unpack(NULL, frame->body_bytes, frame->body);
	if (reply && reply->text.len > 0)
		(void)snprintf(why, sizeof why, "%.*s", (int)reply->text.len, (const char *)reply->text.data);
	log_refusal(clients, client, reply ? reply->status : LOCKD_PROTOCOL, why);
	if (reply)
		client__hello_reply__free_unpacked(reply, NULL);
}

void client_connections_send(struct client_connections *clients, const struct node_client_frame *frame) {
	struct client *client = find(clients, frame->connection);

	if (!client)
		return;
	if (frame->body_bytes > 0 || !frame->close)
		send_frame(clients, client, frame->type, frame->id, frame->body, frame->body_bytes);
	if (frame->close) {
		if (!client->refused)
			explain_close(clients, client, frame);
		connection_finish(client->connection);
		add_stranger(clients, client);
	} else if (frame->type == FRAME_HELLO_REPLY) {
		let_in(clients, client);
	}
}

void client_connections_flush(struct client_connections *clients) {
	struct client *client;

	while ((client = TAILQ_FIRST(&clients->dirty))) {
		TAILQ_REMOVE(&clients->dirty, client, dirty_next);
		client->dirty = false;
		connection_flush(client->connection);
		watch_output(clients, client);
	}
}

static void for_each(struct client_connections *clients, void (*act)(struct connection *)) {
	for (uint32_t i = 0; i < clients->n_max && clients->n > 0; i++) {
		if (clients->slots[i])
			act(clients->slots[i]->connection);
	}
}

static void close_at_stop(struct connection *connection) {
	connection_close(connection, "the node is shutting down");
}

void client_connections_resume(struct client_connections *clients) {
	for_each(clients, connection_resume);
}
void client_connections_finish(struct client_connections *clients) {
	for_each(clients, connection_finish);
}
void client_connections_check_all(struct client_connections *clients) {
	for (uint32_t i = 0; i < clients->n_max && clients->n > 0; i++) {
		const char *fault = clients->slots[i] ? find_fault(clients, clients->slots[i]) : NULL;

		if (fault)
			connection_close(clients->slots[i]->connection, fault);
	}
}
void client_connections_check_proxies(struct client_connections *clients, const struct peers *peers) {
	for (uint32_t i = 0; i < clients->n_max && clients->n > 0; i++) {
		const struct client *client = clients->slots[i];

		if (client && client->visitor && !proxy_is_member(peers, &client->proxy))
			connection_close(client->connection, "the proxying node is no longer a member");
	}
}
void client_connections_close(struct client_connections *clients) {
	for_each(clients, close_at_stop);
}

void client_connections_tick(struct client_connections *clients, raft_usec now) {
	struct client *client;

	clients->now = now;
	clients->turn++;
	clients->frames = 0;
	while ((client = TAILQ_FIRST(&clients->strangers)) && client->deadline <= now) {
		if (connection_silent_since(client->connection) > now - LIMIT_HELLO_MS * 1000 && !client->refused) {
			add_stranger(clients, client); /* its handshake goes on */
			continue;
		}
		connection_close(client->connection, "timed out waiting for HELLO");
		forget_stranger(clients, client);
	}
	if (client_connections_are_full(clients))
		drop_silent_strangers(clients);
	while ((client = TAILQ_FIRST(&clients->stalled)) && client->stalled_to <= now) {
		connection_close(client->connection, "the client does not read its replies");
		forget_stalled(clients, client);
	}
}

raft_usec client_connections_deadline(const struct client_connections *clients) {
	const struct client *stranger = TAILQ_FIRST(&clients->strangers), *stalled = TAILQ_FIRST(&clients->stalled);
	raft_usec deadline = stranger ? stranger->deadline : UINT64_MAX;

	if (stalled && stalled->stalled_to < deadline)
		deadline = stalled->stalled_to;
	if (client_connections_are_full(clients) && clients->now + CLIENT_CONNECTIONS_QUIET_MS * 250 < deadline)
		deadline = clients->now + CLIENT_CONNECTIONS_QUIET_MS * 250;
	return deadline;
}
