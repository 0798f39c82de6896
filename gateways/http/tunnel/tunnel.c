/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/tunnel/tunnel.h"
#include "common/net/tcp_options.h"
#include "common/system/clock.h"
#include "gateways/base/refusal_log.h"
#include "gateways/base/request_metrics.h"
#include "gateways/base/user_connection.h"
#include "gateways/http/protocol/audit_log.h"
#include "gateways/http/protocol/client_address.h"
#include "gateways/http/protocol/tls_transport.h"

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

enum {
	RECORD_BYTES = 16 << 10, /* the most in a TLS record, so a read leaves nothing in the session */
	/* The tunnel stops reading what would add to this much unsent output. */
	BACKLOG_BYTES = 64 << 10,
	VERIFY_MS = 500,
	PING_MS = 15000, /* well below the 20 s for which a proxy must keep an idle connection */
	SILENCE_MS = 45000,
	/* After the renewal of the user's certificate, a verification ends a tunnel with the probability 1/N. */
	RENEWAL_SPREAD = 64,
};

static void end(struct tunnel *tunnel, const char *reason) {
	if (!tunnel->end)
		tunnel->end = reason;
}

/* ---- The user ---------------------------------------------------------------------------------------------------- */

/* Returns NULL if the token belongs to the issuer, workload and user of the tunnel, or else a static reason. The
 * tunnel then takes the token's identifying claims, so that new sessions do not name an earlier run or person. */
static const char *verify(struct tunnel *tunnel, const char *token) {
	struct request *request = tunnel->request;
	char *host = tunnel->filter.host, *shown = strstr(host, " [");
	struct sign_in sign_in;
	struct user *user = users_find(request->web->users, token, NULL, &sign_in);
	bool is_same_user;

	if (!user)
		return sign_in.refusal;
	is_same_user = user_is_same(user, request->user);
	user_unref(user);
	if (memcmp(sign_in.identity, request->sign_in.identity, sizeof sign_in.identity) != 0)
		return "the token belongs to another issuer or workload than the tunnel";
	if (!is_same_user)
		return "the token belongs to another user than the tunnel";
	memcpy(request->sign_in.workload, sign_in.workload, sizeof sign_in.workload);
	if (shown)
		(void)snprintf(shown, sizeof tunnel->filter.host - (size_t)(shown - host), " [%s]", sign_in.workload);
	return NULL;
}

static void log_refusal(const struct request *request, const char *event, const char *reason) {
	refusal_log_write(event, client_peer(request->connection), request->sign_in.workload, reason);
}

static const char *take_token(struct filter *filter, const char *token) {
	struct tunnel *tunnel = (struct tunnel *)filter;
	const char *refusal = verify(tunnel, token);
	char *copy = refusal ? NULL : strdup(token);

	if (refusal)
		log_refusal(tunnel->request, "sign-in-failed", refusal);
	if (!copy)
		return refusal ? refusal : "lockd-web is out of memory";
	free(tunnel->token);
	tunnel->token = copy;
	return NULL;
}

static void on_order(struct filter *filter, const Command__Order *order) {
	const bool is_session = order->kind == COMMAND__ORDER__KIND__EVICT || order->kind == COMMAND__ORDER__KIND__END;
	char session[24];

	(void)snprintf(session, sizeof session, "%llu", (unsigned long long)order->session);
	audit_log_write(((struct tunnel *)filter)->request, is_session ? "session" : "lock",
			is_session ? session : (const char *)order->name.data,
			is_session ? strlen(session) : order->name.len, order->token, "FORWARDED");
}

static void on_denied(struct filter *filter, const char *reason) {
	log_refusal(((struct tunnel *)filter)->request, "denied", reason);
}

/* ---- Sockets ----------------------------------------------------------------------------------------------------- */

static void watch(struct tunnel_socket *socket, int operation, uint32_t events) {
	if (operation == EPOLL_CTL_MOD && events == socket->events)
		return;
	socket->events = events;
	if (epoll_ctl(socket->tunnel->epoll_fd, operation, socket->fd, &(struct epoll_event){events, {.ptr = socket}}) <
	    0)
		end(socket->tunnel, "lockd-web is out of memory");
}

