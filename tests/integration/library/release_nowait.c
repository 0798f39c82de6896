/* SPDX-License-Identifier: Apache-2.0 */
/* release_nowait PID: tests LOCKD_RELEASE_NOWAIT against the node with that process ID, which has several Raft groups.
 * The simulator adds faults. */
#include "tests/integration/library/lock_probe.h"

#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
	N_LOCKS = 400, /* more than the sequence windows of all groups hold */
	DRAIN_US = 3000000,
};

static pid_t node;

static struct lockd_client *open_client(void) {
	struct lockd_client *client;

	OK(lockd_open(NULL, &client));
	return client;
}

static struct lockd_hold *try_lock(struct lockd_session *session, const char *const *names, size_t n) {
	const struct lockd_with with = {.size = sizeof with, .names = names, .n_names = n, .wait_ms = LOCKD_TRY};
	struct lockd_hold *hold;

	OK(lockd_acquire_with(session, &with, PATIENCE_MS, &hold));
	OK(lockd_hold_set_release_mode(hold, LOCKD_RELEASE_NOWAIT));
	return hold;
}

static size_t count_locks(struct lockd_client *client, const char *prefix) {
	struct lockd_views *views;
	size_t n;

	OK(lockd_look_below(client, prefix, NULL, PATIENCE_MS, &views));
	n = views->n;
	lockd_views_free(views);
	return n;
}

/* Leaves most of the releases unsent. */
static struct lockd_client *release_many(const char *prefix) {
	struct lockd_client *client = open_client();
	struct lockd_session *session = open_session(client);
	struct lockd_hold *holds[N_LOCKS];
	char name[32];

	for (int i = 0; i < N_LOCKS; i++) {
		(void)snprintf(name, sizeof name, "%s%d", prefix, i);
		holds[i] = try_lock(session, &(const char *){name}, 1);
	}
	for (int i = 0; i < N_LOCKS; i++)
		OK(lockd_hold_release_async(holds[i], 0));
	return client;
}

/* On a very slow machine, the wait that began at `begun_us` may have reached its limit. */
static void check_drained(const char *prefix, int64_t begun_us) {
	bool gave_up = now_us() - begun_us >= DRAIN_US - 1000;
	struct lockd_client *client = open_client();

	CHECK(gave_up || count_locks(client, prefix) == 0);
	lockd_close(client);
}

/* It runs first, while this process has no threads. */
static void test_exit_waits(void) {
	int64_t begun_us;
	int ends[2], status;
	pid_t child;

	CHECK(pipe(ends) == 0);
	child = fork();
	if (child == 0) {
		static struct lockd_client *volatile client; /* keeps it reachable for LeakSanitizer */

		client = release_many("exit/");
		begun_us = now_us();
		CHECK(client && write(ends[1], &begun_us, sizeof begun_us) == sizeof begun_us);
		exit(0);
	}
	CHECK(waitpid(child, &status, 0) == child && status == 0);
	CHECK(read(ends[0], &begun_us, sizeof begun_us) == sizeof begun_us);
	check_drained("exit/", begun_us);
}

static void test_closing_the_client_waits(void) {
	struct lockd_client *client = release_many("close/");
	int64_t begun_us = now_us();

	lockd_close(client);
	check_drained("close/", begun_us);
}

static void test_later_calls_see_the_release(void) {
	static const char *const names[] = {"order/a", "order/b", "order/c", "order/d", "order/e"};
	struct lockd_client *client = open_client();
	struct lockd_session *session = open_session(client);

	for (size_t i = 0; i < 50; i++) {
		OK(lockd_hold_release(try_lock(session, names, 1 + i % 5), 0, 0));
		if (i % 3 == 0)
			CHECK(count_locks(client, "order/") == 0);
	}
	OK(lockd_session_close(session, PATIENCE_MS));
	lockd_close(client);
}

static int set_nowait(void *user, struct lockd_hold *hold) {
	(void)user;
	return lockd_hold_set_release_mode(hold, LOCKD_RELEASE_NOWAIT);
}

static void test_run_finds_its_lock_free(void) {
	const struct lockd_run_options options = {.size = sizeof options, .ttl_ms = LONG_TTL_MS};
	struct lockd_client *client = open_client();

	for (int i = 0; i < 20; i++) {
		int result = lockd_run(client, "run", LOCKD_TRY, &options, set_nowait, NULL);

		/* A try gives up if the node stalls for 3 s. It may then leave a late grant behind. */
		if (result == LOCKD_UNREACHABLE)
			break;
		OK((enum lockd_status)result);
		CHECK(i % 2 == 0 || count_waiters(client, "run") == -1);
	}
	lockd_close(client);
}

static int stop_node(void *user, struct lockd_hold *hold) {
	freeze(node);
	return set_nowait(user, hold);
}

/* lockd_run() leaves the release to lockd_close(), which gives up. */
static void test_the_wait_is_bounded(void) {
	const struct lockd_run_options options = {.size = sizeof options, .ttl_ms = LONG_TTL_MS};
	struct lockd_client *client = open_client();
	int64_t begun_us;

	CHECK(lockd_run(client, "stopped", LOCKD_FOREVER, &options, stop_node, NULL) == LOCKD_OK);
	begun_us = now_us();
	lockd_close(client);
	CHECK(now_us() - begun_us >= DRAIN_US - 1000);
	CHECK(kill(node, SIGCONT) == 0);
}

int main(int argc, char **argv) {
	CHECK(argc == 2);
	node = (pid_t)strtol(argv[1], NULL, 10);
	CHECK(node > 1);
	test_exit_waits();
	test_closing_the_client_waits();
	test_later_calls_see_the_release();
	test_run_finds_its_lock_free();
	test_the_wait_is_bounded();
	return 0;
}
