/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/tunnel/tunnels.h"
#include "common/system/clock.h"
#include "gateways/base/user_connection.h"
#include "gateways/http/cache/node_poller.h"
#include "gateways/http/protocol/connections.h"
#include "gateways/http/tunnel/tunnel.h"

#include <assert.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

enum { USERS_PER_TURN = 64, EVENTS_PER_USER = 8, TICK_MS = 100 };

TAILQ_HEAD(tunnel_list, tunnel);

/* A thread with its tunnels. The first one makes the handshakes with the nodes, and then passes each tunnel to the second
 * one. A crowd of new tunnels thus delays no renewal.
 *
 * `epoll_fd` contains one epoll instance for each user, which contains the user's sockets. Epoll reports more events than
 * fit into one call in rotation, so the users get equal turns, and so do the sockets of each. */
struct tunnels {
	pthread_t thread;
	int epoll_fd, wake_fd;
	atomic_bool stopping;
	struct tunnel_list open, leaving;

	pthread_mutex_t mutex; /* protects `arrived` */
	struct tunnel_list arrived;
};

static struct tunnels threads[2];
static size_t n_started;

/* ---- The threads ------------------------------------------------------------------------------------------------- */

static void pass_to(struct tunnels *tunnels, struct tunnel *tunnel) {
	(void)pthread_mutex_lock(&tunnels->mutex);
	TAILQ_INSERT_TAIL(&tunnels->arrived, tunnel, link);
	(void)pthread_mutex_unlock(&tunnels->mutex);
	(void)eventfd_write(tunnels->wake_fd, 1);
}

static bool is_leaving(const struct tunnels *tunnels, const struct tunnel *tunnel) {
	return tunnel->end || (tunnels == &threads[0] && tls_is_ready(tunnel->tls));
}

/* The tunnel leaves later, because its other socket may have an event in the same batch. */
static void check_leaving(struct tunnels *tunnels, struct tunnel *tunnel) {
	if (!is_leaving(tunnels, tunnel))
		return;
	TAILQ_REMOVE(&tunnels->open, tunnel, link);
	TAILQ_INSERT_TAIL(&tunnels->leaving, tunnel, link);
}

/* The user closes the instance. Returns -1 if it cannot be created. */
static int epoll_of(const struct tunnels *tunnels, struct user *user) {
	int *fd = &user->tunnel_fds[tunnels - threads];

	if (*fd > 0)
		return *fd;
	*fd = epoll_create1(EPOLL_CLOEXEC);
	if (epoll_ctl(tunnels->epoll_fd, EPOLL_CTL_ADD, *fd, &(struct epoll_event){EPOLLIN, {.fd = *fd}}) < 0) {
		(void)close(*fd);
		*fd = -1;
	}
	return *fd;
}

static void take_arrived(struct tunnels *tunnels) {
	struct tunnel_list arrived = TAILQ_HEAD_INITIALIZER(arrived);
	struct tunnel *tunnel;

	node_poller_await_result(); /* for the member table; no tunnel is open yet, so none is delayed */
	(void)eventfd_read(tunnels->wake_fd, &(eventfd_t){0});
	(void)pthread_mutex_lock(&tunnels->mutex);
	TAILQ_CONCAT(&arrived, &tunnels->arrived, link);
	(void)pthread_mutex_unlock(&tunnels->mutex);
	while ((tunnel = TAILQ_FIRST(&arrived))) {
		TAILQ_REMOVE(&arrived, tunnel, link);
		TAILQ_INSERT_TAIL(&tunnels->open, tunnel, link);
		tunnel_attach(tunnel, epoll_of(tunnels, tunnel->request->user));
		check_leaving(tunnels, tunnel);
	}
}

static void release_leaving(struct tunnels *tunnels) {
	struct tunnel *tunnel;

	while ((tunnel = TAILQ_FIRST(&tunnels->leaving))) {
		TAILQ_REMOVE(&tunnels->leaving, tunnel, link);
		if (tunnel->end) {
			tunnel_free(tunnel);
		} else {
			tunnel_detach(tunnel);
			pass_to(&threads[1], tunnel);
		}
	}
}

