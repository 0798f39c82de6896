/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/cli/harness/process.h"

#include "cli/base/report.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define SEE_STOP_OPTIONS "; see --signal, --stop-timeout and --kill-after\n"

/* Whom the fake library shows. */
#define HELD_BY " (held by alice on build1, pid 4242, make \"all\", for 850ms)"

static void expect_log(const char *text) {
	char *log = process_log();

	assert_string_equal(log, text);
	free(log);
}

/* Runs to its end and compares everything. */
static void expect(const char *line, int status, const char *out, const char *err) {
	struct process process;

	process_run(&process, line);
	assert_string_equal(process.err, err);
	assert_string_equal(process.out, out);
	assert_int_equal(process.status, status);
	process_free(&process);
}

/* Tells the fake library; the FIFO must have a reader, that is: the session is open. */
static void tell(const char *line) {
	int fd = open(getenv("FAKE_FIFO"), O_WRONLY | O_CLOEXEC);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, line, strlen(line)), strlen(line));
	close(fd);
}

/* Until the process is in this state of /proc/PID/stat. */
static void await_state(int pid, char wanted) {
	char path[64], state = 0;

	snprintf(path, sizeof path, "/proc/%d/stat", pid);
	while (state != wanted) {
		FILE *stream = fopen(path, "re");

		assert_non_null(stream);
		assert_int_equal(fscanf(stream, "%*d (%*[^)]) %c", &state), 1);
		fclose(stream);
		usleep(1000);
	}
}

static void test_verb_lock__exits_by_the_status_of_each_call(void **state) {
	static const struct {
		const char *call, *status;
		int exit_status;
	} rows[] = {
		{"FAKE_OPEN", "MISUSE", EXIT_USAGE},
		{"FAKE_OPEN", "NO_MEMORY", EXIT_OTHER},
		{"FAKE_SESSION", "UNREACHABLE", EXIT_UNREACHABLE},
		{"FAKE_SESSION", "DEADLINE", EXIT_UNREACHABLE},
		{"FAKE_SESSION", "BUSY", EXIT_UNREACHABLE},
		{"FAKE_SESSION", "INVALID", EXIT_OTHER},
		{"FAKE_SESSION", "LIMIT", EXIT_OTHER},
		{"FAKE_SESSION", "WRONG_CLUSTER", EXIT_OTHER},
		{"FAKE_ACQUIRE", "HELD", EXIT_NOT_ACQUIRED},
		{"FAKE_ACQUIRE", "WAIT_EXPIRED", EXIT_NOT_ACQUIRED},
		{"FAKE_ACQUIRE", "SESSION_EXPIRED", EXIT_UNREACHABLE},
		{"FAKE_ACQUIRE", "DISK_FULL", EXIT_UNREACHABLE},
		{"FAKE_ACQUIRE", "MISMATCH", EXIT_OTHER},
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct process process;

		setenv(rows[i].call, rows[i].status, 1);
		process_run(&process, "lock deploy -- touch /nowhere/never-run");
		unsetenv(rows[i].call);
		if (process.status != rows[i].exit_status)
			fail_msg("%s=%s: exit status %d", rows[i].call, rows[i].status, process.status);
		assert_int_equal(strncmp(process.err, "lockctl: ", 9), 0);
		assert_null(strstr(process.err, "never-run"));
		process_free(&process);
	}
}

static void test_verb_lock__says_why_the_cluster_does_not_answer(void **state) {
	(void)state;
	setenv("FAKE_SESSION", "UNREACHABLE", 1);
	setenv("FAKE_ERROR", "10.0.0.1:7600: connection refused", 1);
	expect("lock deploy", EXIT_UNREACHABLE, "",
	       "lockctl: lock: deploy: no reachable node can serve the request (10.0.0.1:7600: connection refused)\n");
}

static void test_verb_lock__conflict_gets_the_chosen_status(void **state) {
	(void)state;
	setenv("FAKE_ACQUIRE", "HELD", 1);
	expect("lock deploy --try -E 3", 3, "",
	       "lockctl: lock: deploy: the lock is held or has waiters" HELD_BY "\n");
	expect_log("open NULL\nsession ttl 10000 label NULL\nacquire deploy value NULL wait 0\nsession close\n"
		   "show deploy timeout 1000\nclose\n");
}

