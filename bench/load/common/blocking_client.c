/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/load/common/blocking_client.h"

#include "bench/load/common/report.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* Includes the threads of the client library. */
static double process_cpu_us(void) {
	struct timespec used;

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	return (double)used.tv_sec * 1e6 + (double)used.tv_nsec / 1e3;
}

static int64_t wait_for_start(const char *line) {
	struct timespec start;
	char *end;
	int64_t start_ns = strtoll(line, &end, 10);

	if (start_ns <= 0 || start_ns > INT64_MAX / 2 || *end != '\n') {
		fputs("cannot start the client: write the start time to stdin, in nanoseconds of CLOCK_MONOTONIC\n",
		      stderr);
		exit(OPTIONS_EXIT_USAGE);
	}
	start = (struct timespec){.tv_sec = start_ns / 1000000000, .tv_nsec = start_ns % 1000000000};
	while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &start, NULL) == EINTR)
		;
	return start_ns;
}

static void measure(const struct blocking_client *client, const struct options *options, int64_t start_ns) {
	static struct latency acquire;
	int64_t begin_ns = start_ns + (int64_t)(options->warmup * 1e9);
	int64_t end_ns = begin_ns + (int64_t)(options->seconds * 1e9), now_ns;
	struct report report;
	double cpu_us;

	memset(&acquire, 0, sizeof acquire);
	while (latency_now_ns() < begin_ns) {
		client->acquire(client->user);
		client->release(client->user);
	}

	/* A pair counts if it starts within the interval. */
	cpu_us = process_cpu_us();
	while ((now_ns = latency_now_ns()) < end_ns) {
		client->acquire(client->user);
		latency_add(&acquire, latency_now_ns() - now_ns);
		client->release(client->user);
	}
	cpu_us = process_cpu_us() - cpu_us;

	report = report_begin(stdout, options, options->seconds);
	report_rate(&report, acquire.count, options->seconds);
	report_latency(&report, "acquire_us", &acquire);
	report_number(&report, "cpu_ms", cpu_us / 1e3);
	report_end(&report);
}

void blocking_client_run(const struct blocking_client *client, const struct options *options) {
	char line[32];

	puts("{\"ready\": true}");
	(void)fflush(stdout);
	/* An empty stdin is a usage error, like a line that holds no time. */
	measure(client, options, wait_for_start(fgets(line, sizeof line, stdin) ? line : ""));
	while (fgets(line, sizeof line, stdin))
		measure(client, options, wait_for_start(line));
}
