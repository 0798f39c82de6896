/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/connector.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/driver/threads.h"
#include "common/net/tcp_options.h"

#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { NEXT_ADDRESS_US = 250 * 1000 };

static void on_resolved(void *arg, const struct lookup_answer *answer) {
	struct lockd__connector *connector = arg;
	struct lockd_client *client = connector->connection->client;

	lockd__driver_lock(client);
	address_queue_resolve(&connector->queue, answer);
	connector->resolving = false;
	lockd__client_kick(client);
	lockd__driver_unlock(client);
}

static void resolve(struct lockd__connector *connector) {
	const char *address = connector->address;
	int bracket = address[0] == '[', r;
	char host[LOOKUP_HOST_BYTES_MAX];
	struct lookup_answer answer = {.n = 1}; /* for a Unix socket, which gets one attempt */

	lockd__connection_advance(connector->connection, LOCKD__RESOLVING);
	if (address[0] == '/') {
		address_queue_init(&connector->queue, &answer, 0, NULL);
		address_queue_resolve(&connector->queue, &answer);
		return;
	}
	(void)snprintf(host, sizeof host, "%.*s", (int)(strrchr(address, ':') - address) - 2 * bracket,
		       address + bracket);
	lookup_last_good(host, &answer);
	address_queue_init(&connector->queue, &answer, connector->connection->first_address, NULL);
	connector->wait_end_us = lockd__clock_us() + ADDRESS_QUEUE_WAIT_MS * 1000;
	r = lookup_begin(&connector->lookup, host, on_resolved, connector, &answer);
	connector->resolving = r == 0;
	if (r != 0)
		address_queue_resolve(&connector->queue,
				      r > 0 ? &answer : &(struct lookup_answer){.error = EAI_MEMORY});
}

static int start_connect(struct lockd__connector *connector, const struct sockaddr *to, socklen_t bytes) {
	int fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1;

	if (fd >= 0 && to->sa_family != AF_UNIX) {
		/* A caller waits for each small request, so Nagle's algorithm would delay all of them. */
		(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
		(void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
		tcp_limit_retransmission_pause(fd, LIMIT_SILENCE_MS);
	}
	if (fd >= 0 && (connect(fd, to, bytes) == 0 || errno == EINPROGRESS) &&
	    lockd__poller_add_connecting(&connector->connection->client->driver->poller, fd))
		return fd;
	connector->error = errno;
	if (fd >= 0)
		(void)close(fd);
	return -1;
}

static int start_attempt(struct lockd__connector *connector, const struct lookup_address *address) {
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
	struct sockaddr_un path = {.sun_family = AF_UNIX};
	struct addrinfo *found;
	int fd, r;

	if (connector->address[0] == '/') {
		/* lockd__address_parse() checked the length. */
		memcpy(path.sun_path, connector->address, strlen(connector->address));
		return start_connect(connector, (struct sockaddr *)&path, sizeof path);
	}
	r = getaddrinfo(address->number, strrchr(connector->address, ':') + 1, &hints, &found);
	if (r != 0) {
		connector->error = r == EAI_MEMORY ? ENOMEM : EADDRNOTAVAIL;
		return -1;
	}
	fd = start_connect(connector, found->ai_addr, found->ai_addrlen);
	freeaddrinfo(found);
	return fd;
}

static void end_attempt(struct lockd__connector *connector, size_t i) {
	if (connector->fds[i] < 0)
		return;
	lockd__poller_remove(&connector->connection->client->driver->poller, connector->fds[i]);
	(void)close(connector->fds[i]);
	connector->fds[i] = -1;
}

/* Returns 0, EINPROGRESS, or the error of a failed connect(). */
static int connect_result(int fd) {
	socklen_t bytes = sizeof(int);
	int error;

	if (poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, 0) <= 0)
		return EINPROGRESS;
	return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &bytes) == 0 ? error : errno;
}

static int take_connected(struct lockd__connector *connector) {
	for (size_t i = 0; i < connector->n_started; i++) {
		int fd = connector->fds[i], error = fd < 0 ? EINPROGRESS : connect_result(fd);

		if (error == 0) {
			connector->fds[i] = -1;
			(void)lockd__connector_cancel(connector);
			return fd;
		}
		if (error != EINPROGRESS) {
			connector->error = error;
			connector->attempt_us = 0;
			end_attempt(connector, i);
		}
	}
	return -1;
}

static void start_due_attempts(struct lockd__connector *connector, int64_t now_us) {
	const struct lookup_address *address;

	while (connector->attempt_us <= now_us && (address = address_queue_take(&connector->queue))) {
		int fd = start_attempt(connector, address);

		if (connector->connection->phase == LOCKD__RESOLVING)
			lockd__connection_advance(connector->connection, LOCKD__CONNECTING);
		connector->fds[connector->n_started++] = fd;
		if (fd >= 0)
			connector->attempt_us = now_us + NEXT_ADDRESS_US;
	}
}

int lockd__connector_step(struct lockd__connector *connector) {
	struct address_queue *queue = &connector->queue;
	char reason[LOCKD__ERROR_BYTES_MAX];
	int64_t now_us = lockd__clock_us();
	int fd;

	if (connector->connection->phase == LOCKD__CREATED)
		resolve(connector);
	if (connector->wait_end_us <= now_us)
		address_queue_stop_waiting(queue);
	fd = take_connected(connector);
	if (fd >= 0)
		return fd;

	start_due_attempts(connector, now_us);
	if (queue->waiting)
		connector->next_us = connector->wait_end_us;
	else
		connector->next_us = address_queue_has_next(queue) ? connector->attempt_us : LOCKD__NEVER;
	if (!address_queue_is_exhausted(queue))
		return -1;
	for (size_t i = 0; i < connector->n_started; i++)
		if (connector->fds[i] >= 0)
			return -1;

	(void)snprintf(reason, sizeof reason, "cannot connect%s: %s", connector->is_proxy ? " to HTTPS_PROXY" : "",
		       queue->lookup_error ? lookup_error_text(queue->lookup_error) : strerror(connector->error));
	if (queue->lookup_error == EAI_MEMORY)
		connector->error = ENOMEM;
	lockd__connection_fail_as(connector->connection, lockd__failure_of_errno(connector->error), reason);
	return -1;
}

bool lockd__connector_cancel(struct lockd__connector *connector) {
	for (size_t i = 0; i < connector->n_started; i++)
		end_attempt(connector, i);
	connector->next_us = LOCKD__NEVER;
	if (connector->resolving && lookup_cancel(&connector->lookup))
		connector->resolving = false;
	return !connector->resolving;
}
