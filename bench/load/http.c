/* SPDX-License-Identifier: Apache-2.0 */
/* load-http: locks and unlocks through lockd-web or etcd's JSON gateway. One thread drives all connections with the
 * same code for both services. Each connection is persistent, has its own lock and has one request outstanding. */
#include "bench/load/common/report.h"

#include <arpa/inet.h>
#include <err.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <resolv.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { TEXT_BYTES = 256, MESSAGE_BYTES = 4096, EVENTS_MAX = 256, RESPONSE_MS_MAX = 30000 };

enum step { STEP_GRANT_LEASE, STEP_ACQUIRE, STEP_RELEASE };

struct connection {
	int fd;
	enum step step; /* of the outstanding request */
	int64_t sent_ns;
	char name[TEXT_BYTES];  /* in base64 for etcd */
	char lease[TEXT_BYTES]; /* the ID of the etcd lease */
	char response[MESSAGE_BYTES];
	size_t n_received;
};

struct protocol {
	const char *workload;
	bool is_etcd;
	void (*acquire)(struct connection *connection);
	/* `granted` is the body of the response to the acquire. */
	void (*release)(struct connection *connection, const char *granted);
};

__attribute__((format(printf, 3, 4))) static void post(struct connection *connection, const char *path,
						       const char *format, ...) {
	char body[MESSAGE_BYTES / 2], request[MESSAGE_BYTES];
	va_list arguments;
	int n;

	va_start(arguments, format);
	n = vsnprintf(body, sizeof body, format, arguments);
	va_end(arguments);
	n = snprintf(
		request, sizeof request,
		"POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		path, n, body);
	connection->sent_ns = latency_now_ns();
	if (send(connection->fd, request, (size_t)n, MSG_NOSIGNAL) != n)
		err(OPTIONS_EXIT_FAILED, "cannot send a request");
}

/* Copies the string that follows `key`, such as "\"token\":\"". */
static void read_field(const char *body, const char *key, char ret[TEXT_BYTES]) {
	const char *at = strstr(body, key);

	if (!at)
		errx(OPTIONS_EXIT_FAILED, "the response does not contain %s: %s", key, body);
	at += strlen(key);
	(void)snprintf(ret, TEXT_BYTES, "%.*s", (int)strcspn(at, "\""), at);
}

/* ---- Protocols --------------------------------------------------------------------------------------------------- */

static void lockd_acquire(struct connection *connection) {
	post(connection, "/v1/lease/acquire", "{\"name\":\"%s\",\"request_id\":\"%" PRId64 "\"}", connection->name,
	     latency_now_ns());
}

static void lockd_release(struct connection *connection, const char *granted) {
	char token[TEXT_BYTES];

	read_field(granted, "\"token\":\"", token);
	post(connection, "/v1/lease/release", "{\"name\":\"%s\",\"token\":\"%s\"}", connection->name, token);
}

static void etcd_lock(struct connection *connection) {
	post(connection, "/v3/lock/lock", "{\"name\":\"%s\",\"lease\":\"%s\"}", connection->name, connection->lease);
}

static void etcd_unlock(struct connection *connection, const char *granted) {
	char key[TEXT_BYTES];

	read_field(granted, "\"key\":\"", key);
	post(connection, "/v3/lock/unlock", "{\"key\":\"%s\"}", key);
}

/* The cheapest lock that etcd offers: it has no queue, and its release does not check the holder. */
static void etcd_create(struct connection *connection) {
	post(connection, "/v3/kv/txn",
	     "{\"compare\":[{\"key\":\"%s\",\"target\":\"CREATE\",\"create_revision\":\"0\"}],"
	     "\"success\":[{\"request_put\":{\"key\":\"%s\",\"lease\":\"%s\"}}]}",
	     connection->name, connection->name, connection->lease);
}

static void etcd_delete(struct connection *connection, const char *granted) {
	if (!strstr(granted, "\"succeeded\":true"))
		errx(OPTIONS_EXIT_FAILED, "the transaction did not create the key: %s", granted);
	post(connection, "/v3/kv/deleterange", "{\"key\":\"%s\"}", connection->name);
}

static const struct protocol protocols[] = {
	{"lockd", false, lockd_acquire, lockd_release},
	{"etcd-lock", true, etcd_lock, etcd_unlock},
	{"etcd-txn", true, etcd_create, etcd_delete},
};

/* ---- Connections ------------------------------------------------------------------------------------------------- */

static int connect_to(const char *endpoint) {
	struct sockaddr_in address = {.sin_family = AF_INET};
	const char *colon = strchr(endpoint, ':');
	char host[INET_ADDRSTRLEN] = "", *end = NULL;
	unsigned long port = colon ? strtoul(colon + 1, &end, 10) : 0;
	int fd, on = 1;

	if (colon)
		(void)snprintf(host, sizeof host, "%.*s", (int)(colon - endpoint), endpoint);
	if (port == 0 || port > UINT16_MAX || *end || inet_pton(AF_INET, host, &address.sin_addr) != 1)
		errx(OPTIONS_EXIT_USAGE, "--endpoints: expected one IPv4 address and port, not '%s'", endpoint);
	address.sin_port = htons((uint16_t)port);
	fd = socket(AF_INET, SOCK_STREAM, 0);
	if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) < 0 ||
	    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) < 0)
		err(OPTIONS_EXIT_FAILED, "cannot connect to %s", endpoint);
	return fd;
}

