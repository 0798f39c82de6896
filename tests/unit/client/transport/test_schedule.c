/* SPDX-License-Identifier: Apache-2.0 */
/* Which paths the transport dials, toward which node, and when. It is linked without the higher layers, so each row
 * gives it a demand. Node 1 leads and is needed, time is virtual, and each random pause is half of its range. */
#include "client-lib/src/base/clock.h"
#include "client-lib/src/transport/transport.h"

#include "api/frame.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES "n1,n2,n3"
#define BALANCER "lb" /* every node advertises it */
#define GATEWAYS "https://g1,https://g2"

enum { N_NODES = 3, N_GATEWAYS = 2, STEP_US = 5000, SETUP_MS = 60000, CONNECTIONS_MAX = 256 };

/* What a new connection to a node or gateway meets. A proxy reaches a node unless that REFUSES. */
enum link { WORKS, REFUSES, DROPS, HANGS_IN_TLS, HANGS_IN_HELLO, IS_FULL };

struct row {
	const char *name, *endpoints;
	uint32_t spread_ms;
	int round_trip_ms;
	bool is_new;                 /* the client has not connected before the fault */
	const char *closed, *silent; /* the IDs of the nodes whose connections fail in this way at time 0 */
	enum link nodes[N_NODES], gateways[N_GATEWAYS];
	struct lockd__demand demand; /* apart from `needed` and `deadline_us` */
	int deadline_ms;             /* 0: none */
	int duration_ms;
	const char *dials; /* each is "MS GATEWAY/PATH>NODE", where a proxy is asked for NODE */
};

