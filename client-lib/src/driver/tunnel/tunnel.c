/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/tunnel/tunnel.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/base/text.h"
#include "client-lib/src/client.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* A client that has had a tunnel outlasts refusals for this long, because its token may be replaced late. */
enum { REFUSALS_US = 60 * 1000 * 1000 };

struct lockd__tunnel *lockd__tunnel_new(struct lockd__gateways *gateways, struct lockd__connection *connection) {
	struct lockd__tunnel *tunnel = calloc(1, sizeof *tunnel);

	if (!tunnel || !(tunnel->response = calloc(1, sizeof *tunnel->response))) {
		free(tunnel);
		return NULL;
	}
	tunnel->connection = connection;
	tunnel->gateways = gateways;
	tunnel->gateway = &gateways->all[connection->front - connection->transport->paths];
	tunnel->node = connection->path->node;
	tunnel->stage = tunnel->gateway->url.uses_proxy ? LOCKD__TUNNEL_PROXY : LOCKD__TUNNEL_TLS;
	return tunnel;
}

void lockd__tunnel_free(struct lockd__tunnel *tunnel) {
	if (!tunnel)
		return;
	free(tunnel->response);
	free(tunnel);
}

const char *lockd__tunnel_address(const struct lockd__tunnel *tunnel) {
	return tunnel->gateway->url.uses_proxy ? tunnel->gateways->proxy.address : tunnel->gateway->url.address;
}

/* ---- Receiving -------------------------------------------------------------------------------------------------- */

/* The reason can contain a peer's text. */
__attribute__((format(printf, 3, 4))) static void fail(struct lockd__tunnel *tunnel, enum lockd__failure failure,
						       const char *format, ...) {
	char reason[LOCKD__ERROR_BYTES_MAX];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(reason, sizeof reason, format, arguments);
	va_end(arguments);
	lockd__text_make_printable(reason);
	lockd__connection_fail_as(tunnel->connection, failure, reason);
}

/* Until a tunnel has worked, a refusal suggests a wrong setting. Afterwards only the gateway can reject the client, by
 * refusing it for REFUSALS_US with no other response in between. */
static void take_refusal(struct lockd__tunnel *tunnel) {
	struct lockd__gateways *gateways = tunnel->gateways;
	const int status = tunnel->response->status;
	const bool is_gateway = lockd__response_is_from_gateway(tunnel->response),
		   is_denial = status == 401 || status == 403;
	const bool is_lasting =
		!lockd__response_has_header(tunnel->response, "Retry-After", NULL) &&
		(gateways->has_worked ? is_gateway && is_denial
				      : status >= 200 && status < 500 && status != 408 && status != 429);
	enum lockd__failure failure = status == 429 ? LOCKD__FAILURE_FULL : LOCKD__FAILURE_OTHER;
	char text[LOCKD__ERROR_BYTES_MAX];

	/* A gateway answers 503 if the token is not valid yet, or if it has no keys of the issuer. */
	if (tunnel->token && (is_denial || (is_gateway && status == 503)))
		tunnel->gateway->refused_token = tunnel->token;
	if (gateways->has_worked)
		gateways->rejected_us =
			is_lasting ? MIN(gateways->rejected_us, lockd__clock_us() + REFUSALS_US) : LOCKD__NEVER;
	if (is_lasting && gateways->rejected_us <= lockd__clock_us())
		failure = LOCKD__FAILURE_REJECTED;

	lockd__response_describe(tunnel->response, text, sizeof text);
	if (tunnel->stage == LOCKD__TUNNEL_PROXY)
		fail(tunnel, failure, "the proxy %s answered \"%s\"; check HTTPS_PROXY and NO_PROXY",
		     gateways->proxy.address, text);
	else if (is_gateway && status == 404)
		fail(tunnel, failure,
		     "the gateway has no tunnels at this URL; check the URL's path, or upgrade lockd-web");
	else if (is_gateway)
		fail(tunnel, failure, "the gateway refused the tunnel: %s", text);
	else
		fail(tunnel, failure,
		     "the server answered \"%s\" instead of opening a tunnel; check that the URL leads to "
		     "a running lockd-web, and that every proxy passes WebSockets",
		     text);
}

