/* SPDX-License-Identifier: Apache-2.0 */
/* The changes of a connection's state, and what its end tells about its path. */
#include "client-lib/src/transport/internal.h"

#include "client-lib/src/base/text.h"

#include "api/frame.h"

#include <stdio.h>
#include <stdlib.h>

enum {
	/* Thousands of clients connect to a restarted node at once, and each one that gives up wastes the node's work. */
	HANDSHAKE_US = 20 * 1000 * 1000,
	/* The direct attempt may have failed only because the node was still starting. */
	FIRST_PROBE_US = 200 * 1000,
	PROBE_US = 5 * 1000 * 1000,
	/* Even a link that loses 20% of its packets rarely passes this many round trips without a retransmission. */
	TESTS = 8,
	/* A reply is prompt within two round trips and this time, which is less than TCP needs for a retransmission. */
	SLACK_US = 100 * 1000,
	/* A new certificate replaces the connections to all nodes, and is never urgent. It takes this many spreads. */
	RENEWAL_FACTOR = 4,
};

static const char no_response[] = "no response for 1 s";

/* ---- Ending ----------------------------------------------------------------------------------------------------- */

static void blame_paths(const struct lockd__connection *connection, enum lockd__failure failure, const char *reason) {
	struct lockd__transport *transport = connection->transport;
	struct lockd__path *path = connection->path, *front = connection->front;
	const bool is_dialling = connection->state == LOCKD__DIALLING;
	const bool is_beyond = failure == LOCKD__FAILURE_BEYOND || (is_dialling && connection->heard_us > 0);
	const int64_t since_us = is_dialling ? connection->dialled_us : lockd__clock_us();

	/* The node at a path has its own connection or attempt, so a racer is needed only to judge a gateway. */
	if (!connection->race && !connection->toward) {
		path->rotation += connection->phase > LOCKD__CONNECTING;
		lockd__path_note_failure(transport, path, front == path || is_beyond ? failure : LOCKD__FAILURE_OTHER,
					 reason, since_us);
	}
	if (front->kind == LOCKD__PATH_GATEWAY && (front != path || connection->race) && !is_beyond &&
	    !(connection->race && failure == LOCKD__FAILURE_SLOW)) {
		front->rotation += connection->phase > LOCKD__CONNECTING;
		lockd__path_note_failure(transport, front, failure, reason, since_us);
	}
}

/* The connection is dead or silent. */
static void withdraw(struct lockd__connection *connection, enum lockd__failure failure, const char *reason) {
	struct lockd__transport *transport = connection->transport;
	struct lockd__node *node =
		connection->node ? connection->node : lockd__node_find(transport, lockd__attempt_target(connection));
	const bool was_used = node && node->connection == connection;
	const bool is_slow =
		connection->state == LOCKD__DIALLING && lockd__clock_us() - connection->dialled_us >= LOCKD__REACH_US;

	if (is_slow && failure == LOCKD__FAILURE_REPLACED && connection->phase <= LOCKD__CONNECTING) {
		failure = LOCKD__FAILURE_OTHER;
		reason = "cannot connect: timed out";
	}
	if (was_used)
		node->connection = NULL;
	lockd__driver_signal(&lockd__handle_of(connection->client)->left);
	lockd__client_kick(connection->client);
	if (failure == LOCKD__FAILURE_REPLACED)
		return;
	blame_paths(connection, is_slow && failure == LOCKD__FAILURE_OTHER ? LOCKD__FAILURE_SLOW : failure, reason);
	/* What is wrong at a node's own address says more than that a proxy cannot reach it either. */
	if (connection->toward && node && node->path && !node->path->error[0]) {
		(void)snprintf(node->path->error, sizeof node->path->error, "%s", reason);
		lockd__text_make_printable(node->path->error);
	}
	if (was_used && node->n_pinned > 0)
		lockd__on_node_unreachable(connection->client, node);
	else if (node && node->race.is_on)
		node->race.n_failed++;
}

void lockd__connection_fail_as(struct lockd__connection *connection, enum lockd__failure failure, const char *reason) {
	if (connection->dead)
		return;
	connection->dead = true;
	TAILQ_REMOVE(&connection->transport->connections, connection, link);
	lockd__driver_disconnect(connection);
	if (failure == LOCKD__FAILURE_NO_MEMORY)
		connection->transport->no_memory_us = lockd__clock_us();
	if (connection->state != LOCKD__SILENT)
		withdraw(connection, failure, reason);
	if (connection->state >= LOCKD__ON_PROBATION)
		lockd__on_connection_lost(connection);
}

