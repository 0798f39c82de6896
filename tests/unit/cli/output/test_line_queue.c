/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/report.h"
#include "cli/output/line_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* As long as the cursor of a cluster with many Raft groups. */
#define CURSOR "%02000d"

static int print_too_many_lines(void) {
	struct line_queue queue;
	struct signals signals = {0};
	char cursor[2048];

	if (!freopen("/dev/null", "w", stdout) || line_queue_init(&queue) || signals_block(&signals))
		return 1;
	for (int i = 1; i <= LINE_QUEUE_CAPACITY + 2; i++) {
		snprintf(cursor, sizeof cursor, CURSOR, i);
		line_queue_add(&queue, strdup("{\"event\":\"granted\"}"), cursor);
	}
	return line_queue_print(&queue, NULL, &signals, 0, "watch", "--resume");
}

static void test_line_queue__overflow_reports_the_cursor_of_the_last_printed_line(void **state) {
	char message[4096] = "", expected[4096];
	int ends[2], status;
	pid_t pid;

	(void)state;
	assert_int_equal(pipe(ends), 0);
	pid = fork();
	if (pid == 0)
		_exit(dup2(ends[1], STDERR_FILENO) < 0 ? 1 : print_too_many_lines());
	close(ends[1]);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(WEXITSTATUS(status), EXIT_OTHER);
	assert_true(read(ends[0], message, sizeof message - 1) > 0);
	close(ends[0]);
	snprintf(expected, sizeof expected, "--resume " CURSOR "\n", LINE_QUEUE_CAPACITY);
	assert_non_null(strstr(message, expected));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_line_queue__overflow_reports_the_cursor_of_the_last_printed_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