/* Dials the member's next address. The tunnel ends if none is left. */
static void dial(struct tunnel *tunnel) {
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
	const struct member *member = &tunnel->member;
	int *fd = &tunnel->node.fd;

	for (bool is_pending = false; !is_pending;) {
		struct addrinfo *found;

		if (*fd >= 0)
			(void)close(*fd);
		*fd = -1;
		if (tunnel->n_attempts == member->resolved.n) {
			end(tunnel, member->resolved.n ? "lockd-web cannot connect to the node's client address"
						       : "lockd-web cannot resolve the node's host name");
			return;
		}
		if (getaddrinfo(member->resolved.addresses[tunnel->n_attempts++].number,
				strrchr(member->address, ':') + 1, &hints, &found) != 0)
			continue;
		*fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
		is_pending = *fd >= 0 && (connect(*fd, found->ai_addr, found->ai_addrlen) == 0 || errno == EINPROGRESS);
		freeaddrinfo(found);
	}
	(void)setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	/* The kernel must not deliver a request long after the tunnel has ended. */
	(void)setsockopt(*fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){LIMIT_SILENCE_MS}, sizeof(int));
	tcp_limit_retransmission_pause(*fd, LIMIT_SILENCE_MS);
	tunnel->dialled_ms = clock_ms();
	watch(&tunnel->node, EPOLL_CTL_ADD, EPOLLOUT);
}

static void write_client(struct tunnel *tunnel) {
	struct buffer *out = &tunnel->filter.to_client;
	size_t sent = 0;
	ssize_t r = 1;

	while (sent < out->n && r > 0) {
		if (!tunnel->https)
			r = send(tunnel->client.fd, out->bytes + sent, out->n - sent, MSG_NOSIGNAL);
		else if (tunnel->is_sending)
			r = gnutls_record_send(tunnel->https, NULL, 0);
		else
			r = gnutls_record_send(tunnel->https, out->bytes + sent, MIN(out->n - sent, RECORD_BYTES));
		tunnel->is_sending = r < 0 && (tunnel->https ? r == GNUTLS_E_AGAIN : errno == EAGAIN);
		sent += (size_t)MAX(r, 0);
	}
	if (r <= 0 && !tunnel->is_sending)
		end(tunnel, "the client has left");
	buffer_consume(out, sent, FILTER_BYTES_KEPT);
}

static void write_node(struct tunnel *tunnel) {
	struct buffer *plain = &tunnel->filter.to_node, *out = &tunnel->encrypted;
	const size_t n = tls_is_ready(tunnel->tls) ? plain->n : 0;
	ssize_t sent;

	if (tls_send(tunnel->tls, plain->bytes, n, out) < 0)
		end(tunnel, *tls_reason(tunnel->tls) ? tls_reason(tunnel->tls) : "lockd-web is out of memory");
	buffer_consume(plain, n, FILTER_BYTES_KEPT);
	sent = out->n > 0 ? send(tunnel->node.fd, out->bytes, out->n, MSG_NOSIGNAL) : 0;
	if (sent < 0 && errno != EAGAIN)
		end(tunnel, "the node closed the connection");
	buffer_consume(out, (size_t)MAX(sent, 0), FILTER_BYTES_KEPT);
}

static bool has_room_for_replies(const struct tunnel *tunnel) {
	return tunnel->filter.to_client.n < BACKLOG_BYTES;
}

/* The client's input can add to both outputs. */
static bool has_room_for_requests(const struct tunnel *tunnel) {
	return has_room_for_replies(tunnel) && tunnel->filter.to_node.n + tunnel->encrypted.n < BACKLOG_BYTES;
}

/* Proxies eject a gateway for a status of 5xx, so a node that is down is reported after the upgrade. The upgrade waits
 * only if the gateway will count as cut off unless the tunnel's own handshake gets an answer in time. */
static bool try_upgrade(struct tunnel *tunnel) {
	if (!tunnel->is_upgraded &&
	    clock_ms() + (tunnel->end ? 0 : MEMBER_SLOW_MS) < member_table_heard_ms + MEMBER_CUT_OFF_MS) {
		tunnel->is_upgraded = true;
		request_metrics_add(tunnel->request->route->path, "101", request_metrics_now_us());
	}
	return tunnel->is_upgraded;
}

static void flush(struct tunnel *tunnel) {
	const struct filter *filter = &tunnel->filter;

	if (tunnel->is_connected)
		write_node(tunnel);
	if (try_upgrade(tunnel)) {
		write_client(tunnel);
		watch(&tunnel->client, EPOLL_CTL_MOD,
		      (has_room_for_requests(tunnel) ? EPOLLIN : 0) | (tunnel->filter.to_client.n > 0 ? EPOLLOUT : 0));
	}
	if (tunnel->is_connected)
		watch(&tunnel->node, EPOLL_CTL_MOD,
		      (has_room_for_replies(tunnel) ? EPOLLIN : 0) | (tunnel->encrypted.n > 0 ? EPOLLOUT : 0));
	if (!limit_buffer(&gateway_limits[USAGE_BUFFERS], &tunnel->request->buffered, tunnel->request->user,
			  filter->from_client.max + filter->from_node.max + filter->to_client.max))
		end(tunnel, "lockd-web is overloaded: too many large requests and replies are unfinished");
}

