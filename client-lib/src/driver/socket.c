/* SPDX-License-Identifier: Apache-2.0 */
#include "client-lib/src/driver/socket.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#include "client-lib/src/driver/connector.h"
#include "client-lib/src/driver/threads.h"
#include "client-lib/src/driver/tunnel/tunnel.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* Reads per event, so that a fast sender cannot delay timers and other threads indefinitely. */
enum { READS_MAX = 16 };

enum { TRUST_CHECK_US = 2000000, TOKEN_CHECK_US = 1000000 };

static_assert((int)LOCKD__PATHS_MAX < (int)LOCKD__POLLER_EVENTS_MAX, "one wait reports all connected sockets");

struct lockd__socket {
	LIST_ENTRY(lockd__socket) link;
	struct lockd__connection *connection;
	int fd;       /* -1 while connecting and after closing */
	bool blocked; /* the send buffer is full, and the poller reports free space */
	int error;    /* errno of a failure that the next tick reports to the core */

	const struct lockd__plugin *plugin;
	void *tls; /* NULL for a plaintext connection */
	struct lockd__plugin_buffer decrypted, encrypted;
	size_t encrypted_sent;
	struct lockd__tunnel *tunnel; /* NULL: the socket leads to a node */

	struct lockd__connector connector;
};

/* `error` is the errno of the cause, or 0. */
static void fail(struct lockd__socket *sock, int error, const char *what, const char *why) {
	char reason[LOCKD__ERROR_BYTES_MAX];

	(void)snprintf(reason, sizeof reason, "%s: %s", what, why);
	lockd__connection_fail_as(sock->connection, lockd__failure_of_errno(error), reason);
}

/* Writes happen while the core releases the mutex, where it does not expect its requests to change. */
static void fail_later(struct lockd__socket *sock, int error) {
	sock->error = error;
	lockd__client_kick(sock->connection->client);
}

static void register_events(struct lockd__socket *sock) {
	if (!lockd__poller_set_connected(&sock->connection->client->driver->poller, sock->fd, sock->blocked))
		fail_later(sock, errno);
}

/* ---- Writing ---------------------------------------------------------------------------------------------------- */

static size_t send_some(struct lockd__socket *sock, const uint8_t *bytes, size_t n) {
	ssize_t sent = send(sock->fd, bytes, n, MSG_NOSIGNAL);

	if (sent < 0 && errno != EAGAIN && errno != EINTR)
		fail_later(sock, errno);
	return sent < 0 ? 0 : (size_t)sent;
}

static bool awaits_proxy(const struct lockd__socket *sock) {
	return sock->tunnel && sock->tunnel->stage == LOCKD__TUNNEL_PROXY;
}

/* Whether TLS or the tunnel has something to send, besides the core's frames. */
static bool has_own_output(const struct lockd__socket *sock) {
	return sock->plugin->owed_bytes(sock->tls) > 0 ||
	       (sock->tunnel && lockd__tunnel_has_output(sock->tunnel) && sock->plugin->is_ready(sock->tls));
}

/* Frames are encrypted only when earlier records have been sent, so the backlog stays where the core can see it. */
static void write_tls(struct lockd__socket *sock) {
	const struct buffer *output = &sock->connection->output;
	struct lockd__plugin_buffer *encrypted = &sock->encrypted;

	for (;;) {
		if (encrypted->n > 0)
			sock->encrypted_sent += send_some(sock, encrypted->bytes + sock->encrypted_sent,
							  encrypted->n - sock->encrypted_sent);
		if (sock->encrypted_sent < encrypted->n)
			return;
		sock->encrypted_sent = encrypted->n = 0;
		if (sock->error || (output->n == 0 && !has_own_output(sock)))
			return;
		/* A failed stream may still produce an alert, which tells the node the reason. */
		if ((sock->tunnel ? lockd__tunnel_send(sock->tunnel, sock->plugin, sock->tls, encrypted)
				  : sock->plugin->send(sock->tls, output->bytes, output->n, encrypted)) < 0)
			fail_later(sock,
				   sock->plugin->get_failure(sock->tls) == TLS_FAILURE_NO_MEMORY ? ENOMEM : EPROTO);
		lockd__connection_written(sock->connection, output->n);
	}
}