/* An etcd connection uses one lease for all its locks, and the lease outlasts the run without a renewal. */
static void start(struct connection *connection, const struct protocol *protocol, const struct options *options,
		  int number) {
	int n = snprintf(connection->name, sizeof connection->name, "%s/%d/%d", options->prefix, getpid(), number);
	char plain[TEXT_BYTES];

	connection->fd = connect_to(options->endpoints);
	connection->step = protocol->is_etcd ? STEP_GRANT_LEASE : STEP_ACQUIRE;
	if (!protocol->is_etcd) {
		protocol->acquire(connection);
		return;
	}
	memcpy(plain, connection->name, sizeof plain);
	(void)b64_ntop((const unsigned char *)plain, (size_t)n, connection->name, sizeof connection->name);
	post(connection, "/v3/lease/grant", "{\"TTL\":%d}", (int)(options->warmup + options->seconds) + 60);
}

/* Returns the body of the response, or NULL if it is incomplete. The body is valid until the next call. */
static const char *receive(struct connection *connection) {
	static const char header[] = "\r\nContent-Length:";
	char *text = connection->response;
	ssize_t n = recv(connection->fd, text + connection->n_received, MESSAGE_BYTES - 1 - connection->n_received, 0);
	const char *body, *length;

	if (n <= 0)
		errx(OPTIONS_EXIT_FAILED, "the connection has ended, or the response is too long");
	connection->n_received += (size_t)n;
	text[connection->n_received] = '\0';
	body = strstr(text, "\r\n\r\n");
	if (!body)
		return NULL;
	body += 4;
	length = strcasestr(text, header);
	if (!length || strncmp(text, "HTTP/1.1 200 ", 13) != 0)
		errx(OPTIONS_EXIT_FAILED, "unexpected response: %s", text);
	if (strlen(body) < strtoul(length + sizeof header - 1, NULL, 10))
		return NULL;
	connection->n_received = 0;
	return body;
}

/* ---- Measurement ------------------------------------------------------------------------------------------------- */

struct run {
	const struct protocol *protocol;
	int64_t begin_ns, end_ns; /* requests that complete in this interval are counted */
	struct latency acquire, release;
	int n_active;
};

static void advance(struct run *run, struct connection *connection, const char *body) {
	const int64_t now_ns = latency_now_ns();

	if (connection->step == STEP_GRANT_LEASE)
		read_field(body, "\"ID\":\"", connection->lease);
	else if (now_ns >= run->begin_ns && now_ns < run->end_ns)
		latency_add(connection->step == STEP_ACQUIRE ? &run->acquire : &run->release,
			    now_ns - connection->sent_ns);

	if (connection->step == STEP_ACQUIRE) {
		connection->step = STEP_RELEASE;
		run->protocol->release(connection, body);
	} else if (now_ns < run->end_ns) {
		connection->step = STEP_ACQUIRE;
		run->protocol->acquire(connection);
	} else {
		(void)close(connection->fd);
		run->n_active--;
	}
}

static void measure(struct run *run, const struct options *options) {
	struct connection *connections = calloc((size_t)options->sessions, sizeof *connections);
	struct epoll_event events[EVENTS_MAX];
	int poller = epoll_create1(0);

	if (!connections || poller < 0)
		err(OPTIONS_EXIT_FAILED, "cannot allocate the connections");
	for (; run->n_active < options->sessions; run->n_active++) {
		struct connection *connection = &connections[run->n_active];
		struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};

		start(connection, run->protocol, options, run->n_active);
		if (epoll_ctl(poller, EPOLL_CTL_ADD, connection->fd, &event) < 0)
			err(OPTIONS_EXIT_FAILED, "cannot watch a connection");
	}
	run->begin_ns = latency_now_ns() + (int64_t)(options->warmup * 1e9);
	run->end_ns = run->begin_ns + (int64_t)(options->seconds * 1e9);
	while (run->n_active > 0) {
		int n = epoll_wait(poller, events, EVENTS_MAX, RESPONSE_MS_MAX);

		if (n == 0)
			errx(OPTIONS_EXIT_FAILED, "no response within %d ms", RESPONSE_MS_MAX);
		for (int i = 0; i < n; i++) {
			const char *body = receive(events[i].data.ptr);

			if (body)
				advance(run, events[i].data.ptr, body);
		}
	}
	(void)close(poller);
	free(connections);
}

int main(int argc, char **argv) {
	static const char *const workloads[] = {"lockd", "etcd-lock", "etcd-txn", NULL};
	static const struct options_program program = {"load-http", workloads,
						       OPTIONS_ENDPOINTS | OPTIONS_SESSIONS | OPTIONS_SECONDS |
							       OPTIONS_WARMUP | OPTIONS_PREFIX};
	static struct run run = {.protocol = protocols};
	struct options options;
	struct report report;

	options_take(&program, argc, argv, &options);
	options.handles = options.sessions;
	while (strcmp(run.protocol->workload, options.workload) != 0)
		run.protocol++;
	measure(&run, &options);

	report = report_begin(stdout, &options, options.seconds);
	report_rate(&report, run.release.count, options.seconds);
	report_latency(&report, "acquire_us", &run.acquire);
	report_latency(&report, "release_us", &run.release);
	report_end(&report);
	return 0;
}
