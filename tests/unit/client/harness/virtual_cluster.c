/* SPDX-License-Identifier: Apache-2.0 */
#include "virtual_cluster.h"

#include "client-lib/src/base/cancellation.h"
#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"

#include "api/frame.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { STEP_US = 5000, BYTES_MAX = 4096, RETRANSMIT_US = 200000, RETRANSMIT_US_MAX = 12800000 };
enum { TOKEN = 1, GRANTS_MAX = 64 };

struct lockd__socket {
	LIST_ENTRY(lockd__socket) link;
	struct lockd__connection *connection;
	uint32_t backend; /* the node that the balancer picked; 0: the address is unreachable */
	uint32_t node;    /* the node that answers; 0: before the HELLO */
	int64_t used_us;
	int64_t asked_us; /* since when the client has waited for its next step or reply; 0: it does not */
	int64_t stall_us; /* the retransmissions that delay this step or reply */
	bool silenced;
	const enum virtual_state *gateway; /* NULL: none */
	unsigned round_trips;              /* of the handshake so far */
};

static const char *const addresses[VIRTUAL_NODES] = {"node1:7600", "node2:7600", "node3:7600"};

struct virtual_cluster virtual_cluster;
static LIST_HEAD(, lockd__socket) sockets;
static const struct lockd__condition *signalled; /* most recently */
static struct grant {
	uint32_t group;
	uint64_t opened, sequence;
	char name[16];
} grants[GRANTS_MAX];
static size_t n_grants;
static int64_t now_us;
static unsigned short random_state[3];

uint32_t virtual_random(uint32_t bound) {
	return (uint32_t)nrand48(random_state) % bound;
}

/* ---- The nodes -------------------------------------------------------------------------------------------------- */

static void send_frame(struct lockd__socket *sock, uint8_t type, uint64_t id, const ProtobufCMessage *message) {
	uint8_t bytes[BYTES_MAX];
	size_t n = protobuf_c_message_pack(message, bytes + FRAME_HEADER_BYTES);

	frame_seal(FRAME_CLIENT, type, id, n, bytes);
	sock->used_us = now_us;
	lockd__connection_received(sock->connection, bytes, frame_bytes(FRAME_CLIENT, n));
}

static uint32_t known_leader(uint32_t node, uint32_t group) {
	return virtual_cluster.states[node] == VIRTUAL_UP ? virtual_cluster.leaders[group > 0 ? group - 1 : 0] : 0;
}

static void send_hello_reply(struct lockd__socket *sock) {
	Client__HelloReply reply = CLIENT__HELLO_REPLY__INIT;
	Client__Node nodes[VIRTUAL_NODES], *node_list[VIRTUAL_NODES];
	Client__Group groups[VIRTUAL_GROUPS_MAX], *group_list[VIRTUAL_GROUPS_MAX];
	uint8_t cluster_id[LIMIT_UUID_BYTES] = {1};
	uint32_t slot_generation = 1;

	for (uint32_t i = 0; i < VIRTUAL_NODES; i++) {
		const char *address = virtual_cluster.advertises_balancer ? VIRTUAL_BALANCER : addresses[i];

		client__node__init(&nodes[i]);
		nodes[i].node = i + 1;
		nodes[i].client_address = (ProtobufCBinaryData){.len = strlen(address), .data = (uint8_t *)address};
		node_list[reply.n_nodes++] = &nodes[i];
	}
	for (uint32_t i = 1; i < virtual_cluster.n_groups; i++) {
		client__group__init(&groups[i]);
		groups[i].group = i + 1;
		groups[i].leader = known_leader(sock->node, i + 1);
		groups[i].term = virtual_cluster.term;
		group_list[reply.n_groups++] = &groups[i];
	}
	reply.nodes = node_list;
	reply.groups = group_list;
	reply.dealt = virtual_cluster.n_groups;
	reply.n_slots = reply.n_slot_groups = reply.n_slot_stays = virtual_cluster.moved_to != 0;
	reply.slots = &virtual_cluster.moved_slot;
	reply.slot_groups = &virtual_cluster.moved_to;
	reply.slot_stays = &slot_generation;
	reply.protocol = PROTOCOL_VERSION_MAX;
	reply.incarnation = (ProtobufCBinaryData){.len = sizeof cluster_id, .data = cluster_id};
	reply.process = reply.node = sock->node;
	reply.leader = known_leader(sock->node, 1);
	reply.term = virtual_cluster.term;
	reply.passes = true;
	reply.spread_ms = virtual_cluster.spread_ms;
	if (virtual_cluster.states[sock->node] == VIRTUAL_BLANK)
		reply.n_nodes = reply.n_groups = reply.incarnation.len = reply.dealt = 0;
	send_frame(sock, FRAME_HELLO_REPLY, 0, &reply.base);
}

