/* SPDX-License-Identifier: Apache-2.0 */
#include "virtual_fleet.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include "api/frame.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { STEP_US = 10000, BYTES_MAX = 4096, RETRANSMIT_US = 210000, SYN_US = 1000000, SPREAD_MS_PER_CLIENT = 40 };

struct lockd__socket {
	LIST_ENTRY(lockd__socket) link;
	struct lockd__connection *connection;
	uint32_t node;
	bool greeted, has_news, forgotten;
	int64_t send_us, pause_us; /* the next retransmission, and the pause before it; 0: nothing was lost */
	int64_t done_us;           /* when the node completes the work that has arrived; 0: there is none */
	size_t arrived;            /* the bytes of the output that belong to that work */
};

struct virtual_fleet fleet;
static LIST_HEAD(, lockd__socket) sockets;
static int64_t now_us, busy_until_us[FLEET_NODES + 1], tick_us[FLEET_CLIENTS_MAX];
static uint32_t leader, spread_ms;
static uint64_t term, sessions;
static unsigned short random_state[3];

/* ---- The nodes -------------------------------------------------------------------------------------------------- */

static void send_frame(struct lockd__socket *sock, uint8_t type, uint64_t id, const ProtobufCMessage *message) {
	uint8_t bytes[BYTES_MAX];
	size_t n = protobuf_c_message_pack(message, bytes + FRAME_HEADER_BYTES);

	frame_seal(FRAME_CLIENT, type, id, n, bytes);
	lockd__connection_received(sock->connection, bytes, frame_bytes(FRAME_CLIENT, n));
}

/* A proxied connection belongs to its target from the HELLO on, and `sock->node` is then that target. */
static void greet(struct lockd__socket *sock) {
	Client__HelloReply reply = CLIENT__HELLO_REPLY__INIT;
	uint8_t cluster_id[LIMIT_UUID_BYTES] = {1};

	reply.protocol = PROTOCOL_VERSION_MAX;
	reply.incarnation = (ProtobufCBinaryData){.len = sizeof cluster_id, .data = cluster_id};
	reply.process = reply.node = sock->node;
	reply.leader = leader;
	reply.term = term;
	reply.passes = true;
	reply.spread_ms = spread_ms;
	reply.status = fleet.down[sock->node] || fleet.frozen[sock->node] ? LOCKD_UNREACHABLE : LOCKD_OK;
	sock->greeted = true;
	sock->has_news = false;
	send_frame(sock, FRAME_HELLO_REPLY, 0, &reply.base);
}

static void answer(struct lockd__socket *sock, const struct frame *frame) {
	Client__Request *request = client__request__unpack(NULL, frame->body_bytes, frame->body);
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__NodeStatus status = CLIENT__NODE_STATUS__INIT;
	Client__SessionId session = CLIENT__SESSION_ID__INIT;
	uint32_t renewed = LOCKD_OK;

	if (request->body_case == CLIENT__REQUEST__BODY_STATUS) {
		fleet.work.questions++;
		status.node = sock->node;
		status.leader = leader;
		status.term = term;
		reply.node = &status;
	} else if (sock->node != leader) {
		reply.status = LOCKD_NOT_LEADER;
		reply.leader = leader;
	} else if (request->body_case == CLIENT__REQUEST__BODY_OPEN) {
		session.epoch = session.group = 1;
		session.opened = ++sessions;
		reply.session = &session;
		reply.ttl_ms = request->open->ttl_ms;
	} else if (request->body_case == CLIENT__REQUEST__BODY_KEEP_ALIVE) {
		reply.keep_alives = &renewed;
		reply.n_keep_alives = 1;
	}
	send_frame(sock, FRAME_REPLY, frame->id, &reply.base);
	client__request__free_unpacked(request, NULL);
}

static size_t parse(const uint8_t *bytes, size_t n, struct frame *ret) {
	size_t taken;

	if (frame_parse(FRAME_CLIENT, bytes, n, BYTES_MAX, ret, &taken) != 0)
		abort();
	return taken;
}

