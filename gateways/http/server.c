/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/server.h"
#include "cli/base/report.h"
#include "gateways/base/file_watch.h"
#include "gateways/base/listen_socket.h"
#include "gateways/base/options.h"
#include "gateways/base/tls_files.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/exchange.h"
#include "gateways/http/protocol/connections.h"
#include "gateways/http/scheduler.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CLOSING_CONNECTIONS_MAX = 32 }; /* replaced connections that libmicrohttpd has yet to close */

/* An HTTP daemon with one set of certificates. Each HTTPS reload starts a new one. */
struct listener {
	struct exchange_source source;
	struct MHD_Daemon *daemon;
	struct tls_files https;
	int fd; /* the socket of a quiesced daemon; -1 while the daemon owns it */
	struct listener *older;
};

struct server {
	struct web *web;
	struct listener *listener;
	struct file_watch listener_watch;
	char address[NI_MAXHOST + 24];
};

/* The PEM strings must outlive the daemon. */
static void add_https(const struct tls_files *https, struct MHD_OptionItem *items) {
	if (https->cert) {
		*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_CERT, 0, https->cert};
		*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_KEY, 0, https->key};
		*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)TLS_PRIORITIES};
	}
	if (https->ca)
		*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_TRUST, 0, https->ca};
	*items = (struct MHD_OptionItem){MHD_OPTION_END, 0, NULL};
}

/* Decodes a path or a part of a query. %00 becomes a byte that no route or name can contain. Otherwise, old releases of
 * libmicrohttpd would truncate the path there, and new ones would answer with their own error page. */
static size_t unescape(void *user, struct MHD_Connection *connection, char *text) {
	size_t n = MHD_http_unescape(text);

	(void)user, (void)connection;
	for (size_t i = 0; i < n; i++)
		if (text[i] == '\0')
			text[i] = '\xff';
	return n;
}

static struct MHD_Daemon *start_daemon(struct listener *listener, int fd) {
	const unsigned flags =
		MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME | (listener->https.cert ? MHD_USE_TLS : 0);
	struct connections *connections = listener->source.web->connections;
	struct MHD_OptionItem items[5];

	add_https(&listener->https, items);
	return MHD_start_daemon(flags, 0, NULL, NULL, exchange_continue, &listener->source, MHD_OPTION_LISTEN_SOCKET,
				fd, MHD_OPTION_CONNECTION_LIMIT, connections_max(connections) + CLOSING_CONNECTIONS_MAX,
				MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)WEB_IDLE_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
				(size_t)WEB_HEAD_BYTES_MAX, MHD_OPTION_THREAD_STACK_SIZE, (size_t)WEB_STACK_BYTES,
				MHD_OPTION_NOTIFY_COMPLETED, exchange_end, &listener->source,
				MHD_OPTION_NOTIFY_CONNECTION, connections_notify, connections, MHD_OPTION_ARRAY, items,
				MHD_OPTION_UNESCAPE_CALLBACK, unescape, NULL, MHD_OPTION_END);
}

/* No connection of the listener may be suspended. */
static void listener_free(struct listener *listener) {
	if (listener->daemon)
		MHD_stop_daemon(listener->daemon);
	if (listener->fd >= 0)
		(void)close(listener->fd);
	tls_files_free(&listener->https);
	free(listener);
}

/* Reads the certificate files. Returns 0, or an exit status after printing an error. */
static int listener_new(struct web *web, struct listener **ret) {
	struct listener *listener = calloc(1, sizeof *listener);
	int r;

	if (!listener) {
		report("cannot start the HTTP listener: out of memory");
		return EXIT_OTHER;
	}
	listener->source.web = web;
	listener->fd = -1;
	r = tls_files_read(web->options, &listener->https);
	if (r == 0)
		*ret = listener;
	else
		listener_free(listener);
	return r;
}

/* Takes ownership of the socket. Returns 0, or an exit status after printing an error. */
static int listener_open(struct listener *listener, int fd) {
	listener->daemon = start_daemon(listener, fd);
	if (listener->daemon)
		return 0;
	(void)close(fd);
	report(listener->https.cert ? "cannot start HTTPS: check that the key matches the certificate"
				    : "cannot start HTTP: out of memory");
	return listener->https.cert ? EXIT_USAGE : EXIT_OTHER;
}

static int start(struct web *web, struct server *server) {
	int r, fd;

	server->web = web;
	file_watch_reset(&server->listener_watch, TLS_SERVER_FILES(web->options));
	r = listener_new(web, &server->listener);
	if (r)
		return r;
	tls_files_note_loaded(web->options, true);
	if (!users_reload_trust(web->users))
		return EXIT_USAGE;
	r = listen_socket_open("listen", web->options->listen, &fd);
	if (r)
		return r;
	listen_socket_url(fd, server->listener->https.cert ? "https" : "http", server->address, sizeof server->address);
	return listener_open(server->listener, fd);
}

int server_start(struct web *web, struct server **ret) {
	struct server *server = calloc(1, sizeof *server);
	int r = server ? start(web, server) : EXIT_OTHER;

	if (r == 0)
		*ret = server;
	else if (server)
		server_stop(server);
	return r;
}

/* The old and new listeners overlap briefly, so that no connection is refused. */
static bool replace_listener(struct server *server) {
	struct listener *old = server->listener, *new;
	int fd;

	if (!old->https.cert)
		return true;
	if (listener_new(server->web, &new))
		return false;
	if (!tls_files_may_replace(&old->https, &new->https, server->web->options->server_cert)) {
		listener_free(new);
		return false;
	}
	fd = fcntl(MHD_get_daemon_info(old->daemon, MHD_DAEMON_INFO_LISTEN_FD)->listen_fd, F_DUPFD_CLOEXEC, 0);
	if (fd < 0)
		report("cannot duplicate the listening socket for the reload: %s", strerror(errno));
	if (fd < 0 || listener_open(new, fd)) {
		listener_free(new);
		return false;
	}
	old->source.closing = true;
	old->fd = MHD_quiesce_daemon(old->daemon);
	new->older = old;
	server->listener = new;
	server->web->reloads++;
	return true;
}

bool server_reload(struct server *server) {
	bool loaded;

	file_watch_reset(&server->listener_watch, TLS_SERVER_FILES(server->web->options));
	loaded = replace_listener(server);
	tls_files_note_loaded(server->web->options, loaded);
	return loaded;
}

void server_poll_files(struct server *server) {
	if (file_watch_poll(&server->listener_watch, TLS_SERVER_FILES(server->web->options)))
		file_watch_report(server_reload(server), "certificate");
}

void server_sweep(struct server *server) {
	struct listener **at = &server->listener->older;

	while (*at) {
		struct listener *old = *at;

		if (MHD_get_daemon_info(old->daemon, MHD_DAEMON_INFO_CURRENT_CONNECTIONS)->num_connections > 0) {
			at = &old->older;
			continue;
		}
		*at = old->older;
		listener_free(old);
	}
}

const char *server_address(const struct server *server) {
	return server->address;
}

void server_stop(struct server *server) {
	struct listener *listener;

	server->web->stopping = true;
	suspensions_interrupt(server->web->suspensions);
	scheduler_drain(server->web->scheduler);
	while ((listener = server->listener)) {
		server->listener = listener->older;
		listener_free(listener);
	}
	free(server);
}
