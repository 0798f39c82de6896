/* SPDX-License-Identifier: Apache-2.0 */
/* Translates between a tunnel's WebSocket and the plain stream of its node, and decides which requests pass. It
 * performs no I/O. The caller bounds the work and the output by reading no more. */
#ifndef GATEWAYS_HTTP_TUNNEL_FILTER_H
#define GATEWAYS_HTTP_TUNNEL_FILTER_H

#include "api/arena.h"
#include "api/buffer.h"
#include "api/command.pb-c.h"
#include "api/limits.h"
#include "api/websocket.h"

enum {
	FILTER_BYTES_KEPT = 4096,            /* of each empty buffer */
	FILTER_REQUEST_BYTES_MAX = 48 << 10, /* the library's longest is a full keep-alive, with 40 KiB */
};

struct filter;

struct filter_hooks {
	/* Returns NULL if the token replaces the tunnel's, or the reason why not. */
	const char *(*take_token)(struct filter *filter, const char *token);
	void (*on_order)(struct filter *filter, const Command__Order *order);
	/* The filter or the node has denied a request. `reason` is static. */
	void (*on_denied)(struct filter *filter, const char *reason);
};

struct filter {
	const struct filter_hooks *hooks;
	char host[LIMIT_HOST_BYTES_MAX]; /* replaces the one that the client claims */
	struct websocket_reader reader;
	struct buffer token, from_client; /* an incomplete message and frame */
	bool is_overdue;                  /* the caller sets it while one is incomplete, and its completion resets it */
	struct buffer from_node;          /* the caller appends to it */
	struct buffer to_client, to_node; /* the caller consumes them */
};

void filter_deinit(struct filter *filter);

/* Both return NULL, or a static reason to end the tunnel. `arena` is scratch space, and `bytes` is overwritten. */
const char *filter_take_client(struct filter *filter, struct arena *arena, uint8_t *bytes, size_t n);
const char *filter_take_node(struct filter *filter);

/* Queues a message for the client. Returns false if out of memory. */
bool filter_send(struct filter *filter, enum websocket_opcode opcode, const void *bytes, size_t n);

#endif
