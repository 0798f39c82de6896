/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/server.h"
#include "common/report.h"
#include "common/system/clock.h"
#include "gateways/base/file_watch.h"
#include "gateways/base/listen_socket.h"
#include "gateways/base/log.h"
#include "gateways/base/metrics_server.h"
#include "gateways/base/users.h"
#include "gateways/redis/commands/scripts.h"
#include "gateways/redis/connections.h"
#include "gateways/redis/event_loop.h"
#include "gateways/redis/execution.h"
#include "gateways/redis/protocol/usage.h"
#include "gateways/redis/reachability.h"
#include "gateways/redis/slow_queue.h"

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/signalfd.h>
#include <unistd.h>

enum { TICK_MS = 500, EVENTS_MAX = 256, ACCEPTS_MAX = 64 };

struct server {
	const struct options *options;
	struct gateway gateway;
	struct credentials *credentials; /* NULL: no TLS */
	struct file_watch credentials_watch;
	struct page_server *metrics;
	int epoll_fd, listen_fd, signal_fd;
	struct watcher listener, signals;
	bool stopping;
};

/* ---- Users and certificates ------------------------------------------------------------------------------------- */

static void dispatch(void *client, uint32_t) {
	(void)lockd_dispatch(client);
}

/* Closing the handle closes its descriptor, which removes it from the epoll instance. */
static bool attach(void *arg, struct user *user) {
	const struct server *server = arg;
	struct watcher *watcher = malloc(sizeof *watcher);
	int fd;

	if (watcher)
		*watcher = (struct watcher){.on_event = dispatch, .arg = user->client};
	if (!watcher || lockd_poll_fd(user->client, &fd) != LOCKD_OK ||
	    !watcher_set(server->epoll_fd, fd, watcher, EPOLLIN)) {
		free(watcher);
		return false;
	}
	user->data = watcher;
	return true;
}

static void detach(struct user *user) {
	free(user->data);
}

/* Open connections keep the previous certificate. */
static bool reload_credentials(struct server *server) {
	struct credentials *loaded;

	file_watch_reset(&server->credentials_watch, TLS_SERVER_FILES(server->options));
	if (credentials_load(server->options, server->credentials, &loaded))
		return false;
	credentials_unref(server->credentials);
	server->credentials = loaded;
	return true;
}

static void reload(struct server *server) {
	bool users = users_reload(server->gateway.users);

	users_report_reload(reload_credentials(server) && users);
}

/* ---- Events ----------------------------------------------------------------------------------------------------- */

static void on_acceptable(void *arg, uint32_t) {
	struct server *server = arg;

	for (int i = 0; i < ACCEPTS_MAX && !server->stopping; i++) {
		struct sockaddr_storage address;
		socklen_t n = sizeof address;
		int fd = accept4(server->listen_fd, (struct sockaddr *)&address, &n, SOCK_NONBLOCK | SOCK_CLOEXEC);

		if (fd >= 0) {
			connections_add(fd, (struct sockaddr *)&address, server->credentials);
			continue;
		}
		/* Without descriptors or memory, the socket stays readable. The next tick tries again. */
		if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
			gateway_log(LOG_LEVEL_WARNING, "cannot accept a connection: %s", strerror(errno));
			(void)watcher_set(server->epoll_fd, server->listen_fd, &server->listener, 0);
		}
		break;
	}
}

/* The locks are leases, so they outlast the gateway. */
static void on_signal(void *arg, uint32_t) {
	struct server *server = arg;
	struct signalfd_siginfo signal;

	if (read(server->signal_fd, &signal, sizeof signal) != sizeof signal || server->stopping)
		return;
	if (signal.ssi_signo == SIGHUP) {
		reload(server);
		return;
	}
	server->stopping = true;
	(void)close(server->listen_fd);
	server->listen_fd = -1;
	connections_stop();
}