/* Each name begins with the numbers of its rules in CONNECTIONS.md. */
/* clang-format off */
static const struct row rows[] = {
	{"3: a handshake gets 20 s", NODES, .closed = "3", .nodes = {[2] = HANGS_IN_TLS}, .duration_ms = 21000,
	 .dials = "15 n3, 20025 n3"},
	{"3: a HELLO gets 5 s", NODES, .closed = "3", .nodes = {[2] = HANGS_IN_HELLO}, .duration_ms = 6000,
	 .dials = "15 n3, 5030 n3"},
	{"3: a SYN gets 5 s", NODES, .closed = "3", .nodes = {[2] = DROPS}, .duration_ms = 6000,
	 .dials = "15 n3, 5020 n3"},
	{"4: the pause doubles to 1 s", NODES, .closed = "3", .nodes = {[2] = REFUSES}, .duration_ms = 3000,
	 .dials = "15 n3, 45 n3, 95 n3, 185 n3, 355 n3, 685 n3, 1335 n3, 2025 n3, 2755 n3"},
	{"4: a node behind a gateway is down", GATEWAYS, .closed = "3", .nodes = {[2] = REFUSES}, .duration_ms = 7000,
	 .dials = "1515 g2/n3, 3285 g2/n3, 5305 g2/n3"},
	{"4: a full node", NODES, .closed = "3", .nodes = {[2] = IS_FULL}, .duration_ms = 8000,
	 .dials = "15 n3, 535 n3, 1615 n3, 3890 n3, 7910 n3"},
	{"4: an idle client leaves a full node alone", NODES, .closed = "3", .nodes = {[2] = IS_FULL},
	 .demand.is_idle = true, .duration_ms = 8000,
	 .dials = "15 n3"},
	{"7, 12: a proxy follows an unanswered SYN", NODES, .silent = "1", .nodes = {DROPS}, .duration_ms = 6000,
	 .dials = "10 n1, 500 n2>1, 5515 n1"},
	{"7, 10, 12: a crashed leader, which the others still name", NODES, .closed = "1", .nodes = {REFUSES},
	 .duration_ms = 1200,
	 .dials = "10 n1, 40 n1, 90 n1, 180 n1, 350 n1, 500 n2>1, 520 n3>1, 680 n1, 1020 n2>1"},
	{"7: an established attempt gets 2 s", NODES, .silent = "1", .nodes = {HANGS_IN_TLS}, .duration_ms = 3000,
	 .dials = "10 n1, 2000 n2>1"},
	{"8: a deadline shortens that", NODES, .silent = "1", .nodes = {HANGS_IN_TLS}, .deadline_ms = 2500,
	 .duration_ms = 3000,
	 .dials = "10 n1, 980 n2>1"},
	{"8: so does a hidden one", NODES, .silent = "1", .nodes = {HANGS_IN_TLS}, .demand.has_hidden_deadline = true,
	 .duration_ms = 3000,
	 .dials = "10 n1, 500 n2>1"},
	{"9, 11: the least pause, and four racers", NODES, .silent = "1",
	 .nodes = {HANGS_IN_TLS, HANGS_IN_TLS, HANGS_IN_TLS}, .deadline_ms = 100, .duration_ms = 3000,
	 .dials = "10 n1, 150 n2>1, 300 n3>1, 450 n2>1, 600 n3>1, 1600 n2>1, 2600 n3>1"},
	{"9: a distant node's greeting is awaited", NODES, .round_trip_ms = 200, .silent = "1",
	 .nodes = {HANGS_IN_TLS}, .deadline_ms = 2900, .duration_ms = 1000,
	 .dials = "10 n1, 600 n2>1"},
	{"9: through a gateway too", GATEWAYS, .round_trip_ms = 200, .silent = "1", .nodes = {HANGS_IN_HELLO},
	 .deadline_ms = 2900, .duration_ms = 1000,
	 .dials = "10 g2/n1, 800 g2/n2>1"},
	{"10: the leader's address has never worked", "n2", .is_new = true, .nodes = {REFUSES}, .duration_ms = 100,
	 .dials = "0 n2, 15 n1, 15 n3, 20 n2>1, 35 n1, 40 n3>1, 65 n1"},
	{"11: a new client starts two racers", BALANCER, .is_new = true, .nodes = {HANGS_IN_TLS},
	 .duration_ms = 10000,
	 .dials = "0 lb, 2000 lb, 4000 lb"},
	{"12: a racer names its node at a load balancer", BALANCER, .silent = "1", .nodes = {HANGS_IN_TLS},
	 .duration_ms = 4500,
	 .dials = "10 lb, 2000 lb>1, 2010 lb, 4000 lb>1, 4010 lb"},
	{"13: a racer takes the other gateway", GATEWAYS, .silent = "1", .gateways = {HANGS_IN_TLS, HANGS_IN_TLS},
	 .duration_ms = 4500,
	 .dials = "10 g2/n1, 2000 g2/n2>1, 4000 g1/n3>1"},
	{"16: a proxied node is probed", "n2", .is_new = true, .nodes = {DROPS}, .duration_ms = 12000,
	 .dials = "0 n2, 15 n1, 15 n3, 515 n2>1, 730 n1, 5735 n1, 10740 n1"},
	{"17: a crowd delays racers", NODES, .spread_ms = 4000, .silent = "1", .nodes = {HANGS_IN_TLS},
	 .duration_ms = 7000,
	 .dials = "10 n1, 6000 n2>1"},
	{"17: but not the first one after a lost SYN", NODES, .spread_ms = 4000, .silent = "1", .nodes = {DROPS},
	 .duration_ms = 3000,
	 .dials = "10 n1, 500 n2>1"},
	{"17: a crowd's least pause", NODES, .spread_ms = 8000, .silent = "1",
	 .nodes = {HANGS_IN_TLS, HANGS_IN_TLS, HANGS_IN_TLS}, .deadline_ms = 100, .duration_ms = 1500,
	 .dials = "10 n1, 150 n2>1, 650 n3>1, 1150 n2>1"},
	{"17: the same at a load balancer", BALANCER, .spread_ms = 8000, .silent = "1", .nodes = {HANGS_IN_TLS},
	 .deadline_ms = 100, .duration_ms = 1000,
	 .dials = "10 lb, 150 lb>1, 160 lb, 300 lb>1, 310 lb, 800 lb>1, 810 lb"},
	{"17: the first proxy after an outage", NODES, .spread_ms = 8000, .silent = "123", .nodes = {HANGS_IN_TLS},
	 .deadline_ms = 100, .duration_ms = 1000,
	 .dials = "10 n1, 10 n2, 10 n3, 500 n2>1, 715 n1"},
	{"18: a crowd waits for its silent connections", NODES, .spread_ms = 4000, .silent = "123",
	 .deadline_ms = 20000, .duration_ms = 5000,
	 .dials = "3600 n1, 3600 n2, 3600 n3"},
	{"18: less during a call", NODES, .spread_ms = 4000, .silent = "123", .deadline_ms = 20000,
	 .demand.has_calls = true, .duration_ms = 5000,
	 .dials = "2250 n1, 2250 n2, 2250 n3"},
	{"19: a node that is not needed", NODES, .spread_ms = 4000, .closed = "13", .duration_ms = 3000,
	 .dials = "10 n1, 2010 n3"},
	{"19: an idle client", NODES, .spread_ms = 4000, .closed = "3", .demand.is_idle = true, .duration_ms = 60000,
	 .dials = "50015 n3"},
	{"19: a tunnel that is not needed", GATEWAYS, .spread_ms = 4000, .closed = "3", .duration_ms = 30000,
	 .dials = "21515 g2/n3"},
	{"20: a new client tries all gateways", GATEWAYS, .is_new = true, .duration_ms = 3000,
	 .dials = "0 g1, 0 g2, 1515 g1/n2, 1515 g1/n3"},
	{"20: any other tries one at a time", GATEWAYS, .closed = "123", .duration_ms = 3000,
	 .dials = "0 g2, 1515 g2/n2, 1515 g2/n3"},
};
/* clang-format on */