static void begin_work(struct lockd__socket *sock) {
	const struct buffer *output = &sock->connection->output;
	int64_t *busy_us = &busy_until_us[sock->node];
	struct frame frame;

	*busy_us = MAX(*busy_us, now_us);
	for (size_t at = 0; at < output->n; at += parse(output->bytes + at, output->n - at, &frame))
		*busy_us += FLEET_REQUEST_US;
	if (sock->connection->phase == LOCKD__HANDSHAKING) {
		*busy_us += FLEET_HANDSHAKE_US;
		fleet.work.handshakes++;
	}
	sock->arrived = output->n;
	sock->done_us = *busy_us;
}

static void end_work(struct lockd__socket *sock) {
	struct lockd__connection *connection = sock->connection;
	uint8_t bytes[BYTES_MAX];
	size_t n = sock->arrived;
	struct frame frame;

	sock->done_us = 0;
	if (connection->phase == LOCKD__HANDSHAKING) {
		lockd__connection_advance(connection, LOCKD__CONNECTED);
		lockd__connection_written(connection, connection->output.n); /* the HELLO is part of the handshake */
		if (connection->toward)
			sock->node = connection->toward;
		greet(sock);
		return;
	}
	assert(n <= sizeof bytes);
	memcpy(bytes, connection->output.bytes, n);
	lockd__connection_written(connection, n);
	for (size_t at = 0; at < n && !connection->dead;) {
		at += parse(bytes + at, n - at, &frame);
		answer(sock, &frame);
	}
}

/* ---- The network ------------------------------------------------------------------------------------------------ */

static bool transmit(struct lockd__socket *sock, int64_t first_pause_us) {
	if (sock->send_us > now_us)
		return false;
	sock->pause_us = !fleet.offline ? 0 : sock->pause_us > 0 ? 2 * sock->pause_us : first_pause_us;
	sock->send_us = now_us + sock->pause_us;
	return !fleet.offline;
}

static void serve(struct lockd__socket *sock) {
	struct lockd__connection *connection = sock->connection;

	if (connection->phase == LOCKD__CREATED)
		lockd__connection_advance(connection, LOCKD__CONNECTING);
	if (fleet.down[sock->node]) {
		lockd__connection_fail(connection, "closed");
		return;
	}
	if (connection->phase == LOCKD__CONNECTING && transmit(sock, SYN_US))
		lockd__connection_advance(connection, LOCKD__HANDSHAKING);
	if (connection->phase == LOCKD__CONNECTING || fleet.frozen[sock->node])
		return;
	if (sock->done_us == 0 && (connection->phase == LOCKD__HANDSHAKING || connection->output.n > 0) &&
	    transmit(sock, RETRANSMIT_US))
		begin_work(sock);
	if (sock->has_news && !fleet.offline)
		greet(sock);
	if (sock->done_us > 0 && sock->done_us <= now_us && !fleet.offline && !connection->dead)
		end_work(sock);
}

static void free_closed_sockets(void) {
	struct lockd__socket *sock, *next;

	LIST_FOREACH_SAFE(sock, &sockets, link, next) {
		if (!sock->connection->dead)
			continue;
		LIST_REMOVE(sock, link);
		lockd__connection_free(sock->connection);
		free(sock);
	}
}

static void step(void) {
	struct lockd__socket *sock;

	now_us += STEP_US;
	LIST_FOREACH (sock, &sockets, link)
		if (!sock->connection->dead && !sock->forgotten)
			serve(sock);
	for (unsigned i = 0; i < fleet.n_clients; i++) {
		const struct lockd_session *session = RB_ROOT(&fleet.clients[i]->sessions);

		if (session && session->lease_us > 0)
			fleet.least_left_us = MIN(fleet.least_left_us, session->lease_us - now_us);
		if (fleet.clients[i]->handle.kicked || tick_us[i] <= now_us)
			tick_us[i] = lockd__client_tick(fleet.clients[i]);
		if (fleet.clients[i]->handle.callbacks_due)
			lockd__callbacks_run(fleet.clients[i]);
	}
	free_closed_sockets();
}

void fleet_run(int ms) {
	for (int64_t end_us = now_us + (int64_t)ms * 1000; now_us < end_us;)
		step();
}