static void tick(struct server *server) {
	struct users *users = server->gateway.users;

	if (!server->stopping)
		(void)watcher_set(server->epoll_fd, server->listen_fd, &server->listener, EPOLLIN);
	if (file_watch_poll(&server->credentials_watch, TLS_SERVER_FILES(server->options)))
		file_watch_report(reload_credentials(server), "certificate");
	users_poll_files(users);
	users_follow_cluster(users);
	scripts_sweep();
	users_sweep(users);
	reachability_probe(&server->gateway);
	connections_report_cut_off();
	connections_expire();
}

static void serve(struct server *server) {
	int64_t tick_ms = clock_ms();

	for (;;) {
		struct epoll_event events[EVENTS_MAX];
		const int64_t now_ms = clock_ms();
		int64_t due_ms;
		bool ready;
		int n;

		if (now_ms >= tick_ms) {
			gateway_log_pause(now_ms - tick_ms);
			tick(server);
			tick_ms = clock_ms() + TICK_MS;
		}
		executions_end_pauses(&server->gateway, now_ms);
		slow_queue_advance(&server->gateway, now_ms);
		ready = connections_run_ready();
		executions_flush(&server->gateway);
		if (server->stopping && gateway_limits[USAGE_CONNECTIONS].used == 0)
			return;
		due_ms = executions_next_pause_end(&server->gateway);
		due_ms = MIN(due_ms, slow_queue_due_ms(&server->gateway));
		due_ms = MIN(due_ms, tick_ms) - clock_ms();
		n = epoll_wait(server->epoll_fd, events, EVENTS_MAX, ready || due_ms < 0 ? 0 : (int)due_ms);
		for (int i = 0; i < n; i++) {
			const struct watcher *watcher = events[i].data.ptr;

			watcher->on_event(watcher->arg, events[i].events);
		}
	}
}

/* Returns 0, or an exit status after printing an error. */
static int start(struct server *server, const sigset_t *signals) {
	const struct user_hooks hooks = {.attach = attach, .detach = detach, .arg = server};
	int r;

	server->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	server->signal_fd = signalfd(-1, signals, SFD_NONBLOCK | SFD_CLOEXEC);
	if (!scripts_start() || !watcher_set(server->epoll_fd, server->signal_fd, &server->signals, EPOLLIN)) {
		report("cannot start the event loop: out of memory or file descriptors");
		return EXIT_OTHER;
	}
	TAILQ_INIT(&server->gateway.paused);
	TAILQ_INIT(&server->gateway.slow.waiting);
	file_watch_reset(&server->credentials_watch, TLS_SERVER_FILES(server->options));
	r = credentials_load(server->options, NULL, &server->credentials);
	if (r)
		return r;
	r = users_open(server->options, &hooks, &server->gateway.users);
	connections_init(&server->gateway, server->epoll_fd);
	if (r == 0 && !users_reload_trust(server->gateway.users))
		r = EXIT_USAGE;
	if (r == 0)
		r = metrics_server_start(server->options->listen_metrics, server->gateway.users, &server->metrics);
	return r ? r : listen_socket_open("listen", server->options->listen, &server->listen_fd);
}

int server_run(const struct options *options, const sigset_t *signals) {
	struct server server = {.options = options,
				.gateway = {.options = (const struct redis_options *)options},
				.listen_fd = -1,
				.listener = {.on_event = on_acceptable, .arg = &server},
				.signals = {.on_event = on_signal, .arg = &server}};
	char address[NI_MAXHOST + 24];
	int r = start(&server, signals);

	if (r == 0) {
		listen_socket_url(server.listen_fd, server.credentials ? "rediss" : "redis", address, sizeof address);
		gateway_log(LOG_LEVEL_INFO, "listening on %s", address);
		serve(&server);
	}
	page_server_stop(server.metrics);
	server.gateway.probe.user = NULL; /* closing the users' handles can still deliver the result of a probe */
	scripts_stop();
	users_close(server.gateway.users);
	credentials_unref(server.credentials);
	(void)close(server.signal_fd);
	(void)close(server.epoll_fd);
	return r;
}
