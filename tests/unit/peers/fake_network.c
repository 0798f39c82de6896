/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_network.h"

#include "lockd/io/logging/fatal.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define NEVER UINT64_MAX

enum { WIRES_MAX = 64 };

struct packet {
	STAILQ_ENTRY(packet) next;
	enum { PACKET_CONNECT, PACKET_ACCEPT, PACKET_FRAME, PACKET_CLOSE } kind;
	raft_usec arrives_at;
	struct frame frame;
	uint8_t body[];
};

STAILQ_HEAD(packet_list, packet);

/* One end of a wire. It also serves as the nng_stream. */
struct connection {
	struct wire *wire;
	struct connection *other;
	uint32_t node;
	enum { END_UNUSED, END_DIALLING, END_OPEN, END_FREED } state;
	void *owner;
	raft_usec closes_at, received_at;
	struct packet_list unflushed, incoming;
};

/* A TCP connection. */
static struct wire {
	struct dialler dialler;
	struct connection dialled, accepted;
	raft_usec blocked_until;
	raft_usec timeout_at; /* of the dialler's kernel (lockd/connect_shim.c) */
	bool unacknowledged;  /* the dialler has sent something since the wire was blocked */
	enum handshake_step step;
} wires[WIRES_MAX];

static struct packet_list delivered; /* the events of a turn borrow their bodies */
struct fake_network network;

static raft_usec earlier(raft_usec a, raft_usec b) {
	return a < b ? a : b;
}

static void free_packets(struct packet_list *list) {
	for (struct packet *packet = STAILQ_FIRST(list), *next; packet; packet = next) {
		next = STAILQ_NEXT(packet, next);
		free(packet);
	}
	STAILQ_INIT(list);
}

void fake_network_init(raft_usec now, raft_usec latency) {
	network = (struct fake_network){.now = now, .latency = latency};
	STAILQ_INIT(&delivered);
}

void fake_network_deinit(void) {
	for (struct wire *wire = wires; wire < wires + network.dials; wire++) {
		free_packets(&wire->dialled.incoming);
		free_packets(&wire->accepted.incoming);
	}
	free_packets(&delivered);
}

/* ---- Faults ---- */

static void start_kernel_timeout(struct wire *wire) {
	raft_usec at = network.now + (raft_usec)LIMIT_PEER_SILENCE_MS * MS;

	wire->timeout_at = at < wire->blocked_until ? at : NEVER;
}

static void break_wire(struct wire *wire, struct fault fault) {
	wire->blocked_until = fault.kind == FAULT_STALL ? network.now + (raft_usec)fault.stall_ms * MS : NEVER;
	start_kernel_timeout(wire);
	if (fault.kind == FAULT_RESET || fault.kind == FAULT_RESET_DIALLER)
		wire->dialled.closes_at = network.now;
	if (fault.kind == FAULT_RESET || fault.kind == FAULT_RESET_ACCEPTOR)
		wire->accepted.closes_at = network.now;
}

void fake_network_break(uint32_t from, uint32_t to, struct fault fault) {
	struct wire *wire = &wires[network.dials - 1];

	while (wire->dialled.node != from || wire->accepted.node != to)
		wire--;
	break_wire(wire, fault);
}

static void advance_handshake(struct wire *wire) {
	struct handshake_fault *planned = &network.planned;

	if (planned->fault.kind != FAULT_NONE && wire == &wires[planned->dial] && wire->step == planned->step) {
		break_wire(wire, planned->fault);
		planned->fault.kind = FAULT_NONE;
	}
	if (wire->step < STEPS)
		wire->step++;
}

/* ---- Sending ---- */

static struct packet *append(struct connection *c, int kind, size_t body_bytes) {
	struct packet *packet = fatal_alloc(sizeof *packet + body_bytes);

	packet->kind = kind;
	STAILQ_INSERT_TAIL(&c->unflushed, packet, next);
	return packet;
}

void connection_send(struct connection *c, uint8_t type, uint64_t id, const void *body, size_t body_bytes) {
	struct packet *packet;

	assert(c->state == END_OPEN);
	advance_handshake(c->wire);
	if (c->closes_at <= network.now)
		return;
	packet = append(c, PACKET_FRAME, body_bytes);
	packet->frame = (struct frame){.type = type, .id = id, .body = packet->body, .body_bytes = body_bytes};
	memcpy(packet->body, body, body_bytes);
}

void connection_flush(struct connection *c) {
	struct wire *wire = c->wire;
	struct packet *packet;

	if (STAILQ_EMPTY(&c->unflushed))
		return;
	/* The first unacknowledged byte ends the probes of an idle connection, and starts its own timeout. */
	if (c == &wire->dialled && wire->blocked_until > network.now && !wire->unacknowledged) {
		wire->unacknowledged = true;
		start_kernel_timeout(wire);
	}
	STAILQ_FOREACH (packet, &c->unflushed, next)
		packet->arrives_at = network.now + network.latency;
	STAILQ_CONCAT(&c->other->incoming, &c->unflushed);
}

static void send_control(struct connection *c, int kind) {
	append(c, kind, 0);
	connection_flush(c);
}

void connection_close(struct connection *c, const char *reason) {
	(void)reason;
	assert(c->state != END_FREED);
	free_packets(&c->unflushed);
	c->closes_at = earlier(c->closes_at, network.now);
}