/* With -E 0, a conflict has exit status 0. lockctl must not mistake that for a grant and run the command. */
static void test_verb_lock__conflict_can_be_quiet(void **state) {
	(void)state;
	setenv("FAKE_ACQUIRE", "HELD", 1);
	expect("lock deploy -n -q -E 0 -- true", 0, "", "");
	expect("lock deploy -n -q -E 0 -- echo 'without the lock'", 0, "", "");
	expect("lock deploy -n -q -E 0", 0, "", "");
	setenv("FAKE_ACQUIRE", "INVALID", 1);
	expect("lock deploy -n -q -E 0 -- true", EXIT_OTHER, "", "lockctl: lock: deploy: the request is invalid\n");
}

static void test_verb_lock__conflict_names_no_holder_that_has_gone(void **state) {
	(void)state;
	setenv("FAKE_ACQUIRE", "HELD", 1);
	setenv("FAKE_SHOW", "NOT_FOUND", 1);
	expect("lock deploy --try", EXIT_NOT_ACQUIRED, "",
	       "lockctl: lock: deploy: the lock is held or has waiters\n");
}

static void test_verb_lock__the_command_asks_the_same_cluster(void **state) {
	(void)state;
	expect("lock deploy --endpoints 'a:7600 , b:7600' -- sh -c 'echo $LOCKD_ENDPOINTS'", 0, "a:7600,b:7600\n", "");
	expect("lock deploy -- sh -c 'echo ${LOCKD_ENDPOINTS-unset}'", 0, "unset\n", "");
}

static void test_verb_lock__conflict_status_is_for_conflicts_only(void **state) {
	(void)state;
	setenv("FAKE_ACQUIRE", "INVALID", 1);
	expect("lock deploy --try -E 3", EXIT_OTHER, "", "lockctl: lock: deploy: the request is invalid\n");
}

static void test_verb_lock__an_answer_that_never_comes_is_unreachable(void **state) {
	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	setenv("FAKE_CLOSE", "DEADLINE", 1);
	expect("lock deploy --wait 10ms --timeout 20ms", EXIT_UNREACHABLE, "",
	       "lockctl: lock: deploy: the request timed out before a reply arrived\n");
}

static void test_verb_lock__the_wait_ends_though_the_cluster_counts_it_anew(void **state) {
	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	expect("lock deploy --wait 10ms --timeout 20ms", EXIT_NOT_ACQUIRED, "",
	       "lockctl: lock: deploy: the wait ended before the lock was granted" HELD_BY "; see 'lockctl why'\n");
	expect("lock deploy --wait 10ms --timeout 20ms -E 3", 3, "",
	       "lockctl: lock: deploy: the wait ended before the lock was granted" HELD_BY "; see 'lockctl why'\n");
}

static void test_verb_lock__runs_the_command_under_the_lock(void **state) {
	(void)state;
	setenv("LOCKD_TOKEN", "stale", 1);
	expect("lock deploy --wait 30s --ttl 20s -- sh -c 'echo $LOCKD_LOCK $LOCKD_TOKEN $LOCKD_SESSION; cat "
	       "$FAKE_LOG'",
	       0, "deploy 41 1.1.65536\nopen NULL\nsession ttl 20000 label sh\nacquire deploy value NULL wait 30000\n",
	       "");
	unsetenv("LOCKD_TOKEN");
	expect_log(
		"open NULL\nsession ttl 20000 label sh\nacquire deploy value NULL wait 30000\nsession close\nclose\n");
}

static void test_verb_lock__exits_as_the_command_did(void **state) {
	(void)state;
	expect("lock deploy -- sh -c 'exit 7'", 7, "", "");
	expect("lock deploy -- sh -c 'kill -KILL $$'", 128 + SIGKILL, "", "");
	expect("lock deploy -- sh -c 'kill -TERM $$'", 128 + SIGTERM, "", "");
}

