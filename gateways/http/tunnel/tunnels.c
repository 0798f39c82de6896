/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/tunnel/tunnels.h"
#include "common/system/clock.h"
#include "gateways/base/request_metrics.h"
#include "gateways/base/user_connection.h"
#include "gateways/http/protocol/connections.h"
#include "gateways/http/tunnel/tunnel.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

enum { EVENTS_MAX = 256, TICK_MS = 100 };

LIST_HEAD(tunnel_list, tunnel);

struct tunnels {
	pthread_t thread;
	int epoll_fd, wake_fd;
	atomic_bool stopping;
	struct tunnel_list open, ended;

	pthread_mutex_t mutex; /* protects `admitted` */
	struct tunnel_list admitted;
};

/* ---- The thread -------------------------------------------------------------------------------------------------- */

/* The tunnel is freed later, because its other socket may have an event in the same batch. */
static void retire_if_ended(struct tunnels *tunnels, struct tunnel *tunnel) {
	if (!tunnel->end)
		return;
	LIST_REMOVE(tunnel, link);
	LIST_INSERT_HEAD(&tunnels->ended, tunnel, link);
}

static void start_admitted(struct tunnels *tunnels) {
	struct tunnel_list admitted = LIST_HEAD_INITIALIZER(admitted);
	struct tunnel *tunnel;

	(void)eventfd_read(tunnels->wake_fd, &(eventfd_t){0});
	(void)pthread_mutex_lock(&tunnels->mutex);
	LIST_SWAP(&admitted, &tunnels->admitted, tunnel, link);
	(void)pthread_mutex_unlock(&tunnels->mutex);
	while ((tunnel = LIST_FIRST(&admitted))) {
		LIST_REMOVE(tunnel, link);
		LIST_INSERT_HEAD(&tunnels->open, tunnel, link);
		tunnel_start(tunnel, tunnels->epoll_fd);
		retire_if_ended(tunnels, tunnel);
	}
}

static void *run(void *user) {
	struct tunnels *tunnels = user;
	struct epoll_event events[EVENTS_MAX];
	struct tunnel *tunnel, *next;
	struct arena arena;

	arena_init(&arena);
	for (int64_t tick_ms = 0, now_ms = 0; !tunnels->stopping;) {
		const int n = epoll_wait(tunnels->epoll_fd, events, EVENTS_MAX,
					 LIST_EMPTY(&tunnels->open) ? -1 : (int)MAX(0, tick_ms - now_ms));

		for (int i = 0; i < n; i++) {
			struct tunnel_socket *socket = events[i].data.ptr;

			if (!socket) {
				start_admitted(tunnels);
			} else if (!socket->tunnel->end) {
				tunnel_serve(socket, events[i].events, &arena);
				retire_if_ended(tunnels, socket->tunnel);
			}
		}
		now_ms = clock_ms();
		if (now_ms >= tick_ms) {
			tick_ms = now_ms + TICK_MS;
			LIST_FOREACH_SAFE(tunnel, &tunnels->open, link, next) {
				tunnel_tick(tunnel, now_ms);
				retire_if_ended(tunnels, tunnel);
			}
		}
		while ((tunnel = LIST_FIRST(&tunnels->ended))) {
			LIST_REMOVE(tunnel, link);
			tunnel_free(tunnel);
		}
	}
	arena_deinit(&arena);
	return NULL;
}

static void tunnels_free(struct tunnels *tunnels) {
	(void)close(tunnels->epoll_fd);
	(void)close(tunnels->wake_fd);
	(void)pthread_mutex_destroy(&tunnels->mutex);
	free(tunnels);
}

struct tunnels *tunnels_start(void) {
	struct tunnels *tunnels = calloc(1, sizeof *tunnels);

	if (!tunnels)
		return NULL;
	(void)pthread_mutex_init(&tunnels->mutex, NULL);
	tunnels->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	tunnels->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (epoll_ctl(tunnels->epoll_fd, EPOLL_CTL_ADD, tunnels->wake_fd, &(struct epoll_event){.events = EPOLLIN}) ==
		    0 &&
	    pthread_create(&tunnels->thread, NULL, run, tunnels) == 0)
		return tunnels;
	tunnels_free(tunnels);
	return NULL;
}

void tunnels_stop(struct tunnels *tunnels) {
	if (!tunnels)
		return;
	tunnels->stopping = true;
	(void)eventfd_write(tunnels->wake_fd, 1);
	(void)pthread_join(tunnels->thread, NULL);
	assert(LIST_EMPTY(&tunnels->open) && LIST_EMPTY(&tunnels->admitted));
	tunnels_free(tunnels);
}

/* ---- Admission --------------------------------------------------------------------------------------------------- */

static const char *header(const struct request *request, const char *name) {
	const char *value = MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, name);

	return value ? value : "";
}

static const char *find_denial(const struct request *request) {
	if (!request->web->tunnels)
		return "tunnels are disabled; start lockd-web with --tunnels";
	/* A browser sends a client certificate by itself, and cannot put a bearer token on a WebSocket. */
	if (!request->user->name || !user_bearer_token(request))
		return "a tunnel needs a bearer token; send one";
	if (*header(request, "Origin"))
		return "a browser cannot open a tunnel; use the other routes";
	if (!user_has_own_principal(request->user))
		return "a tunnel needs a cluster with TLS, and a user with a usable certificate in the user file";
	return NULL;
}

static bool is_upgrade(const struct request *request) {
	return !request->head && strcasecmp(header(request, "Upgrade"), "websocket") == 0 &&
	       strlen(header(request, "Sec-WebSocket-Key")) == WEBSOCKET_KEY_BYTES &&
	       strcmp(header(request, "Sec-WebSocket-Version"), "13") == 0 &&
	       strcmp(header(request, "Sec-WebSocket-Protocol"), WEBSOCKET_PROTOCOL) == 0;
}

void get_tunnel(struct request *request) {
	struct tunnels *tunnels = request->web->tunnels;
	const char *denial = find_denial(request);
	struct tunnel *tunnel = NULL;

	if (denial)
		request_refuse(request, MHD_HTTP_FORBIDDEN, NULL, "%s", denial);
	else if (!is_upgrade(request))
		request_refuse(request, MHD_HTTP_BAD_REQUEST, NULL,
			       "the request is no WebSocket upgrade to " WEBSOCKET_PROTOCOL
			       "; every proxy must pass the headers Upgrade and Connection");
	else if (!connections_origin(request->connection) || /* it then lacks the transport too */
		 !(tunnel = tunnel_new(request, user_bearer_token(request), header(request, "Sec-WebSocket-Key"))))
		request_fail(request, LOCKD_NO_MEMORY, NULL);
	if (!tunnel) {
		request_wake(request);
		return;
	}
	request_metrics_add(request->route->path, "101", request_metrics_now_us());
	(void)pthread_mutex_lock(&tunnels->mutex);
	LIST_INSERT_HEAD(&tunnels->admitted, tunnel, link);
	(void)pthread_mutex_unlock(&tunnels->mutex);
	(void)eventfd_write(tunnels->wake_fd, 1);
}
