/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/client.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/transport/pacing.h"
#include "client-lib/src/transport/silence.h"

#include "api/frame.h"
#include "api/wire.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Time allowed for a TLS handshake. Thousands of clients connect to a restarted node at once, and each one that gives
 * up wastes the node's work. */
enum { HANDSHAKE_US = 20 * 1000 * 1000 };

/* A renewal replaces the connections to all nodes, and is never urgent. It takes this many spreads (pacing.h). */
enum { RENEWAL_FACTOR = 4 };

/* ---- Sending ---------------------------------------------------------------------------------------------------- */

/* Behind what the output holds, leaving room for the frame around it. false: out of memory. */
static bool pack_body(struct buffer *output, const ProtobufCMessage *message, size_t *ret_n) {
	size_t room = output->max - output->n, around = frame_bytes(FRAME_CLIENT, 0), n;

	if (room > around &&
	    wire_pack_within(message, output->bytes + output->n + FRAME_HEADER_BYTES, room - around, ret_n))
		return true;
	n = wire_size(message);
	if (!buffer_reserve(output, frame_bytes(FRAME_CLIENT, n)))
		return false;
	*ret_n = wire_pack(message, output->bytes + output->n + FRAME_HEADER_BYTES);
	return true;
}

void lockd__connection_send(struct lockd__connection *connection, uint8_t type, uint64_t id,
			    const ProtobufCMessage *message) {
	struct buffer *output = &connection->output;
	size_t body_bytes;

	assert(!connection->dead);
	if (connection->broken || !pack_body(output, message, &body_bytes)) {
		connection->broken = true;
		lockd__client_kick(connection->client);
		return;
	}
	frame_seal(FRAME_CLIENT, type, id, body_bytes, output->bytes + output->n);
	output->n += frame_bytes(FRAME_CLIENT, body_bytes);
	connection->client->handle.output_pending = true;
	connection->client->handle.output_delayable = false;
	connection->client->handle.batch_delay_us = 0;
}

bool lockd__connection_has_room(const struct lockd__connection *connection) {
	return connection->output.n < LIMIT_OUTPUT_BYTES_HIGH;
}

void lockd__connection_written(struct lockd__connection *connection, size_t n) {
	bool was_full = !lockd__connection_has_room(connection);

	buffer_consume(&connection->output, n, SIZE_MAX);
	if (was_full && lockd__connection_has_room(connection))
		lockd__client_kick(connection->client);
}

/* ---- Receiving -------------------------------------------------------------------------------------------------- */

/* Handles all complete frames and returns their size. */
static size_t take_frames(struct lockd__connection *connection, const uint8_t *in, size_t in_bytes) {
	size_t taken = 0, n, bytes_max;
	struct frame frame;
	int r;

	while (!connection->dead && taken < in_bytes) {
		bytes_max = connection->endpoint->greeted ? LIMIT_FRAME_BYTES_MAX : LIMIT_FRAME_BYTES_MAX_UNGREETED;
		r = frame_parse(FRAME_CLIENT, in + taken, in_bytes - taken, bytes_max, &frame, &n);
		if (r == FRAME_INCOMPLETE)
			break;
		if (r != 0) {
			lockd__connection_fail(connection, frame_error_text(r));
			break;
		}
		lockd__client_frame(connection->client, connection, frame.type, frame.id, frame.body, frame.body_bytes);
		taken += n;
	}
	return taken;
}

void lockd__connection_received(struct lockd__connection *connection, const uint8_t *bytes, size_t n) {
	struct buffer *input = &connection->input;
	size_t taken = 0;

	connection->heard_us = lockd__clock_us();
	if (connection->silent && n > 0)
		lockd__silence_end(connection);
	if (input->n == 0)
		taken = take_frames(connection, bytes, n);
	if (taken == n || connection->dead)
		return;
	if (!buffer_append(input, bytes + taken, n - taken)) {
		lockd__connection_fail(connection, "out of memory for a reply");
		return;
	}
	buffer_consume(input, take_frames(connection, input->bytes, input->n), SIZE_MAX);
}

/* ---- Life ------------------------------------------------------------------------------------------------------- */

static void say_hello(struct lockd__connection *connection) {
	struct lockd_client *client = connection->client;
	Client__Hello hello = CLIENT__HELLO__INIT;

	hello.protocol_min = PROTOCOL_VERSION_MIN;
	hello.protocol_max = PROTOCOL_VERSION_MAX;
	hello.status_max = LOCKD_MOVED;
	hello.follows = true;
	hello.toward = connection->toward;
	if (client->settled && connection->purpose != LOCKD__LOCAL)
		hello.incarnation = (ProtobufCBinaryData){.len = LIMIT_UUID_BYTES, .data = client->incarnation};
	lockd__connection_send(connection, FRAME_HELLO, 0, &hello.base);
}

