/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/load/common/blocking_client.h"

#include "bench/load/common/report.h"

#include <errno.h>
#include <stdlib.h>
#include <time.h>

/* Includes the threads of the client library. */
static double process_cpu_us(void) {
	struct timespec used;

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	return (double)used.tv_sec * 1e6 + (double)used.tv_nsec / 1e3;
}

static int64_t wait_for_start(void) {
	char line[32], *end = line;
	struct timespec start;
	int64_t start_ns = 0;

	puts("{\"ready\": true}");
	(void)fflush(stdout);
	if (fgets(line, sizeof line, stdin))
		start_ns = strtoll(line, &end, 10);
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

void blocking_client_run(const struct blocking_client *client, const struct options *options) {
	static struct latency acquire;
	int64_t begin_ns = wait_for_start() + (int64_t)(options->warmup * 1e9);
	int64_t end_ns = begin_ns + (int64_t)(options->seconds * 1e9), now_ns;
	struct report report;
	double cpu_us;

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
	while (getchar() != EOF)
		;
}