static void test_verb_lock__releases_when_the_command_cannot_be_run(void **state) {
	(void)state;
	expect("lock deploy -- /nowhere/command", EXIT_NOT_FOUND, "",
	       "lockctl: /nowhere/command: No such file or directory\n");
	expect_log("open NULL\nsession ttl 10000 label /nowhere/command\nacquire deploy value NULL wait -1\nsession "
		   "close\n"
		   "close\n");
	expect("lock deploy -- /etc/passwd", EXIT_NOT_EXECUTABLE, "", "lockctl: /etc/passwd: Permission denied\n");
	expect("lock deploy -- /etc/passwd/x", EXIT_NOT_EXECUTABLE, "", "lockctl: /etc/passwd/x: Not a directory\n");
}

static void test_verb_lock__an_unconfirmed_release_is_told_and_keeps_the_status(void **state) {
	(void)state;
	setenv("FAKE_CLOSE", "DEADLINE", 1);
	expect("lock deploy -- sh -c 'exit 7'", 7, "",
	       "lockctl: lock: deploy: the request timed out before a reply arrived\n"
	       "lockctl: lock: deploy: the release was not confirmed; the lock becomes free when the lease "
	       "expires in about 10.0s\n");
	setenv("FAKE_ACQUIRE", "HELD", 1);
	expect("lock deploy", EXIT_NOT_ACQUIRED, "",
	       "lockctl: lock: deploy: the lock is held or has waiters" HELD_BY "\n");
}

static void test_verb_lock__passes_signals_on_to_the_command(void **state) {
	static const int signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};

	(void)state;
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) {
		struct process process;
		char line[256], *ready;

		snprintf(line, sizeof line,
			 "lock deploy -- sh -c 'trap \"echo got; kill -9 \\$! 2>/dev/null; exit 3\" %d; sleep 60 >&- 2>&- & echo "
			 "ready; "
			 "wait'",
			 signals[i]);
		process_start(&process, line);
		ready = process_read_line(&process);
		assert_string_equal(ready, "ready");
		free(ready);
		kill(process.pid, signals[i]);
		process_wait(&process);
		assert_string_equal(process.out, "got\n");
		assert_int_equal(process.status, 3);
		process_free(&process);
	}
}

static void test_verb_lock__signals_reach_what_the_command_started(void **state) {
	struct process process;
	char *ready;

	(void)state;
	/* The inner shell would hold the output open if it survived. It does not fork: a child that is born just after
	 * the signal would never get it. */
	process_start(&process, "lock deploy -- sh -c 'sh -c \"echo ready; exec sleep 60\"; true'");
	ready = process_read_line(&process);
	assert_string_equal(ready, "ready");
	free(ready);
	kill(process.pid, SIGTERM);
	process_wait(&process);
	assert_int_equal(process.status, 128 + SIGTERM);
	process_free(&process);
}

/* Starts `line` as nohup(1) and the like do. */
static void start_ignoring(struct process *process, int signal, const char *line) {
	const struct sigaction ignore = {.sa_handler = SIG_IGN};
	struct sigaction before;

	sigaction(signal, &ignore, &before);
	process_start(process, line);
	sigaction(signal, &before, NULL);
}

static void test_verb_lock__sees_the_end_where_sigchld_was_ignored(void **state) {
	struct process process;

	(void)state;
	start_ignoring(&process, SIGCHLD, "lock deploy -- sh -c 'exit 7'");
	process_wait(&process);
	assert_int_equal(process.status, 7);
	process_free(&process);
}

static void test_verb_lock__a_waiting_nohup_keeps_its_place(void **state) {
	struct process process;

	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	start_ignoring(&process, SIGHUP, "lock deploy -- sh -c 'kill -HUP $$; echo run'");
	process_await_log("acquire");
	kill(process.pid, SIGHUP);
	tell("GRANT\n");
	process_wait(&process);
	assert_string_equal(process.out, "run\n");
	assert_int_equal(process.status, 0);
	process_free(&process);
}

static void test_verb_lock__a_holding_nohup_keeps_the_lock(void **state) {
	struct process process;
	char *text;

	(void)state;
	start_ignoring(&process, SIGHUP, "lock deploy");
	text = process_read_line(&process);
	free(text);
	kill(process.pid, SIGHUP);
	tell("EXPIRED\n"); /* which it could not hear of any more */
	process_wait(&process);
	assert_int_equal(process.status, EXIT_LEASE_LOST);
	process_free(&process);
}