static void answer_hello(struct lockd__socket *sock, const struct frame *frame) {
	Client__Hello *hello = client__hello__unpack(NULL, frame->body_bytes, frame->body);
	Client__HelloReply refusal = CLIENT__HELLO_REPLY__INIT;
	uint32_t node = hello->toward ? hello->toward : sock->backend;

	client__hello__free_unpacked(hello, NULL);
	virtual_cluster.proxy_requests[sock->backend] += node != sock->backend;
	if (virtual_cluster.is_full[sock->backend]) {
		refusal.status = LOCKD_BUSY;
		send_frame(sock, FRAME_HELLO_REPLY, 0, &refusal.base);
		return;
	}
	if (node == sock->backend ||
	    (virtual_cluster.states[node] == VIRTUAL_UP && virtual_cluster.states[sock->backend] == VIRTUAL_UP &&
	     !virtual_cluster.refuses_to_proxy[sock->backend])) {
		sock->node = node;
		send_hello_reply(sock);
		return;
	}
	refusal.status = LOCKD_UNREACHABLE;
	send_frame(sock, FRAME_HELLO_REPLY, 0, &refusal.base);
}

static uint32_t group_of(const Client__Request *request) {
	if (request->body_case == CLIENT__REQUEST__BODY_KEEP_ALIVE)
		return request->keep_alive->group;
	return request->session ? request->session->group : request->group ? request->group : 1;
}

/* A grant stays listed after its release, which the client ignores. */
static void note_grant(const Client__Request *request, ProtobufCBinaryData name) {
	struct grant grant = {request->session->group, request->session->opened, request->sequence, ""};
	size_t i = 0;

	assert(name.len < sizeof grant.name);
	memcpy(grant.name, name.data, name.len);
	while (i < n_grants && strcmp(grants[i].name, grant.name) != 0)
		i++;
	assert(i < GRANTS_MAX);
	grants[i] = grant;
	n_grants += i == n_grants;
}

static void list_grants(const Client__SessionId *session, Client__Reply *reply) {
	static Client__Held held[GRANTS_MAX], *rows[GRANTS_MAX];

	reply->listed = true;
	reply->held = rows;
	for (size_t i = 0; i < n_grants; i++) {
		if (grants[i].group != session->group || grants[i].opened != session->opened)
			continue;
		client__held__init(&held[i]);
		held[i].name = (ProtobufCBinaryData){.len = strlen(grants[i].name), .data = (uint8_t *)grants[i].name};
		held[i].sequence = grants[i].sequence;
		held[i].token = TOKEN;
		rows[reply->n_held++] = &held[i];
	}
}

