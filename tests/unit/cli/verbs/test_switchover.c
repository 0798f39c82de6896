/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/switchover.h"

#include <lockd/lockd.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TOKEN = 7, TTL_MS = 10000 };

static struct lockd_person holder, waiter;
static struct lockd_view lock;
static struct lockd_views views;
static struct switchover_reading last;
static int64_t now_ms;

/* The holder has been recalled, and the target is the first waiter. */
static int setup(void **test) {
	static const struct lockd_person *const holders[] = {&holder}, *const waiters[] = {&waiter};
	static const struct lockd_view *const locks[] = {&lock};

	(void)test;
	views = (struct lockd_views){.n = 1, .views = locks, .answer.node = 1};
	last = (struct switchover_reading){0};
	holder = (struct lockd_person){.ttl_ms = TTL_MS};
	waiter = (struct lockd_person){.value = "target"};
	lock = (struct lockd_view){.value = "old",
				   .token = TOKEN,
				   .recalled = 1,
				   .n_holders = 1,
				   .holders = holders,
				   .n_waiters = 1,
				   .waiters = waiters};
	return 0;
}

static enum switchover_progress progress(void) {
	return switchover_progress_of(&views, now_ms, TOKEN, "target", &last);
}

static enum switchover_progress read_after(int delay_ms, uint32_t lease_ms) {
	now_ms += delay_ms;
	holder.lease_ms = lease_ms;
	return progress();
}

static void grant_to_target(void) {
	lock.value = "target";
	lock.token++;
	lock.recalled = 0;
	lock.n_waiters = 0;
}

static void test_switchover__waits_while_the_target_is_first(void **test) {
	(void)test;
	assert_int_equal(progress(), SWITCHOVER_RELEASING);
	lock.n_holders = 0;
	assert_int_equal(progress(), SWITCHOVER_DELAYED);
	waiter.value = "other";
	assert_int_equal(progress(), SWITCHOVER_FAILED);
	assert_int_equal(switchover_progress_of(NULL, now_ms, TOKEN, "target", &last), SWITCHOVER_FAILED);
}

static void test_switchover__fails_if_the_target_waits_behind_a_later_holder(void **test) {
	(void)test;
	lock.token++;
	assert_int_equal(progress(), SWITCHOVER_FAILED);
}

static void test_switchover__needs_a_renewal_during_the_command(void **test) {
	(void)test;
	grant_to_target();
	lock.held_ms = 5 * TTL_MS;
	assert_int_equal(read_after(100, 0), SWITCHOVER_UNCONFIRMED); /* the lease is unknown */
	assert_int_equal(read_after(100, 9000), SWITCHOVER_UNCONFIRMED);
	assert_int_equal(read_after(100, 9000), SWITCHOVER_UNCONFIRMED);
	assert_int_equal(read_after(100, 8900), SWITCHOVER_UNCONFIRMED);
	assert_int_equal(read_after(100, 9950), SWITCHOVER_DONE);
}

static void test_switchover__takes_no_other_extension_for_a_renewal(void **test) {
	(void)test;
	grant_to_target();
	assert_int_equal(read_after(100, 8000), SWITCHOVER_UNCONFIRMED);
	views.answer.node = 2;
	assert_int_equal(read_after(100, 8500), SWITCHOVER_UNCONFIRMED);
	lock.revision++;
	lock.held_ms = 200;
	assert_int_equal(read_after(100, 8800), SWITCHOVER_UNCONFIRMED);
	lock.held_ms = 50; /* a second move gives the same revision in another group */
	assert_int_equal(read_after(100, 9000), SWITCHOVER_UNCONFIRMED);
	assert_int_equal(read_after(400, 9500), SWITCHOVER_UNCONFIRMED); /* node 2 is elected again */
	holder.detached = 1;
	assert_int_equal(read_after(100, 9950), SWITCHOVER_UNCONFIRMED);
}

static void test_switchover__needs_two_renewals_over_a_slow_link(void **test) {
	(void)test;
	grant_to_target();
	assert_int_equal(read_after(900, 8900), SWITCHOVER_UNCONFIRMED);
	assert_int_equal(read_after(900, 9700), SWITCHOVER_UNCONFIRMED);
	assert_int_equal(read_after(900, 8800), SWITCHOVER_UNCONFIRMED);
	assert_int_equal(read_after(900, 9600), SWITCHOVER_DONE);
}

static void test_switchover__needs_the_claim_of_a_lease_by_name(void **test) {
	(void)test;
	grant_to_target();
	holder.ttl_version = 1;
	assert_int_equal(progress(), SWITCHOVER_UNCONFIRMED);
	holder.ttl_version = 2;
	assert_int_equal(progress(), SWITCHOVER_DONE);
	lock.recalled = 1;
	assert_int_equal(progress(), SWITCHOVER_FAILED);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_switchover__waits_while_the_target_is_first, setup),
		cmocka_unit_test_setup(test_switchover__fails_if_the_target_waits_behind_a_later_holder, setup),
		cmocka_unit_test_setup(test_switchover__needs_a_renewal_during_the_command, setup),
		cmocka_unit_test_setup(test_switchover__takes_no_other_extension_for_a_renewal, setup),
		cmocka_unit_test_setup(test_switchover__needs_two_renewals_over_a_slow_link, setup),
		cmocka_unit_test_setup(test_switchover__needs_the_claim_of_a_lease_by_name, setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
