/* SPDX-License-Identifier: Apache-2.0 */
/* One tunnel: a client's WebSocket and a TLS connection to a member, with the user's certificate (ADR 85).
 *
 * It uses the socket and the TLS session of a suspended connection. The upgrade support of libmicrohttpd would pass the
 * bytes through a socket pair on the event thread, at five times the cost. */
#ifndef GATEWAYS_HTTP_TUNNEL_TUNNEL_H
#define GATEWAYS_HTTP_TUNNEL_TUNNEL_H

#include "gateways/http/cache/member_table.h"
#include "gateways/http/protocol/request.h"
#include "gateways/http/tunnel/filter.h"
#include "tls/tls.h"

struct tunnel_socket {
	struct tunnel *tunnel;
	int fd;          /* -1: none */
	uint32_t events; /* for which it is registered */
};

struct tunnel {
	struct filter filter; /* first, for its hooks */
	TAILQ_ENTRY(tunnel) link;
	struct request *request;
	char *token;     /* that is in force */
	const char *end; /* NULL, or the reason why the tunnel has ended */
	unsigned code;   /* for the close frame */
	int epoll_fd;

	struct tunnel_socket client;
	gnutls_session_t https; /* NULL: plain HTTP */
	bool is_upgraded;       /* status 101, with which the output begins, may be sent */
	bool is_sending;        /* that session has a record that it must send before any other */
	int64_t heard_ms, pinged_ms, verified_ms;

	struct tunnel_socket node;
	struct member member;
	size_t n_attempts; /* at the member's addresses */
	int64_t dialled_ms;
	bool is_connected;
	struct tls *tls;
	struct buffer encrypted; /* for the node */
};

/* Returns NULL if out of memory. Call it on the event thread, after the connection has been suspended. */
struct tunnel *tunnel_new(struct request *request, const char *token, const char *key);

/* The other functions run on the thread that has the tunnel. Each may set `end`. */

/* Registers the sockets. The first call also dials the member. */
void tunnel_attach(struct tunnel *tunnel, int epoll_fd);
/* Undoes that after the handshake with the member, so that another thread can take it. */
void tunnel_detach(struct tunnel *tunnel);
void tunnel_serve(struct tunnel_socket *socket, uint32_t events, struct arena *arena);
/* Call it several times a second. */
void tunnel_tick(struct tunnel *tunnel, int64_t now_ms);
/* Tells the client why the tunnel has ended, and returns the connection to libmicrohttpd. */
void tunnel_free(struct tunnel *tunnel);

#endif
