/* SPDX-License-Identifier: Apache-2.0 */
#include "driver.h"

#include "timers.h"
#include "tls_client.h"

#include "client-lib/src/base/clock.h"
#include "client-lib/src/client.h"
#if __has_include("common/net/tcp_options.h")
#include "common/net/tcp_options.h"
#elif __has_include("net/tcp_options.h") /* up to 0.8.1; the library of 0.7.0 lacks it */
#include "net/tcp_options.h"
#endif

#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

/* Sockets and timers take turns in batches of this size. */
enum { BATCH = 256 };
enum { FIRST_SOURCE_ADDRESS = 0x7f010001, WAIT_MS_MAX = 1000 };
enum { NODES_MAX = 3 };

struct lockd__socket {
	LIST_ENTRY(lockd__socket) link;
	struct lockd__driver *driver;
	struct lockd__connection *connection;
	struct sockaddr_in address;
	int fd;           /* -1 before dialling and after closing */
	bool established; /* by TCP */
	bool blocked;     /* epoll also reports when it is writable */
	struct tls_client tls;
};

LIST_HEAD(sockets, lockd__socket);

struct lockd__driver {
	struct lockd_client *client;
	uint32_t number;
	struct sockets sockets;
	struct timer tick;
	struct {
		in_port_t port; /* 0: unused */
		struct tls_ticket ticket;
	} nodes[NODES_MAX];
	void (*after_run)(void *user);
	void *user;
};

struct driver_counts driver_counts;
static int epoll_fd;
static struct timers timers;
/* The current batch of events may still refer to these. */
static struct sockets dead_sockets;

/* ---- Sockets ---------------------------------------------------------------------------------------------------- */

