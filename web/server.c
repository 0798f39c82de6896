/* SPDX-License-Identifier: Apache-2.0 */
#include "web/server.h"
#include "cli/base/report.h"
#include "web/base/asset.h"
#include "web/base/bounds.h"
#include "web/base/options.h"
#include "web/http/https.h"
#include "web/http/origin_check.h"
#include "web/http/request.h"
#include "web/http/user.h"
#include "web/route.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* An HTTP daemon with one set of certificates. Each HTTPS reload starts a new one. */
struct listener {
	struct web *web;
	struct MHD_Daemon *daemon;
	struct https https;
	atomic_bool closing; /* a newer listener has taken over the socket */
	int fd;              /* the socket of a quiesced daemon; -1 while the daemon owns it */
	struct listener *older;
};

struct server {
	struct listener *listener;
	char address[NI_MAXHOST + 24];
};

/* ---- Requests --------------------------------------------------------------------------------------------------- */

/* A request that is being received. Even a rejected request is read to the end, because closing the connection early
 * could lose the response. */
struct incoming {
	struct request request;
	const struct asset *asset;
	char *body;
	size_t n;
	bool too_long;
};

static void answer_asset(struct request *request, const struct asset *asset) {
	request->status = MHD_HTTP_OK;
	request->response = MHD_create_response_from_buffer((size_t)(asset->end - asset->begin), (void *)asset->begin,
							    MHD_RESPMEM_PERSISTENT);
	if (!request->response)
		return;
	(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_CONTENT_TYPE, asset->type);
	(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-cache");
}

static bool is_json(const struct request *request) {
	const char *type =
		MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_CONTENT_TYPE);

	return type && !strncasecmp(type, "application/json", 16) && (!type[16] || type[16] == ';' || type[16] == ' ');
}

static bool admit_method(struct request *request, const char *method) {
	bool reads = !strcmp(method, MHD_HTTP_METHOD_GET) || !strcmp(method, MHD_HTTP_METHOD_HEAD);
	bool writes = request->route && request->route->purpose == ROUTE_WRITE;

	if (writes ? !strcmp(method, MHD_HTTP_METHOD_POST) : reads)
		return true;
	request_refuse(request, MHD_HTTP_METHOD_NOT_ALLOWED, NULL, "method not allowed: use %s for this path",
		       writes ? "POST" : "GET");
	if (request->response)
		(void)MHD_add_response_header(request->response, MHD_HTTP_HEADER_ALLOW, writes ? "POST" : "GET, HEAD");
	return false;
}

/* Runs the checks that need only the headers. */
static bool admit(struct incoming *incoming, const char *path, const char *method) {
	struct request *request = &incoming->request;
	const char *why_not;

	if (!origin_check(request))
		return false;
	/* Static files need no authentication: they contain no cluster data and provide the sign-in form. */
	incoming->asset = asset_find(path);
	if (!incoming->asset && !user_authenticate(request))
		return false;
	request->route = route_find(path);
	if (!incoming->asset && !request->route) {
		request_refuse(request, MHD_HTTP_NOT_FOUND, NULL,
			       "unknown path %s; see /v1/openapi.json for the valid paths", path);
		return false;
	}
	if (!admit_method(request, method))
		return false;
	if (!request->route || request->route->purpose == ROUTE_READ)
		return true;

	why_not = user_write_denial(request);
	if (why_not) {
		request_refuse(request, MHD_HTTP_FORBIDDEN, NULL, "%s", why_not);
		return false;
	}
	if (is_json(request))
		return true;
	request_refuse(request, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, NULL,
		       "unsupported media type: send Content-Type: application/json");
	return false;
}

static void take_piece(struct incoming *incoming, const char *piece, size_t n) {
	if (incoming->request.response || incoming->too_long)
		return;
	incoming->too_long = n > WEB_BODY_BYTES_MAX - incoming->n;
	if (incoming->too_long)
		return;
	if (!incoming->body)
		incoming->body = malloc(WEB_BODY_BYTES_MAX);
	if (!incoming->body) {
		request_fail(&incoming->request, LOCKD_NO_MEMORY, NULL);
		return;
	}
	memcpy(incoming->body + incoming->n, piece, n);
	incoming->n += n;
}

