/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/protocol/connections.h"
#include "api/share.h"
#include "common/system/clock.h"
#include "gateways/base/tls_files.h"
#include "gateways/http/base/usage.h"
#include "gateways/http/base/workers.h"
#include "gateways/http/protocol/tls_transport.h"

#include <bsd/sys/queue.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	LINGERING_MAX = 16,
	LINGER_MS = 2000,
};

struct connection {
	TAILQ_ENTRY(connection) next;
	int fd;
	uint64_t number;
	struct user *idle_user; /* counted reference; NULL: the connection is not in the idle list */
	bool replaced;
	struct credentials *credentials; /* counted reference; NULL: the daemon's */
	struct tls_transport transport;
};

/* Counts all connections, and the idle ones of each user. Changed under the mutex. */
static struct limit *const limit = &gateway_limits[USAGE_CONNECTIONS];

static struct {
	struct workers *drainers;
	atomic_uint n_lingering;
	_Atomic uint64_t n_opened;

	pthread_mutex_t mutex;           /* protects the members below and all connections */
	TAILQ_HEAD(, connection) idle;   /* least recently used first */
	struct credentials *credentials; /* counted reference; NULL before the first reload */
} connections = {.mutex = PTHREAD_MUTEX_INITIALIZER, .idle = TAILQ_HEAD_INITIALIZER(connections.idle)};

bool connections_start(bool has_tunnels) {
	usage_divide(has_tunnels);
	connections.drainers = workers_new(LINGERING_MAX);
	return connections.drainers != NULL;
}

void connections_stop(void) {
	workers_free(connections.drainers);
	credentials_unref(connections.credentials);
}

unsigned connections_max(void) {
	return (unsigned)share_capacity(limit->max) - limit->unavailable;
}

void connections_set_credentials(struct credentials *credentials) {
	(void)pthread_mutex_lock(&connections.mutex);
	credentials_unref(connections.credentials);
	connections.credentials = credentials;
	(void)pthread_mutex_unlock(&connections.mutex);
}

/* libmicrohttpd cannot change a daemon's certificate, but it reports a connection before its handshake. */
static void use_credentials(struct connection *connection) {
	connection->credentials = connections.credentials;
	connection->credentials->refs++;
	/* Replacing the credentials of a type allocates nothing, so it cannot fail. */
	(void)gnutls_credentials_set(connection->transport.tls, GNUTLS_CRD_CERTIFICATE,
				     connection->credentials->parsed);
}

static int socket_of(struct MHD_Connection *handle) {
	return MHD_get_connection_info(handle, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

static void set_idle(struct connection *connection, struct user *user) {
	if (connection->idle_user)
		TAILQ_REMOVE(&connections.idle, connection, next);
	limit_assign(limit, &connection->idle_user, user);
	if (user)
		TAILQ_INSERT_TAIL(&connections.idle, connection, next);
}

static void close_idle(struct connection *connection) {
	set_idle(connection, NULL);
	connection->replaced = true;
	limit->used--;
	(void)shutdown(connection->fd, SHUT_RDWR); /* libmicrohttpd then closes it */
}

static struct connection *add(int fd) {
	struct connection *connection = malloc(sizeof *connection);
	struct connection *oldest = limit->used >= limit->max ? TAILQ_FIRST(&connections.idle) : NULL;

	if (!connection)
		return NULL;
	while (oldest && limit_admits(limit, oldest->idle_user, limit->used, 1))
		oldest = TAILQ_NEXT(oldest, next);
	if (oldest) {
		limit_note_reached(limit, oldest->idle_user, NULL);
		close_idle(oldest);
	}
	*connection = (struct connection){.fd = fd, .number = ++connections.n_opened};
	set_idle(connection, &limit_no_user);
	limit->used++;
	return connection;
}

/* libmicrohttpd reports the end of a connection before it closes the socket, so a listed descriptor is always valid. */
void connections_notify(void *, struct MHD_Connection *handle, void **state, enum MHD_ConnectionNotificationCode code) {
	struct connection *connection = *state;

	(void)pthread_mutex_lock(&connections.mutex);
	if (code == MHD_CONNECTION_NOTIFY_STARTED) {
		*state = connection = add(socket_of(handle));
		if (connection)
			tls_transport_attach(&connection->transport, handle);
		if (connection && connections.credentials)
			use_credentials(connection);
	} else if (connection) {
		set_idle(connection, NULL);
		if (!connection->replaced)
			limit->used--;
		credentials_unref(connection->credentials);
		free(connection);
		*state = NULL;
	}
	(void)pthread_mutex_unlock(&connections.mutex);
}

/* Returns NULL if add() was out of memory. */
static struct connection *connection_of(struct MHD_Connection *handle) {
	return MHD_get_connection_info(handle, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

uint64_t connections_number(struct MHD_Connection *handle) {
	const struct connection *connection = connection_of(handle);

	return connection ? connection->number : 0;
}

uint64_t connections_last_number(void) {
	return connections.n_opened;
}

void connections_set_idle(struct MHD_Connection *handle, struct user *user) {
	struct connection *connection = connection_of(handle);

	(void)pthread_mutex_lock(&connections.mutex);
	if (connection && !connection->replaced)
		set_idle(connection, user);
	(void)pthread_mutex_unlock(&connections.mutex);
}

void connections_sweep(void) {
	struct connection *connection, *following;

	(void)pthread_mutex_lock(&connections.mutex);
	TAILQ_FOREACH_SAFE (connection, &connections.idle, next, following)
		if (connection->idle_user->replaced)
			limit_assign(limit, &connection->idle_user, &limit_no_user);
		else if (connection->idle_user->removed)
			close_idle(connection);
	(void)pthread_mutex_unlock(&connections.mutex);
}

static void end_lingering(int *fd) {
	if (*fd >= 0)
		(void)close(*fd);
	connections.n_lingering--;
	free(fd);
}

static void drain(void *fd) {
	struct pollfd input = {.fd = *(int *)fd, .events = POLLIN};
	const int64_t until_ms = clock_ms() + LINGER_MS;
	char discarded[16 << 10];

	for (int64_t left_ms = LINGER_MS; left_ms > 0; left_ms = until_ms - clock_ms())
		if (poll(&input, 1, (int)left_ms) <= 0 || read(input.fd, discarded, sizeof discarded) <= 0)
			break;
	end_lingering(fd);
}

void connections_linger(struct MHD_Connection *handle) {
	int *fd = malloc(sizeof *fd);

	if (!fd)
		return;
	*fd = connections.n_lingering++ < LINGERING_MAX ? fcntl(socket_of(handle), F_DUPFD_CLOEXEC, 0) : -1;
	if (*fd < 0 || !workers_submit(connections.drainers, &limit_no_user, drain, fd))
		end_lingering(fd);
}