struct lockd_client {
	struct lockd__handle handle;
	struct lockd__transport transport;
};

static struct lockd_client instance;
static const struct row *row;
static bool is_faulty;
static int64_t now_us, fault_us;
static struct lockd__connection *connections[CONNECTIONS_MAX];
static size_t n_connections;
static char dials[1024];

/* ---- The network ------------------------------------------------------------------------------------------------ */

/* The load balancer always picks node 1. A gateway picks it unless it is asked for another one. */
static uint32_t find_entry(const struct lockd__connection *connection) {
	return connection->path->address[0] == 'n' ? (uint32_t)(connection->path->address[1] - '0') : 1;
}

static void greet(struct lockd__connection *connection, enum lockd_status status) {
	static const char *const addresses[N_NODES] = {"n1", "n2", "n3"};
	Client__HelloReply reply = CLIENT__HELLO_REPLY__INIT;
	Client__Node nodes[N_NODES], *list[N_NODES];
	uint8_t cluster_id[LIMIT_UUID_BYTES] = {1};

	for (uint32_t i = 0; i < N_NODES; i++) {
		const char *address = strcmp(row->endpoints, BALANCER) == 0 ? BALANCER : addresses[i];

		client__node__init(&nodes[i]);
		nodes[i].node = i + 1;
		nodes[i].client_address = (ProtobufCBinaryData){strlen(address), (uint8_t *)address};
		list[reply.n_nodes++] = &nodes[i];
	}
	reply.nodes = list;
	reply.status = status;
	reply.protocol = PROTOCOL_VERSION_MAX;
	reply.incarnation = (ProtobufCBinaryData){sizeof cluster_id, cluster_id};
	reply.process = reply.node = connection->toward ? connection->toward : find_entry(connection);
	reply.term = reply.leader = 1;
	reply.spread_ms = row->spread_ms;
	connection->heard_us = now_us;
	instance.transport.settled |= lockd__greeting_take(connection, &reply, instance.transport.settled ? 1 : 0);
}

static void answer_status(struct lockd__connection *connection) {
	uint8_t bytes[64];

	frame_seal(FRAME_CLIENT, FRAME_REPLY, connection->question_id, 0, bytes);
	lockd__connection_received(connection, bytes, frame_bytes(FRAME_CLIENT, 0));
}

static enum link find_link(const struct lockd__connection *connection) {
	const bool is_tunnel = connection->front->kind == LOCKD__PATH_GATEWAY;

	if (!is_faulty)
		return WORKS;
	if (is_tunnel && connection->phase < LOCKD__CONNECTED)
		return row->gateways[connection->front - instance.transport.paths];
	return row->nodes[find_entry(connection) - 1];
}

/* TCP, TLS and the HELLO take one round trip each. */
static void serve(struct lockd__connection *connection) {
	const enum link link = find_link(connection);
	const int64_t since_us = connection->node ? connection->asked_us : connection->phase_us;

	if (connection->phase == LOCKD__CREATED)
		lockd__connection_advance(connection, LOCKD__CONNECTING);
	if (connection->state == LOCKD__SILENT || link == DROPS || now_us - since_us < row->round_trip_ms * 1000)
		return;
	if (connection->node) {
		if (connection->owes_answer)
			answer_status(connection);
	} else if (link == REFUSES) {
		lockd__connection_fail_as(connection,
					  connection->phase == LOCKD__CONNECTED ? LOCKD__FAILURE_BEYOND
										: LOCKD__FAILURE_OTHER,
					  "refused");
	} else if (connection->phase == LOCKD__CONNECTING) {
		lockd__connection_advance(connection, LOCKD__HANDSHAKING);
	} else if (connection->phase == LOCKD__HANDSHAKING && link != HANGS_IN_TLS) {
		lockd__connection_advance(connection, LOCKD__CONNECTED);
	} else if (link == IS_FULL) {
		greet(connection, LOCKD_BUSY);
	} else if (link == WORKS) {
		const bool is_down = connection->toward && row->nodes[connection->toward - 1] == REFUSES;

		greet(connection, is_down ? LOCKD_UNREACHABLE : LOCKD_OK);
	}
}

/* ---- The layers above and below --------------------------------------------------------------------------------- */

int64_t lockd__clock_us(void) {
	return now_us;
}