static void test_verb_lock__signals_end_a_stopped_command(void **state) {
	static const int signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

	(void)state;
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) {
		struct process process;
		char *ready;

		process_start(&process, "lock deploy -- sh -c 'echo $$; kill -STOP $$; echo went on; sleep 60'");
		ready = process_read_line(&process);
		await_state((int)strtol(ready, NULL, 10), 'T');
		free(ready);
		kill(process.pid, signals[i]);
		process_wait(&process);
		assert_string_equal(process.out, "");
		assert_int_equal(process.status, 128 + signals[i]);
		process_free(&process);
	}
}

static void test_verb_lock__dies_as_the_command_did(void **state) {
	struct process process;
	int status;

	(void)state;
	process_start(&process, "lock deploy -- sh -c 'kill -INT $$'");
	assert_int_equal(waitpid(process.pid, &status, 0), process.pid);
	assert_true(WIFSIGNALED(status));
	assert_int_equal(WTERMSIG(status), SIGINT);
	expect_log("open NULL\nsession ttl 10000 label sh\nacquire deploy value NULL wait -1\nsession close\nclose\n");
	close(process.out_fd);
	close(process.err_fd);
}

static void test_verb_lock__killed_it_takes_the_command_along(void **state) {
	struct process process;
	char *ready;

	(void)state;
	/* Any of them would hold the output open for a minute. */
	process_start(&process, "lock deploy -- sh -c '(trap \"\" TERM HUP; sleep 60; true) & echo ready; wait'");
	ready = process_read_line(&process);
	free(ready);
	kill(process.pid, SIGKILL);
	process_wait(&process);
	assert_int_equal(process.status, 128 + SIGKILL);
	process_free(&process);
}

static void test_verb_lock__stopped_it_does_not_let_the_command_outlive_the_lease(void **state) {
	struct process process;
	char *ready;

	(void)state;
	process_start(&process, "lock deploy --ttl 3s -- sh -c 'echo $$; sleep 60; true'");
	ready = process_read_line(&process);
	kill(process.pid, SIGSTOP);
	while (kill((pid_t)strtol(ready, NULL, 10), 0) == 0) /* until the watchdog has killed and reaped the command */
		usleep(1000);
	free(ready);
	kill(process.pid, SIGCONT);
	process_wait(&process);
	assert_int_equal(process.status, EXIT_LEASE_LOST);
	process_free(&process);
}

static void test_verb_lock__tells_the_library_when_it_stops_the_command(void **state) {
	static const char *const cases[][2] = {
		{"lock deploy -- true", "margin 2000\n"},
		{"lock deploy --ttl 15s --kill-after 5s -- true", "margin 5000\n"},
		{"campaign web me --kill-after 3s --cleanup true -- true", "margin 4000\n"},
		{"lock deploy --kill-after 0 -- true", "margin 1\n"},
	};

	(void)state;
	setenv("FAKE_LOG_MARGIN", "1", 1);
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct process process;
		char *log;

		(void)remove(getenv("FAKE_LOG")); /* the first case has none */
		process_run(&process, cases[i][0]);
		log = process_log();
		assert_non_null(strstr(log, cases[i][1]));
		free(log);
		process_free(&process);
	}
	unsetenv("FAKE_LOG_MARGIN");
}

#define MARGIN_WARNING(verb, cause, ttl)                                                                               \
	"lockctl: " verb ": a: warning: --kill-after " cause " too little of the TTL, so a node failure or a short "   \
	"outage can stop this holder; acquire the lock with --ttl " ttl " or more\n"
#define KILL_AFTER_WARNING(ttl) MARGIN_WARNING("lock", "leaves", ttl)
#define CLEANUP_WARNING(ttl) MARGIN_WARNING("campaign", "and --cleanup-margin leave", ttl)

