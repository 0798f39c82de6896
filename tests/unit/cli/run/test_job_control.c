/* SPDX-License-Identifier: Apache-2.0 */
/* Tests job control: lockctl runs as a job of an interactive shell on a pseudo-terminal. */
#include "tests/unit/cli/harness/process.h"
#include "tests/unit/cli/harness/pseudo_terminal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static int setup(void **state) {
	const char *before = getenv("PATH");
	char path[4096];

	/* Put the test's lockctl first in PATH. */
	snprintf(path, sizeof path, "%s", LOCKCTL_PATH);
	*strrchr(path, '/') = '\0';
	if (before && !strstr(before, path)) {
		snprintf(path + strlen(path), sizeof path - strlen(path), ":%s", before);
		setenv("PATH", path, 1);
	}
	setenv("PS1", "> ", 1);
	return process_setup(state);
}

static void start_shell(struct console *console) {
	console_start(console, (const char *[]){"bash", "--norc", "--noprofile", "--noediting", "-i", NULL}, NULL);
	console_await(console, "> ");
}

/* The terminal echoes input. Waiting for the end of the line ensures that the next awaited text is real output. */
static void enter(struct console *console, const char *line) {
	console_type(console, line);
	console_type(console, "\n");
	console_await(console, "\r\n");
}

static void leave_shell(struct console *console) {
	enter(console, "exit 0");
	console_expect_exit(console, 0);
}

/* Checks the state letter of the command's process in /proc, which is T if the process is stopped. */
static void expect_state(struct console *console, const char *said) {
	enter(console, "sed 's/.*) \\(.\\).*/state \\1/' /proc/$(cat $FOLDER/pid)/stat");
	console_await(console, said);
}

/* `line` runs $FOLDER/job under a lock, and `foreground`, if any, brings it to the foreground. */
static void stop_and_continue(const char *line, const char *foreground) {
	/* The job is ready once lockctl or the command is in the foreground (fields 5 and 8 of /proc/PID/stat). After
	 * that it starts no process, because a key's signal is lost if it reaches sh between vfork() and exec(). It
	 * does not sleep either, because the trap for a signal that arrives just before would be delayed until the
	 * sleep ends. */
	static const char job[] = "echo $$ >$FOLDER/pid\n"
				  "trap 'echo going >/dev/tty' CONT\n"
				  "read pid name state lockctl rest </proc/$PPID/stat\n"
				  "group=0\n"
				  "until [ $group = \"$front\" ] || [ $$ = \"$front\" ]; do\n"
				  "	read pid name state parent group session tty front rest </proc/$lockctl/stat\n"
				  "done\n"
				  "echo ready >/dev/tty\n"
				  "while :; do :; done\n";
	struct console console;
	char path[256];
	FILE *stream;

	snprintf(path, sizeof path, "%s/job", getenv("FOLDER"));
	stream = fopen(path, "we");
	assert_non_null(stream);
	fputs(job, stream);
	fclose(stream);

	start_shell(&console);
	enter(&console, line);
	if (foreground)
		enter(&console, foreground);
	console_await(&console, "ready");
	console_type(&console, "\032");
	console_await(&console, "Stopped");
	console_await(&console, "> ");
	expect_state(&console, "state T");
	enter(&console, "fg");
	console_await(&console, "going");
	console_type(&console, "\003");
	console_await(&console, "> ");
	enter(&console, "jobs; echo end");
	console_await_without(&console, "end", "lockctl");
	leave_shell(&console);
}

static void test_job_control__stop_key_stops_the_command(void **state) {
	(void)state;
	stop_and_continue("lockctl lock deploy -- sh $FOLDER/job", NULL);
}

static void test_job_control__stop_key_stops_the_command_of_a_pipeline(void **state) {
	(void)state;
	stop_and_continue("lockctl lock deploy -- sh $FOLDER/job | cat", NULL);
}

static void test_job_control__stop_key_stops_a_command_with_redirected_output(void **state) {
	(void)state;
	stop_and_continue("lockctl lock deploy -- sh $FOLDER/job >$FOLDER/log", NULL);
}

static void test_job_control__stop_key_stops_a_command_that_was_in_the_background(void **state) {
	(void)state;
	stop_and_continue("lockctl lock deploy -- sh $FOLDER/job &", "fg");
}