static void answer(struct incoming *incoming) {
	struct request *request = &incoming->request;

	if (request->response)
		return;
	if (incoming->too_long)
		request_refuse(request, MHD_HTTP_CONTENT_TOO_LARGE, NULL,
			       "the body is too large: the maximum is %d bytes", WEB_BODY_BYTES_MAX);
	else if (incoming->asset)
		answer_asset(request, incoming->asset);
	else if (request->route->purpose == ROUTE_WRITE ? request_take_body(request, incoming->body, incoming->n)
							: request_take_query(request))
		request->route->answer(request);
}

/* Forbids external resources, inline code and framing, so that injected markup could not run. */
static void add_headers(struct MHD_Response *response) {
	static const char *const headers[][2] = {
		{"Content-Security-Policy",
		 "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
		 "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"},
		{"X-Content-Type-Options", "nosniff"},
		{"X-Frame-Options", "DENY"},
		{"Referrer-Policy", "no-referrer"},
		{"Cross-Origin-Resource-Policy", "same-origin"},
		{"Cross-Origin-Opener-Policy", "same-origin"},
	};

	for (size_t i = 0; i < sizeof headers / sizeof *headers; i++)
		(void)MHD_add_response_header(response, headers[i][0], headers[i][1]);
}

/* Called after the headers, for each chunk of the body, and at the end of the request. */
static enum MHD_Result on_request(void *user, struct MHD_Connection *connection, const char *path, const char *method,
				  const char *version, const char *piece, size_t *n, void **state) {
	struct incoming *incoming = *state;
	const struct listener *listener = user;

	(void)version;
	if (!incoming) {
		incoming = calloc(1, sizeof *incoming);
		if (!incoming)
			return MHD_NO;
		*state = incoming;
		incoming->request.web = listener->web;
		incoming->request.user = user_ref(users_anonymous(listener->web->users));
		incoming->request.connection = connection;
		(void)admit(incoming, path, method);
		return MHD_YES;
	}
	if (*n > 0) {
		take_piece(incoming, piece, *n);
		*n = 0;
		return MHD_YES;
	}
	answer(incoming);
	if (!incoming->request.response)
		return MHD_NO;
	add_headers(incoming->request.response);
	if (listener->closing)
		(void)MHD_add_response_header(incoming->request.response, MHD_HTTP_HEADER_CONNECTION, "close");
	return MHD_queue_response(connection, incoming->request.status, incoming->request.response);
}

static void on_end(void *user, struct MHD_Connection *connection, void **state, enum MHD_RequestTerminationCode code) {
	struct incoming *incoming = *state;

	(void)user;
	(void)connection;
	(void)code;
	if (!incoming)
		return;
	if (incoming->request.response)
		MHD_destroy_response(incoming->request.response);
	user_unref(incoming->request.user);
	json_decref(incoming->request.arguments);
	free(incoming->body);
	free(incoming);
	*state = NULL;
}

/* ---- Start, reload and stop -------------------------------------------------------------------------------------- */

/* Parses "HOST:PORT", "[HOST]:PORT" or "*:PORT". Returns false for any other form. */
static bool split(const char *address, char host[NI_MAXHOST], const char **ret_port) {
	const char *colon = strrchr(address, ':');
	size_t n = colon ? (size_t)(colon - address) : 0;

	if (n == 0 || !colon[1] || n >= NI_MAXHOST)
		return false;
	if (*address == '[' && address[n - 1] == ']') {
		address++;
		n -= 2;
	} else if (memchr(address, ':', n)) {
		return false; /* an IPv6 address without brackets */
	}
	(void)snprintf(host, NI_MAXHOST, "%.*s", (int)n, address);
	*ret_port = colon + 1;
	return true;
}

static int listen_on(const struct addrinfo *where) {
	int one = 1, fd = socket(where->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), error;

	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one); /* allows an immediate restart */
	if (bind(fd, where->ai_addr, where->ai_addrlen) == 0 && listen(fd, SOMAXCONN) == 0)
		return fd;
	error = errno;
	(void)close(fd);
	return -error;
}