static void write_output(struct lockd__socket *sock) {
	const struct buffer *output = &sock->connection->output;

	if (sock->fd < 0 || sock->error || awaits_proxy(sock))
		return;
	if (sock->tls)
		write_tls(sock);
	else if (output->n > 0)
		lockd__connection_written(sock->connection, send_some(sock, output->bytes, output->n));
	if (sock->blocked != (output->n > 0 || sock->encrypted.n > 0)) {
		sock->blocked = !sock->blocked;
		register_events(sock);
	}
}

void lockd__sockets_write(struct lockd_client *client) {
	struct lockd__socket *sock;

	client->handle.output_pending = false;
	LIST_FOREACH (sock, &client->driver->sockets, link)
		if (!sock->blocked && sock->connection->output.n > 0)
			write_output(sock);
	lockd__output_timer_stop(&client->driver->output_timer);
}

/* ---- Reading ---------------------------------------------------------------------------------------------------- */

static enum lockd__failure failure_of_tls(enum tls_failure cause) {
	switch (cause) {
	case TLS_FAILURE_REJECTED: return LOCKD__FAILURE_REJECTED;
	case TLS_FAILURE_REVOKED: return LOCKD__FAILURE_REVOKED;
	case TLS_FAILURE_UNTRUSTED: return LOCKD__FAILURE_TLS_SETTINGS;
	case TLS_FAILURE_NO_MEMORY: return LOCKD__FAILURE_NO_MEMORY;
	default: return LOCKD__FAILURE_OTHER;
	}
}

static void fail_tls(struct lockd__socket *sock) {
	enum tls_failure cause = sock->plugin->get_failure(sock->tls);
	char reason[LOCKD__ERROR_BYTES_MAX];

	(void)snprintf(reason, sizeof reason, "TLS failed: %s%s", sock->plugin->reason(sock->tls),
		       sock->tunnel && cause == TLS_FAILURE_UNTRUSTED ? "; set LOCKD_TLS_CA to its CA" : "");
	lockd__connection_fail_as(sock->connection, failure_of_tls(cause), reason);
}

static void receive_tls(struct lockd__socket *sock, const uint8_t *bytes, size_t n) {
	struct lockd__connection *connection = sock->connection;
	int r = sock->plugin->receive(sock->tls, bytes, n, &sock->decrypted);

	if (!sock->tunnel && connection->phase == LOCKD__HANDSHAKING && sock->plugin->is_ready(sock->tls))
		lockd__connection_advance(connection, LOCKD__CONNECTED);
	if (sock->tunnel)
		lockd__tunnel_receive(sock->tunnel, sock->decrypted.bytes, sock->decrypted.n);
	else
		lockd__connection_received(connection, sock->decrypted.bytes, sock->decrypted.n);
	sock->decrypted.n = 0;
	if (r < 0)
		fail_tls(sock);
	else if (has_own_output(sock))
		write_output(sock);
}

static void receive_from_proxy(struct lockd__socket *sock, uint8_t *bytes, size_t n) {
	lockd__tunnel_receive(sock->tunnel, bytes, n);
	write_output(sock); /* the first message of TLS, once the proxy has connected */
}

static void read_input(struct lockd__socket *sock) {
	struct lockd__driver *driver = sock->connection->client->driver;

	for (int i = 0; i < READS_MAX; i++) {
		ssize_t n = recv(sock->fd, driver->input, sizeof driver->input, 0);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return;
		if (n > 0 && awaits_proxy(sock))
			receive_from_proxy(sock, driver->input, (size_t)n);
		else if (n > 0 && sock->tls)
			receive_tls(sock, driver->input, (size_t)n);
		else if (n > 0)
			lockd__connection_received(sock->connection, driver->input, (size_t)n);
		else if (n < 0 && (sock->tunnel || sock->connection->phase != LOCKD__HANDSHAKING))
			fail(sock, errno, "the connection was lost", strerror(errno));
		else if (sock->tunnel)
			fail(sock, 0, "the connection was lost", "the gateway or a proxy closed it");
		else if (sock->connection->phase == LOCKD__HANDSHAKING)
			fail(sock, 0, "TLS failed",
			     "the node closed the connection; it may have TLS disabled or be overloaded");
		else if (!sock->connection->path->is_reached)
			fail(sock, 0, "the connection was lost",
			     "the node closed it; check that this is a lockd client port");
		else
			fail(sock, 0, "the connection was lost", "the node closed it");
		if (sock->fd < 0 || n < (ssize_t)sizeof driver->input)
			return;
	}
	register_events(sock); /* announces the remaining input to both roles */
}

