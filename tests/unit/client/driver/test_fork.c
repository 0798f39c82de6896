/* SPDX-License-Identifier: Apache-2.0 */
/* Tests client handles in processes that fork. The test process acts as the node and opens no handle itself. */
#include "tests/unit/client/harness/fake.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { BROKEN = 100 }; /* greater than any status that these tests return */

/* Opens a handle and a session, and closes them unless `leave` is set. Returns the first status that is not OK. */
static int use(const char *endpoints, bool leave) {
	struct lockd_options options = {.endpoints = endpoints};
	struct lockd_session *session;
	struct lockd_client *client;
	enum lockd_status status = lockd_open(&options, &client);

	if (status == LOCKD_OK)
		status = lockd_session_open(client, NULL, FAKE_PATIENCE_MS, &session);
	if (status != LOCKD_OK || leave)
		return (int)status;
	status = lockd_session_close(session, FAKE_PATIENCE_MS);
	lockd_close(client);
	return (int)status;
}

static int wait_for(pid_t pid) {
	int status;

	if (waitpid(pid, &status, 0) != pid || !WIFEXITED(status))
		return BROKEN;
	return WEXITSTATUS(status);
}

/* Runs `story` in a child process and returns its result. */
static int tell(int (*story)(const char *endpoints), const char *endpoints) {
	pid_t pid = fork();

	if (pid == 0)
		_exit(story(endpoints));
	return wait_for(pid);
}

static int use_once(const char *endpoints) {
	return use(endpoints, false);
}

static int use_and_let_a_child_use(const char *endpoints) {
	int status = use(endpoints, true);

	if (status == LOCKD_OK)
		status = tell(use_once, endpoints);
	return status == LOCKD_OK ? use(endpoints, false) : status;
}

/* Like a server whose workers also fork. */
static int use_in_three_generations(const char *endpoints) {
	int status = use(endpoints, true);

	return status == LOCKD_OK ? tell(use_and_let_a_child_use, endpoints) : status;
}

/* Like a service that checks for the cluster before it daemonises. */
static int use_and_become_a_daemon(const char *endpoints) {
	char result = BROKEN;
	int pipes[2];
	pid_t pid;

	if (use(endpoints, false) != LOCKD_OK || pipe(pipes) != 0)
		return BROKEN;
	pid = fork();
	if (pid == 0) {
		if (daemon(1, 1) == 0)
			result = (char)use(endpoints, false);
		_exit(write(pipes[1], &result, 1) == 1 ? 0 : BROKEN);
	}
	(void)close(pipes[1]);
	return wait_for(pid) == 0 && read(pipes[0], &result, 1) == 1 ? result : BROKEN;
}

static void test_fork__leaves_the_library_usable_on_both_sides(void **test) {
	int (*stories[])(const char *) = {use_once, use_and_let_a_child_use, use_in_three_generations,
					  use_and_become_a_daemon};
	struct fake *fake = fake_new(&fake_leader);

	(void)test;
	for (size_t i = 0; i < sizeof stories / sizeof stories[0]; i++)
		assert_int_equal(tell(stories[i], fake_address(fake)), LOCKD_OK);
	fake_free(fake);
}

static int close_at_once(const char *endpoints) {
	struct lockd_options options = {.endpoints = endpoints};
	struct lockd_client *client;

	if (lockd_open(&options, &client) != LOCKD_OK)
		return BROKEN;
	lockd_close(client);
	return 0;
}

static int close_in_a_child(const char *endpoints) {
	return close_at_once(endpoints) == 0 ? tell(close_at_once, endpoints) : BROKEN;
}

/* Closing must work at any stage of connecting: during the name lookup, or after the connection was refused. */
static void test_fork__closes_while_dialling(void **test) {
	(void)test;
	for (unsigned i = 0; i < 20; i++) {
		assert_int_equal(tell(close_in_a_child, "127.0.0.1:1"), 0);
		assert_int_equal(tell(close_in_a_child, "localhost:1,[::1]:1"), 0);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_fork__leaves_the_library_usable_on_both_sides),
		cmocka_unit_test(test_fork__closes_while_dialling),
	};
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	/* A child can inherit ASan's allocator in a locked state, and TSan terminates a child that starts threads. */
	print_message("skipped: the sanitizers do not support fork() while other threads are running\n");
	return 77;
#endif
	return cmocka_run_group_tests(tests, NULL, NULL);
}
