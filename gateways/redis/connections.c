/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/redis/connections.h"
#include "common/system/clock.h"
#include "gateways/base/ip_address.h"
#include "gateways/base/program.h"
#include "gateways/base/users.h"
#include "gateways/redis/commands/multi.h"
#include "gateways/redis/event_loop.h"
#include "gateways/redis/pipeline.h"
#include "gateways/redis/protocol/usage.h"

#include <bsd/sys/queue.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	READ_BYTES = 4 << 10,
	/* A connection with pipelined requests lets the others run after this time. */
	TURN_MS = 2,
	HANDSHAKE_MS = 10 * 1000,
	/* A closing connection gets this long to read its last reply. Closing at once could discard that reply. */
	LINGER_MS = 2000,
	DOWN_EVENT_INTERVAL_MS = 2000,
	KEEPALIVE_IDLE_S = 60,
	KEEPALIVE_INTERVAL_S = 10,
};

struct connection {
	struct origin origin; /* must be first */
	struct pipeline pipeline;
	TAILQ_ENTRY(connection) in_all, in_ready;
	struct watcher watcher;
	char host[INET6_ADDRSTRLEN];
	struct buffer input, output;
	struct limit_buffer buffered;
	size_t consumed;     /* of `input` */
	int64_t deadline_ms; /* of the handshake or of closing; 0: none */
	bool ready;
	bool input_ended, output_ended;
	bool reset;  /* replies are discarded; as in Redis, the requests that have arrived still run */
	bool broken; /* it is freed when no call of the library refers to it */
};

TAILQ_HEAD(connection_list, connection);

static struct {
	struct gateway *gateway;
	int epoll_fd;
	uint64_t last_id;
	struct connection_list all;   /* oldest first */
	struct connection_list ready; /* have work that needs no event, or can be freed */
	int64_t down_event_ms;        /* the earliest time for the next one */
} connections;

static void make_ready(struct connection *connection) {
	if (!connection->ready)
		TAILQ_INSERT_TAIL(&connections.ready, connection, in_ready);
	connection->ready = true;
}

static void set_user(struct connection *connection, struct user *user) {
	limit_assign(&gateway_limits[USAGE_CONNECTIONS], &connection->origin.client.user, user);
}

static void fail(struct connection *connection) {
	(void)watcher_set(connections.epoll_fd, connection->origin.stream.fd, &connection->watcher, 0);
	connection->broken = true;
	make_ready(connection);
}

static void connection_free(struct connection *connection) {
	TAILQ_REMOVE(&connections.all, connection, in_all);
	gateway_limits[USAGE_CONNECTIONS].used--;
	(void)limit_buffer(&gateway_limits[USAGE_BUFFERS], &connection->buffered, NULL, 0);
	set_user(connection, NULL);
	pipeline_deinit(&connection->pipeline);
	prediction_deinit(&connection->origin.prediction);
	multi_deinit(&connection->origin.client.multi);
	stream_deinit(&connection->origin.stream);
	buffer_deinit(&connection->input);
	buffer_deinit(&connection->output);
	free(connection->origin.client.token);
	free(connection->origin.client.name);
	free(connection);
}

/* ---- Input and output ------------------------------------------------------------------------------------------- */

static void close_with_error(struct connection *connection, const char *error) {
	struct reply reply = {.buffer = connection->output};

	reply_error(&reply, "ERR Protocol error: %s", error);
	connection->output = reply.buffer;
	connection->origin.client.closing = true;
}

static bool wants_input(const struct connection *connection) {
	return !connection->input_ended && connection->input.n - connection->consumed < REDIS_REQUEST_BYTES_MAX;
}

static void receive(struct connection *connection) {
	struct buffer *input = &connection->input;
	ssize_t n = STREAM_FAILED;

	buffer_consume(input, connection->consumed, REDIS_BYTES_KEPT);
	connection->consumed = 0;
	if (buffer_reserve(input, READ_BYTES))
		n = stream_read(&connection->origin.stream, input->bytes + input->n, input->max - input->n);
	connection->origin.client.tls = connection->origin.stream.tls;
	if (n > 0 && !connection->output_ended)
		input->n += (size_t)n;
	else if (n == 0)
		connection->input_ended = true;
	else if (n == STREAM_NOT_TLS)
		close_with_error(connection, "this port requires TLS; use a rediss:// address");
	else if (n == STREAM_FAILED)
		connection->reset = connection->input_ended = true;
	if (connection->origin.stream.state == STREAM_READY && !connection->origin.client.closing)
		connection->deadline_ms = 0;
}

static void transmit(struct connection *connection) {
	struct buffer *output = &connection->output;
	ssize_t n = connection->reset ? STREAM_FAILED : 1;

	if (output->failed) {
		fail(connection);
		return;
	}
	while (n > 0 && output->n > 0) {
		n = stream_write(&connection->origin.stream, output->bytes, output->n);
		if (n > 0)
			buffer_consume(output, (size_t)n, REDIS_BYTES_KEPT);
	}
	if (n == STREAM_FAILED) {
		connection->reset = true;
		buffer_clear(output, REDIS_BYTES_KEPT);
	}
}