static void test_verb_lock__warns_if_the_margins_leave_too_little_spare_time(void **state) {
	static const char *const cases[][2] = {
		{"lock a -- true", ""},
		{"lock a --ttl 24h -- true", ""},
		{"lock a --kill-after 2001ms -- true", KILL_AFTER_WARNING("11s")},
		{"lock a --kill-after 2001ms --quiet -- true", ""},
		{"lock a --ttl 9999ms --kill-after 3s -- true", ""},
		{"lock a --ttl 11500ms --kill-after 3300ms -- true", KILL_AFTER_WARNING("12s")},
		{"lock a --ttl 12s --kill-after 3300ms -- true", ""},
		{"lock a --ttl 12s --kill-after 3301ms -- true", KILL_AFTER_WARNING("13s")},
		/* Both default margins grow with the TTL. */
		{"campaign a me --cleanup true -- true", CLEANUP_WARNING("13s")},
		{"campaign a me --cleanup true --ttl 12s -- true", CLEANUP_WARNING("13s")},
		{"campaign a me --cleanup true --ttl 13s -- true", ""},
		{"campaign a me --cleanup true --kill-after 3s -- true", CLEANUP_WARNING("14s")},
		{"campaign a me --cleanup true --kill-after 3s --cleanup-margin 300ms -- true", CLEANUP_WARNING("12s")},
		{"campaign a me --cleanup true --kill-after 1s -- true", ""},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
		expect(cases[i][0], 0, "", cases[i][1]);
}

static void test_verb_lock__jeopardy_warns_and_stops_nothing(void **state) {
	struct process process;
	char line[256] = "", *ready;

	(void)state;
	setenv("FAKE_ERROR", "10.0.0.1:7600: timed out", 1);
	process_start(&process,
		      "lock deploy -- sh -c 'trap \"kill \\$! 2>/dev/null; exit 4\" USR1; sleep 60 >&- 2>&- & echo ready; wait'");
	ready = process_read_line(&process);
	free(ready);
	tell("JEOPARDY 60900\n");
	assert_true(read(process.err_fd, line, sizeof line - 1) > 0);
	assert_string_equal(line, "lockctl: lock: deploy: the renewal is overdue; the lease expires in 1m00s "
				  "(10.0.0.1:7600: timed out)\n");
	tell("SAFE\n");
	memset(line, 0, sizeof line);
	assert_true(read(process.err_fd, line, sizeof line - 1) > 0);
	assert_string_equal(line, "lockctl: lock: deploy: lease renewal has resumed\n");
	kill(process.pid, SIGUSR1);
	process_wait(&process);
	assert_string_equal(process.err, "");
	assert_int_equal(process.status, 4);
	process_free(&process);
}

static void test_verb_lock__lost_lease_stops_the_command(void **state) {
	(void)state;
	expect("lock deploy -- sh -c 'trap \"echo stopped; exit 0\" TERM; echo EXPIRED >$FAKE_FIFO; while :; do :; "
	       "done'",
	       EXIT_LEASE_LOST, "stopped\n", "lockctl: lock: deploy: the lease is lost: stopping sh\n");
}

static void test_verb_lock__lost_lease_kills_a_command_that_does_not_stop(void **state) {
	(void)state;
	expect("lock deploy --kill-after 50ms -- sh -c 'trap \"\" TERM; echo EXPIRED >$FAKE_FIFO; sleep 60; echo "
	       "survived'",
	       EXIT_LEASE_LOST, "",
	       "lockctl: lock: deploy: the lease is lost: stopping sh\n"
	       "lockctl: lock: deploy: sh has not stopped in time and is being killed" SEE_STOP_OPTIONS);
}

static void test_verb_lock__lost_lease_kills_what_the_command_leaves_behind(void **state) {
	struct process process;

	(void)state;
	/* The background process ignores SIGTERM and would hold the output open for a minute. */
	process_run(&process, "lock deploy -- sh -c '(trap \"\" TERM; echo EXPIRED >$FAKE_FIFO; sleep 60) & wait'");
	assert_non_null(strstr(process.err, " being killed" SEE_STOP_OPTIONS));
	assert_int_equal(process.status, EXIT_LEASE_LOST);
	process_free(&process);
}

static void test_verb_lock__lost_lease_kills_other_sessions(void **state) {
	(void)state;
	/* The process in the other session would keep the output open for ten minutes. */
	expect("lock deploy -- sh -c 'setsid sh -c \"echo EXPIRED >$FAKE_FIFO; exec sleep 600\" & wait'", EXIT_LEASE_LOST,
	       "", "lockctl: lock: deploy: the lease is lost: stopping sh\n");
}

static void test_verb_lock__stops_the_command_before_the_lease_ends(void **state) {
	(void)state;
	/* Less is left than the ladder needs: it starts at once, with most of the lease still to run. */
	expect("lock deploy --ttl 15s -- sh -c 'trap \"exit 0\" TERM; echo JEOPARDY 2900 >$FAKE_FIFO; while :; do :; "
	       "done'",
	       EXIT_LEASE_LOST, "", "lockctl: lock: deploy: the lease is about to expire: stopping sh\n");
}

static void test_verb_lock__a_stopped_command_is_stopped_all_the_same(void **state) {
	(void)state;
	expect("lock deploy -- sh -c 'trap \"exit 0\" TERM; (sleep 0.05; echo EXPIRED >$FAKE_FIFO) & kill -STOP $$'",
	       EXIT_LEASE_LOST, "",
	       "lockctl: lock: deploy: the lease is lost: stopping sh\n"
	       "lockctl: lock: deploy: sh is being killed during its stop, because the lease cannot be renewed\n");
}

static void hold_and_signal(const char *line, const char *says, int signal) {
	struct process process;
	char *text;

	process_start(&process, line);
	text = process_read_line(&process);
	assert_string_equal(text, says);
	free(text);
	kill(process.pid, signal);
	process_wait(&process);
	assert_string_equal(process.err, "");
	assert_int_equal(process.status, 0);
	process_free(&process);
}

static void test_verb_lock__without_command_holds_until_interrupted(void **state) {
	(void)state;
	hold_and_signal("lock deploy", "deploy 41", SIGINT);
	expect_log(
		"open NULL\nsession ttl 10000 label NULL\nacquire deploy value NULL wait -1\nsession close\nclose\n");
	hold_and_signal("lock deploy --json",
			"{\"name\":\"deploy\",\"token\":\"41\",\"revision\":\"655360\",\"session\":\"1.1.65536\",\"value\":null}",
			SIGTERM);
}

static void test_verb_lock__without_command_ends_with_the_lease(void **state) {
	struct process process;
	char *text;

	(void)state;
	process_start(&process, "lock deploy");
	text = process_read_line(&process);
	free(text);
	tell("EXPIRED\n");
	process_wait(&process);
	assert_string_equal(process.err, "lockctl: lock: deploy: the lease is lost\n");
	assert_int_equal(process.status, EXIT_LEASE_LOST);
	process_free(&process);
}

static void test_verb_lock__interrupted_while_waiting_gives_up_the_seat(void **state) {
	struct process process;
	char *log;

	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	process_start(&process, "lock deploy");
	process_await_log("acquire");
	kill(process.pid, SIGINT);
	process_wait(&process);
	assert_int_equal(process.status, 128 + SIGINT);
	log = process_log();
	assert_non_null(strstr(log, "session close\n"));
	free(log);
	process_free(&process);
}

static void test_verb_lock__a_granted_wait_goes_on(void **state) {
	struct process process;

	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	process_start(&process, "lock deploy --wait 1m -- echo run");
	tell("GRANT\n");
	process_wait(&process);
	assert_string_equal(process.out, "run\n");
	assert_int_equal(process.status, 0);
	process_free(&process);
}

/* The library would keep waiting in each of these cases. */
static void test_verb_lock__options_decide_what_ends_the_wait(void **state) {
	static const struct {
		const char *line, *event, *error;
		int status;
	} rows[] = {
		{"lock a -- true", "JEOPARDY 0\n", "use --wait to keep waiting", EXIT_UNREACHABLE},
		{"lock a --wait 1h --timeout 1m -- true", "JEOPARDY 0\n", "outage longer than the TTL", EXIT_UNREACHABLE},
		{"lock a --wait 1h -- true", "ENDED\n", "'lockctl session end'", EXIT_UNREACHABLE},
		{"lock a --wait 1h -- true", "EXPIRED\nGRANT\n", "lost its place in the queue", 0},
		{"lock a --wait forever -- true", "ENDED\nGRANT\n", "lost its place in the queue", 0},
	};

	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct process process;

		(void)unlink(getenv("FAKE_LOG"));
		process_start(&process, rows[i].line);
		process_await_log("acquire");
		tell(rows[i].event);
		process_wait(&process);
		if (process.status != rows[i].status || !strstr(process.err, rows[i].error))
			fail_msg("%s: exit status %d, %s", rows[i].line, process.status, process.err);
		process_free(&process);
	}
}