static void read_client(struct tunnel *tunnel, struct arena *arena) {
	uint8_t bytes[RECORD_BYTES];
	const ssize_t n = tunnel->https ? gnutls_record_recv(tunnel->https, bytes, sizeof bytes)
					: recv(tunnel->client.fd, bytes, sizeof bytes, 0);

	if (n > 0)
		end(tunnel, filter_take_client(&tunnel->filter, arena, bytes, (size_t)n));
	else if (n == 0 || (tunnel->https ? n != GNUTLS_E_AGAIN : errno != EAGAIN))
		end(tunnel, "the client has left");
	tunnel->heard_ms = clock_ms();
}

static void read_node(struct tunnel *tunnel) {
	uint8_t bytes[BACKLOG_BYTES];
	const ssize_t n = recv(tunnel->node.fd, bytes, sizeof bytes, 0);
	const int r = n > 0 ? tls_receive(tunnel->tls, bytes, (size_t)n, &tunnel->filter.from_node) : 0;

	if (n > 0)
		member_table_heard_ms = clock_ms();
	end(tunnel, filter_take_node(&tunnel->filter));
	if (r < 0)
		end(tunnel, tls_reason(tunnel->tls));
	if (n == 0 || (n < 0 && errno != EAGAIN))
		end(tunnel, "the node closed the connection");
}

void tunnel_serve(struct tunnel_socket *socket, uint32_t events, struct arena *arena) {
	struct tunnel *tunnel = socket->tunnel;
	const bool has_failed = events & (EPOLLERR | EPOLLHUP);

	if (socket == &tunnel->node && !tunnel->is_connected && has_failed)
		dial(tunnel);
	else if (socket == &tunnel->node && !tunnel->is_connected)
		tunnel->is_connected = true;
	else if (socket == &tunnel->node && (has_failed || events & EPOLLIN))
		read_node(tunnel);
	else if (has_failed || events & EPOLLIN)
		read_client(tunnel, arena);
	flush(tunnel);
}

/* ---- Life cycle -------------------------------------------------------------------------------------------------- */

struct tunnel *tunnel_new(struct request *request, const char *token, const char *key) {
	static const struct filter_hooks hooks = {take_token, on_order, on_denied};
	struct tunnel *tunnel = calloc(1, sizeof *tunnel);
	char accept[WEBSOCKET_ACCEPT_BYTES + 1], response[256];

