/* SPDX-License-Identifier: Apache-2.0 */
/* run_options PID: tests the kinds of locks of lockd_run() against the node with that process ID, which has several
 * Raft groups. The conformance suite adds queues and faults. */
#include "tests/integration/library/lock_probe.h"

#include <lockd/admin.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { PERIOD_MS = 3600000, JOB_MS = 200, JOB_FAILED = -5 };

static pid_t node;
static struct lockd_client *client;
static struct lockd_run_options options;

static int succeed(void *user, struct lockd_hold *hold) {
	(void)user;
	(void)hold;
	return 0;
}

static int never_runs(void *user, struct lockd_hold *hold) {
	(void)user;
	CHECK(!hold);
	return 0;
}

/* Waits until the cluster responds, which a single try does not. */
static enum lockd_status try_run(const char *name, const struct lockd_run_options *given, lockd_run_fn *fn) {
	int result;

	AWAIT((result = lockd_run(client, name, LOCKD_TRY, given, fn, NULL)) != LOCKD_UNREACHABLE);
	return (enum lockd_status)result;
}

#define OPTIONS(...) (&(const struct lockd_run_options){.size = sizeof(struct lockd_run_options), __VA_ARGS__})

static void revoke_lock(struct lockd_hold *hold, const char *name) {
	const struct lockd_order order = {.size = sizeof order,
					  .kind = LOCKD_ORDER_REVOKE_NOW,
					  .name = name,
					  .token = lockd_hold_token(hold, name)};

	OK(lockd_give_order(client, &order, PATIENCE_MS));
}

/* Returns the whole length of the lock's cooldown, or 0. */
static uint32_t get_cooldown_ms(const char *name) {
	struct lockd_views *views;
	enum lockd_status status = lockd_look(client, name, NULL, PATIENCE_MS, &views);
	uint32_t cooldown_ms;

	if (status == LOCKD_NOT_FOUND)
		return 0;
	OK(status);
	cooldown_ms = views->views[0]->rest_ms;
	lockd_views_free(views);
	return cooldown_ms;
}

static void test_invalid_options(void) {
	const struct lockd_run_options *const invalid[] = {
		OPTIONS(.flags = LOCKD_CACHE),
		OPTIONS(.flags = LOCKD_SHARED, .permits = 1, .of = 2),
		OPTIONS(.permits = 1),
		OPTIONS(.of = 2),
		OPTIONS(.permits = 3, .of = 2),
		OPTIONS(.n_more_names = 1),
		OPTIONS(.more_names = (const char *[]){"a"}, .n_more_names = 1),
		OPTIONS(.more_names = (const char *[]){""}, .n_more_names = 1),
		OPTIONS(.more_names = (const char *[]){NULL}, .n_more_names = 1),
		OPTIONS(.more_names = (const char *[]){"b"}, .n_more_names = 64),
		OPTIONS(.more_names = (const char *[]){"b"}, .n_more_names = SIZE_MAX),
		OPTIONS(.once_per_ms = 31U * 24 * 3600 * 1000),
		OPTIONS(.lock_delay_ms = 31U * 24 * 3600 * 1000),
		OPTIONS(.max_hold_ms = 31U * 24 * 3600 * 1000),
		OPTIONS(.once_per_ms = PERIOD_MS, .flags = LOCKD_SHARED),
		OPTIONS(.once_per_ms = PERIOD_MS, .permits = 1, .of = 2),
	};

	for (size_t i = 0; i < sizeof invalid / sizeof(void *); i++)
		EXPECT(lockd_run(client, "a", LOCKD_TRY, invalid[i], never_runs, NULL), LOCKD_MISUSE);
	EXPECT(lockd_run(client, "a", 1, OPTIONS(.once_per_ms = PERIOD_MS), never_runs, NULL), LOCKD_MISUSE);
	EXPECT(lockd_lead(client, "a", OPTIONS(.once_per_ms = PERIOD_MS), never_runs, NULL), LOCKD_MISUSE);
}

static void test_options_of_an_earlier_version(void) {
	memset(&options, 0xff, sizeof options);
	memset(&options, 0, offsetof(struct lockd_run_options, more_names));
	options.size = offsetof(struct lockd_run_options, more_names);
	OK(try_run("versions", &options, succeed));
}

static int share(void *user, struct lockd_hold *hold) {
	(void)user;
	(void)hold;
	OK(try_run("shared", &options, succeed));
	EXPECT(try_run("shared", NULL, never_runs), LOCKD_HELD);
	return 0;
}

static void test_shared_mode(void) {
	options.flags = LOCKD_SHARED;
	OK(try_run("shared", &options, share));
	OK(lockd_lead(client, "shared", &options, share, NULL));
}

static int count_permits(void *user, struct lockd_hold *hold) {
	(void)user;
	(void)hold;
	OK(try_run("semaphore", OPTIONS(.permits = 1, .of = 3), succeed));
	EXPECT(try_run("semaphore", OPTIONS(.permits = 2, .of = 3), never_runs), LOCKD_HELD);
	return 0;
}

static void test_semaphore(void) {
	OK(try_run("semaphore", OPTIONS(.permits = 2, .of = 3), count_permits));
}

static const char *const more_names[] = {"many/e", "many/a", "many/d", "many/b"};
enum { N_MORE_NAMES = sizeof more_names / sizeof *more_names };

