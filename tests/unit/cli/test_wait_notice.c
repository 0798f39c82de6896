/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/format/wait_notice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { MINUTE_MS = 60000 };

static int64_t now_ms;
static enum lockd_status look_status = LOCKD_NOT_FOUND;
static unsigned n_looks, n_messages;
static char message[1024];

/* Replaces the C library's clock. */
int clock_gettime(clockid_t clock_id, struct timespec *tp) {
	(void)clock_id;
	*tp = (struct timespec){.tv_sec = now_ms / 1000, .tv_nsec = now_ms % 1000 * 1000000};
	return 0;
}

int fake_isatty(int fd) __asm__("__wrap_isatty");
__attribute__((format(printf, 1, 2))) void fake_report(const char *format, ...) __asm__("__wrap_report");
enum lockd_status fake_look(struct lockd_client *client, const char *name, const struct lockd_read *read,
			    int timeout_ms, struct lockd_views **ret) __asm__("__wrap_lockd_look");

int fake_isatty(int fd) {
	(void)fd;
	return 0;
}

void fake_report(const char *format, ...) {
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(message, sizeof message, format, arguments);
	va_end(arguments);
	n_messages++;
}

enum lockd_status fake_look(struct lockd_client *client, const char *name, const struct lockd_read *read,
			    int timeout_ms, struct lockd_views **ret) {
	static const struct lockd_person holder = {.owner = "ann", .host = "runner", .label = "run 4711"};
	static const struct lockd_person *const holders[] = {&holder};
	static struct lockd_view view = {.name = "job", .n_holders = 1, .holders = holders, .waiting = 1};
	static const struct lockd_view *const views[] = {&view};

	(void)client, (void)name, (void)read, (void)timeout_ms;
	n_looks++;
	if (look_status != LOCKD_OK && look_status != LOCKD_COOLDOWN)
		return look_status;
	view.rest_ms = look_status == LOCKD_COOLDOWN;
	*ret = calloc(1, sizeof **ret);
	**ret = (struct lockd_views){.n = 1, .views = views};
	return LOCKD_OK;
}

struct wait {
	const char *ci; /* NULL: not set */
	bool quiet;
	enum lockd_status look_status;
	int64_t queued_ms; /* when the cluster first responds */
	int64_t end_ms;
};

static void simulate(struct wait wait) {
	const struct verb verb = {.name = "lock"};
	const struct arguments arguments = {
		.verb = &verb, .operands = {"job"}, .wait_ms = LOCKD_FOREVER, .given[OPTION_QUIET] = wait.quiet};
	struct wait_notice notice;
	struct lockd_client *client;

	assert_int_equal(wait.ci ? setenv("CI", wait.ci, 1) : unsetenv("CI"), 0);
	assert_int_equal(lockd_open_with(&(struct lockd_access){0}, &client), LOCKD_OK);
	now_ms = n_looks = n_messages = 0;
	look_status = wait.look_status;
	wait_notice_init(&notice, &arguments);
	while (now_ms < wait.end_ms) {
		int64_t next_ms;

		notice.is_queued = now_ms >= wait.queued_ms;
		next_ms = wait_notice_step(&notice, client, INT64_MAX);
		assert_true(next_ms > now_ms);
		now_ms = !notice.is_queued && wait.queued_ms < next_ms ? wait.queued_ms : next_ms;
	}
	lockd_close(client);
}

static void test_wait_notice__is_silent_outside_ci(void **unused) {
	const char *const values[] = {NULL, "", "0", "false", "False"};

	(void)unused;
	for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
		simulate((struct wait){.ci = values[i], .queued_ms = 8000, .end_ms = 60 * MINUTE_MS});
		assert_int_equal(n_messages + n_looks, 0);
	}
	simulate((struct wait){.ci = "true", .quiet = true, .queued_ms = MINUTE_MS, .end_ms = 60 * MINUTE_MS});
	assert_int_equal(n_messages + n_looks, 0);
}

static void test_wait_notice__reminds_in_ci_with_few_reads(void **unused) {
	const struct {
		enum lockd_status status;
		const char *text;
		unsigned n_looks_max;
	} reasons[] = {{LOCKD_OK, "(run 4711)", 20},
		       {LOCKD_COOLDOWN, "cooldown", 20},
		       {LOCKD_UNREACHABLE, "the cluster", 30},
		       {LOCKD_DENIED, "waiting for the lock", 30}};

	(void)unused;
	for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
		simulate((struct wait){.ci = "true", .look_status = reasons[i].status, .end_ms = 60 * MINUTE_MS});
		assert_non_null(strstr(message, reasons[i].text));
		assert_int_equal(n_messages, 20);
		assert_in_range(n_looks, 20, reasons[i].n_looks_max);
	}
}

static void test_wait_notice__names_the_cause_of_a_lasting_outage_once(void **unused) {
	const int64_t ends_ms[] = {15000, 60 * MINUTE_MS};

	(void)unused;
	assert_int_equal(setenv("FAKE_ERROR", "unknown CA", 1), 0);
	for (size_t i = 0; i < sizeof ends_ms / sizeof *ends_ms; i++) {
		simulate((struct wait){.queued_ms = INT64_MAX, .end_ms = ends_ms[i]});
		assert_non_null(strstr(message, "unknown CA"));
		assert_int_equal(n_messages, 1);
	}
	assert_int_equal(unsetenv("FAKE_ERROR"), 0);
}

/* With --wait 2, less than the usual time for a read is left when the notice is due. */
static void test_wait_notice__explains_a_short_wait(void **unused) {
	const struct verb verb = {.name = "lock"};
	const struct arguments arguments = {.verb = &verb, .operands = {"job"}};
	struct wait_notice notice = {.arguments = &arguments, .due_ms = 1000, .outage_due_ms = INT64_MAX};
	struct lockd_client *client;

	(void)unused;
	assert_int_equal(lockd_open_with(&(struct lockd_access){0}, &client), LOCKD_OK);
	now_ms = 1050;
	look_status = LOCKD_NOT_FOUND;
	(void)wait_notice_step(&notice, client, 2000);
	assert_ptr_equal(notice.reported.name, arguments.operands[0]);
	lockd_close(client);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_wait_notice__is_silent_outside_ci),
		cmocka_unit_test(test_wait_notice__reminds_in_ci_with_few_reads),
		cmocka_unit_test(test_wait_notice__names_the_cause_of_a_lasting_outage_once),
		cmocka_unit_test(test_wait_notice__explains_a_short_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