static void answer_request(struct lockd__socket *sock, const struct frame *frame) {
	Client__Request *request = client__request__unpack(NULL, frame->body_bytes, frame->body);
	Client__Reply reply = CLIENT__REPLY__INIT;
	Client__NodeStatus status = CLIENT__NODE_STATUS__INIT;
	Client__SessionId session = CLIENT__SESSION_ID__INIT;
	uint32_t leader = known_leader(sock->node, group_of(request));
	uint32_t renewed[] = {(uint32_t)virtual_cluster.renewal, (uint32_t)virtual_cluster.renewal};
	bool replies = true;

	if (request->body_case == CLIENT__REQUEST__BODY_STATUS) {
		virtual_cluster.questions++;
		status.node = sock->node;
		status.leader = leader;
		reply.node = &status;
	} else if (request->body_case == CLIENT__REQUEST__BODY_LIST) {
		virtual_cluster.last_reader = sock->node;
	} else if (leader != sock->node) {
		virtual_cluster.redirects++;
		reply.status = LOCKD_NOT_LEADER;
		reply.leader = leader;
	} else if (virtual_cluster.refusals > 0) {
		virtual_cluster.refusals--;
		reply.status = LOCKD_BUSY;
	} else if (request->body_case == CLIENT__REQUEST__BODY_OPEN) {
		reply.status = virtual_cluster.open_status;
		session.epoch = 1;
		session.group = group_of(request);
		session.opened = (uint64_t)now_us;
		reply.session = &session;
		reply.ttl_ms = request->open->ttl_ms;
	} else if (request->body_case == CLIENT__REQUEST__BODY_KEEP_ALIVE) {
		assert(request->keep_alive->n_sessions <= sizeof renewed / sizeof *renewed);
		reply.keep_alives = renewed;
		reply.n_keep_alives = request->keep_alive->n_sessions;
		replies = !virtual_cluster.drops_renewals[sock->backend];
	} else if (request->body_case == CLIENT__REQUEST__BODY_LEASE && virtual_cluster.answer_lease) {
		replies =
			!virtual_cluster.drops_renewals[sock->backend] && virtual_cluster.answer_lease(request, &reply);
	} else if (request->session && virtual_cluster.answer_session) {
		virtual_cluster.answer_session(request, &reply);
	} else if (virtual_cluster.answer_command && (request->body_case == CLIENT__REQUEST__BODY_TAKE ||
						      request->body_case == CLIENT__REQUEST__BODY_ORDER ||
						      request->body_case == CLIENT__REQUEST__BODY_CHANGE_MEMBERS)) {
		reply.status = virtual_cluster.answer_command();
	} else if (request->body_case == CLIENT__REQUEST__BODY_ATTEND) {
		list_grants(request->session, &reply);
	} else {
		reply.token = TOKEN;
		if (request->body_case == CLIENT__REQUEST__BODY_ACQUIRE)
			note_grant(request, request->acquire->name);
	}
	if (replies)
		send_frame(sock, FRAME_REPLY, frame->id, &reply.base);
	client__request__free_unpacked(request, NULL);
}

/* ---- The network ------------------------------------------------------------------------------------------------ */

static bool passes_state(const struct lockd__socket *sock, enum virtual_state state) {
	return virtual_cluster.states[sock->backend] == state || virtual_cluster.states[sock->node] == state;
}

static bool is_silent(const struct lockd__socket *sock) {
	bool proxied = sock->node != 0 && sock->node != sock->backend;

	if (sock->gateway && (*sock->gateway == VIRTUAL_VANISHED || sock->silenced))
		return true;
	if (sock->gateway && (*sock->gateway == VIRTUAL_STOPPED || sock->connection->phase == LOCKD__CONNECTING))
		return false;
	if (sock->gateway && sock->connection->phase == LOCKD__HANDSHAKING)
		return *sock->gateway == VIRTUAL_FROZEN;
	return (sock->gateway && *sock->gateway != VIRTUAL_UP) || sock->silenced || sock->backend == 0 ||
	       virtual_cluster.unreachable[sock->backend] ||
	       (virtual_cluster.greets_only[sock->backend] && sock->node != 0) ||
	       ((passes_state(sock, VIRTUAL_FROZEN) || virtual_cluster.connects_only[sock->backend]) &&
		sock->connection->phase > LOCKD__CONNECTING) ||
	       passes_state(sock, VIRTUAL_VANISHED) || (proxied && passes_state(sock, VIRTUAL_ISOLATED));
}

static int64_t draw_stall_us(unsigned loss_percent) {
	int64_t stall_us = 0;

	while (loss_percent > 0 && stall_us < RETRANSMIT_US_MAX && virtual_random(100) < loss_percent)
		stall_us = 2 * stall_us + RETRANSMIT_US;
	return stall_us;
}

static bool is_in_transit(struct lockd__socket *sock) {
	if (sock->connection->phase == LOCKD__CONNECTED && sock->connection->output.n == 0)
		return false;
	if (sock->asked_us == 0) {
		sock->asked_us = now_us;
		sock->stall_us = draw_stall_us(virtual_cluster.loss_percent[sock->backend]);
		if (sock->connection->phase == LOCKD__HANDSHAKING)
			sock->stall_us += (int64_t)virtual_cluster.queue_ms[sock->backend] * 1000;
	}
	if (now_us - sock->asked_us < (int64_t)virtual_cluster.round_trip_ms * 1000 + sock->stall_us)
		return true;
	sock->asked_us = 0;
	return false;
}