	websocket_accept(key, accept);
	(void)snprintf(response, sizeof response,
		       "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
		       "Sec-WebSocket-Protocol: " WEBSOCKET_PROTOCOL "\r\nSec-WebSocket-Accept: %s\r\n\r\n",
		       accept);
	if (!tunnel || !(tunnel->token = strndup(token, strcspn(token, " \t"))) ||
	    !buffer_append(&tunnel->filter.to_client, response, strlen(response))) {
		free(tunnel ? tunnel->token : NULL);
		free(tunnel);
		return NULL;
	}
	tunnel->request = request;
	tunnel->code = WEBSOCKET_FAILED;
	tunnel->filter.hooks = &hooks;
	tunnel->filter.reader.is_server = true;
	(void)client_address(request->connection, request->sign_in.workload, tunnel->filter.host);
	tunnel->client.tunnel = tunnel->node.tunnel = tunnel;
	tunnel->client.fd = MHD_get_connection_info(request->connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
	tcp_limit_retransmission_pause(tunnel->client.fd, SILENCE_MS);
	/* libmicrohttpd leaves this set after an earlier response, which would delay each reply by 200 ms. */
	(void)setsockopt(tunnel->client.fd, IPPROTO_TCP, TCP_CORK, &(int){0}, sizeof(int));
	tunnel->node.fd = -1;
	tunnel->https = tls_transport_session(request->connection);
	tunnel->heard_ms = tunnel->pinged_ms = tunnel->verified_ms = clock_ms();
	return tunnel;
}

void tunnel_attach(struct tunnel *tunnel, int epoll_fd) {
	tunnel->epoll_fd = epoll_fd;
	watch(&tunnel->client, EPOLL_CTL_ADD, 0);
	if (tunnel->is_connected)
		watch(&tunnel->node, EPOLL_CTL_ADD, EPOLLIN);
	else if (!member_table_find((uint32_t)request_number(tunnel->request, "node", 0), &tunnel->member))
		end(tunnel, "lockd-web knows no such member with a TCP address, or has not reached the cluster");
	else if (!(tunnel->tls = user_dial(tunnel->request->user, tunnel->member.address)))
		end(tunnel, "lockd-web cannot use the user's certificate; see its log");
	else
		dial(tunnel);
	flush(tunnel);
}

void tunnel_detach(struct tunnel *tunnel) {
	member_table_note(tunnel->member.node, true);
	watch(&tunnel->client, EPOLL_CTL_DEL, 0);
	watch(&tunnel->node, EPOLL_CTL_DEL, 0);
}

static void check_credentials(struct tunnel *tunnel) {
	const struct request *request = tunnel->request;
	const char *refusal = verify(tunnel, tunnel->token);
	bool is_renewed;

	if (refusal) {
		log_refusal(request, "tunnel-ended", refusal);
		tunnel->code = WEBSOCKET_REFUSED;
	}
	end(tunnel, refusal);
	if (request->user->replaced) /* the tunnel would keep the old client handle open */
		end(tunnel, "lockd-web has switched to another cluster");
	end(tunnel, user_find_distrust(request->user, tunnel->tls, &is_renewed));
	if (is_renewed && random() % RENEWAL_SPREAD == 0)
		end(tunnel, TLS_REASON_RENEWED);
}

void tunnel_tick(struct tunnel *tunnel, int64_t now_ms) {
	if (tunnel->request->web->stopping || drain_ends_stream(tunnel->request)) {
		tunnel->code = WEBSOCKET_GOING_AWAY;
		end(tunnel, "lockd-web is shutting down");
		return;
	}
	if (!tls_is_ready(tunnel->tls) && now_ms - tunnel->dialled_ms >= MEMBER_SLOW_MS) {
		member_table_note(tunnel->member.node, false);
		flush(tunnel);
		if (now_ms - member_table_heard_ms >= MEMBER_CUT_OFF_MS)
			end(tunnel, "lockd-web is cut off; check the nodes and its network");
		else if (!tunnel->is_connected && tunnel->n_attempts < tunnel->member.resolved.n)
			dial(tunnel);
	}
	if (now_ms - tunnel->verified_ms >= VERIFY_MS) {
		tunnel->verified_ms = now_ms;
		check_credentials(tunnel);
	}
	if (now_ms - tunnel->pinged_ms >= PING_MS) {
		/* After a pause of the gateway, the client has had no ping to answer. */
		if (tunnel->pinged_ms - tunnel->heard_ms > SILENCE_MS - PING_MS)
			end(tunnel, "the client does not answer");
		else if (tunnel->filter.is_overdue)
			end(tunnel, "a request has been unfinished for 15 seconds");
		tunnel->filter.is_overdue = tunnel->filter.from_client.n > 0 || tunnel->filter.token.n > 0;
		tunnel->pinged_ms = now_ms;
		(void)filter_send(&tunnel->filter, WEBSOCKET_PING, "", 0);
		flush(tunnel);
	}
}

void tunnel_free(struct tunnel *tunnel) {
	char farewell[WEBSOCKET_CONTROL_BYTES_MAX + 1] = {(char)(tunnel->code >> 8), (char)tunnel->code};

	(void)snprintf(farewell + 2, sizeof farewell - 2, "%s", tunnel->end);
	(void)filter_send(&tunnel->filter, WEBSOCKET_CLOSE, farewell, 2 + strlen(farewell + 2));
	if (try_upgrade(tunnel))
		write_client(tunnel);
	else
		request_fail_with(tunnel->request, LOCKD_UNREACHABLE, NULL, "no node answers; %s", tunnel->end);
	watch(&tunnel->client, EPOLL_CTL_DEL, 0);
	if (tunnel->tls && tunnel->node.fd < 0)
		member_table_note(tunnel->member.node, false);
	if (tunnel->node.fd >= 0)
		(void)close(tunnel->node.fd);
	request_wake(tunnel->request); /* without a response, libmicrohttpd closes the connection */
	tls_free(tunnel->tls);
	filter_deinit(&tunnel->filter);
	free(tunnel->encrypted.bytes);
	free(tunnel->token);
	free(tunnel);
}
