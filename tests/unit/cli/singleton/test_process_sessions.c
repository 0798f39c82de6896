/* SPDX-License-Identifier: Apache-2.0 */
/* The control group is a fake: a temporary directory whose cgroup.procs file lists children of the test. */
#include "cli/singleton/process_sessions.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static char directory[] = "/tmp/lockd-cgroup-XXXXXX", procs_path[64];

static int create_group(void **state) {
	(void)state;
	if (!mkdtemp(directory))
		return -1;
	(void)snprintf(procs_path, sizeof procs_path, "%s/cgroup.procs", directory);
	return 0;
}

static int empty_group(void **state) {
	(void)state;
	return unlink(procs_path);
}

static int remove_group(void **state) {
	(void)state;
	return rmdir(directory);
}

/* Adds a process with its own session to the group. It is either stopped, or has exited and is not yet reaped. */
static pid_t add_process(bool exits) {
	pid_t pid = fork();
	siginfo_t info;
	FILE *procs;

	assert_true(pid >= 0);
	if (pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		(void)setsid();
		if (!exits)
			(void)raise(SIGSTOP);
		_exit(0);
	}
	assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WSTOPPED | WNOWAIT), 0);
	procs = fopen(procs_path, "ae");
	assert_non_null(procs);
	assert_true(fprintf(procs, "%d\n", (int)pid) > 0);
	assert_int_equal(fclose(procs), 0);
	return pid;
}

/* Resumes and reaps the process. Returns whether it had been killed. */
static bool was_killed(pid_t pid) {
	int status;

	assert_int_equal(kill(pid, SIGCONT), 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return WIFSIGNALED(status);
}

/* Passes that find running processes lead to a kill of the whole group, which includes ExecStopPost=. */
static void test_kill__counts_an_exiting_process_as_running_only_once(void **state) {
	pid_t exiting = add_process(true), running;
	struct killed_processes killed = {.n = 0};
	struct process_sessions sessions;

	(void)state;
	process_sessions_list(&sessions, directory);
	assert_int_equal(process_sessions_kill(&sessions, 0, &killed), KILL_FOUND_RUNNING);
	assert_int_equal(process_sessions_kill(&sessions, 0, &killed), KILL_FOUND_EXITING);

	running = add_process(false);
	process_sessions_list(&sessions, directory);
	assert_int_equal(process_sessions_kill(&sessions, 0, &killed), KILL_FOUND_RUNNING);
	assert_int_equal(process_sessions_kill(&sessions, 0, &killed), KILL_FOUND_EXITING);
	assert_true(was_killed(running));
	assert_false(was_killed(exiting));
	assert_int_equal(process_sessions_kill(&sessions, 0, &killed), KILL_FOUND_NONE);
}

static void test_kill__spares_the_cleanup_and_later_commands(void **state) {
	pid_t service = add_process(false), cleanup = add_process(false), later;
	struct killed_processes killed = {.n = 0};
	struct process_sessions sessions;

	(void)state;
	process_sessions_list(&sessions, directory);
	later = add_process(false);
	assert_int_equal(process_sessions_kill(&sessions, cleanup, &killed), KILL_FOUND_RUNNING);
	assert_true(was_killed(service));
	assert_false(was_killed(cleanup));
	assert_false(was_killed(later));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_kill__counts_an_exiting_process_as_running_only_once, empty_group),
		cmocka_unit_test_teardown(test_kill__spares_the_cleanup_and_later_commands, empty_group),
	};

	return cmocka_run_group_tests(tests, create_group, remove_group);
}
