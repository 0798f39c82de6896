/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/run/check_server.h"
#include "cli/args/arguments.h"
#include "cli/base/report.h"
#include "common/net/address.h"
#include "common/net/listener_socket.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	CONNECTIONS_MAX = 256, /* a further connection replaces another, so idle clients cannot block the check */
	SILENCE_S = 30,        /* the kernel keeps a connection for this long, or until its request begins */
	ACCEPT_RETRY_MS = 100,
};

struct connection {
	int fd; /* -1: the slot is free */
	uint64_t number;
	char method[sizeof "HEAD "];
	size_t n_method;
	bool is_line_empty; /* nothing but CR has followed the last LF */
	bool is_answered;
};

struct check_server {
	check_server_fn *answer;
	void *user;
	int fd;
	pthread_t thread;
	atomic_bool stopping;
	uint64_t n_accepted;
	struct connection connections[CONNECTIONS_MAX];
};

static void close_connection(struct connection *connection) {
	if (connection->fd >= 0)
		(void)close(connection->fd);
	*connection = (struct connection){.fd = -1};
}

/* The response fits into the socket's buffer. The connection stays open until the client closes it, because closing it
 * with unread input would reset it and could discard the response. */
static void respond(const struct check_server *server, struct connection *connection) {
	char *body, *response;
	bool passes = server->answer(server->user, &body);
	bool has_body = body && strcmp(connection->method, "HEAD ") != 0;
	int n = asprintf(&response,
			 "HTTP/1.1 %s\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n"
			 "Cache-Control: no-store\r\nConnection: close\r\n\r\n%s%s",
			 passes ? "200 OK" : "503 Service Unavailable", body ? strlen(body) + 1 : 0,
			 has_body ? body : "", has_body ? "\n" : "");

	if (n >= 0) {
		(void)send(connection->fd, response, (size_t)n, MSG_NOSIGNAL);
		free(response);
	}
	free(body);
	(void)shutdown(connection->fd, SHUT_WR);
	connection->is_answered = true;
}

static void receive(const struct check_server *server, struct connection *connection) {
	char bytes[4096];
	ssize_t n = recv(connection->fd, bytes, sizeof bytes, 0);

	if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
		close_connection(connection);
	for (ssize_t i = 0; i < n && !connection->is_answered; i++) {
		if (connection->n_method < sizeof connection->method - 1)
			connection->method[connection->n_method++] = bytes[i];
		if (bytes[i] == '\n' && connection->is_line_empty)
			respond(server, connection);
		if (bytes[i] != '\r')
			connection->is_line_empty = bytes[i] == '\n';
	}
}

/* Free slots come first, then answered connections, and only then the oldest incomplete request. */
static uint64_t replacement_rank(const struct connection *connection) {
	return connection->number | (uint64_t)(connection->fd >= 0 && !connection->is_answered) << 63;
}

static void accept_connection(struct check_server *server) {
	int fd = accept4(server->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct connection *oldest = server->connections;

	if (fd < 0) {
		if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS)
			(void)poll(NULL, 0, ACCEPT_RETRY_MS);
		return;
	}
	for (size_t i = 1; i < CONNECTIONS_MAX; i++)
		if (replacement_rank(&server->connections[i]) < replacement_rank(oldest))
			oldest = &server->connections[i];
	close_connection(oldest);
	*oldest = (struct connection){.fd = fd, .number = ++server->n_accepted};
}

static void *serve(void *user) {
	struct check_server *server = user;

	while (!server->stopping) {
		struct pollfd fds[CONNECTIONS_MAX + 1] = {{.fd = server->fd, .events = POLLIN}};
		struct connection *polled[CONNECTIONS_MAX + 1];
		nfds_t n = 1;

		for (size_t i = 0; i < CONNECTIONS_MAX; i++) {
			if (server->connections[i].fd < 0)
				continue;
			polled[n] = &server->connections[i];
			fds[n++] = (struct pollfd){.fd = server->connections[i].fd, .events = POLLIN};
		}
		(void)poll(fds, n, -1);
		for (nfds_t i = 1; i < n; i++)
			if (fds[i].revents)
				receive(server, polled[i]);
		if (fds[0].revents)
			accept_connection(server);
	}
	return NULL;
}

static const char *remedy_for(int error) {
	switch (error) {
	case EADDRINUSE: return "stop the program that uses this port, or choose another";
	case EACCES: return "choose a port above 1023";
	default: return "use an address of this host, or *:PORT for all of them";
	}
}

static int open_socket(const char *address, int *ret_fd) {
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
	const bool is_wildcard = *address == '*';
	char host[ARGUMENT_ADDRESS_BYTES_MAX + 1];
	const char *port = address_split(address, host, sizeof host);
	struct addrinfo *found;
	int r;

	assert(port); /* the command line was checked */
	r = getaddrinfo(is_wildcard ? NULL : host, port, &hints, &found);
	if (r) {
		report("--listen '%s': cannot resolve the host: %s; %s", address, gai_strerror(r), remedy_for(0));
		return EXIT_OTHER;
	}
	/* The IPv6 wildcard also accepts IPv4. */
	r = socket_listen_on_first(found, is_wildcard ? AF_INET6 : AF_INET);
	freeaddrinfo(found);
	if (r < 0) {
		report("--listen '%s': cannot listen: %s; %s", address, strerror(-r), remedy_for(-r));
		return EXIT_OTHER;
	}
	/* A client may open thousands of connections before it writes to the first. */
	(void)setsockopt(r, IPPROTO_TCP, TCP_DEFER_ACCEPT, &(int){SILENCE_S}, sizeof(int));
	*ret_fd = r;
	return 0;
}

int check_server_start(const char *address, check_server_fn *answer, void *user, struct check_server **ret) {
	struct check_server *server;
	int fd, r;

	r = open_socket(address, &fd);
	if (r)
		return r;
	server = malloc(sizeof *server);
	r = ENOMEM;
	if (server) {
		*server = (struct check_server){.answer = answer, .user = user, .fd = fd};
		for (size_t i = 0; i < CONNECTIONS_MAX; i++)
			server->connections[i].fd = -1;
		r = pthread_create(&server->thread, NULL, serve, server);
	}
	if (r) {
		(void)close(fd);
		free(server);
		return report_resource_error("start a thread for the HTTP check", r);
	}
	*ret = server;
	return 0;
}

void check_server_stop(struct check_server *server) {
	server->stopping = true;
	(void)shutdown(server->fd, SHUT_RDWR); /* ends poll() */
	(void)pthread_join(server->thread, NULL);
	for (size_t i = 0; i < CONNECTIONS_MAX; i++)
		close_connection(&server->connections[i]);
	(void)close(server->fd);
	free(server);
}