static int lose_one(void *user, struct lockd_hold *hold) {
	(void)user;
	for (size_t i = 0; i < N_MORE_NAMES; i++)
		CHECK(lockd_hold_token(hold, more_names[i]) > 0 && count_waiters(client, more_names[i]) == 0);
	revoke_lock(hold, "many/d");
	CHECK(lockd_hold_wait(hold, PATIENCE_MS) == LOCKD_SIGNAL_REVOKED);
	return 0;
}

static void test_several_names(void) {
	struct lockd_session *session = open_session(client);

	options.more_names = more_names;
	options.n_more_names = N_MORE_NAMES;
	(void)acquire(session, "many/c", 0);
	EXPECT(try_run("many/c", &options, never_runs), LOCKD_HELD);
	for (size_t i = 0; i < N_MORE_NAMES; i++)
		AWAIT(count_waiters(client, more_names[i]) == -1);
	OK(lockd_session_close(session, PATIENCE_MS));

	EXPECT(lockd_run(client, "many/c", LOCKD_FOREVER, &options, lose_one, NULL), LOCKD_NOT_HOLDER);
	for (size_t i = 0; i < N_MORE_NAMES; i++)
		AWAIT(count_waiters(client, more_names[i]) == -1);
}

/* ---- Once per period -------------------------------------------------------------------------------------------- */

static int fail_slowly(void *user, struct lockd_hold *hold) {
	(void)user;
	EXPECT(try_run(lockd_hold_name(hold, 0), &options, never_runs), LOCKD_HELD);
	AWAIT(lockd_hold_age_ms(hold) >= JOB_MS);
	OK(lockd_hold_set_release_mode(hold, LOCKD_RELEASE_NOWAIT));
	return JOB_FAILED;
}

static void test_the_rest_of_the_period_is_the_cooldown(void) {
	int64_t begun_us = now_us();

	options.once_per_ms = PERIOD_MS;
	options.more_names = (const char *[]){"once/b"};
	options.n_more_names = 1;
	CHECK((int)try_run("once/a", &options, fail_slowly) == JOB_FAILED);
	AWAIT(get_cooldown_ms("once/a") > 0 && get_cooldown_ms("once/b") > 0);
	CHECK(get_cooldown_ms("once/a") <= PERIOD_MS - JOB_MS);
	CHECK(get_cooldown_ms("once/a") >= PERIOD_MS - 1 - (now_us() - begun_us) / 1000);
	EXPECT(try_run("once/a", &options, never_runs), LOCKD_RESTING);
}

static void test_a_job_outlasts_its_period(void) {
	options.once_per_ms = JOB_MS / 2;
	CHECK((int)try_run("overdue", &options, fail_slowly) == JOB_FAILED);
	AWAIT(count_waiters(client, "overdue") == -1);
}

/* The session outlives the signal, so the release could still start a cooldown. */
static int outlive_margin(void *user, struct lockd_hold *hold) {
	const struct lockd_order order = {.size = sizeof order,
					  .kind = LOCKD_ORDER_REVOKE,
					  .name = "lost",
					  .token = lockd_hold_token(hold, NULL)};

	(void)user;
	OK(lockd_give_order(client, &order, PATIENCE_MS));
	CHECK(lockd_hold_wait_lost(hold, PATIENCE_MS) == LOCKD_SIGNAL_LOST);
	return 0;
}

static void test_a_lost_job_has_no_cooldown(void) {
	EXPECT(try_run("lost", OPTIONS(.once_per_ms = PERIOD_MS, .margin_ms = 5000), outlive_margin),
	       LOCKD_SESSION_EXPIRED);
	AWAIT(count_waiters(client, "lost") == -1);
}

static int exit_thread(void *user, struct lockd_hold *hold) {
	(void)hold;
	pthread_exit(user);
}

static void *run_and_exit(void *unused) {
	(void)try_run("exited", &options, exit_thread);
	return unused;
}

static void test_an_exited_thread_starts_the_cooldown(void) {
	pthread_t thread;

	options.once_per_ms = PERIOD_MS;
	CHECK(pthread_create(&thread, NULL, run_and_exit, NULL) == 0);
	CHECK(pthread_join(thread, NULL) == 0);
	AWAIT(get_cooldown_ms("exited") > 0);
}

static int stop_node(void *user, struct lockd_hold *hold) {
	freeze(node);
	return succeed(user, hold);
}

static void test_an_unconfirmed_cooldown_is_reported(void) {
	options.once_per_ms = PERIOD_MS;
	EXPECT(try_run("unconfirmed", &options, stop_node), LOCKD_DEADLINE);
	CHECK(kill(node, SIGCONT) == 0);
	AWAIT(get_cooldown_ms("unconfirmed") > 0);
}

int main(int argc, char **argv) {
	static void (*const tests[])(void) = {
		test_invalid_options,
		test_options_of_an_earlier_version,
		test_shared_mode,
		test_semaphore,
		test_several_names,
		test_the_rest_of_the_period_is_the_cooldown,
		test_a_job_outlasts_its_period,
		test_a_lost_job_has_no_cooldown,
		test_an_exited_thread_starts_the_cooldown,
		test_an_unconfirmed_cooldown_is_reported,
	};

	CHECK(argc == 2);
	node = (pid_t)strtol(argv[1], NULL, 10);
	CHECK(node > 1);
	OK(lockd_open(NULL, &client));
	for (size_t i = 0; i < sizeof tests / sizeof *tests; i++) {
		options = *OPTIONS(.ttl_ms = LONG_TTL_MS);
		tests[i]();
	}
	lockd_close(client);
	return 0;
}