static void test_verb_lock__stopped_for_long_while_waiting_it_queues_again(void **state) {
	struct process process;

	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	process_start(&process, "lock deploy -- echo run");
	process_await_log("acquire");
	kill(process.pid, SIGSTOP);
	await_state(process.pid, 'T');
	tell("EXPIRED\n");
	kill(process.pid, SIGCONT);
	process_await_log("session close\nsession ttl 10000 label echo\nacquire");
	tell("GRANT\n");
	process_wait(&process);
	assert_non_null(strstr(process.err, "lost its place in the queue"));
	assert_string_equal(process.out, "run\n");
	assert_int_equal(process.status, 0);
	process_free(&process);
}

static void test_verb_lock__session_lost_while_waiting_is_unreachable(void **state) {
	struct process process;

	(void)state;
	setenv("FAKE_ACQUIRE", "PENDING", 1);
	process_start(&process, "lock deploy -- echo run");
	tell("EXPIRED\n");
	process_wait(&process);
	assert_string_equal(process.out, "");
	assert_string_equal(process.err, "lockctl: lock: deploy: the session has expired or was ended\n"
					 "lockctl: lock: deploy: a wait ends with 'lockctl session end', or with an outage "
					 "longer than the TTL; use --wait to keep waiting during an outage\n");
	assert_int_equal(process.status, EXIT_UNREACHABLE);
	process_free(&process);
}