void lockd__connection_fail(struct lockd__connection *connection, const char *reason) {
	lockd__connection_fail_as(connection, LOCKD__FAILURE_OTHER, reason);
}

static const char *describe_timeout(const struct lockd__connection *connection) {
	if (connection->phase == LOCKD__RESOLVING)
		return "the DNS lookup timed out after 5 s";
	if (connection->phase == LOCKD__HANDSHAKING)
		return "TLS failed: no answer within 20 s";
	if (connection->phase == LOCKD__CONNECTED && connection->front->kind == LOCKD__PATH_GATEWAY)
		return "the node does not answer the gateway";
	return lockd__clock_us() < connection->end_us ? "cannot connect: timed out" : "no answer within 5 s";
}

void lockd__attempt_expire(struct lockd__connection *connection) {
	const bool is_renewal = connection->node && connection->node->connection == connection;

	lockd__connection_fail_as(connection, is_renewal ? LOCKD__FAILURE_REPLACED : LOCKD__FAILURE_OTHER,
				  connection->node ? no_response : describe_timeout(connection));
}

void lockd__connection_set_aside(struct lockd__connection *connection, enum lockd__failure failure) {
	struct lockd__node *node = connection->node;

	assert(node && node->connection == connection);
	connection->wait_percent = lockd__pacing_draw_wait_percent(connection);
	/* Until the client has found a leader, it may still switch to another cluster. */
	if (connection->transport->settled && node->is_founded) {
		connection->state = LOCKD__SILENT;
		connection->silent_us = lockd__clock_us();
		connection->end_us = connection->silent_us + LIMIT_SILENCE_MS * 1000;
		withdraw(connection, failure, no_response);
		lockd__on_connection_lost(connection);
	} else {
		lockd__connection_fail_as(connection, failure, no_response);
	}
	/* If the other connections do not answer either, the fault is not that of this link. */
	node->is_suspect |= !connection->toward &&
			    (connection->wait_percent == 0 || !lockd__nodes_any_connected(connection->transport));
}

void lockd__connection_renew(struct lockd__connection *connection) {
	if (connection->state != LOCKD__IN_USE || connection->end_us != LOCKD__NEVER)
		return;
	connection->end_us =
		lockd__clock_us() +
		lockd__client_jitter_us(connection->client, RENEWAL_FACTOR * connection->transport->spread_us);
	lockd__client_kick(connection->client);
}

void lockd__connection_free(struct lockd__connection *connection) {
	assert(connection->dead);
	free(connection->input.bytes);
	free(connection->output.bytes);
	free(connection);
}

/* ---- Dialling --------------------------------------------------------------------------------------------------- */

void lockd__connection_dial(struct lockd__transport *transport, struct lockd__path *path, uint32_t toward,
			    struct lockd__race *race) {
	const uint32_t target = toward ? toward : path->node;
	struct lockd__path *front =
		path->kind == LOCKD__PATH_TUNNEL ? lockd__route_choose_gateway(transport, target) : path;
	struct lockd__node *node = lockd__node_find(transport, target);
	const int64_t now_us = lockd__clock_us();
	struct lockd__connection *connection = malloc(sizeof *connection);
	struct lockd__connection attempt = {
		.client = transport->client,
		.transport = transport,
		.path = path,
		.front = front,
		.first_address = front->rotation + (race ? race->n_started : 0),
		.toward = toward,
		.race = race,
		.dialled_us = now_us,
		.phase_us = now_us,
		.end_us = now_us + LIMIT_HELLO_MS * 1000,
	};

	assert(path->kind != LOCKD__PATH_UNUSED && path->kind != LOCKD__PATH_HIDDEN && (race || !toward));
	if (node)
		node->probe_us = now_us + PROBE_US;
	if (connection)
		*connection = attempt;
	if (connection && lockd__driver_connect(connection, front->address)) {
		TAILQ_INSERT_TAIL(&transport->connections, connection, link);
		return;
	}
	free(connection);
	transport->no_memory_us = now_us;
	withdraw(&attempt, LOCKD__FAILURE_NO_MEMORY, "cannot connect: out of memory");
}

static void say_hello(struct lockd__connection *connection) {
	Client__Hello hello = CLIENT__HELLO__INIT;

	hello.protocol_min = PROTOCOL_VERSION_MIN;
	hello.protocol_max = PROTOCOL_VERSION_MAX;
	hello.status_max = LOCKD_MOVED;
	hello.follows = true;
	hello.toward = connection->toward;
	if (connection->transport->settled && connection->path->kind != LOCKD__PATH_LOCAL)
		hello.incarnation = (ProtobufCBinaryData){LIMIT_UUID_BYTES, connection->transport->incarnation};
	lockd__connection_send(connection, FRAME_HELLO, 0, &hello.base);
}

