/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/transport/internal.h"

#include "api/frame.h"
#include "api/wire.h"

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
	struct lockd__handle *handle = lockd__handle_of(connection->client);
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
	handle->output_pending = true;
	handle->output_delayable = false;
	handle->batch_delay_us = 0;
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
		bytes_max = connection->node ? LIMIT_FRAME_BYTES_MAX : LIMIT_FRAME_BYTES_MAX_UNGREETED;
		r = frame_parse(FRAME_CLIENT, in + taken, in_bytes - taken, bytes_max, &frame, &n);
		if (r == FRAME_INCOMPLETE)
			break;
		if (r != 0) {
			lockd__connection_fail(connection, frame_error_text(r));
			break;
		}
		if (frame.type == FRAME_REPLY && connection->n_tests > 0)
			lockd__attempt_test(connection);
		else
			lockd__on_frame(connection, frame.type, frame.id, frame.body, frame.body_bytes);
		taken += n;
	}
	return taken;
}

void lockd__connection_received(struct lockd__connection *connection, const uint8_t *bytes, size_t n) {
	struct buffer *input = &connection->input;
	size_t taken = 0;

	connection->heard_us = lockd__clock_us();
	connection->owes_answer = false;
	if (connection->state == LOCKD__SILENT && n > 0 && !connection->dead) {
		lockd__attempt_use(connection);
		lockd__on_connection_resumed(connection);
	}
	if (input->n == 0)
		taken = take_frames(connection, bytes, n);
	if (taken == n || connection->dead)
		return;
	if (!buffer_append(input, bytes + taken, n - taken)) {
		lockd__connection_fail_as(connection, LOCKD__FAILURE_NO_MEMORY, "out of memory for a reply");
		return;
	}
	buffer_consume(input, take_frames(connection, input->bytes, input->n), SIZE_MAX);
}

/* ---- Status requests -------------------------------------------------------------------------------------------- */

uint64_t lockd__connection_ask(struct lockd__connection *connection, uint32_t group) {
	const uint64_t id = lockd__handle_of(connection->client)->next_frame_id++;
	Client__Request request = CLIENT__REQUEST__INIT;
	Client__Status status = CLIENT__STATUS__INIT;

	if (!connection->owes_answer)
		connection->asked_us = lockd__clock_us();
	connection->owes_answer = true;
	if (connection->question_us == 0) {
		connection->question_us = lockd__clock_us();
		connection->question_id = id;
	}
	request.group = group;
	request.body_case = CLIENT__REQUEST__BODY_STATUS;
	request.status = &status;
	lockd__connection_send(connection, FRAME_REQUEST, id, &request.base);
	return id;
}

void lockd__connection_note_reply(struct lockd__connection *connection, uint64_t id) {
	if (id >= connection->question_id)
		connection->question_us = 0;
	if (connection->state == LOCKD__ON_PROBATION)
		lockd__client_kick(connection->client);
}

bool lockd__connection_is_overdue(const struct lockd__connection *connection, int64_t wait_us) {
	return connection->owes_answer && lockd__clock_us() - connection->asked_us >= wait_us;
}
