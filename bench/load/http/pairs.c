/* SPDX-License-Identifier: Apache-2.0 */
/* load-http: locks and unlocks through lockd-web or etcd's JSON gateway. One thread drives all connections with the
 * same code for both services. Each connection is persistent, has its own lock and has one request outstanding. */
#include "bench/load/common/report.h"
#include "bench/load/http/connection.h"

#include <err.h>
#include <inttypes.h>
#include <resolv.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum step { STEP_GRANT_LEASE, STEP_ACQUIRE, STEP_RELEASE };

struct connection {
	struct http_connection http;
	enum step step;              /* of the outstanding request */
	char name[HTTP_TEXT_BYTES];  /* in base64 for etcd */
	char lease[HTTP_TEXT_BYTES]; /* the ID of the etcd lease */
};

struct protocol {
	const char *workload;
	bool is_etcd;
	void (*acquire)(struct connection *connection);
	/* `granted` is the body of the response to the acquire. */
	void (*release)(struct connection *connection, const char *granted);
};

/* ---- Protocols --------------------------------------------------------------------------------------------------- */

static void lockd_acquire(struct connection *connection) {
	http_post(&connection->http, "/v1/lease/acquire", "{\"name\":\"%s\",\"request_id\":\"%" PRId64 "\"}",
		  connection->name, latency_now_ns());
}

static void lockd_release(struct connection *connection, const char *granted) {
	char token[HTTP_TEXT_BYTES];

	http_read_field(granted, "\"token\":\"", token);
	http_post(&connection->http, "/v1/lease/release", "{\"name\":\"%s\",\"token\":\"%s\"}", connection->name,
		  token);
}

static void etcd_lock(struct connection *connection) {
	http_post(&connection->http, "/v3/lock/lock", "{\"name\":\"%s\",\"lease\":\"%s\"}", connection->name,
		  connection->lease);
}

static void etcd_unlock(struct connection *connection, const char *granted) {
	char key[HTTP_TEXT_BYTES];

	http_read_field(granted, "\"key\":\"", key);
	http_post(&connection->http, "/v3/lock/unlock", "{\"key\":\"%s\"}", key);
}

/* The cheapest lock that etcd offers: it has no queue, and its release does not check the holder. */
static void etcd_create(struct connection *connection) {
	http_post(&connection->http, "/v3/kv/txn",
		  "{\"compare\":[{\"key\":\"%s\",\"target\":\"CREATE\",\"create_revision\":\"0\"}],"
		  "\"success\":[{\"request_put\":{\"key\":\"%s\",\"lease\":\"%s\"}}]}",
		  connection->name, connection->name, connection->lease);
}

static void etcd_delete(struct connection *connection, const char *granted) {
	if (!strstr(granted, "\"succeeded\":true"))
		errx(OPTIONS_EXIT_FAILED, "the transaction did not create the key: %s", granted);
	http_post(&connection->http, "/v3/kv/deleterange", "{\"key\":\"%s\"}", connection->name);
}

static const struct protocol protocols[] = {
	{"lockd", false, lockd_acquire, lockd_release},
	{"etcd-lock", true, etcd_lock, etcd_unlock},
	{"etcd-txn", true, etcd_create, etcd_delete},
};

/* ---- Connections ------------------------------------------------------------------------------------------------- */

/* An etcd connection uses one lease for all its locks, and the lease outlasts the run without a renewal. */
static void start(struct connection *connection, const struct protocol *protocol, const struct options *options,
		  int number) {
	int n = snprintf(connection->name, sizeof connection->name, "%s/%d/%d", options->prefix, getpid(), number);
	char plain[HTTP_TEXT_BYTES];

	http_connect(&connection->http, options->endpoints);
	connection->step = protocol->is_etcd ? STEP_GRANT_LEASE : STEP_ACQUIRE;
	if (!protocol->is_etcd) {
		protocol->acquire(connection);
		return;
	}
	memcpy(plain, connection->name, sizeof plain);
	(void)b64_ntop((const unsigned char *)plain, (size_t)n, connection->name, sizeof connection->name);
	http_post(&connection->http, "/v3/lease/grant", "{\"TTL\":%d}", (int)(options->warmup + options->seconds) + 60);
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
		http_read_field(body, "\"ID\":\"", connection->lease);
	else if (now_ns >= run->begin_ns && now_ns < run->end_ns)
		latency_add(connection->step == STEP_ACQUIRE ? &run->acquire : &run->release,
			    now_ns - connection->http.sent_ns);

	if (connection->step == STEP_ACQUIRE) {
		connection->step = STEP_RELEASE;
		run->protocol->release(connection, body);
	} else if (now_ns < run->end_ns) {
		connection->step = STEP_ACQUIRE;
		run->protocol->acquire(connection);
	} else {
		(void)close(connection->http.fd);
		run->n_active--;
	}
}

static void measure(struct run *run, const struct options *options) {
	struct connection *connections = calloc((size_t)options->sessions, sizeof *connections);
	struct epoll_event events[HTTP_EVENTS_MAX];
	int poller = epoll_create1(0);

	if (!connections || poller < 0)
		err(OPTIONS_EXIT_FAILED, "cannot allocate the connections");
	for (; run->n_active < options->sessions; run->n_active++) {
		struct connection *connection = &connections[run->n_active];
		struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};

		start(connection, run->protocol, options, run->n_active);
		if (epoll_ctl(poller, EPOLL_CTL_ADD, connection->http.fd, &event) < 0)
			err(OPTIONS_EXIT_FAILED, "cannot watch a connection");
	}
	run->begin_ns = latency_now_ns() + (int64_t)(options->warmup * 1e9);
	run->end_ns = run->begin_ns + (int64_t)(options->seconds * 1e9);
	while (run->n_active > 0) {
		int n = epoll_wait(poller, events, HTTP_EVENTS_MAX, HTTP_RESPONSE_MS_MAX);

		if (n == 0)
			errx(OPTIONS_EXIT_FAILED, "no response within %d ms", HTTP_RESPONSE_MS_MAX);
		for (int i = 0; i < n; i++) {
			struct connection *connection = events[i].data.ptr;
			const char *body = http_receive(&connection->http);

			if (!body)
				continue;
			http_require_success(&connection->http);
			advance(run, connection, body);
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
