/* SPDX-License-Identifier: Apache-2.0 */
/* holders: each client holds one lock with lockd_run(). bench/http-fleet describes the input and output. */
#include "bench/load/lockd/lockd_fleet.h"
#include "bench/load/lockd/lockd_workloads.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

struct holder {
	const struct options *options;
	char name[FLEET_NAME_BYTES];
	struct lockd_hold *_Atomic hold; /* NULL until the lock is granted */
};

static sem_t may_start;

[[noreturn]] static int work_forever(void *user, struct lockd_hold *hold) {
	struct holder *holder = user;

	holder->hold = hold;
	(void)sem_post(&may_start);
	for (;;)
		(void)pause();
}

static void *run_holder(void *user) {
	struct holder *holder = user;
	const struct lockd_run_options run = {.size = sizeof run, .ttl_ms = holder->options->ttl_ms};
	struct lockd_client *client = NULL;
	enum lockd_status status;

	(void)sem_wait(&may_start);
	status = lockd_open(&(struct lockd_options){.endpoints = holder->options->endpoints}, &client);
	if (status == LOCKD_OK)
		status = (enum lockd_status)lockd_run(client, holder->name, LOCKD_FOREVER, &run, work_forever, holder);
	fleet_fail(client, holder->name, status);
}

static void report(struct holder *holders, int n) {
	int pending = 0, lost = 0;

	for (int i = 0; i < n; i++) {
		if (!holders[i].hold)
			pending++;
		else if (lockd_hold_signal(holders[i].hold) != LOCKD_SIGNAL_NONE)
			lost++;
	}
	printf("{\"pending\": %d, \"lost\": %d, \"intact\": %d}\n", pending, lost, n - lost);
	(void)fflush(stdout);
}

void lockd_holders(const struct options *options) {
	struct holder *holders = fleet_alloc((size_t)options->sessions, sizeof *holders);
	pthread_t thread;
	char line[32];

	printf("{\"ready\": true}\n");
	(void)fflush(stdout);
	if (!fgets(line, sizeof line, stdin) || sem_init(&may_start, 0, (unsigned)strtoul(line, NULL, 10)) < 0)
		fleet_fail_because("stdin", "expected the number of clients that may start at a time");
	for (int i = 0; i < options->sessions; i++) {
		holders[i].options = options;
		(void)snprintf(holders[i].name, sizeof holders[i].name, "%s/%d", options->prefix, i);
		if (pthread_create(&thread, NULL, run_holder, &holders[i]) != 0)
			fleet_fail_because("threads", "cannot be started");
	}
	while (fgets(line, sizeof line, stdin))
		report(holders, options->sessions);
	_exit(0);
}
