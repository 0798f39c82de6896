/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the log with a reader that stalls. Each test logs in a child process, whose standard error is a pipe. */
#include "common/log/log_queue.h"

#include "common/log/log.h"
#include "lockd/io/logging/fatal.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

enum { LINE_BYTES = 1000, FLOOD_LINES = 4 * LOG_QUEUE_BYTES / LINE_BYTES };

struct child {
	pid_t pid;
	FILE *log;
};

struct summary {
	unsigned long lines, audit_records, dropped_lines, dropped_audit_records;
	char last[LINE_BYTES + 100];
};

static struct child start(void (*run)(void), int flags) {
	struct child child;
	int ends[2];

	assert_int_equal(pipe(ends), 0);
	assert_int_equal(fflush(NULL), 0);
	child.pid = fork();
	if (child.pid == 0) {
		alarm(60); /* ends a child that hangs */
		dup2(ends[1], STDERR_FILENO);
		fcntl(STDERR_FILENO, F_SETFL, flags);
		log_init(LOG_LEVEL_INFO);
		log_set_format(LOG_FORMAT_PLAIN);
		if (log_start_queue() < 0)
			_exit(1);
		run();
		exit(0);
	}
	close(ends[1]);
	child.log = fdopen(ends[0], "r");
	return child;
}

/* Waits until the child has called raise(SIGSTOP), and lets it continue. */
static void await_stop(const struct child *child) {
	int status;

	assert_int_equal(waitpid(child->pid, &status, WUNTRACED), child->pid);
	assert_true(WIFSTOPPED(status));
	assert_int_equal(kill(child->pid, SIGCONT), 0);
}

static void await_exit(const struct child *child, int wanted) {
	int status;

	assert_int_equal(waitpid(child->pid, &status, 0), child->pid);
	assert_true(WIFEXITED(status));
	assert_int_equal(WEXITSTATUS(status), wanted);
	assert_int_equal(fclose(child->log), 0);
}

static struct summary read_all(const struct child *child) {
	struct summary summary = {0};
	char line[sizeof summary.last];

	while (fgets(line, sizeof line, child->log)) {
		if (strstr(line, "log lines were dropped")) {
			summary.dropped_lines += strtoul(strstr(line, "lines=") + strlen("lines="), NULL, 10);
			summary.dropped_audit_records += strtoul(strrchr(line, '=') + 1, NULL, 10);
			continue;
		}
		summary.lines++;
		summary.audit_records += strstr(line, "event=audit") == line;
		memcpy(summary.last, line, sizeof line);
	}
	return summary;
}

static void flood(void) {
	for (int i = 0; i < FLOOD_LINES; i++)
		log_info("%*d", LINE_BYTES, i);
}

static void flood_then_fail(void) {
	flood();
	log_event("event=audit did=break");
	(void)raise(SIGSTOP);
	fatal_stop("reason=test");
}

static void test_log_queue__counts_drops_and_keeps_audit_records_and_errors(void **state) {
	static const int flags[] = {0, O_NONBLOCK};

	(void)state;
	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
		struct child child = start(flood_then_fail, flags[i]);
		struct summary summary;

		await_stop(&child);
		summary = read_all(&child);
		await_exit(&child, FATAL_EXIT_STATUS);
		assert_true(summary.dropped_lines > 0);
		assert_int_equal(summary.lines + summary.dropped_lines, FLOOD_LINES + 2);
		assert_int_equal(summary.audit_records, 1);
		assert_int_equal(summary.dropped_audit_records, 0);
		assert_string_equal(summary.last, "stopping at once: reason=test\n");
	}
}

static void flood_with_audit_records(void) {
	struct log_drops drops;

	for (int i = 0; i < FLOOD_LINES; i++)
		log_event("event=audit %*d", LINE_BYTES, i);
	drops = log_queue_drops();
	if (drops.audit_records == 0 || drops.lines != drops.audit_records)
		_exit(1);
	(void)raise(SIGSTOP);
}

static void test_log_queue__counts_audit_records_beyond_the_reserve(void **state) {
	struct child child = start(flood_with_audit_records, 0);
	struct summary summary;

	(void)state;
	await_stop(&child);
	summary = read_all(&child);
	await_exit(&child, 0);
	assert_int_equal(summary.audit_records + summary.dropped_audit_records, FLOOD_LINES);
}

static void test_log_queue__exits_although_nothing_is_read(void **state) {
	struct child child = start(flood, 0);

	(void)state;
	await_exit(&child, 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_log_queue__counts_drops_and_keeps_audit_records_and_errors),
		cmocka_unit_test(test_log_queue__counts_audit_records_beyond_the_reserve),
		cmocka_unit_test(test_log_queue__exits_although_nothing_is_read),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