/* Returns the number of bytes that belong to the response. */
static size_t take_response(struct lockd__tunnel *tunnel, const uint8_t *bytes, size_t n) {
	struct lockd__gateways *gateways = tunnel->gateways;
	struct lockd__response *response = tunnel->response;
	const size_t taken = lockd__response_take(response, bytes, n);

	if (!response->is_complete)
		return taken;
	if (tunnel->stage == LOCKD__TUNNEL_PROXY && response->status / 100 == 2 && taken == n) {
		memset(response, 0, sizeof *response);
		tunnel->stage = LOCKD__TUNNEL_TLS;
	} else if (tunnel->stage == LOCKD__TUNNEL_REQUESTED && response->status == 101 &&
		   lockd__response_has_header(response, "Sec-WebSocket-Accept", tunnel->accept) &&
		   lockd__response_has_header(response, "Sec-WebSocket-Protocol", WEBSOCKET_PROTOCOL)) {
		free(response);
		tunnel->response = NULL;
		tunnel->stage = LOCKD__TUNNEL_OPEN;
		gateways->has_worked = true;
		gateways->rejected_us = LOCKD__NEVER;
		lockd__bearer_token_note_accepted(&gateways->token, tunnel->token, &tunnel->gateway->refused_token);
		lockd__tunnel_offer_token(tunnel);
		lockd__connection_advance(tunnel->connection, LOCKD__CONNECTED);
	} else {
		take_refusal(tunnel);
	}
	return taken;
}

static void take_verdict(struct lockd__tunnel *tunnel, const struct websocket_piece *piece) {
	struct lockd__gateways *gateways = tunnel->gateways;
	const size_t used = strlen(tunnel->verdict);

	(void)snprintf(tunnel->verdict + used, sizeof tunnel->verdict - used, "%.*s", (int)piece->n, piece->bytes);
	if (!piece->is_last)
		return;
	lockd__text_make_printable(tunnel->verdict);
	tunnel->gateway->refused_token = tunnel->offered; /* acceptance clears it */
	if (tunnel->offered && strcmp(tunnel->verdict, WEBSOCKET_TOKEN_ACCEPTED) == 0) {
		tunnel->token = tunnel->offered;
		lockd__bearer_token_note_accepted(&gateways->token, tunnel->token, &tunnel->gateway->refused_token);
	} else if (tunnel->offered > gateways->reported_token) {
		gateways->reported_token = tunnel->offered;
		lockd__driver_warn("lockd: %s refused the new bearer token, so the previous one stays in force: %s\n",
				   tunnel->gateway->url.text, tunnel->verdict);
	}
	tunnel->offered = 0;
	*tunnel->verdict = '\0';
}

/* The program may learn of a refusal only much later, or as the loss of a session that belongs to another user. */
static void take_close(struct lockd__tunnel *tunnel, const struct websocket_piece *piece) {
	const int code = piece->n >= 2 ? piece->bytes[0] << 8 | piece->bytes[1] : 0, n = code ? (int)piece->n - 2 : 0;
	const bool is_beyond = code != WEBSOCKET_GOING_AWAY && code != WEBSOCKET_REFUSED;
	char reason[WEBSOCKET_CONTROL_BYTES_MAX];

	(void)snprintf(reason, sizeof reason, "%.*s", n, piece->bytes + 2);
	lockd__text_make_printable(reason);
	if (code == WEBSOCKET_REFUSED)
		tunnel->gateway->refused_token = tunnel->token;
	if (code == WEBSOCKET_REFUSED && tunnel->token > tunnel->gateways->reported_end) {
		tunnel->gateways->reported_end = tunnel->token;
		lockd__driver_warn("lockd: %s ended the tunnel: %s\n", tunnel->gateway->url.text, reason);
	}
	fail(tunnel, is_beyond ? LOCKD__FAILURE_BEYOND : LOCKD__FAILURE_OTHER, "the gateway closed the tunnel: %s",
	     reason);
}

/* Only the node's bytes show that the node is alive, so the core learns nothing of the other messages. */
static void take_piece(struct lockd__tunnel *tunnel, const struct websocket_piece *piece) {
	if (piece->opcode == WEBSOCKET_BINARY && piece->n > 0) {
		lockd__connection_received(tunnel->connection, piece->bytes, piece->n);
	} else if (piece->opcode == WEBSOCKET_TEXT) {
		take_verdict(tunnel, piece);
	} else if (piece->opcode == WEBSOCKET_PING) {
		memcpy(tunnel->pong, piece->bytes, piece->n);
		tunnel->n_pong = piece->n;
		tunnel->owes_pong = true;
	} else if (piece->opcode == WEBSOCKET_CLOSE) {
		take_close(tunnel, piece);
	}
}

void lockd__tunnel_receive(struct lockd__tunnel *tunnel, uint8_t *bytes, size_t n) {
	struct websocket_piece piece;
	int r = 0;

	for (size_t taken; n > 0 && !tunnel->connection->dead && tunnel->stage < LOCKD__TUNNEL_OPEN; n -= taken) {
		taken = take_response(tunnel, bytes, n);
		bytes += taken;
	}
	while (n > 0 && !tunnel->connection->dead && (r = websocket_read(&tunnel->reader, &bytes, &n, &piece)) > 0)
		take_piece(tunnel, &piece);
	if (r < 0)
		lockd__connection_fail(tunnel->connection, "the gateway sent a malformed WebSocket frame");
}