/* These must be the options of client-lib/src/driver/connector.c. */
static void set_tcp_options(int fd) {
	const int on = 1;

	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	(void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
#if __has_include("common/net/tcp_options.h") || __has_include("net/tcp_options.h")
	tcp_limit_retransmission_pause(fd, LIMIT_SILENCE_MS);
#endif
}

static void register_events(struct lockd__socket *sock, int operation) {
	struct epoll_event event = {.events = EPOLLIN | (sock->blocked ? EPOLLOUT : 0), .data.ptr = sock};

	if (epoll_ctl(epoll_fd, operation, sock->fd, &event) < 0)
		err(1, "epoll_ctl");
}

/* Each client has its own source address, so the range of ports is no limit. */
static void dial(struct lockd__socket *sock) {
	struct sockaddr_in source = {.sin_family = AF_INET,
				     .sin_addr.s_addr = htonl(FIRST_SOURCE_ADDRESS + sock->driver->number)};

	sock->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	if (sock->fd < 0)
		err(1, "cannot create a socket");
	set_tcp_options(sock->fd);
	(void)setsockopt(sock->fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &(int){1}, sizeof(int));
	if (bind(sock->fd, (struct sockaddr *)&source, sizeof source) < 0)
		err(1, "cannot bind a socket");
	(void)connect(sock->fd, (struct sockaddr *)&sock->address, sizeof sock->address); /* epoll reports a failure */
	sock->blocked = true;
	register_events(sock, EPOLL_CTL_ADD);
	lockd__connection_advance(sock->connection, LOCKD__CONNECTING);
	driver_counts.dials++;
}

/* Errors are left to the next read. */
static void send_records(struct lockd__socket *sock) {
	struct buffer *output = &sock->tls.output;
	ssize_t n = output->n > 0 ? send(sock->fd, output->bytes, output->n, MSG_NOSIGNAL) : 0;

	if (n > 0)
		buffer_consume(output, (size_t)n, SIZE_MAX);
	if (sock->blocked != (output->n > 0)) {
		sock->blocked = !sock->blocked;
		register_events(sock, EPOLL_CTL_MOD);
	}
}

static void write_output(struct lockd__socket *sock) {
	const struct buffer *output = &sock->connection->output;

	if (sock->tls.ready && output->n > 0) {
		tls_client_send(&sock->tls, output->bytes, output->n);
		lockd__connection_written(sock->connection, output->n);
	}
	send_records(sock);
}

/* The nodes differ only in their ports. */
static struct tls_ticket *find_ticket(struct lockd__driver *driver, in_port_t port) {
	for (int i = 0; i < NODES_MAX; i++) {
		if (driver->nodes[i].port == 0)
			driver->nodes[i].port = port;
		if (driver->nodes[i].port == port)
			return &driver->nodes[i].ticket;
	}
	errx(1, "the cluster has more than %d client ports", NODES_MAX);
}

static void read_input(struct lockd__socket *sock) {
	static uint8_t input[1 << 16];
	static struct buffer plaintext;
	ssize_t n = recv(sock->fd, input, sizeof input, 0);
	bool was_ready = sock->tls.ready, is_open;

	if (n < 0 && errno == EAGAIN)
		return;
	plaintext.n = 0;
	is_open = n > 0 && tls_client_receive(&sock->tls, input, (size_t)n, &plaintext);
	if (sock->tls.ready && !was_ready) {
		driver_counts.handshakes++;
		driver_counts.resumed += sock->tls.resumed;
		lockd__connection_advance(sock->connection, LOCKD__CONNECTED);
	}
	if (n > 0)
		lockd__connection_received(sock->connection, plaintext.bytes, plaintext.n);
	if (!is_open)
		lockd__connection_fail(sock->connection, "the connection was lost");
}

/* Handles an event. The caller must then run the client, which also writes. */
static void serve(struct lockd__socket *sock, bool has_error) {
	if (sock->established) {
		read_input(sock);
	} else if (has_error) {
		lockd__connection_fail(sock->connection, "cannot connect");
	} else {
		sock->established = true;
		tls_client_start(&sock->tls, find_ticket(sock->driver, sock->address.sin_port));
		lockd__connection_advance(sock->connection, LOCKD__HANDSHAKING);
	}
}

bool lockd__driver_connect(struct lockd__connection *connection, const char *address) {
	static const char host[] = "127.0.0.1:";
	struct lockd__socket *sock = malloc(sizeof *sock);

	if (!sock)
		abort();
	if (strncmp(address, host, strlen(host)) != 0)
		errx(1, "cannot connect to %s: the nodes must be at 127.0.0.1", address);
	*sock = (struct lockd__socket){.driver = connection->client->driver, .connection = connection, .fd = -1};
	sock->address = (struct sockaddr_in){.sin_family = AF_INET,
					     .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
					     .sin_port = htons((uint16_t)strtoul(address + strlen(host), NULL, 10))};
	connection->socket = sock;
	LIST_INSERT_HEAD(&sock->driver->sockets, sock, link);
	return true;
}

void lockd__driver_disconnect(struct lockd__connection *connection) {
	struct lockd__socket *sock = connection->socket;

	if (sock->fd < 0)
		return;
	if (sock->established)
		write_output(sock);
	(void)close(sock->fd);
	sock->fd = -1;
}

static void free_dead_sockets(void) {
	for (struct lockd__socket *sock; (sock = LIST_FIRST(&dead_sockets));) {
		LIST_REMOVE(sock, link);
		lockd__connection_free(sock->connection);
		tls_client_deinit(&sock->tls);
		free(sock);
	}
}

/* ---- The event loop --------------------------------------------------------------------------------------------- */

static void update_sockets(struct lockd__driver *driver) {
	for (struct lockd__socket *sock = LIST_FIRST(&driver->sockets), *next; sock; sock = next) {
		next = LIST_NEXT(sock, link);
		if (sock->connection->dead) {
			LIST_REMOVE(sock, link);
			LIST_INSERT_HEAD(&dead_sockets, sock, link);
		} else if (sock->fd < 0) {
			dial(sock);
		} else if (sock->established) {
			write_output(sock);
		}
	}
}

static void run_client(struct lockd__driver *driver) {
	struct lockd_client *client = driver->client;

	do {
		if (client->handle.kicked || driver_now_us() >= driver->tick.due_us)
			timers_set(&timers, &driver->tick, lockd__client_tick(client));
		if (client->handle.callbacks_due)
			lockd__callbacks_run(client);
		client->handle.output_pending = false;
		update_sockets(driver);
	} while (client->handle.kicked || client->handle.callbacks_due);
	driver->after_run(driver->user);
}

/* Without this, a backlog of events in this process would look like a silent node to a timer. */
static void catch_up(struct lockd__driver *driver) {
	struct lockd__socket *sock;

	LIST_FOREACH (sock, &driver->sockets, link) {
		struct pollfd event = {.fd = sock->fd, .events = sock->established ? POLLIN : POLLOUT};

		if (sock->fd >= 0 && poll(&event, 1, 0) > 0)
			serve(sock, event.revents & (POLLERR | POLLHUP));
	}
}

static int64_t until_next_timer_us(void) {
	return (timers.n > 0 ? timers.heap[0]->due_us : INT64_MAX) - driver_now_us();
}

static void run_timers(bool has_backlog) {
	int64_t left_us;

	for (int i = 0; i < BATCH && (left_us = until_next_timer_us()) <= 0; i++) {
		struct lockd__driver *driver = timers.heap[0]->owner;

		driver_counts.lag_us = MAX(driver_counts.lag_us, -left_us);
		if (has_backlog)
			catch_up(driver);
		run_client(driver);
	}
}

void driver_run(void) {
	for (bool has_command = false; !has_command;) {
		struct epoll_event events[BATCH];
		int64_t left_us = until_next_timer_us();
		int n = epoll_wait(epoll_fd, events, BATCH, left_us > 0 ? MIN(left_us / 1000 + 1, WAIT_MS_MAX) : 0);

		for (int i = 0; i < n; i++) {
			struct lockd__socket *sock = events[i].data.ptr;

			if (!sock) {
				has_command = true;
			} else if (sock->fd >= 0) {
				serve(sock, events[i].events & (EPOLLERR | EPOLLHUP));
				run_client(sock->driver);
			}
		}
		run_timers(n == BATCH);
		free_dead_sockets();
	}
}

void driver_init(int control_fd) {
	epoll_fd = epoll_create1(0);
	if (epoll_fd < 0 ||
	    epoll_ctl(epoll_fd, EPOLL_CTL_ADD, control_fd, &(struct epoll_event){.events = EPOLLIN}) < 0)
		err(1, "cannot wait for commands");
}

/* ---- Clients ---------------------------------------------------------------------------------------------------- */

struct lockd_client *driver_open(const char *endpoints, uint32_t number, void (*after_run)(void *user), void *user) {
	struct lockd__driver *driver = malloc(sizeof *driver);

	if (!driver)
		abort();
	*driver = (struct lockd__driver){.number = number, .after_run = after_run, .user = user};
	if (lockd__client_new(endpoints, "fleet", "fleet", number + 1, &driver->client) != LOCKD_OK)
		errx(1, "cannot create a client for the endpoints '%s'", endpoints);
	driver->client->driver = driver;
	timers_add(&timers, &driver->tick, driver);
	return driver->client;
}

void driver_wake(struct lockd_client *client) {
	timers_set(&timers, &client->driver->tick, driver_now_us());
}

bool driver_is_connected(const struct lockd_client *client, int nodes) {
	uint64_t connected = 0;

	for (size_t i = 0; i < client->transport.n_nodes; i++) {
		const struct lockd__node *node = &client->transport.nodes[i];

		if (node->connection && !node->connection->toward)
			connected |= UINT64_C(1) << node->id % 64;
		if (__builtin_popcountll(connected) == nodes)
			return true;
	}
	return false;
}

struct driver_lease driver_get_lease(const struct lockd_session *session) {
	return (struct driver_lease){.sent_us = session->good_us, .end_us = session->lease_us};
}

void driver_discard(struct lockd_session *session) {
	lockd__session_discard(session);
}

int64_t driver_now_us(void) {
	return lockd__clock_us();
}
