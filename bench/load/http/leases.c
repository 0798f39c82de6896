/* SPDX-License-Identifier: Apache-2.0 */
/* load-leases: keeps leases alive through lockd-web, over a pool of persistent connections.
 *
 * The generator makes passes over all leases: the first acquires them, the last releases them, and the others renew
 * them. A pass takes one renewal interval, and its requests are evenly spaced. A slow gateway does not shift this
 * schedule, so a backlog makes the leases run out. */
#include "bench/load/common/report.h"
#include "bench/load/http/connection.h"

#include <err.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/queue.h>
#include <unistd.h>

struct lease {
	uint64_t token;
	int64_t deadline_ns; /* the holder would have to stop at this time */
	bool busy, lost;
};

struct connection {
	struct http_connection http;
	int64_t request; /* the outstanding one */
	STAILQ_ENTRY(connection) link;
};

struct run {
	const struct options *options;
	struct lease *leases;
	STAILQ_HEAD(, connection) idle;
	/* Request n belongs to the pass n / locks and to the lease n % locks. */
	int64_t n_requests, n_sent, n_answered;
	int64_t start_ns;
	double spacing_ns;
	uint64_t n_lost;
	struct latency renewal; /* from the scheduled time, so it includes any backlog */
};

static int64_t due_ns(const struct run *run, int64_t request) {
	return run->start_ns + (int64_t)((double)request * run->spacing_ns);
}

static struct lease *lease_of(const struct run *run, int64_t request) {
	return &run->leases[request % run->options->locks];
}

static bool is_acquire(const struct run *run, int64_t request) {
	return request < run->options->locks;
}

static bool is_release(const struct run *run, int64_t request) {
	return request >= run->n_requests - run->options->locks;
}

static void send_next(struct run *run) {
	const struct options *options = run->options;
	struct connection *connection = STAILQ_FIRST(&run->idle);
	const int64_t request = run->n_sent++;
	struct lease *lease = lease_of(run, request);
	const bool keep_alive = !is_release(run, request) && strcmp(options->workload, "keep-alive") == 0;
	char name[HTTP_TEXT_BYTES];

	STAILQ_REMOVE_HEAD(&run->idle, link);
	connection->request = request;
	lease->busy = true;
	(void)snprintf(name, sizeof name, "%s/%d/%td", options->prefix, getpid(), lease - run->leases);
	if (is_acquire(run, request))
		http_post(&connection->http, "/v1/lease/acquire",
			  "{\"name\":\"%s\",\"request_id\":\"%" PRId64 "\",\"ttl_ms\":%" PRIu32 "}", name,
			  latency_now_ns(), options->ttl_ms);
	else
		http_post(&connection->http, is_release(run, request) ? "/v1/lease/release" : "/v1/lease/renew",
			  "{\"name\":\"%s\",\"token\":\"%" PRIu64 "\"%s}", name, lease->token,
			  keep_alive ? ",\"keep_alive\":true" : "");
}

/* Returns the milliseconds to wait for responses before the next call. */
static int send_due(struct run *run) {
	while (run->n_sent < run->n_requests && !STAILQ_EMPTY(&run->idle) && !lease_of(run, run->n_sent)->busy) {
		const int64_t wait_ns = due_ns(run, run->n_sent) - latency_now_ns();

		if (wait_ns > 0)
			return wait_ns < 1000000000 ? (int)(wait_ns / 1000000) + 1 : 1000;
		send_next(run);
	}
	return HTTP_RESPONSE_MS_MAX;
}

static uint64_t read_number(const char *body, const char *key) {
	char text[HTTP_TEXT_BYTES];

	http_read_field(body, key, text);
	return strtoull(text, NULL, 10);
}

/* A lease is lost if the cluster has ended it, or if a response arrives after the previous one has run out. */
static void handle_response(struct run *run, struct connection *connection, const char *body) {
	const int64_t request = connection->request, now_ns = latency_now_ns();
	const bool held = http_has_status(&connection->http, 200);
	struct lease *lease = lease_of(run, request);

	if (is_acquire(run, request) || !strstr(body, "\"NOT_HOLDER\""))
		http_require_success(&connection->http);
	if (is_acquire(run, request)) {
		lease->token = read_number(body, "\"token\":\"");
	} else if (!lease->lost && (!held || now_ns > lease->deadline_ns)) {
		lease->lost = true;
		run->n_lost++;
	}
	if (held && !is_release(run, request))
		lease->deadline_ns = connection->http.sent_ns + (int64_t)read_number(body, "\"lease_ms\":") * 1000000;
	if (!is_acquire(run, request) && !is_release(run, request))
		latency_add(&run->renewal, now_ns - due_ns(run, request));
	lease->busy = false;
	run->n_answered++;
	STAILQ_INSERT_TAIL(&run->idle, connection, link);
}

static void measure(struct run *run) {
	const struct options *options = run->options;
	struct connection *connections = calloc((size_t)options->sessions, sizeof *connections);
	struct epoll_event events[HTTP_EVENTS_MAX];
	int poller = epoll_create1(0);

	run->leases = calloc((size_t)options->locks, sizeof *run->leases);
	if (!connections || !run->leases || poller < 0)
		err(OPTIONS_EXIT_FAILED, "cannot allocate the connections and leases");
	STAILQ_INIT(&run->idle);
	for (int i = 0; i < options->sessions; i++) {
		struct epoll_event event = {.events = EPOLLIN, .data.ptr = &connections[i]};

		http_connect(&connections[i].http, options->endpoints);
		if (epoll_ctl(poller, EPOLL_CTL_ADD, connections[i].http.fd, &event) < 0)
			err(OPTIONS_EXIT_FAILED, "cannot watch a connection");
		STAILQ_INSERT_TAIL(&run->idle, &connections[i], link);
	}

	run->start_ns = latency_now_ns();
	while (run->n_answered < run->n_requests) {
		const int wait_ms = send_due(run);
		const int n = epoll_wait(poller, events, HTTP_EVENTS_MAX, wait_ms);

		if (n == 0 && wait_ms == HTTP_RESPONSE_MS_MAX)
			errx(OPTIONS_EXIT_FAILED, "no response within %d ms", HTTP_RESPONSE_MS_MAX);
		for (int i = 0; i < n; i++) {
			struct connection *connection = events[i].data.ptr;
			const char *body = http_receive(&connection->http);

			if (body)
				handle_response(run, connection, body);
		}
	}
	(void)close(poller);
	free(run->leases);
	free(connections);
}

int main(int argc, char **argv) {
	static const char *const workloads[] = {"renew", "keep-alive", NULL};
	static const struct options_program program = {"load-leases", workloads,
						       OPTIONS_ENDPOINTS | OPTIONS_SESSIONS | OPTIONS_SECONDS |
							       OPTIONS_TTL | OPTIONS_RENEWALS | OPTIONS_PREFIX |
							       OPTIONS_LOCKS};
	static struct options options;
	static struct run run = {.options = &options};
	struct report report;
	double interval_s, passes;

	options_take(&program, argc, argv, &options);
	options.handles = options.sessions;
	interval_s = options.ttl_ms / 1e3 / options.renewals;
	passes = ceil(options.seconds / interval_s);
	run.n_requests = ((int64_t)passes + 2) * options.locks;
	run.spacing_ns = interval_s * 1e9 / options.locks;
	measure(&run);

	report = report_begin(stdout, &options, passes * interval_s);
	report_rate(&report, run.renewal.count, passes * interval_s);
	report_count(&report, "lost", run.n_lost);
	report_latency(&report, "renewal_us", &run.renewal);
	report_end(&report);
	return 0;
}