void fleet_elect(uint32_t node) {
	struct lockd__socket *sock;

	leader = node;
	term++;
	LIST_FOREACH (sock, &sockets, link)
		sock->has_news = sock->greeted;
}

void fleet_forget(void) {
	struct lockd__socket *sock;

	LIST_FOREACH (sock, &sockets, link)
		sock->forgotten = true;
}

unsigned fleet_count_connected(uint32_t node, unsigned first, unsigned end) {
	unsigned n = 0;

	for (unsigned i = first; i < end; i++)
		n += lockd__node_find(&fleet.clients[i]->transport, node)->connection != NULL;
	return n;
}

/* ---- The clients ------------------------------------------------------------------------------------------------ */

static void on_state(void *user, struct lockd_session *session, enum lockd_session_state state) {
	(void)user;
	(void)session;
	fleet.lost += state == LOCKD_EXPIRED;
}

static void on_opened(void *user, enum lockd_status status, struct lockd_session *session) {
	(void)user;
	(void)session;
	if (status != LOCKD_OK)
		abort();
}

void fleet_begin(unsigned holders, unsigned idle, bool reports_spread) {
	const struct lockd_session_options options = {.on_state = on_state};

	assert(holders + idle <= FLEET_CLIENTS_MAX);
	fleet = (struct virtual_fleet){.least_left_us = INT64_MAX};
	memset(busy_until_us, 0, sizeof busy_until_us);
	memcpy(random_state, (unsigned short[]){1, (unsigned short)holders, 2}, sizeof random_state);
	now_us = 1000000000;
	leader = term = 1;
	spread_ms = reports_spread ? (holders + idle) * SPREAD_MS_PER_CLIENT : 0;
	for (unsigned i = 0; i < holders + idle; i++) {
		struct lockd_client **client = &fleet.clients[fleet.n_clients++];

		if (lockd__client_new("node1,node2,node3", "ann", "here", i, client) != LOCKD_OK ||
		    (i < holders && lockd_session_open_async(*client, &options, on_opened, NULL) != LOCKD_OK))
			abort();
		fleet_run(SPREAD_MS_PER_CLIENT);
	}
	fleet_run(2000);
	assert(fleet.work.handshakes == FLEET_NODES * fleet.n_clients);
	fleet.work = (struct fleet_work){0};
}

void fleet_end(void) {
	while (fleet.n_clients > 0)
		lockd_close(fleet.clients[--fleet.n_clients]);
}

/* ---- The driver ------------------------------------------------------------------------------------------------- */

int64_t lockd__clock_us(void) {
	return now_us;
}

uint64_t lockd__clock_wall_ms(void) {
	return (uint64_t)now_us / 1000;
}

void lockd__driver_random(void *bytes, size_t n) {
	for (size_t i = 0; i < n; i++)
		((uint8_t *)bytes)[i] = (uint8_t)nrand48(random_state);
}

bool lockd__driver_connect(struct lockd__connection *connection, const char *address) {
	struct lockd__socket *sock = calloc(1, sizeof *sock);

	if (!sock)
		return false;
	*sock = (struct lockd__socket){.connection = connection, .node = (uint32_t)(address[strlen("node")] - '0')};
	LIST_INSERT_HEAD(&sockets, sock, link);
	fleet.work.dials++;
	return true;
}

void lockd__driver_disconnect(struct lockd__connection *connection) {
	(void)connection;
}

void lockd__driver_signal(struct lockd__condition *condition) {
	(void)condition;
}

void lockd__driver_wait(struct lockd_client *client, struct lockd__condition *condition, int64_t deadline_us) {
	(void)client;
	(void)condition;
	(void)deadline_us;
	step();
}

void lockd__driver_wait_cancellable(struct lockd_client *client, struct lockd__condition *condition,
				    int64_t deadline_us, const struct lockd__cancellation *cancellation) {
	(void)cancellation;
	lockd__driver_wait(client, condition, deadline_us);
}

void lockd__driver_stop(struct lockd_client *client) {
	(void)client;
	free_closed_sockets();
}
