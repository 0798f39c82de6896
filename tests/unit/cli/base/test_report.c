/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/report.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

/* Checks the exit status and everything that report_resource_error() writes to standard error. */
static void expect_report(int error, const char *remedy) {
	char expected[512], actual[512] = "";
	int ends[2], saved = dup(STDERR_FILENO), status;

	assert_true(saved >= 0);
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
	errno = EINTR; /* pthread_create() does not set errno, so the message must depend only on the argument. */
	status = report_resource_error("start a thread", error);
	assert_int_equal(dup2(saved, STDERR_FILENO), STDERR_FILENO);
	(void)close(saved);
	(void)close(ends[1]);
	assert_true(read(ends[0], actual, sizeof actual - 1) >= 0);
	(void)close(ends[0]);

	(void)snprintf(expected, sizeof expected, "lockctl: cannot start a thread: %s; %s\n", strerror(error), remedy);
	assert_string_equal(actual, expected);
	assert_int_equal(status, 70);
}

static void test_report__names_the_limit_of_an_exhausted_resource(void **state) {
	(void)state;
	expect_report(EMFILE, "raise the limit on open files (ulimit -n)");
	expect_report(ENFILE, "close files in other processes, or raise the sysctl fs.file-max");
	expect_report(EAGAIN, "raise the limit on processes (ulimit -u, or TasksMax= in systemd), or free some memory");
	expect_report(ENOMEM, "free some memory, or raise the memory limit");
}

static void test_report__suggests_a_sandbox_for_other_errors(void **state) {
	const char *remedy = "check whether a sandbox, such as a seccomp filter, restricts lockctl's system calls";

	(void)state;
	expect_report(EPERM, remedy);
	expect_report(ENOSYS, remedy);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_report__names_the_limit_of_an_exhausted_resource),
		cmocka_unit_test(test_report__suggests_a_sandbox_for_other_errors),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