int64_t lockd__client_jitter_us(struct lockd_client *client, int64_t max_us) {
	(void)client;
	return max_us > 0 ? max_us / 2 : 0;
}

bool lockd__driver_connect(struct lockd__connection *connection, const char *address) {
	const char *gateway = connection->front->kind == LOCKD__PATH_GATEWAY ? address + strlen("https://") : "";
	const char *path = connection->path->kind == LOCKD__PATH_GATEWAY ? "" : connection->path->address;
	const size_t n = strlen(dials);

	assert_in_range(n_connections, 0, CONNECTIONS_MAX - 1);
	connections[n_connections++] = connection;
	if (is_faulty)
		(void)snprintf(dials + n, sizeof dials - n, "%s%d %s%s%.2s%s%.0u", n > 0 ? ", " : "",
			       (int)((now_us - fault_us) / 1000), gateway, *gateway && *path ? "/" : "", path,
			       connection->toward ? ">" : "", connection->toward);
	return true;
}

void lockd__driver_disconnect(struct lockd__connection *connection) {
	(void)connection;
}

void lockd__driver_signal(struct lockd__condition *condition) {
	(void)condition;
}

void lockd__on_frame(struct lockd__connection *connection, uint8_t type, uint64_t id, const uint8_t *body, size_t n) {
	(void)type;
	(void)body;
	(void)n;
	lockd__connection_note_reply(connection, id);
}

void lockd__on_connection_lost(struct lockd__connection *connection) {
	(void)connection;
}

void lockd__on_connection_resumed(struct lockd__connection *connection) {
	(void)connection;
}

void lockd__on_node_unreachable(struct lockd_client *client, const struct lockd__node *node) {
	(void)client;
	(void)node;
}

/* ---- The test --------------------------------------------------------------------------------------------------- */

/* Like the driver, it ticks only on request and at the time that the last tick has returned. */
static void run(struct lockd__demand demand, int duration_ms) {
	struct lockd__transport *transport = &instance.transport;
	int64_t tick_us = now_us;

	for (const int64_t end_us = now_us + (int64_t)duration_ms * 1000; now_us < end_us; now_us += STEP_US) {
		for (size_t i = 0; i < n_connections; i++)
			if (!connections[i]->dead)
				serve(connections[i]);
		if (!instance.handle.kicked && now_us < tick_us)
			continue;
		instance.handle.kicked = false;
		demand.needed = lockd__node_bit(transport, lockd__node_find(transport, 1));
		tick_us = lockd__transport_tick(transport, &demand, now_us);
	}
}

static bool is_listed(const char *ids, const struct lockd__node *node) {
	return ids && node->connection && strchr(ids, (int)('0' + node->id));
}

/* The other connections have answered a status request that the silent ones have not. */
static void begin_fault(void) {
	LOCKD__EACH_NODE (node, &instance.transport) {
		if (is_listed(row->silent, node))
			(void)lockd__connection_ask(node->connection, 0);
		else if (node->connection)
			node->connection->heard_us = now_us;
	}
	LOCKD__EACH_NODE (node, &instance.transport) {
		if (is_listed(row->silent, node))
			lockd__connection_set_aside(node->connection, LOCKD__FAILURE_OTHER);
		if (is_listed(row->closed, node))
			lockd__connection_fail(node->connection, "closed");
	}
	is_faulty = true;
	fault_us = now_us;
}

static void find_dials(void) {
	struct lockd__demand demand = row->demand;

	instance = (struct lockd_client){};
	now_us = 1000000000;
	is_faulty = false;
	dials[0] = '\0';
	assert_int_equal(lockd__transport_init(&instance.transport, &instance, row->endpoints), 0);
	if (!row->is_new)
		run((struct lockd__demand){.has_leader = true, .deadline_us = LOCKD__NEVER}, SETUP_MS);
	begin_fault();
	demand.deadline_us = row->deadline_ms > 0 ? now_us + (int64_t)row->deadline_ms * 1000 : LOCKD__NEVER;
	run(demand, row->duration_ms);
	while (n_connections > 0) {
		lockd__connection_fail_as(connections[--n_connections], LOCKD__FAILURE_REPLACED, "");
		lockd__connection_free(connections[n_connections]);
	}
}

static void test_schedule__dials_as_the_rules_say(void **unused) {
	unsigned n_wrong = 0;

	(void)unused;
	for (row = rows; row < rows + sizeof rows / sizeof *rows; row++) {
		find_dials();
		if (strcmp(dials, row->dials) == 0)
			continue;
		print_error("%s:\n  expected \"%s\"\n  but got  \"%s\"\n", row->name, row->dials, dials);
		n_wrong++;
	}
	assert_int_equal(n_wrong, 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_schedule__dials_as_the_rules_say)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