void connection_finish(struct connection *c) {
	connection_flush(c);
	connection_close(c, "finished");
}

/* ---- Receiving ---- */

static raft_usec end_time(const struct connection *c) {
	if (c->state == END_UNUSED)
		return NEVER;
	return c == &c->wire->dialled ? earlier(c->closes_at, c->wire->timeout_at) : c->closes_at;
}

static raft_usec arrival_time(const struct connection *c) {
	const struct packet *packet = STAILQ_FIRST(&c->incoming);

	if (!packet)
		return NEVER;
	return packet->arrives_at > c->wire->blocked_until ? packet->arrives_at : c->wire->blocked_until;
}

static struct connection *find_end(struct wire *wire, uint32_t node) {
	struct connection *c = wire->dialled.node == node ? &wire->dialled : &wire->accepted;

	return c->node == node && c->state != END_FREED ? c : NULL;
}

raft_usec fake_network_deadline(uint32_t node) {
	raft_usec deadline = NEVER;

	for (struct wire *wire = wires; wire < wires + network.dials; wire++) {
		const struct connection *c = find_end(wire, node);

		if (c)
			deadline = earlier(deadline, earlier(arrival_time(c), end_time(c)));
	}
	return deadline;
}

static void deliver_frame(struct peers *peers, struct connection *c, const struct frame *frame, struct events *events) {
	struct connection_batch *batch = fatal_alloc(sizeof *batch + sizeof *frame);

	c->received_at = network.now;
	batch->connection = c;
	batch->frames[batch->n++] = *frame;
	peers_frames(peers, batch, events);
	free(batch);
}

static void deliver_packet(struct peers *peers, struct connection *c, struct events *events) {
	struct packet *packet = STAILQ_FIRST(&c->incoming);

	STAILQ_REMOVE_HEAD(&c->incoming, next);
	STAILQ_INSERT_TAIL(&delivered, packet, next);
	switch (packet->kind) {
	case PACKET_CONNECT:
		send_control(c, PACKET_ACCEPT);
		peers_accept(peers, (nng_stream *)c);
		break;
	case PACKET_ACCEPT:
		c->wire->dialler.stream = (nng_stream *)c;
		peers_dialled(peers, &c->wire->dialler);
		break;
	case PACKET_FRAME: deliver_frame(peers, c, &packet->frame, events); break;
	case PACKET_CLOSE: connection_close(c, "the peer closed the connection"); break;
	}
}

static void deliver_end(struct peers *peers, struct connection *c, struct events *events) {
	free_packets(&c->unflushed);
	send_control(c, PACKET_CLOSE);
	if (c->state == END_DIALLING)
		peers_dialled(peers, &c->wire->dialler);
	else
		peers_closed(peers, c, events);
	c->state = END_FREED;
}

/* Newer connections come first, so that a replaced one can still have frames in the same turn. */
void fake_network_deliver(struct peers *peers, struct events *events) {
	free_packets(&delivered);
	for (unsigned i = network.dials; i > 0; i--) {
		struct connection *c = find_end(&wires[i - 1], peers->own.node);

		while (c && arrival_time(c) <= network.now)
			deliver_packet(peers, c, events);
		if (c && end_time(c) <= network.now)
			deliver_end(peers, c, events);
	}
}

/* ---- Diallers and connections ---- */

static void init_end(struct connection *c, struct wire *wire, struct connection *other, uint32_t node) {
	*c = (struct connection){.wire = wire, .other = other, .node = node, .closes_at = NEVER};
	STAILQ_INIT(&c->unflushed);
	STAILQ_INIT(&c->incoming);
}

/* The test passes the node's `struct peers` as its inbox. */
int dialler_start(const char *address, const struct address_hint *hint, struct inbox *inbox, void *owner,
		  struct dialler **ret) {
	uint32_t from = ((struct peers *)inbox)->own.node, to = (uint32_t)(address[0] - '0');
	struct wire *wire = &wires[network.dials];

	(void)hint;
	assert(network.dials < WIRES_MAX);
	network.dials++;
	network.objects++;
	network.dialled_at[from][to] = network.now;
	*wire = (struct wire){.dialler = {.owner = owner, .error = NNG_ECLOSED}, .timeout_at = NEVER};
	init_end(&wire->dialled, wire, &wire->accepted, from);
	init_end(&wire->accepted, wire, &wire->dialled, to);
	wire->dialled.state = END_DIALLING;
	advance_handshake(wire);
	send_control(&wire->dialled, PACKET_CONNECT);
	*ret = &wire->dialler;
	return 0;
}

void dialler_cancel(struct dialler *dialler) {
	connection_close(&((struct wire *)dialler)->dialled, "cancelled");
}

struct dialler *dialler_free(struct dialler *dialler) {
	(void)dialler;
	network.objects--;
	return NULL;
}

int connection_new(const struct connection_config *config, nng_stream *stream, struct connection **ret) {
	*ret = (struct connection *)stream;
	(*ret)->state = END_OPEN;
	(*ret)->owner = config->owner;
	network.objects++;
	return 0;
}

struct connection *connection_free(struct connection *c) {
	assert(c->state == END_OPEN);
	network.objects--;
	return NULL;
}

void *connection_owner(const struct connection *c) {
	return c->owner;
}

raft_usec connection_received_at(struct connection *c) {
	assert(c->state == END_OPEN);
	return c->received_at;
}
