/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/wait_notice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <time.h>

static int64_t now_ms;

/* Replaces the C library's clock. */
int clock_gettime(clockid_t clock_id, struct timespec *tp) {
	(void)clock_id;
	*tp = (struct timespec){.tv_sec = now_ms / 1000, .tv_nsec = now_ms % 1000 * 1000000};
	return 0;
}

/* With --wait 2, less than the usual time for a read is left when the notice is due. */
static void test_wait_notice__explains_a_short_wait(void **unused) {
	const struct verb verb = {.name = "lock"};
	const struct arguments arguments = {.verb = &verb, .operands = {"job"}};
	struct wait_notice notice = {.arguments = &arguments, .due_ms = 1000};
	struct lockd_client *client;

	(void)unused;
	assert_int_equal(lockd_open_with(&(struct lockd_access){0}, &client), LOCKD_OK);
	now_ms = 1050;
	(void)wait_notice_step(&notice, client, 2000);
	assert_ptr_equal(notice.reported.name, arguments.operands[0]);
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_wait_notice__explains_a_short_wait)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