static void serve_user(struct tunnels *tunnels, int epoll_fd, struct arena *arena) {
	struct epoll_event events[EVENTS_PER_USER];
	const int n = epoll_wait(epoll_fd, events, EVENTS_PER_USER, 0);

	for (int i = 0; i < n; i++) {
		struct tunnel_socket *socket = events[i].data.ptr;

		if (!is_leaving(tunnels, socket->tunnel)) {
			tunnel_serve(socket, events[i].events, arena);
			check_leaving(tunnels, socket->tunnel);
		}
	}
}

static void *run(void *user) {
	struct tunnels *tunnels = user;
	struct epoll_event events[USERS_PER_TURN];
	struct tunnel *tunnel, *next;
	struct arena arena;

	arena_init(&arena);
	for (int64_t tick_ms = 0, now_ms = 0; !tunnels->stopping;) {
		const int n = epoll_wait(tunnels->epoll_fd, events, USERS_PER_TURN,
					 TAILQ_EMPTY(&tunnels->open) ? -1 : (int)MAX(0, tick_ms - now_ms));

		for (int i = 0; i < n; i++)
			if (events[i].data.fd)
				serve_user(tunnels, events[i].data.fd, &arena);
			else
				take_arrived(tunnels);
		now_ms = clock_ms();
		/* While the first thread has a backlog, a late handshake says nothing about the node. */
		if (now_ms >= tick_ms && (n == 0 || tunnels == &threads[1])) {
			tick_ms = now_ms + TICK_MS;
			TAILQ_FOREACH_SAFE (tunnel, &tunnels->open, link, next) {
				tunnel_tick(tunnel, now_ms);
				check_leaving(tunnels, tunnel);
			}
		}
		release_leaving(tunnels);
	}
	arena_deinit(&arena);
	return NULL;
}

bool tunnels_start(void) {
	for (; n_started < 2; n_started++) {
		struct tunnels *tunnels = &threads[n_started];

		*tunnels = (struct tunnels){.epoll_fd = epoll_create1(EPOLL_CLOEXEC),
					    .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
					    .mutex = PTHREAD_MUTEX_INITIALIZER};
		TAILQ_INIT(&tunnels->open);
		TAILQ_INIT(&tunnels->leaving);
		TAILQ_INIT(&tunnels->arrived);
		if (epoll_ctl(tunnels->epoll_fd, EPOLL_CTL_ADD, tunnels->wake_fd,
			      &(struct epoll_event){.events = EPOLLIN}) < 0 ||
		    pthread_create(&tunnels->thread, NULL, run, tunnels) != 0)
			return false;
	}
	return true;
}

void tunnels_stop(void) {
	for (struct tunnels *tunnels = threads; tunnels < threads + n_started; tunnels++) {
		tunnels->stopping = true;
		(void)eventfd_write(tunnels->wake_fd, 1);
		(void)pthread_join(tunnels->thread, NULL);
		assert(TAILQ_EMPTY(&tunnels->open) && TAILQ_EMPTY(&tunnels->arrived));
	}
}

/* ---- Admission --------------------------------------------------------------------------------------------------- */

static const char *header(const struct request *request, const char *name) {
	const char *value = MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, name);

	return value ? value : "";
}

static const char *find_denial(const struct request *request) {
	if (n_started == 0)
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
	const char *denial = find_denial(request);
	struct tunnel *tunnel = NULL;

	if (denial)
		request_refuse(request, MHD_HTTP_FORBIDDEN, NULL, "%s", denial);
	else if (!is_upgrade(request))
		request_refuse(request, MHD_HTTP_BAD_REQUEST, NULL,
			       "the request is no WebSocket upgrade to " WEBSOCKET_PROTOCOL
			       "; every proxy must pass the headers Upgrade and Connection");
	else if (!connections_number(request->connection) || /* it then lacks the transport too */
		 !(tunnel = tunnel_new(request, user_bearer_token(request), header(request, "Sec-WebSocket-Key"))))
		request_fail(request, LOCKD_NO_MEMORY, NULL);
	if (tunnel)
		pass_to(&threads[0], tunnel);
	else
		request_wake(request);
}
