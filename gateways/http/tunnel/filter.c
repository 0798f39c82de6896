/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/tunnel/filter.h"
#include "api/client.pb-c.h"
#include "api/frame.h"

#include <assert.h>
#include <lockd/status.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_OPTION_TAG = 110 }; /* the fields of a request from this number on are no bodies */

static const char no_memory[] = "lockd-web is out of memory";
static const char denial[] = "a tunnel does not allow administration; connect to the nodes with a certificate";

void filter_deinit(struct filter *filter) {
	free(filter->token.bytes);
	free(filter->from_client.bytes);
	free(filter->from_node.bytes);
	free(filter->to_client.bytes);
	free(filter->to_node.bytes);
}

bool filter_send(struct filter *filter, enum websocket_opcode opcode, const void *bytes, size_t n) {
	struct buffer *out = &filter->to_client;

	if (!buffer_reserve(out, n + WEBSOCKET_HEADER_BYTES_MAX))
		return false;
	out->n += websocket_write(opcode, bytes, n, NULL, out->bytes + out->n);
	return true;
}

/* ---- The allow-list ---------------------------------------------------------------------------------------------- */

/* A new kind of request fails the build until it is listed here. */
#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wswitch"
static bool is_allowed(const Client__Request *request) {
	/* A newer node could take an unknown field for the body, even beside a known one. */
	for (unsigned i = 0; i < request->base.n_unknown_fields; i++)
		if (request->base.unknown_fields[i].tag < FIRST_OPTION_TAG)
			return false;
	switch (request->body_case) {
	case CLIENT__REQUEST__BODY_OPEN:
	case CLIENT__REQUEST__BODY_KEEP_ALIVE:
	case CLIENT__REQUEST__BODY_CLOSE:
	case CLIENT__REQUEST__BODY_ACQUIRE:
	case CLIENT__REQUEST__BODY_CANCEL:
	case CLIENT__REQUEST__BODY_RELEASE:
	case CLIENT__REQUEST__BODY_TAKE:
	case CLIENT__REQUEST__BODY_GIVE:
	case CLIENT__REQUEST__BODY_DOWNGRADE:
	case CLIENT__REQUEST__BODY_DRAW:
	case CLIENT__REQUEST__BODY_USE:
	case CLIENT__REQUEST__BODY_ENTRUST:
	case CLIENT__REQUEST__BODY_DETACH:
	case CLIENT__REQUEST__BODY_INHERIT:
	case CLIENT__REQUEST__BODY_ATTEND:
	case CLIENT__REQUEST__BODY_LEASE:
	case CLIENT__REQUEST__BODY_SET_VALUE:
	case CLIENT__REQUEST__BODY_LIST:
	case CLIENT__REQUEST__BODY_SHOW:
	case CLIENT__REQUEST__BODY_SESSIONS:
	case CLIENT__REQUEST__BODY_STATUS:
	case CLIENT__REQUEST__BODY_OBSERVE:
	case CLIENT__REQUEST__BODY_UNOBSERVE:
	case CLIENT__REQUEST__BODY_WATCH:
	case CLIENT__REQUEST__BODY_HISTORY:
	case CLIENT__REQUEST__BODY_GROUPS: return true;
	/* The HTTP API has these operations on a holder too, under the same access rules. */
	case CLIENT__REQUEST__BODY_ORDER: return (unsigned)request->order->kind <= COMMAND__ORDER__KIND__SWITCHOVER;
	/* It reveals nothing about the permissions of others. */
	case CLIENT__REQUEST__BODY_ACCESS: return request->access->principal.len == 0;
	case CLIENT__REQUEST__BODY_RULES:
	case CLIENT__REQUEST__BODY_SET_RULE:
	case CLIENT__REQUEST__BODY_CHANGE_MEMBERS:
	case CLIENT__REQUEST__BODY_TRANSFER_LEADER:
	case CLIENT__REQUEST__BODY_BACKUP:
	case CLIENT__REQUEST__BODY_ARRANGE:
	case CLIENT__REQUEST__BODY_RECOVER:
	case CLIENT__REQUEST__BODY__NOT_SET:
	case _CLIENT__REQUEST__BODY__CASE_IS_INT_SIZE: break;
	}
	return false;
}
#pragma GCC diagnostic pop

/* ---- From the client --------------------------------------------------------------------------------------------- */

static const char *deny(struct filter *filter, uint64_t id) {
	Client__Reply reply = CLIENT__REPLY__INIT;
	uint8_t frame[FRAME_HEADER_BYTES + 2 * sizeof denial];
	size_t n;

	filter->hooks->on_denied(filter, denial);
	reply.status = LOCKD_DENIED;
	reply.text = (ProtobufCBinaryData){strlen(denial), (uint8_t *)denial};
	n = client__reply__pack(&reply, frame + FRAME_HEADER_BYTES);
	frame_seal(FRAME_CLIENT, FRAME_REPLY, id, n, frame);
	return filter_send(filter, WEBSOCKET_BINARY, frame, frame_bytes(FRAME_CLIENT, n)) ? NULL : no_memory;
}

static void name_workload(struct filter *filter, Client__Request *request) {
	const ProtobufCBinaryData host = {strlen(filter->host), (uint8_t *)filter->host};

	if (host.len == 0) /* the client is on the gateway's machine, and is no workload */
		return;
	if (request->body_case == CLIENT__REQUEST__BODY_OPEN)
		request->open->host = host;
	if (request->body_case == CLIENT__REQUEST__BODY_INHERIT && request->inherit->open)
		request->inherit->open->host = host;
	if (request->body_case == CLIENT__REQUEST__BODY_LEASE &&
	    request->lease->action == COMMAND__LEASE__ACTION__ACQUIRE)
		request->lease->host = host;
}

