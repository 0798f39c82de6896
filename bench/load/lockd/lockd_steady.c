/* SPDX-License-Identifier: Apache-2.0 */
/* steady: acquires a new lock every 10 ms without waiting for earlier answers, so that a stall counts for every acquire
 * that it delays. etcd_mistakes.go and mistakes_clients.py must behave in the same way. */
#include "bench/load/lockd/lockd_fleet.h"
#include "bench/load/lockd/lockd_workloads.h"

#include <unistd.h>

enum { RATE_PER_S = 100, TIMEOUT_S = 2 };

struct attempt {
	struct fleet *fleet;
	int64_t began_ns;
	atomic_int latency_us;
};

static void on_acquired(void *user, enum lockd_status status, struct lockd_hold *hold) {
	struct attempt *attempt = user;

	if (status == LOCKD_OK) {
		attempt->latency_us = (int)((latency_now_ns() - attempt->began_ns) / 1000);
		(void)lockd_hold_release_async(hold, 0); /* A lock that stays held affects no later attempt. */
	}
	(void)sem_post(&attempt->fleet->ended);
}

static void begin(struct attempt *attempt, struct fleet *fleet, int number) {
	char name[FLEET_NAME_BYTES];
	const char *names[] = {name};
	const struct lockd_with with = {.size = sizeof with, .names = names, .n_names = 1, .wait_ms = LOCKD_FOREVER};
	enum lockd_status status;

	*attempt = (struct attempt){.fleet = fleet, .began_ns = latency_now_ns(), .latency_us = TIMEOUT_S * 1000000};
	(void)snprintf(name, sizeof name, "%s/%d", fleet->options->prefix, number);
	status = lockd_acquire_with_async(fleet->sessions[0], &with, on_acquired, attempt, NULL);
	if (status != LOCKD_OK)
		on_acquired(attempt, status, NULL);
}

static double seconds_since(int64_t ns) {
	return (double)(latency_now_ns() - ns) / 1e9;
}

void lockd_steady(const struct options *options) {
	const int n = (int)(options->seconds * RATE_PER_S);
	struct attempt *attempts = fleet_alloc((size_t)n, sizeof *attempts);
	struct fleet fleet;
	int64_t began_ns;

	fleet_open(&fleet, options, 1);
	puts("{\"ready\": true}");
	(void)fflush(stdout);
	(void)getchar();
	began_ns = latency_now_ns();
	for (int i = 0; i < n; i++) {
		fleet_sleep((double)i / RATE_PER_S - seconds_since(began_ns));
		begin(&attempts[i], &fleet, i);
	}
	for (int i = 0; i < n; i++)
		(void)fleet_await(&fleet, TIMEOUT_S - seconds_since(attempts[n - 1].began_ns));
	printf("{\"acquires_ms\": [");
	for (int i = 0; i < n; i++)
		printf("%s%.3f", i > 0 ? ", " : "", attempts[i].latency_us / 1e3);
	puts("]}");
	(void)fflush(stdout);
	_exit(0);
}
