/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/server.h"
#include "common/report.h"
#include "gateways/base/file_watch.h"
#include "gateways/base/listen_socket.h"
#include "gateways/base/log.h"
#include "gateways/base/options.h"
#include "gateways/base/tls_files.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/exchange.h"
#include "gateways/http/protocol/connections.h"
#include "gateways/http/scheduler.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

enum { CLOSING_CONNECTIONS_MAX = 32 }; /* replaced connections that libmicrohttpd has yet to close */

static struct {
	struct web *web;
	struct MHD_Daemon *daemon;
	struct credentials *first;        /* counted reference, for the daemon's options; NULL: no TLS */
	const struct credentials *latest; /* owned by connections.c */
	struct file_watch credentials_watch;
} server;

/* The PEM strings must outlive the daemon. */
static void add_https(const struct credentials *https, struct MHD_OptionItem *items) {
	*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_CERT, 0, https->cert};
	*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_KEY, 0, https->key};
	*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)TLS_PRIORITIES};
	if (https->ca)
		*items = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_TRUST, 0, https->ca};
}

/* Decodes a path or a part of a query. %00 becomes a byte that no route or name can contain. Otherwise, old releases of
 * libmicrohttpd would truncate the path there, and new ones would answer with their own error page. */
static size_t unescape(void *, struct MHD_Connection *, char *text) {
	size_t n = MHD_http_unescape(text);

	for (size_t i = 0; i < n; i++)
		if (text[i] == '\0')
			text[i] = '\xff';
	return n;
}

static struct MHD_Daemon *start_daemon(int fd) {
	const unsigned flags =
		MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME | (server.first ? MHD_USE_TLS : 0);
	struct MHD_OptionItem items[5] = {}; /* MHD_OPTION_END is 0 */

	/* Connections inherit this option. Without it, the rest of a TLS handshake waits for the ACK of its first record. */
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	if (server.first)
		add_https(server.first, items);
	return MHD_start_daemon(flags, 0, NULL, NULL, exchange_continue, server.web, MHD_OPTION_LISTEN_SOCKET, fd,
				MHD_OPTION_CONNECTION_LIMIT, connections_max() + CLOSING_CONNECTIONS_MAX,
				MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)WEB_IDLE_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
				(size_t)WEB_HEAD_BYTES_MAX, MHD_OPTION_THREAD_STACK_SIZE, (size_t)WEB_STACK_BYTES,
				MHD_OPTION_NOTIFY_COMPLETED, exchange_end, server.web, MHD_OPTION_NOTIFY_CONNECTION,
				connections_notify, NULL, MHD_OPTION_ARRAY, items, MHD_OPTION_UNESCAPE_CALLBACK,
				unescape, NULL, MHD_OPTION_END);
}

int server_start(struct web *web) {
	char address[NI_MAXHOST + 24];
	int r, fd;

	server.web = web;
	file_watch_reset(&server.credentials_watch, TLS_SERVER_FILES(web->options));
	r = credentials_load(web->options, NULL, &server.first);
	if (r)
		return r;
	server.latest = server.first;
	if (!users_reload_trust(web->users))
		return EXIT_USAGE;
	r = listen_socket_open("listen", web->options->listen, &fd);
	if (r)
		return r;
	listen_socket_url(fd, server.first ? "https" : "http", address, sizeof address);
	server.daemon = start_daemon(fd);
	if (server.daemon) {
		gateway_log(LOG_LEVEL_INFO, "listening on %s", address);
		return 0;
	}
	(void)close(fd);
	report(server.first ? "cannot start HTTPS: check that the key matches the certificate"
			    : "cannot start HTTP: out of memory");
	return server.first ? EXIT_USAGE : EXIT_OTHER;
}

bool server_reload(void) {
	struct credentials *loaded;

	file_watch_reset(&server.credentials_watch, TLS_SERVER_FILES(server.web->options));
	if (credentials_load(server.web->options, server.latest, &loaded))
		return false;
	server.latest = loaded;
	connections_set_credentials(loaded);
	return true;
}

void server_poll_files(void) {
	if (file_watch_poll(&server.credentials_watch, TLS_SERVER_FILES(server.web->options)))
		file_watch_report(server_reload(), "certificate");
}

void server_stop(void) {
	if (!server.web)
		return;
	server.web->stopping = true;
	suspensions_interrupt();
	scheduler_drain();
	if (server.daemon)
		MHD_stop_daemon(server.daemon);
	credentials_unref(server.first);
}