void lockd__connection_advance(struct lockd__connection *connection, enum lockd__phase phase) {
	/* The HELLO of a tunnel waits for the gateway's handshake with the node, so the longer deadline stays. */
	if (phase == LOCKD__HANDSHAKING)
		connection->greet_by_us = lockd__clock_us() + HANDSHAKE_US;
	else if (connection->phase == LOCKD__HANDSHAKING && !connection->client->uses_tunnels)
		connection->greet_by_us = lockd__clock_us() + LIMIT_HELLO_MS * 1000;
	connection->phase = phase;
	connection->phase_us = lockd__clock_us();
	if (phase == LOCKD__CONNECTED)
		say_hello(connection);
	lockd__client_kick(connection->client);
}

const char *lockd__connection_silence(const struct lockd__connection *connection) {
	if (connection->phase == LOCKD__RESOLVING)
		return "the DNS lookup timed out after 5 s";
	if (connection->phase == LOCKD__HANDSHAKING && lockd__clock_us() >= connection->greet_by_us)
		return "TLS failed: no answer within 20 s";
	if (connection->phase == LOCKD__CONNECTED && connection->client->uses_tunnels)
		return "the node does not answer the gateway";
	return lockd__clock_us() < connection->greet_by_us ? "cannot connect: timed out" : "no answer within 5 s";
}

void lockd__connection_fail(struct lockd__connection *connection, const char *reason) {
	lockd__connection_fail_as(connection, LOCKD__FAILURE_OTHER, reason);
}

void lockd__connection_fail_as(struct lockd__connection *connection, enum lockd__failure failure, const char *reason) {
	struct lockd_client *client = connection->client;
	struct lockd__endpoint *endpoint = connection->endpoint;

	if (connection->dead)
		return;
	connection->dead = true;
	connection->endpoint = NULL;
	TAILQ_REMOVE(&client->connections, connection, link);
	lockd__driver_disconnect(connection);
	if (connection->purpose == LOCKD__LOCAL) {
		endpoint->connection = NULL;
		endpoint->tried = true;
		endpoint->refused = connection->phase > LOCKD__CONNECTING && !endpoint->founded;
		lockd__client_kick(client);
		return;
	}
	if (connection->purpose != LOCKD__OWN) {
		if (connection->purpose == LOCKD__PROBE)
			client->probe.connection = NULL;
		else if (failure != LOCKD__FAILURE_REPLACED)
			lockd__endpoint_racer_failed(client, endpoint);
		lockd__client_kick(client);
		return;
	}

	if (!connection->silent)
		lockd__endpoint_failed(client, endpoint, failure, reason);
	else if (endpoint->silence.connection == connection)
		endpoint->silence.connection = NULL;
	lockd__client_requeue(client, NULL, connection);
	lockd__leader_gone(client, connection, connection->silent ? 0 : endpoint->node);
	lockd__client_kick(client);
}

void lockd__connection_renew(struct lockd__connection *connection) {
	if (connection->renew_us > 0)
		return;
	connection->renew_us = lockd__clock_us() + RENEWAL_FACTOR * lockd__pacing_draw_us(connection->client);
	lockd__client_kick(connection->client);
}

struct lockd__connection *lockd__connection_dial(struct lockd_client *client, struct lockd__endpoint *endpoint,
						 enum lockd__purpose purpose, const struct lockd__endpoint *way,
						 unsigned first_address) {
	struct lockd__connection *connection = calloc(1, sizeof *connection);

	if (!connection)
		return NULL;
	connection->client = client;
	connection->endpoint = endpoint;
	connection->purpose = purpose;
	memcpy(connection->address, way->address, sizeof way->address);
	connection->first_address = first_address;
	connection->toward = way == endpoint ? 0 : endpoint->node;
	connection->dialled_us = connection->phase_us = lockd__clock_us();
	connection->greet_by_us = connection->dialled_us + LIMIT_HELLO_MS * 1000;
	if (!lockd__driver_connect(connection, connection->address)) {
		free(connection);
		return NULL;
	}
	TAILQ_INSERT_TAIL(&client->connections, connection, link);
	return connection;
}

void lockd__connection_attach(struct lockd__connection *connection) {
	struct lockd__endpoint *endpoint = connection->endpoint;

	assert(!endpoint->connection);
	endpoint->connection = connection;
	connection->purpose = LOCKD__OWN;
	connection->silent = false;
	memcpy(endpoint->through, connection->address, sizeof endpoint->through);
	if (!connection->toward)
		endpoint->through[0] = '\0';
}

void lockd__connection_free(struct lockd__connection *connection) {
	assert(connection->dead);
	free(connection->input.bytes);
	free(connection->output.bytes);
	free(connection);
}