void lockd__sockets_serve(struct lockd_client *client, const int *fds, int n) {
	struct lockd__socket *sock;

	for (int i = 0; i < n; i++) {
		LIST_FOREACH (sock, &client->driver->sockets, link)
			if (sock->fd == fds[i])
				break;
		if (sock)
			read_input(sock);
		if (sock && sock->blocked)
			write_output(sock);
	}
}

/* ---- Opening and closing ---------------------------------------------------------------------------------------- */

bool lockd__driver_connect(struct lockd__connection *connection, const char *address) {
	struct lockd__gateways *gateways =
		connection->front->kind == LOCKD__PATH_GATEWAY ? connection->client->driver->gateways : NULL;
	struct lockd__socket *sock = calloc(1, sizeof *sock);

	if (!sock || (gateways && !(sock->tunnel = lockd__tunnel_new(gateways, connection)))) {
		free(sock);
		return false;
	}
	if (gateways) {
		address = lockd__tunnel_address(sock->tunnel);
		sock->connector.is_proxy = awaits_proxy(sock);
	}
	sock->connection = sock->connector.connection = connection;
	sock->fd = -1;
	(void)snprintf(sock->connector.address, sizeof sock->connector.address, "%s", address);
	connection->socket = sock;
	LIST_INSERT_HEAD(&connection->client->driver->sockets, sock, link);
	return true;
}

/* After close(), the kernel would go on retransmitting, and a request could arrive long after its repetition. Unlike
 * SO_LINGER, connecting to AF_UNSPEC also resets a socket whose descriptor a forked child shares. */
static void discard_output(const struct lockd__socket *sock) {
	int unacknowledged = 0;

	if (ioctl(sock->fd, TIOCOUTQ, &unacknowledged) == 0 && unacknowledged > 0)
		(void)connect(sock->fd, &(struct sockaddr){.sa_family = AF_UNSPEC}, sizeof(struct sockaddr));
}

void lockd__driver_disconnect(struct lockd__connection *connection) {
	struct lockd__socket *sock = connection->socket;
	int state;

	if (sock->fd < 0)
		return;
	state = lockd__driver_defer_cancellation();
	if (connection->phase == LOCKD__CONNECTED && !connection->client->handle.closing)
		discard_output(sock);
	else
		write_output(sock);
	lockd__poller_remove(&connection->client->driver->poller, sock->fd);
	(void)shutdown(sock->fd, SHUT_RDWR); /* a forked child may have a copy of the descriptor */
	(void)close(sock->fd);
	sock->fd = -1;
	lockd__driver_restore_cancellation(state);
}

/* Releases the mutex, because this may load the plug-in and read certificates. */
static void start_tls(struct lockd__socket *sock) {
	struct lockd_client *client = sock->connection->client;
	char why[LOCKD__PLUGIN_WHY_BYTES_MAX];
	const char *address = sock->tunnel ? sock->tunnel->gateway->url.address : sock->connector.address;
	const bool was_missing = !client->driver->credentials.identity;
	void *tls;
	int error;

	lockd__driver_unlock(client);
	tls = lockd__credentials_dial(&client->driver->credentials, address, why);
	error = errno;
	lockd__driver_lock(client);
	if (was_missing)
		client->error[0] = '\0'; /* this attempt replaces the result of lockd_open() */
	sock->plugin = client->driver->credentials.plugin;
	sock->tls = tls;
	client->credentials_unusable = !client->driver->credentials.identity;
	if (!tls)
		fail(sock, error, "TLS failed", why);
}

/* Returns false if the connection has failed. Releases the mutex. */
static bool prepare_tunnel(struct lockd__socket *sock) {
	struct lockd_client *client = sock->connection->client;
	struct lockd__bearer_token *token = &client->driver->gateways->token;
	const bool was_missing = !token->newest.text;

	(void)lockd__bearer_token_reload(client, token);
	if (was_missing)
		client->error[0] = '\0'; /* as in start_tls() */
	client->credentials_unusable |= !token->newest.text && !token->lacks_memory;
	if (!token->newest.text)
		lockd__connection_fail_as(sock->connection,
					  token->lacks_memory ? LOCKD__FAILURE_NO_MEMORY : LOCKD__FAILURE_OTHER,
					  token->fault);
	else if (!*sock->connector.address)
		fail(sock, 0, "HTTPS_PROXY", "expected http://[USER:PASSWORD@]HOST:PORT; correct it, or set NO_PROXY");
	return !sock->connection->dead;
}