/* ---- Requests --------------------------------------------------------------------------------------------------- */

/* Returns false if the connection must wait for input or for its earlier requests. */
static bool start_request(struct connection *connection) {
	struct pipeline *pipeline = &connection->pipeline;
	struct slice input = buffer_slice(&connection->input);
	struct request request;
	enum request_result result;

	input = (struct slice){input.bytes + connection->consumed, input.n - connection->consumed};
	result = request_parse(input, &request);
	if (!limit_buffer(&gateway_limits[USAGE_BUFFERS], &connection->buffered, connection->origin.client.user,
			  result == REQUEST_COMPLETE ? 0 : input.n)) {
		request.error = "too many large requests are unfinished; retry later";
		result = REQUEST_INVALID;
	}
	if (result == REQUEST_INVALID && pipeline->n == 0)
		close_with_error(connection, request.error);
	if (result == REQUEST_INCOMPLETE && pipeline->n == 0 && connection->input_ended)
		connection->origin.client.closing = true;
	if (result != REQUEST_COMPLETE ||
	    (request.n > 0 && !pipeline_accepts(pipeline, &connection->origin.client, &request)))
		return false;
	if (request.n > 0 && !pipeline_add(pipeline, &connection->origin, &request, input.bytes))
		fail(connection);
	connection->consumed += request.bytes;
	return true;
}

static bool has_room_for_output(const struct connection *connection) {
	return connection->output.n < REDIS_OUTPUT_BYTES_HIGH;
}

/* Returns whether it has stopped for lack of time or of room for output. */
static bool run_requests(struct connection *connection) {
	const int64_t end_ms = clock_ms() + TURN_MS;
	bool progress = true;

	while (progress && !connection->broken) {
		if (clock_ms() > end_ms || pipeline_run(&connection->pipeline, end_ms))
			return true;
		progress = false;
		while (has_room_for_output(connection) &&
		       pipeline_take_reply(&connection->pipeline, &connection->output))
			progress = true;
		if (!has_room_for_output(connection))
			return true;
		if (!connection->origin.client.closing && start_request(connection))
			progress = true;
	}
	return false;
}

static void continue_closing(struct connection *connection) {
	if (!connection->deadline_ms)
		connection->deadline_ms = clock_ms() + LINGER_MS;
	if (connection->output.n > 0)
		return;
	if (!connection->output_ended)
		stream_shut_down(&connection->origin.stream);
	connection->origin.client.tls = NULL;
	connection->output_ended = true;
	connection->consumed = connection->input.n;
	if (connection->input_ended)
		fail(connection);
}

static void advance(struct connection *connection) {
	const bool more = run_requests(connection);
	uint32_t events;

	if (!connection->broken)
		transmit(connection);
	if (!connection->broken && connection->origin.client.closing && connection->pipeline.n == 0)
		continue_closing(connection);
	events = connection->reset ? 0 : EPOLLHUP;
	if (wants_input(connection))
		events |= EPOLLIN;
	if (!connection->reset && (connection->output.n > 0 || stream_awaits_output(&connection->origin.stream)))
		events |= EPOLLOUT;
	if (connection->broken ||
	    !watcher_set(connections.epoll_fd, connection->origin.stream.fd, &connection->watcher, events))
		fail(connection);
	else if ((more && has_room_for_output(connection)) ||
		 (wants_input(connection) && stream_has_input(&connection->origin.stream)))
		make_ready(connection);
}

static void on_event(void *arg, uint32_t events) {
	struct connection *connection = arg;

	if (connection->broken)
		return;
	if (wants_input(connection) && (events != EPOLLOUT || stream_awaits_output(&connection->origin.stream)))
		receive(connection);
	else if (events & (EPOLLERR | EPOLLHUP))
		connection->reset = true;
	advance(connection);
}

/* Waiting for the end of the batch of events lets the replies to several requests share a write. */
static void resume(struct origin *origin) {
	make_ready((struct connection *)origin);
}

bool connections_run_ready(void) {
	struct connection_list batch = TAILQ_HEAD_INITIALIZER(batch);
	struct connection *connection;

	TAILQ_CONCAT(&batch, &connections.ready, in_ready);
	while ((connection = TAILQ_FIRST(&batch))) {
		TAILQ_REMOVE(&batch, connection, in_ready);
		connection->ready = false;
		if (!connection->broken)
			on_event(connection, stream_has_input(&connection->origin.stream) ? EPOLLIN : EPOLLOUT);
		else if (!pipeline_is_waiting(&connection->pipeline))
			connection_free(connection);
	}
	return !TAILQ_EMPTY(&connections.ready);
}

/* ---- Opening and closing ---------------------------------------------------------------------------------------- */

void connections_init(struct gateway *gateway, int epoll_fd) {
	connections = (typeof(connections)){.gateway = gateway, .epoll_fd = epoll_fd};
	program_limit_connections(&gateway_limits[USAGE_CONNECTIONS], REDIS_CONNECTIONS_MAX);
	TAILQ_INIT(&connections.all);
	TAILQ_INIT(&connections.ready);
}

