/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes everything that a client can send to a leader: the handshake, requests, and their effects on locks and
 * sessions. Afterwards the node must still serve other clients. A frame of type TIME advances the clock by its ID, in
 * milliseconds. */
#include "tests/fuzz/target.h"

#include "tests/fuzz/random_message.h"
#include "tests/invariants/invariants.h"
#include "tests/unit/node/harness/cluster.h"

#include <string.h>

enum { STRANGER = 1, POLITE = 1000000, TIME = 250, TIME_MS_MAX = 100000, CONNECTIONS_MAX = 4 };

/* Returns whether the node closed the connection, and if so tells the node that it is gone. The input then continues on
 * a new connection. */
static bool was_closed(struct cluster *cluster, node_connection connection) {
	bool closed = false;

	for (size_t i = 0; i < cluster->n_frames; i++)
		closed = closed || (cluster->frames[i].connection == connection && cluster->frames[i].close);
	if (closed)
		cluster_post(cluster, 1, &(struct node_event){.kind = NODE_CLIENT_GONE, .connection = connection});
	return closed;
}

static void require_service(struct cluster *cluster) {
	cluster_hello(cluster, 1, POLITE);
	cluster_send_open(cluster, 1, POLITE, 1, "sixteen bytes ok", 10000);
	cluster_settle(cluster);
	REQUIRE(cluster_take_status(cluster, POLITE, 1) == LOCKD_OK);
	state_check(node_state(cluster_node(cluster, 1)->node, CLUSTER_GROUP));
}

void target_run(const uint8_t *bytes, size_t n) {
	node_connection connection = STRANGER;
	struct cluster cluster;
	struct frame frame;
	size_t taken;

	cluster_init(&cluster, 1);
	cluster_found(&cluster);
	while (connection < STRANGER + CONNECTIONS_MAX &&
	       frame_parse(FRAME_CLIENT, bytes, n, LIMIT_FRAME_BYTES_MAX, &frame, &taken) == 0) {
		if (frame.type == TIME)
			cluster_advance(&cluster, (raft_usec)(frame.id % TIME_MS_MAX) * CLUSTER_MS);
		else
			cluster_send(&cluster, 1, connection, frame.type, frame.id, frame.body, frame.body_bytes);
		cluster_settle(&cluster);
		connection += was_closed(&cluster, connection);
		bytes += taken;
		n -= taken;
	}
	require_service(&cluster);
	cluster_deinit(&cluster);
}

/* ---- What a client sends ---------------------------------------------------------------------------------------- */

struct stream {
	uint8_t *bytes;
	size_t n, room;
	uint64_t id;
};

/* The body must already be in place after the header. */
static void seal(struct stream *stream, uint8_t type, uint64_t id, size_t body_bytes) {
	frame_seal(FRAME_CLIENT, type, id, body_bytes, stream->bytes + stream->n);
	stream->n += frame_bytes(FRAME_CLIENT, body_bytes);
}

/* Returns the revisions of the next log entries, which become the IDs of new sessions. */
static struct random_message_numbers likely_sessions(void) {
	static uint64_t numbers[12];
	struct cluster cluster;
	uint64_t first;

	if (numbers[0] == 0) {
		cluster_init(&cluster, 1);
		cluster_found(&cluster);
		cluster_hello(&cluster, 1, STRANGER);
		first = cluster_open(&cluster, 1, STRANGER, "sixteen bytes ok", 10000);
		cluster_deinit(&cluster);
		for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
			numbers[i] = first + ((uint64_t)i << 16);
	}
	return (struct random_message_numbers){.numbers = numbers, .n = sizeof numbers / sizeof *numbers};
}

static size_t make_open(uint8_t *out, uint8_t nonce) {
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Open open = CLIENT__OPEN__INIT;
	uint8_t bytes[LIMIT_NONCE_BYTES];

	memset(bytes, nonce, sizeof bytes);
	open.nonce = (ProtobufCBinaryData){.len = sizeof bytes, .data = bytes};
	open.ttl_ms = 10000;
	request.body_case = CLIENT__REQUEST__BODY_OPEN;
	request.open = &open;
	return client__request__pack(&request, out);
}

/* Writes a request with a plausible session and a random body. */
static size_t make_request(struct prng *prng, uint64_t sequence, uint8_t *out, size_t room) {
	struct random_message_numbers sessions = likely_sessions();
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__SessionId session = CLIENT__SESSION_ID__INIT;
	size_t n;

	session.epoch = 7;
	session.group = CLUSTER_GROUP;
	session.opened = sessions.numbers[prng_range(prng, 0, 1)];
	request.session = prng_chance(prng, 800000) ? &session : NULL;
	request.sequence = sequence;
	request.floor = 1;
	n = client__request__pack(&request, out);
	return n + random_message_make_body(prng, &client__request__descriptor, &sessions, out + n, room - n);
}

size_t target_make(struct prng *prng, uint8_t *out, size_t room) {
	enum { BODY_BYTES_MAX = 2000 };
	struct stream stream = {.bytes = out, .room = room};
	Client__Hello hello = CLIENT__HELLO__INIT;
	uint64_t requests = prng_range(prng, 1, 12);

	if (room < 4096)
		return 0;
	hello.protocol_min = hello.protocol_max = 1;
	hello.status_max = LOCKD_MOVED;
	hello.follows = true;
	seal(&stream, FRAME_HELLO, 0, client__hello__pack(&hello, out + FRAME_HEADER_BYTES));
	for (uint8_t i = 1; i <= 2; i++)
		seal(&stream, FRAME_REQUEST, i, make_open(out + stream.n + FRAME_HEADER_BYTES, i));
	for (uint64_t i = 1; i <= requests && stream.room - stream.n > 2 * BODY_BYTES_MAX; i++) {
		seal(&stream, FRAME_REQUEST, 2 + i,
		     make_request(prng, i, out + stream.n + FRAME_HEADER_BYTES, BODY_BYTES_MAX));
		if (prng_chance(prng, 100000))
			seal(&stream, TIME, prng_range(prng, 0, 20000), 0);
	}
	return stream.n;
}