static void continue_handshake(struct lockd__socket *sock) {
	virtual_cluster.handshakes += sock->round_trips == 1;
	if (sock->round_trips++ == virtual_cluster.handshake_round_trips)
		lockd__connection_advance(sock->connection, LOCKD__CONNECTED);
	else if (sock->connection->phase == LOCKD__CONNECTING)
		lockd__connection_advance(sock->connection, LOCKD__HANDSHAKING);
}

static void serve(struct lockd__socket *sock) {
	struct lockd__connection *connection = sock->connection;
	bool idle = virtual_cluster.idle_ms > 0 && now_us - sock->used_us > (int64_t)virtual_cluster.idle_ms * 1000;
	size_t n = connection->output.n, taken;
	uint8_t bytes[BYTES_MAX];
	const bool reaches_node = !sock->gateway || connection->phase == LOCKD__CONNECTED;
	struct frame frame;

	if (connection->phase == LOCKD__CREATED &&
	    now_us - sock->used_us >= (int64_t)virtual_cluster.dial_delay_ms * 1000)
		lockd__connection_advance(connection, LOCKD__CONNECTING);
	sock->silenced |= now_us < virtual_cluster.outage_end_us;
	if (connection->phase == LOCKD__CREATED || is_silent(sock) || is_in_transit(sock))
		return;
	if (sock->gateway && *sock->gateway == VIRTUAL_STOPPED)
		lockd__connection_fail(connection, "closed");
	else if (reaches_node && (idle || passes_state(sock, VIRTUAL_STOPPED)))
		lockd__connection_fail_as(connection, sock->gateway ? LOCKD__FAILURE_BEYOND : LOCKD__FAILURE_OTHER,
					  "closed");
	else if (reaches_node && virtual_cluster.tls_failures[sock->backend] != LOCKD__FAILURE_OTHER)
		lockd__connection_fail_as(connection, virtual_cluster.tls_failures[sock->backend], "TLS failed");
	else if (connection->phase < LOCKD__CONNECTED)
		continue_handshake(sock);
	if (n == 0)
		return;

	assert(n <= sizeof bytes);
	memcpy(bytes, connection->output.bytes, n);
	lockd__connection_written(connection, n);
	for (size_t at = 0; at < n && !connection->dead; at += taken) {
		if (frame_parse(FRAME_CLIENT, bytes + at, n - at, BYTES_MAX, &frame, &taken) != 0)
			abort();
		if (frame.type == FRAME_HELLO)
			answer_hello(sock, &frame);
		else
			answer_request(sock, &frame);
	}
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

static void step(struct lockd_client *client) {
	static int64_t tick_us;
	struct lockd__socket *sock;

	now_us += STEP_US;
	LIST_FOREACH (sock, &sockets, link)
		if (!sock->connection->dead)
			serve(sock);
	if (client->handle.kicked || now_us >= tick_us)
		tick_us = lockd__client_tick(client);
	if (client->handle.callbacks_due)
		lockd__callbacks_run(client);
	free_closed_sockets();
}

static struct lockd_client *begin(const char *endpoints, unsigned seed) {
	struct lockd_client *client;

	virtual_cluster = (struct virtual_cluster){.n_groups = 1, .leaders = {1}, .term = 1};
	n_grants = 0;
	now_us = 1000000000;
	memcpy(random_state, (unsigned short[]){1, (unsigned short)seed, (unsigned short)(seed * 251)},
	       sizeof random_state);
	if (lockd__client_new(endpoints, "ann", "here", seed, &client) != LOCKD_OK)
		abort();
	return client;
}

struct lockd_client *virtual_begin(unsigned seed) {
	return begin(VIRTUAL_BALANCER, seed);
}

struct lockd_client *virtual_begin_direct(unsigned seed) {
	struct lockd_client *client = begin(addresses[0], seed);

	virtual_cluster.direct = true;
	return client;
}

struct lockd_client *virtual_begin_all(unsigned seed) {
	struct lockd_client *client = begin("node1:7600,node2:7600,node3:7600", seed);

	virtual_cluster.direct = true;
	return client;
}

struct lockd_client *virtual_begin_tunnels(unsigned seed, unsigned n) {
	struct lockd_client *client = begin(n == 1 ? "https://0" : "https://0,https://1", seed);

	virtual_cluster.handshake_round_trips = 2;
	return client;
}

void virtual_run(struct lockd_client *client, int ms) {
	struct lockd__socket *sock;

	LIST_FOREACH (sock, &sockets, link)
		if (!sock->connection->dead && sock->node && !is_silent(sock) && !passes_state(sock, VIRTUAL_STOPPED) &&
		    virtual_cluster.loss_percent[sock->backend] == 0 && !virtual_cluster.withholds_news &&
		    !(sock->gateway && *sock->gateway != VIRTUAL_UP))
			send_hello_reply(sock);
	for (int64_t end_us = now_us + (int64_t)ms * 1000; now_us < end_us;)
		step(client);
}

void virtual_pause(int ms) {
	now_us += (int64_t)ms * 1000;
}

void virtual_send_news(uint32_t node, uint32_t leader, uint64_t term) {
	const struct virtual_cluster present = virtual_cluster;
	struct lockd__socket *sock;

	LIST_FOREACH (sock, &sockets, link)
		if (!sock->connection->dead && sock->node == node)
			break;
	assert(sock);
	for (uint32_t i = 0; i < VIRTUAL_GROUPS_MAX; i++)
		virtual_cluster.leaders[i] = leader;
	virtual_cluster.term = term;
	send_hello_reply(sock);
	virtual_cluster = present;
}

void virtual_silence(uint32_t node) {
	struct lockd__socket *sock;

	LIST_FOREACH (sock, &sockets, link)
		sock->silenced = sock->silenced || sock->node == node;
}

void virtual_cut(struct lockd_client *client) {
	while (!TAILQ_EMPTY(&client->transport.connections))
		lockd__connection_fail(TAILQ_FIRST(&client->transport.connections), "closed");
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
		((uint8_t *)bytes)[i] = (uint8_t)virtual_random(256);
}

bool lockd__driver_connect(struct lockd__connection *connection, const char *address) {
	struct lockd__socket *sock = calloc(1, sizeof *sock);

	if (!sock)
		return false;
	*sock = (struct lockd__socket){.connection = connection, .used_us = now_us};
	virtual_cluster.attempts++;
	if (connection->front->kind == LOCKD__PATH_GATEWAY) {
		const int gateway = address[strlen("https://")] - '0';
		const uint32_t leader = virtual_cluster.leaders[0];

		sock->gateway = &virtual_cluster.gateways[gateway];
		virtual_cluster.gateway_dials[gateway]++;
		sock->backend = connection->path->node;
		if (sock->backend == 0)
			sock->backend =
				leader && !virtual_cluster.ejected[leader] ? leader : leader % VIRTUAL_NODES + 1;
	}
	if (strcmp(address, VIRTUAL_BALANCER) == 0) {
		virtual_cluster.dials++;
		do
			sock->backend = 1 + virtual_random(VIRTUAL_NODES);
		while (virtual_cluster.ejected[sock->backend]);
		if (virtual_cluster.picks_of_node_1 > 0) {
			virtual_cluster.picks_of_node_1--;
			sock->backend = 1;
		}
	}
	for (uint32_t i = 0; i < VIRTUAL_NODES && virtual_cluster.direct; i++)
		if (strcmp(address, addresses[i]) == 0)
			sock->backend = i + 1;
	virtual_cluster.node_dials[sock->backend]++;
	LIST_INSERT_HEAD(&sockets, sock, link);
	return true;
}

void lockd__driver_wait(struct lockd_client *client, struct lockd__condition *condition, int64_t deadline_us) {
	(void)condition;
	(void)deadline_us;
	step(client);
}

void lockd__driver_stop(struct lockd_client *client) {
	(void)client;
	free_closed_sockets();
}

void lockd__driver_signal(struct lockd__condition *condition) {
	signalled = condition;
}

void lockd__driver_disconnect(struct lockd__connection *connection) {
	(void)connection;
}

void lockd__driver_wait_cancellable(struct lockd_client *client, struct lockd__condition *condition,
				    int64_t deadline_us, const struct lockd__cancellation *cancellation) {
	signalled = NULL;
	lockd__driver_wait(client, condition, deadline_us);
	if (virtual_cluster.cancelled && signalled == condition) {
		cancellation->unwind(cancellation->arg);
		longjmp(*virtual_cluster.cancelled, 1);
	}
}