static void test_job_control__stop_key_stops_the_script_around_it(void **state) {
	(void)state;
	stop_and_continue("bash -c 'lockctl lock deploy -- sh $FOLDER/job; true'", NULL);
}

static void test_job_control__a_lease_lost_while_stopped_lets_nothing_run_on(void **state) {
	struct console console;
	char path[256];

	(void)state;
	snprintf(path, sizeof path, "%s/lost", getenv("FOLDER"));
	setenv("FAKE_LOST", path, 1);
	start_shell(&console);
	enter(&console, "lockctl lock deploy -- sh -c 'trap \"echo ran $((40 + 2))\" CONT; echo ready; read a'");
	console_await(&console, "ready");
	console_type(&console, "\032");
	console_await(&console, "Stopped");
	enter(&console, "touch $FAKE_LOST");
	enter(&console, "fg");
	console_await_without(&console, "the lease is lost: stopping sh", "ran 42");
	enter(&console, "echo status $?");
	console_await_without(&console, "status 79", "ran 42");
	leave_shell(&console);
}

static void test_job_control__a_command_in_a_pipeline_reads_the_terminal(void **state) {
	struct console console;

	(void)state;
	start_shell(&console);
	enter(&console, "lockctl lock deploy -- sh -c 'read a </dev/tty; echo got $a' | cat");
	enter(&console, "hi");
	console_await(&console, "got hi");
	leave_shell(&console);
}

static void test_job_control__a_command_in_the_background_waits_for_the_terminal(void **state) {
	struct console console;

	(void)state;
	start_shell(&console);
	enter(&console, "set -b; lockctl lock deploy -- sh -c 'read a </dev/tty; echo got $a' &");
	console_await(&console, "Stopped");
	enter(&console, "jobs -l");
	console_await(&console, "Stopped (tty input)");
	enter(&console, "fg");
	enter(&console, "hey");
	console_await(&console, "got hey");
	leave_shell(&console);
}

static void test_job_control__a_closed_terminal_ends_a_stopped_command(void **state) {
	struct console console;

	(void)state;
	start_shell(&console);
	enter(&console, "lockctl lock deploy --ttl 1h -- sh -c 'echo ready >/dev/tty; kill -STOP $$; sleep 60' | cat");
	console_await(&console, "ready");
	close(console.master);
	process_await_log("session close");
	assert_int_equal(waitpid(console.pid, NULL, 0), console.pid);
}

static void interrupt_script(const char *shell) {
	struct console console;
	char line[256];

	start_shell(&console);
	snprintf(line, sizeof line, "%s -c 'lockctl lock deploy -- sh -c \"echo ready; exec sleep 60\"; echo goes on'",
		 shell);
	enter(&console, line);
	console_await(&console, "ready");
	console_type(&console, "\003");
	console_await_without(&console, "> ", "goes on");
	enter(&console, "echo status $?");
	console_await_without(&console, "status 130", "goes on");
	leave_shell(&console);
}

static void test_job_control__interrupt_key_ends_the_script(void **state) {
	(void)state;
	interrupt_script("bash");
	interrupt_script("sh");
}

static void test_job_control__interrupt_key_ends_a_script_that_waits(void **state) {
	struct console console;

	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	start_shell(&console);
	enter(&console, "bash -c 'lockctl lock deploy -- true; echo goes on'");
	process_await_log("acquire");
	console_type(&console, "\003");
	console_await_without(&console, "> ", "goes on");
	enter(&console, "echo status $?");
	console_await_without(&console, "status 130", "goes on");
	leave_shell(&console);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_job_control__##name, setup, process_teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(stop_key_stops_the_command),
		TEST(stop_key_stops_the_command_of_a_pipeline),
		TEST(stop_key_stops_a_command_with_redirected_output),
		TEST(stop_key_stops_a_command_that_was_in_the_background),
		TEST(stop_key_stops_the_script_around_it),
		TEST(a_lease_lost_while_stopped_lets_nothing_run_on),
		TEST(a_command_in_a_pipeline_reads_the_terminal),
		TEST(a_command_in_the_background_waits_for_the_terminal),
		TEST(a_closed_terminal_ends_a_stopped_command),
		TEST(interrupt_key_ends_the_script),
		TEST(interrupt_key_ends_a_script_that_waits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