/* The node gets what the gateway has decoded, so the two cannot read a request differently. */
static const char *take_request(struct filter *filter, struct arena *arena, const struct frame *frame) {
	Client__Request *request;
	uint8_t *room;
	size_t n;

	if (arena_reset(arena, frame->body_bytes) < 0)
		return no_memory;
	request = client__request__unpack(&arena->allocator, frame->body_bytes, frame->body);
	if (!request)
		return "a request is malformed";
	if (!is_allowed(request))
		return deny(filter, frame->id);
	name_workload(filter, request);
	n = client__request__get_packed_size(request);
	if (!buffer_reserve(&filter->to_node, frame_bytes(FRAME_CLIENT, n)))
		return no_memory;
	room = filter->to_node.bytes + filter->to_node.n;
	frame_seal(FRAME_CLIENT, FRAME_REQUEST, frame->id, client__request__pack(request, room + FRAME_HEADER_BYTES),
		   room);
	filter->to_node.n += frame_bytes(FRAME_CLIENT, n);
	if (request->body_case == CLIENT__REQUEST__BODY_ORDER)
		filter->hooks->on_order(filter, request->order);
	return NULL;
}

static const char *take_frames(struct filter *filter, struct arena *arena, const struct websocket_piece *piece) {
	struct buffer *in = &filter->from_client;
	const char *fault = NULL;
	struct frame frame;
	size_t at = 0, n;
	int r;

	if (!buffer_append(in, piece->bytes, piece->n))
		return no_memory;
	for (; !(r = frame_parse(FRAME_CLIENT, in->bytes + at, in->n - at, FILTER_REQUEST_BYTES_MAX, &frame, &n));
	     at += n) {
		filter->is_overdue = false;
		if (frame.type == FRAME_HELLO)
			fault = buffer_append(&filter->to_node, in->bytes + at, n) ? NULL : no_memory;
		else
			fault = frame.type == FRAME_REQUEST ? take_request(filter, arena, &frame)
							    : "a frame is no request";
		if (fault)
			return fault;
	}
	buffer_consume(in, at, FILTER_BYTES_KEPT);
	return r == FRAME_INCOMPLETE ? NULL : frame_error_text(r);
}

static const char *take_token(struct filter *filter, const struct websocket_piece *piece, int *n_tokens) {
	struct buffer *token = &filter->token;
	const char *verdict;

	if (token->n + piece->n > LIMIT_BEARER_TOKEN_BYTES_MAX)
		return "a token exceeds 16 KiB";
	if (!buffer_append(token, piece->bytes, piece->n) || (piece->is_last && !buffer_append(token, "", 1)))
		return no_memory;
	if (!piece->is_last)
		return NULL;
	/* A client awaits each verdict, so one read never needs more than one verification. */
	if (++*n_tokens > 1)
		return "a token was sent before the answer to the previous one";
	filter->is_overdue &= filter->from_client.n > 0;
	verdict = filter->hooks->take_token(filter, (const char *)token->bytes);
	verdict = verdict ? verdict : WEBSOCKET_TOKEN_ACCEPTED;
	buffer_consume(token, token->n, FILTER_BYTES_KEPT);
	return filter_send(filter, WEBSOCKET_TEXT, verdict, strlen(verdict)) ? NULL : no_memory;
}

const char *filter_take_client(struct filter *filter, struct arena *arena, uint8_t *bytes, size_t n) {
	struct websocket_piece piece;
	const char *fault = NULL;
	int r = 0, n_tokens = 0;

	assert(filter->reader.is_server);
	while (!fault && (r = websocket_read(&filter->reader, &bytes, &n, &piece)) > 0) {
		if (piece.opcode == WEBSOCKET_BINARY)
			fault = take_frames(filter, arena, &piece);
		else if (piece.opcode == WEBSOCKET_TEXT)
			fault = take_token(filter, &piece, &n_tokens);
		else if (piece.opcode == WEBSOCKET_PING)
			fault = filter_send(filter, WEBSOCKET_PONG, piece.bytes, piece.n) ? NULL : no_memory;
		else if (piece.opcode == WEBSOCKET_CLOSE)
			fault = "the client has closed the tunnel";
	}
	return r < 0 ? "a WebSocket frame is malformed" : fault;
}

/* ---- From the node ----------------------------------------------------------------------------------------------- */

/* The status is the first field of a reply, so the rest need not be decoded. */
static bool is_denial(const struct frame *frame) {
	enum { STATUS_KEY = 1 << 3 };

	return frame->type == FRAME_REPLY && frame->body_bytes >= 2 && frame->body[0] == STATUS_KEY &&
	       frame->body[1] == LOCKD_DENIED;
}

/* Only whole frames pass, so that deny() can put a reply between them. */
const char *filter_take_node(struct filter *filter) {
	struct buffer *in = &filter->from_node;
	int r = FRAME_INCOMPLETE;
	struct frame frame;
	size_t at = 0, n;

	for (; at < in->n &&
	       !(r = frame_parse(FRAME_CLIENT, in->bytes + at, in->n - at, LIMIT_FRAME_BYTES_MAX, &frame, &n));
	     at += n)
		if (is_denial(&frame))
			filter->hooks->on_denied(filter, lockd_status_text(LOCKD_DENIED));
	if (at > 0 && !filter_send(filter, WEBSOCKET_BINARY, in->bytes, at))
		return no_memory;
	buffer_consume(in, at, FILTER_BYTES_KEPT);
	return r == 0 || r == FRAME_INCOMPLETE ? NULL : frame_error_text(r);
}