#define TEST(name) cmocka_unit_test_setup_teardown(test_verb_lock__##name, process_setup, process_teardown)

int main(void) {
	const struct CMUnitTest tests[] = {
		TEST(exits_by_the_status_of_each_call),
		TEST(says_why_the_cluster_does_not_answer),
		TEST(conflict_gets_the_chosen_status),
		TEST(conflict_status_is_for_conflicts_only),
		TEST(conflict_can_be_quiet),
		TEST(conflict_names_no_holder_that_has_gone),
		TEST(the_command_asks_the_same_cluster),
		TEST(an_answer_that_never_comes_is_unreachable),
		TEST(the_wait_ends_though_the_cluster_counts_it_anew),
		TEST(runs_the_command_under_the_lock),
		TEST(exits_as_the_command_did),
		TEST(releases_when_the_command_cannot_be_run),
		TEST(an_unconfirmed_release_is_told_and_keeps_the_status),
		TEST(passes_signals_on_to_the_command),
		TEST(signals_reach_what_the_command_started),
		TEST(sees_the_end_where_sigchld_was_ignored),
		TEST(a_waiting_nohup_keeps_its_place),
		TEST(a_holding_nohup_keeps_the_lock),
		TEST(signals_end_a_stopped_command),
		TEST(dies_as_the_command_did),
		TEST(killed_it_takes_the_command_along),
		TEST(stopped_it_does_not_let_the_command_outlive_the_lease),
		TEST(tells_the_library_when_it_stops_the_command),
		TEST(warns_if_the_margins_leave_too_little_spare_time),
		TEST(jeopardy_warns_and_stops_nothing),
		TEST(lost_lease_stops_the_command),
		TEST(lost_lease_kills_a_command_that_does_not_stop),
		TEST(lost_lease_kills_what_the_command_leaves_behind),
		TEST(lost_lease_kills_other_sessions),
		TEST(stops_the_command_before_the_lease_ends),
		TEST(a_stopped_command_is_stopped_all_the_same),
		TEST(without_command_holds_until_interrupted),
		TEST(without_command_ends_with_the_lease),
		TEST(interrupted_while_waiting_gives_up_the_seat),
		TEST(a_granted_wait_goes_on),
		TEST(options_decide_what_ends_the_wait),
		TEST(stopped_for_long_while_waiting_it_queues_again),
		TEST(session_lost_while_waiting_is_unreachable),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
