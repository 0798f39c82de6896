/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/base/request_metrics.h"
#include "common/system/latency.h"
#include "gateways/base/prometheus.h"

#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

/* Both exceed the numbers that either gateway has. */
enum { KINDS_MAX = 64, CODES_MAX = 20 };

struct kind {
	const char *request;
	struct latency latency;
	struct {
		char text[16];
		uint64_t count;
	} codes[CODES_MAX];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* protects the table */
static struct kind kinds[KINDS_MAX];
static size_t n_kinds;

int64_t request_metrics_now_us(void) {
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void count_code(struct kind *kind, const char *code) {
	for (size_t i = 0; i < CODES_MAX; i++) {
		if (kind->codes[i].count == 0)
			(void)snprintf(kind->codes[i].text, sizeof kind->codes[i].text, "%s", code);
		else if (strcmp(kind->codes[i].text, code) != 0)
			continue;
		kind->codes[i].count++;
		return;
	}
}

void request_metrics_add(const char *request, const char *code, int64_t began_us) {
	const int64_t took_us = request_metrics_now_us() - began_us;
	size_t i = 0;

	(void)pthread_mutex_lock(&mutex);
	while (i < n_kinds && strcmp(kinds[i].request, request) != 0)
		i++;
	if (i == n_kinds && i < KINDS_MAX)
		kinds[n_kinds++].request = request;
	if (i < n_kinds) {
		latency_add(&kinds[i].latency, latency_bounds_short, (raft_usec)took_us);
		count_code(&kinds[i], code);
	}
	(void)pthread_mutex_unlock(&mutex);
}

static void write_histogram(FILE *out, const char *name, const struct kind *kind) {
	uint64_t count = 0;

	for (int i = 0; i < LATENCY_BOUNDS; i++) {
		count += kind->latency.buckets[i];
		(void)fprintf(out, "%s_bucket{request=\"%s\",le=\"%g\"} %" PRIu64 "\n", name, kind->request,
			      (double)latency_bounds_short[i] / 1e6, count);
	}
	count += kind->latency.buckets[LATENCY_BOUNDS];
	(void)fprintf(out, "%s_bucket{request=\"%s\",le=\"+Inf\"} %" PRIu64 "\n", name, kind->request, count);
	(void)fprintf(out, "%s_sum{request=\"%s\"} %.6f\n", name, kind->request, (double)kind->latency.sum / 1e6);
	(void)fprintf(out, "%s_count{request=\"%s\"} %" PRIu64 "\n", name, kind->request, count);
}

void request_metrics_write(FILE *out) {
	static const char total[] = "lockd_gateway_requests_total", seconds[] = "lockd_gateway_request_seconds";

	(void)pthread_mutex_lock(&mutex);
	prometheus_begin(out, total, "counter", "Answered requests, by route or command and by result.");
	for (const struct kind *kind = kinds; kind < kinds + n_kinds; kind++)
		for (size_t i = 0; i < CODES_MAX && kind->codes[i].count > 0; i++)
			(void)fprintf(out, "%s{request=\"%s\",code=\"%s\"} %" PRIu64 "\n", total, kind->request,
				      kind->codes[i].text, kind->codes[i].count);
	prometheus_begin(out, seconds, "histogram", "Time until a request is answered, including any wait for a lock.");
	for (const struct kind *kind = kinds; kind < kinds + n_kinds; kind++)
		write_histogram(out, seconds, kind);
	(void)pthread_mutex_unlock(&mutex);
}