/* Counts the connection for its present user, without a check of the limit. Returns false if it has none. */
static bool identify(struct connection *connection) {
	struct user *user = origin_find_user(&connection->origin);

	set_user(connection, user ? user : &limit_no_user);
	if (user)
		user_unref(user);
	return user != NULL;
}

/* Clients without credentials must not be able to lock out the users. The reserve gives a client time to log in. */
static bool make_room(void) {
	struct limit *limit = &gateway_limits[USAGE_CONNECTIONS];
	struct connection *connection;

	if (limit->used < limit->max ||
	    (connections.gateway->options->common.user_file && limit_admits(limit, &limit_no_user, limit->used, 1)))
		return true;
	limit_note_reached(limit, &limit_no_user, NULL);
	if (limit_used_by(limit, &limit_no_user) == 0)
		return false;
	TAILQ_FOREACH (connection, &connections.all, in_all) {
		if (connection->origin.client.user == &limit_no_user && !connection->broken) {
			fail(connection);
			return true;
		}
	}
	return false;
}

static void refuse(int fd, bool has_tls) {
	static const char error[] = "-" CLIENT_LIMIT_ERROR "\r\n";
	char request[READ_BYTES];

	if (!has_tls) {
		(void)recv(fd, request, sizeof request, 0); /* unread input would reset the connection */
		(void)send(fd, error, sizeof error - 1, MSG_NOSIGNAL);
	}
	(void)close(fd);
}

static void set_up_socket(struct connection *connection, int fd, const struct sockaddr *address) {
	struct client *client = &connection->origin.client;
	struct sockaddr_in6 local = {0}; /* has room for IPv4, whose port is at the same offset */
	socklen_t n = sizeof local;

	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
	(void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){KEEPALIVE_IDLE_S}, sizeof(int));
	(void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &(int){KEEPALIVE_INTERVAL_S}, sizeof(int));
	(void)getsockname(fd, (struct sockaddr *)&local, &n);
	client->address = ip_address_of(address);
	client->local_address = ip_address_of((const struct sockaddr *)&local);
	client->local_port = ntohs(local.sin6_port);
	connection->origin.host = ip_address_holder_host(fd, &client->address, connection->host);
}

void connections_add(int fd, const struct sockaddr *address, struct credentials *credentials) {
	struct connection *connection = make_room() ? calloc(1, sizeof *connection) : NULL;

	if (!connection) {
		refuse(fd, credentials != NULL);
		return;
	}
	connection->origin = (struct origin){.gateway = connections.gateway, .resume = resume};
	pipeline_init(&connection->pipeline);
	connection->watcher = (struct watcher){.on_event = on_event, .arg = connection};
	connection->origin.client.id = ++connections.last_id;
	connection->deadline_ms = credentials ? clock_ms() + HANDSHAKE_MS : 0;
	TAILQ_INSERT_TAIL(&connections.all, connection, in_all);
	gateway_limits[USAGE_CONNECTIONS].used++;
	set_up_socket(connection, fd, address);
	set_user(connection, &limit_no_user);
	if (gateway_limits[USAGE_CONNECTIONS].used <= gateway_limits[USAGE_CONNECTIONS].max)
		(void)identify(connection);
	if (!stream_init(&connection->origin.stream, fd, credentials))
		fail(connection);
	advance(connection);
}

void connections_expire(void) {
	const int64_t now_ms = clock_ms();
	struct connection *connection;

	TAILQ_FOREACH (connection, &connections.all, in_all) {
		const struct client *client = &connection->origin.client;
		/* Only a new connection can present a renewed certificate. */
		const bool is_due = client->user != &limit_no_user && client->user->name && client->sign_in.until &&
				    client->sign_in.until <= time(NULL);

		if ((client->user->removed || is_due) && !identify(connection)) {
			connection->origin.client.closing = true;
			connection->deadline_ms = now_ms + LINGER_MS;
			make_ready(connection);
		}
		if (connection->deadline_ms && connection->deadline_ms <= now_ms)
			fail(connection);
	}
}

void connections_report_cut_off(void) {
	struct connection *connection;

	if (!connections.gateway->cut_off || clock_ms() < connections.down_event_ms)
		return;
	connections.down_event_ms = clock_ms() + DOWN_EVENT_INTERVAL_MS;
	TAILQ_FOREACH (connection, &connections.all, in_all) {
		struct client *client = &connection->origin.client;
		struct reply reply = {.buffer = connection->output, .resp3 = client->resp3};

		if (!client->wants_down_events || client->closing || connection->pipeline.n > 0 || reply.buffer.n > 0)
			continue;
		sentinel_write_down_event(
			&(struct call){.gateway = connections.gateway, .client = client, .reply = &reply});
		connection->output = reply.buffer;
		make_ready(connection);
	}
}

void connections_stop(void) {
	struct connection *connection;

	TAILQ_FOREACH (connection, &connections.all, in_all) {
		connection->origin.client.closing = connection->input_ended = true;
		make_ready(connection);
	}
}