/* Returns the socket, or -1 after printing an error. */
static int bind_socket(const char *address) {
	struct addrinfo hints = {.ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM}, *found;
	char host[NI_MAXHOST];
	const char *port;
	int r;

	if (!split(address, host, &port)) {
		report("--listen %s: expected HOST:PORT", address);
		return -1;
	}
	r = getaddrinfo(strcmp(host, "*") ? host : NULL, port, &hints, &found);
	if (r != 0) {
		report("--listen %s: %s", address, gai_strerror(r));
		return -1;
	}
	r = listen_on(found);
	freeaddrinfo(found);
	if (r < 0)
		report("cannot listen on %s: %s", address, strerror(-r));
	return r < 0 ? -1 : r;
}

static void name_socket(struct server *server, int fd, bool https) {
	struct sockaddr_storage address;
	socklen_t n = sizeof address;
	char host[NI_MAXHOST] = "?", port[8] = "0";
	bool bracketed;

	(void)getsockname(fd, (struct sockaddr *)&address, &n);
	(void)getnameinfo((struct sockaddr *)&address, n, host, sizeof host, port, sizeof port,
			  NI_NUMERICHOST | NI_NUMERICSERV);
	bracketed = strchr(host, ':') != NULL;
	(void)snprintf(server->address, sizeof server->address, "%s://%s%s%s:%s", https ? "https" : "http",
		       bracketed ? "[" : "", host, bracketed ? "]" : "", port);
}

/* The PEM strings must outlive the daemon. */
static void add_https(const struct https *https, struct MHD_OptionItem *items) {
	if (https->cert) {
		*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_CERT, 0, https->cert};
		*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_KEY, 0, https->key};
	}
	if (https->ca)
		*items++ = (struct MHD_OptionItem){MHD_OPTION_HTTPS_MEM_TRUST, 0, https->ca};
	*items = (struct MHD_OptionItem){MHD_OPTION_END, 0, NULL};
}

static struct MHD_Daemon *start_daemon(struct listener *listener, int fd) {
	const unsigned flags = MHD_USE_THREAD_PER_CONNECTION | MHD_USE_INTERNAL_POLLING_THREAD | MHD_USE_POLL |
			       MHD_USE_ITC | (listener->https.cert ? MHD_USE_TLS : 0);
	struct MHD_OptionItem items[4];

	add_https(&listener->https, items);
	return MHD_start_daemon(flags, 0, NULL, NULL, on_request, listener, MHD_OPTION_LISTEN_SOCKET, fd,
				MHD_OPTION_CONNECTION_LIMIT, (unsigned)WEB_CONNECTIONS_MAX,
				MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)WEB_IDLE_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
				(size_t)WEB_HEAD_BYTES_MAX, MHD_OPTION_THREAD_STACK_SIZE, (size_t)WEB_STACK_BYTES,
				MHD_OPTION_NOTIFY_COMPLETED, on_end, NULL, MHD_OPTION_ARRAY, items, MHD_OPTION_END);
}

/* Waits for pending requests. */
static void listener_free(struct listener *listener) {
	if (listener->daemon)
		MHD_stop_daemon(listener->daemon);
	if (listener->fd >= 0)
		(void)close(listener->fd);
	https_free(&listener->https);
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
	listener->web = web;
	listener->fd = -1;
	r = https_read(web->options, &listener->https);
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
	int r = listener_new(web, &server->listener), fd;

	if (r)
		return r;
	fd = bind_socket(web->options->listen);
	if (fd < 0)
		return EXIT_OTHER;
	name_socket(server, fd, server->listener->https.cert);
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
bool server_reload(struct server *server) {
	struct listener *old = server->listener, *new;
	int fd;

	if (!old->https.cert)
		return true;
	if (listener_new(old->web, &new))
		return false;
	fd = fcntl(MHD_get_daemon_info(old->daemon, MHD_DAEMON_INFO_LISTEN_FD)->listen_fd, F_DUPFD_CLOEXEC, 0);
	if (fd < 0)
		report("cannot duplicate the listening socket for the reload: %s", strerror(errno));
	if (fd < 0 || listener_open(new, fd)) {
		listener_free(new);
		return false;
	}
	old->closing = true;
	old->fd = MHD_quiesce_daemon(old->daemon);
	new->older = old;
	server->listener = new;
	old->web->reloads++;
	return true;
}

bool server_sweep(struct server *server) {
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
	return server->listener->older;
}

const char *server_address(const struct server *server) {
	return server->address;
}

void server_stop(struct server *server) {
	struct listener *listener;

	while ((listener = server->listener)) {
		server->listener = listener->older;
		listener_free(listener);
	}
	free(server);
}