/* The buffer of a new socket takes the whole request. */
static void ask_proxy(struct lockd__socket *sock) {
	char request[2048];

	(void)send_some(sock, (uint8_t *)request, lockd__tunnel_write_connect(sock->tunnel, request, sizeof request));
}

/* A Unix socket needs no TLS: it is private, and the kernel identifies the client. The settings for HTTPS do not apply to
 * the local node. */
static bool needs_tls(const struct lockd__socket *sock) {
	const struct lockd__credentials *credentials = &sock->connection->client->driver->credentials;

	if (credentials->is_https)
		return sock->tunnel != NULL;
	return sock->connector.address[0] != '/' && lockd__credentials_wanted(credentials);
}

static void continue_connecting(struct lockd__socket *sock) {
	struct lockd__connection *connection = sock->connection;
	int fd;

	if (sock->tunnel && connection->phase == LOCKD__CREATED && !prepare_tunnel(sock))
		return;
	fd = lockd__connector_step(&sock->connector);
	if (fd < 0)
		return;
	if (needs_tls(sock))
		start_tls(sock);
	sock->fd = fd;
	if (connection->dead) {
		lockd__driver_disconnect(connection);
		return;
	}
	lockd__connection_advance(connection, sock->tls ? LOCKD__HANDSHAKING : LOCKD__CONNECTED);
	register_events(sock);
	if (awaits_proxy(sock))
		ask_proxy(sock);
	write_output(sock);
}

static void free_socket(struct lockd__socket *sock) {
	LIST_REMOVE(sock, link);
	if (sock->tls) {
		sock->plugin->free(sock->tls);
		sock->plugin->free_buffer(&sock->decrypted);
		sock->plugin->free_buffer(&sock->encrypted);
	}
	lockd__tunnel_free(sock->tunnel);
	lockd__connection_free(sock->connection);
	free(sock);
}

/* Offers the newest token wherever it is not in force, also where it was refused before. Releases the mutex. */
static void check_token(struct lockd_client *client) {
	struct lockd__socket *sock;

	if (lockd__bearer_token_reload(client, &client->driver->gateways->token))
		lockd__paths_hurry(&client->transport, 0);
	LIST_FOREACH (sock, &client->driver->sockets, link) {
		if (sock->tunnel)
			lockd__tunnel_offer_token(sock->tunnel);
		write_output(sock);
	}
}

/* Reloads changed TLS files and closes the connections to nodes that they no longer trust. May release the mutex. */
static void check_trust(struct lockd_client *client) {
	struct lockd__driver *driver = client->driver;
	struct lockd__socket *sock;

	if (!driver->credentials.identity || lockd__clock_us() < driver->trust_check_us)
		return;
	driver->trust_check_us = lockd__clock_us() + (driver->gateways ? TOKEN_CHECK_US : TRUST_CHECK_US);
	if (driver->gateways)
		check_token(client);
	lockd__driver_unlock(client);
	lockd__credentials_reload(&driver->credentials);
	lockd__driver_lock(client);
	LIST_FOREACH (sock, &driver->sockets, link) {
		const char *reason =
			sock->tls ? sock->plugin->find_distrust(sock->tls, driver->credentials.identity) : NULL;

		if (!reason || sock->connection->dead)
			continue;
		if (reason == sock->plugin->renewed)
			lockd__connection_renew(sock->connection);
		else
			fail(sock, 0, "TLS failed", reason);
	}
}

int64_t lockd__sockets_tick(struct lockd_client *client) {
	struct lockd__socket *sock, *next;
	int64_t next_us = LOCKD__NEVER;

	check_trust(client);
	LIST_FOREACH_SAFE(sock, &client->driver->sockets, link, next) {
		if (sock->fd >= 0 && sock->error) {
			read_input(sock); /* the node may have sent a more specific reason */
			fail(sock, sock->error, "sending failed", strerror(sock->error));
		}
		if (sock->fd < 0 && !sock->connection->dead)
			continue_connecting(sock);
		if (sock->connection->dead && lockd__connector_cancel(&sock->connector))
			free_socket(sock);
		else if (sock->connector.next_us < next_us)
			next_us = sock->connector.next_us;
	}
	if (client->driver->credentials.identity && client->driver->trust_check_us < next_us)
		next_us = client->driver->trust_check_us;
	return next_us;
}
