/* SPDX-License-Identifier: Apache-2.0 */
/* load-forms ENDPOINTS run|session [LOCKS]: the generator of the workloads `forms` and `held` for C (bench/README.md).
 * It uses lockd_run(), or lockd_acquire() and lockd_release() with a session for each caller. */
#include "bench/load/common/latency.h"
#include "bench/load/common/options.h"

#include <lockd/lockd.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { CALLERS_MAX = 1024 };

struct caller {
	pthread_t thread;
	char name[48];
	struct lockd_session *session; /* NULL: the caller uses lockd_run() */
	struct lockd_hold *hold;       /* only in the workload `held` */
	long done;
};

static struct lockd_client *client;
static struct caller callers[CALLERS_MAX];
static int64_t end_ns;
static long work_ms;
static sem_t granted;

static void check(int status) {
	if (status == LOCKD_OK)
		return;
	(void)fprintf(stderr, "load-forms: %s\n", lockd_status_text(status));
	_exit(OPTIONS_EXIT_FAILED);
}

static void spend_work_time(void) {
	if (work_ms > 0)
		(void)usleep((useconds_t)work_ms * 1000);
}

static int work(void *user, struct lockd_hold *hold) {
	(void)user;
	spend_work_time();
	return lockd_hold_signal(hold) ? LOCKD_CANCELLED : 0;
}

static void *call(void *arg) {
	struct caller *caller = arg;
	struct lockd_grant grant;

	for (caller->done = 0; caller->done == 0 || latency_now_ns() < end_ns; caller->done++) {
		if (caller->session) {
			check(lockd_acquire(caller->session, caller->name, NULL, LOCKD_FOREVER, LOCKD_FOREVER, &grant));
			spend_work_time();
			check(lockd_release(caller->session, caller->name, grant.token, LOCKD_FOREVER));
		} else {
			check(lockd_run(client, caller->name, LOCKD_FOREVER, NULL, work, NULL));
		}
	}
	return NULL;
}

static void measure(long n, long duration_ms) {
	int64_t begin_ns = latency_now_ns();
	clock_t cpu_begin = clock();
	long done = 0;

	end_ns = begin_ns + (int64_t)duration_ms * 1000000;
	for (long i = 0; i < n; i++)
		check(pthread_create(&callers[i].thread, NULL, call, &callers[i]) == 0 ? LOCKD_OK : LOCKD_NO_MEMORY);
	for (long i = 0; i < n; i++) {
		(void)pthread_join(callers[i].thread, NULL);
		done += callers[i].done;
	}
	printf("{\"done\": %ld, \"seconds\": %f, \"cpu_ms\": %f}\n", done, (double)(latency_now_ns() - begin_ns) / 1e9,
	       (double)(clock() - cpu_begin) * 1e3 / CLOCKS_PER_SEC);
	(void)fflush(stdout);
}

[[noreturn]] static int work_forever(void *user, struct lockd_hold *hold) {
	struct caller *caller = user;

	caller->hold = hold;
	(void)sem_post(&granted);
	for (;;)
		(void)pause();
}

static void *hold_one(void *arg) {
	struct caller *caller = arg;

	check(lockd_run(client, caller->name, LOCKD_FOREVER, NULL, work_forever, caller));
	return NULL;
}

[[noreturn]] static void hold_all(size_t n) {
	struct caller *holders = calloc(n, sizeof *holders);
	size_t lost = 0;

	check(holders && sem_init(&granted, 0, 0) == 0 ? LOCKD_OK : LOCKD_NO_MEMORY);
	for (size_t i = 0; i < n; i++) {
		struct caller *holder = &holders[i];

		(void)snprintf(holder->name, sizeof holder->name, "bench/run/%zu", i);
		check(pthread_create(&holder->thread, NULL, hold_one, holder) == 0 ? LOCKD_OK : LOCKD_NO_MEMORY);
	}
	for (size_t i = 0; i < n; i++)
		(void)sem_wait(&granted);
	printf("{\"acquired\": %zu}\n", n);
	(void)fflush(stdout);

	while (getchar() != EOF)
		continue;
	for (size_t i = 0; i < n; i++)
		lost += lockd_hold_signal(holders[i].hold) != 0;
	printf("{\"lost\": %zu}\n", lost);
	(void)fflush(stdout);
	_exit(0);
}

int main(int argc, char **argv) {
	char line[64], *rest;
	bool run = (argc == 3 || argc == 4) && strcmp(argv[2], "run") == 0;

	if (!run && (argc != 3 || strcmp(argv[2], "session") != 0)) {
		(void)fputs("usage: load-forms ENDPOINTS {run [LOCKS] | session}\n", stderr);
		return OPTIONS_EXIT_USAGE;
	}
	check(lockd_open(&(struct lockd_options){.endpoints = argv[1]}, &client));
	if (argc == 4)
		hold_all(strtoul(argv[3], NULL, 10));
	while (fgets(line, sizeof line, stdin)) {
		long n = strtol(line, &rest, 10);
		long duration_ms = strtol(rest, &rest, 10);
		long locks = strtol(rest, &rest, 10);

		work_ms = strtol(rest, NULL, 10);
		if (n < 1 || n > CALLERS_MAX || locks < 1) {
			(void)fprintf(stderr,
				      "load-forms: write 'CALLERS MILLISECONDS LOCKS WORK_MS', with 1 to %d callers\n",
				      CALLERS_MAX);
			return OPTIONS_EXIT_USAGE;
		}
		for (long i = 0; i < n; i++) {
			(void)snprintf(callers[i].name, sizeof callers[i].name, "bench/%.8s/%ld", argv[2], i % locks);
			if (!run && !callers[i].session)
				check(lockd_session_open(client, NULL, LOCKD_FOREVER, &callers[i].session));
		}
		measure(n, duration_ms);
	}
	lockd_close(client);
	return 0;
}
