/* SPDX-License-Identifier: Apache-2.0 */
#include "common/metrics/page_server.h"

#include <errno.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

struct page_server {
	struct MHD_Daemon *daemon;
	const struct page *pages;
	void *arg;
	struct MHD_Connection *open[PAGE_SERVER_CONNECTIONS_MAX]; /* the oldest first; only the thread uses them */
	size_t n_open;
};

/* Returns the HTTP status. */
static unsigned write_body(const struct page_server *server, const char *path, const char *method, FILE *out) {
	if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0) {
		(void)fputs("method not allowed: use GET or HEAD\n", out);
		return MHD_HTTP_METHOD_NOT_ALLOWED;
	}
	for (const struct page *page = server->pages; page->path; page++)
		if (strcmp(path, page->path) == 0)
			return page->write(server->arg, out) ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE;
	(void)fprintf(out, "not found: use %s", server->pages->path);
	for (const struct page *page = server->pages + 1; page->path; page++)
		(void)fprintf(out, "%s%s", page[1].path ? ", " : " or ", page->path);
	(void)fputc('\n', out);
	return MHD_HTTP_NOT_FOUND;
}

/* Responds after the headers, so libmicrohttpd reads no body. MHD_NO closes the connection. */
static enum MHD_Result on_request(void *server, struct MHD_Connection *connection, const char *path, const char *method,
				  const char *version, const char *piece, size_t *n_piece, void **state) {
	struct MHD_Response *response;
	enum MHD_Result result;
	unsigned status;
	char *body = NULL;
	size_t n = 0;
	FILE *out = open_memstream(&body, &n);

	(void)version, (void)piece, (void)n_piece, (void)state;
	if (!out)
		return MHD_NO;
	status = write_body(server, path, method, out);
	response = fclose(out) == 0 && body ? MHD_create_response_from_buffer(n, body, MHD_RESPMEM_MUST_COPY) : NULL;
	free(body);
	if (!response)
		return MHD_NO;
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE,
				      status == MHD_HTTP_OK && strcmp(path, "/metrics") == 0
					      ? "text/plain; version=0.0.4; charset=utf-8"
					      : "text/plain; charset=utf-8");
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
	if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
	result = MHD_queue_response(connection, status, response);
	MHD_destroy_response(response);
	return result;
}

static void forget(struct page_server *server, const struct MHD_Connection *connection) {
	size_t kept = 0;

	for (size_t i = 0; i < server->n_open; i++)
		if (server->open[i] != connection)
			server->open[kept++] = server->open[i];
	server->n_open = kept;
}

static void on_connection(void *arg, struct MHD_Connection *connection, void **context,
			  enum MHD_ConnectionNotificationCode code) {
	struct page_server *server = arg;
	struct MHD_Connection *oldest = server->open[0];

	(void)context;
	if (code != MHD_CONNECTION_NOTIFY_STARTED) {
		forget(server, connection);
		return;
	}
	if (server->n_open == PAGE_SERVER_CONNECTIONS_MAX) {
		/* libmicrohttpd then closes it, as if the client had left. */
		(void)shutdown(MHD_get_connection_info(oldest, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
			       SHUT_RDWR);
		forget(server, oldest);
	}
	server->open[server->n_open++] = connection;
}

int page_server_start(int fd, const struct page *pages, void *arg, struct page_server **ret) {
	struct page_server *server = malloc(sizeof *server);
	int r;

	if (!server)
		return -ENOMEM;
	*server = (struct page_server){.pages = pages, .arg = arg};
	errno = 0;
	server->daemon = MHD_start_daemon(
		MHD_USE_AUTO_INTERNAL_THREAD | MHD_USE_ITC, 0, NULL, NULL, on_request, server, MHD_OPTION_LISTEN_SOCKET,
		fd, MHD_OPTION_CONNECTION_LIMIT, (unsigned)PAGE_SERVER_DESCRIPTORS_MAX, MHD_OPTION_CONNECTION_TIMEOUT,
		(unsigned)PAGE_SERVER_IDLE_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)PAGE_SERVER_HEAD_BYTES_MAX,
		MHD_OPTION_NOTIFY_CONNECTION, on_connection, server, MHD_OPTION_END);
	if (server->daemon) {
		*ret = server;
		return 0;
	}
	r = errno ? -errno : -ENOMEM; /* libmicrohttpd sets none if its own memory runs out */
	free(server);
	return r;
}

void page_server_stop(struct page_server *server) {
	if (server)
		MHD_stop_daemon(server->daemon);
	free(server);
}