/* When an outage ends, all of a race's SYNs that are in flight get an answer, and each would cost a handshake. */
static void close_repetitions(const struct lockd__connection *established) {
	LOCKD__EACH_CONNECTION (other, established->transport)
		if (other != established && other->race && other->phase <= LOCKD__CONNECTING &&
		    other->path == established->path && other->front == established->front &&
		    other->toward == established->toward)
			lockd__connection_fail_as(other, LOCKD__FAILURE_REPLACED, "");
}

void lockd__connection_advance(struct lockd__connection *connection, enum lockd__phase phase) {
	assert(connection->state == LOCKD__DIALLING && !connection->dead);
	if (connection->phase <= LOCKD__CONNECTING && phase > LOCKD__CONNECTING)
		close_repetitions(connection);
	/* The HELLO of a tunnel waits for the gateway's handshake with the node, so the longer deadline stays. */
	if (phase == LOCKD__HANDSHAKING)
		connection->end_us = lockd__clock_us() + HANDSHAKE_US;
	else if (connection->phase == LOCKD__HANDSHAKING && connection->front->kind != LOCKD__PATH_GATEWAY)
		connection->end_us = lockd__clock_us() + LIMIT_HELLO_MS * 1000;
	connection->phase = phase;
	connection->phase_us = lockd__clock_us();
	if (phase == LOCKD__CONNECTED)
		say_hello(connection);
	lockd__client_kick(connection->client);
}

/* ---- After the greeting ----------------------------------------------------------------------------------------- */

/* The greeting is outdated after the last test, so the next probe follows at once, and replaces the proxy. */
void lockd__attempt_test(struct lockd__connection *connection) {
	assert(connection->state == LOCKD__GREETED && connection->node && !connection->toward);
	if (connection->n_tests++ == TESTS) {
		connection->node->is_suspect = false;
		connection->node->probe_us = 0;
		lockd__connection_fail_as(connection, LOCKD__FAILURE_REPLACED, "");
		return;
	}
	connection->end_us = lockd__clock_us() + 2 * connection->front->round_trip_us + SLACK_US;
	(void)lockd__connection_ask(connection, 0);
	lockd__client_kick(connection->client);
}

/* The race closes its own racers. An attempt on a shared path may still give the client another node. */
static bool is_replaced_by(const struct lockd__connection *other, const struct lockd__connection *winner) {
	if (other->state != LOCKD__DIALLING)
		return other != winner && other->node == winner->node;
	if (other->path->kind == LOCKD__PATH_GATEWAY)
		return other->phase <= LOCKD__CONNECTING;
	/* Another process may use the ID at a path that has not been tried. */
	return !other->race && other->path->node == winner->node->id && (other->path->is_tried || winner->toward) &&
	       !lockd__path_is_shared(other->transport, other->path);
}

void lockd__attempt_use(struct lockd__connection *connection) {
	struct lockd__transport *transport = connection->transport;
	struct lockd__node *node = connection->node;
	const bool is_new = connection->state != LOCKD__SILENT;
	const bool is_doubted = node->is_suspect || lockd__pacing_wait_end_us(transport, node->id, NULL) != 0;

	assert(node && !connection->dead && (is_new || !node->connection));
	connection->state = LOCKD__IN_USE;
	connection->race = NULL;
	connection->end_us = LOCKD__NEVER;
	LOCKD__EACH_CONNECTION (other, transport)
		if (is_replaced_by(other, connection))
			lockd__connection_fail_as(other, LOCKD__FAILURE_REPLACED, "");
	assert(!node->connection);
	node->connection = connection;
	node->probe_us = lockd__clock_us() + (node->is_suspect ? PROBE_US : FIRST_PROBE_US);
	if (!connection->toward)
		lockd__path_note_success(connection->path);
	if (connection->front->kind == LOCKD__PATH_GATEWAY)
		lockd__path_note_success(connection->front);

	/* A link can pass greetings and nothing else, and a shared path can lead to that link again. */
	if (node->race.is_on && (is_doubted || lockd__path_is_shared(transport, connection->front))) {
		connection->state = LOCKD__ON_PROBATION;
		node->race.last_us = lockd__clock_us();
		if (is_new && lockd__node_is_in(transport, node, transport->demand.needed))
			(void)lockd__connection_ask(connection, 0);
	} else if (!connection->toward) {
		node->is_suspect = false;
	}
	lockd__driver_signal(&lockd__handle_of(connection->client)->left);
	lockd__client_kick(connection->client);
}