/* ---- Sending ---------------------------------------------------------------------------------------------------- */

size_t lockd__tunnel_write_connect(const struct lockd__tunnel *tunnel, char *text, size_t n) {
	const char *address = tunnel->gateway->url.address;
	const int length = snprintf(text, n, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n%s\r\n", address, address,
				    tunnel->gateways->proxy.header);

	assert(length > 0 && (size_t)length < n);
	return (size_t)length;
}

void lockd__tunnel_offer_token(struct lockd__tunnel *tunnel) {
	tunnel->owes_token = tunnel->stage >= LOCKD__TUNNEL_OPEN && !tunnel->offered &&
			     tunnel->token != tunnel->gateways->token.newest.number;
}

bool lockd__tunnel_has_output(const struct lockd__tunnel *tunnel) {
	return tunnel->stage == LOCKD__TUNNEL_TLS || tunnel->owes_pong || tunnel->owes_token;
}

struct sink {
	const struct lockd__plugin *plugin;
	void *tls;
	struct lockd__plugin_buffer *out;
	int result;
};

static void send_plain(struct sink *sink, const void *bytes, size_t n) {
	if (sink->result == 0)
		sink->result = sink->plugin->send(sink->tls, bytes, n, sink->out);
}

static void send_request(struct lockd__tunnel *tunnel, struct sink *sink) {
	const struct lockd__token_version *token =
		lockd__bearer_token_choose(&tunnel->gateways->token, tunnel->gateway->refused_token);
	char *head = (char *)tunnel->gateways->frame, key[WEBSOCKET_KEY_BYTES + 1];
	uint8_t nonce[WEBSOCKET_NONCE_BYTES];

	lockd__driver_random(nonce, sizeof nonce);
	websocket_base64(nonce, sizeof nonce, key);
	websocket_accept(key, tunnel->accept);
	(void)snprintf(
		head, sizeof tunnel->gateways->frame,
		"GET %s/v1/tunnel?node=%u HTTP/1.1\r\nHost: %s\r\nUser-Agent: liblockd\r\nConnection: Upgrade\r\n"
		"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: %s\r\n"
		"Sec-WebSocket-Protocol: " WEBSOCKET_PROTOCOL "\r\nAuthorization: Bearer ",
		tunnel->gateway->url.prefix, tunnel->node, tunnel->gateway->url.host, key);
	send_plain(sink, head, strlen(head));
	send_plain(sink, token->text, strlen(token->text));
	send_plain(sink, "\r\n\r\n", 4);
	tunnel->token = token->number;
	tunnel->stage = LOCKD__TUNNEL_REQUESTED;
}

/* The mask protects proxies from scripts in browsers. No script chooses these bytes, so it need not be secret. */
static void send_message(const struct lockd__tunnel *tunnel, struct sink *sink, enum websocket_opcode opcode,
			 const void *bytes, size_t n) {
	const uint32_t mask = (uint32_t)lockd__client_jitter_us(tunnel->connection->client, UINT32_MAX);
	uint8_t *frame = tunnel->gateways->frame;

	assert(n <= LOCKD__TUNNEL_MESSAGE_BYTES_MAX);
	send_plain(sink, frame, websocket_write(opcode, bytes, n, &mask, frame));
}

int lockd__tunnel_send(struct lockd__tunnel *tunnel, const struct lockd__plugin *plugin, void *tls,
		       struct lockd__plugin_buffer *out) {
	const struct lockd__token_version *newest = &tunnel->gateways->token.newest;
	const struct buffer *output = &tunnel->connection->output;
	struct sink sink = {plugin, tls, out, 0};

	send_plain(&sink, NULL, 0); /* the messages of TLS itself */
	if (tunnel->stage == LOCKD__TUNNEL_TLS && plugin->is_ready(tls))
		send_request(tunnel, &sink);
	if (tunnel->owes_pong)
		send_message(tunnel, &sink, WEBSOCKET_PONG, tunnel->pong, tunnel->n_pong);
	if (tunnel->owes_token) {
		send_message(tunnel, &sink, WEBSOCKET_TEXT, newest->text, strlen(newest->text));
		tunnel->offered = newest->number;
	}
	tunnel->owes_pong = tunnel->owes_token = false;
	for (size_t at = 0; at < output->n; at += LOCKD__TUNNEL_MESSAGE_BYTES_MAX)
		send_message(tunnel, &sink, WEBSOCKET_BINARY, output->bytes + at,
			     MIN(output->n - at, LOCKD__TUNNEL_MESSAGE_BYTES_MAX));
	return sink.result;
}
