/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/verbs/switchover.h"

#include <lockd/lockd.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TOKEN = 7, TTL_MS = 10000 };

static struct lockd_person holder, waiter;
static struct lockd_view lock;

/* The holder has been recalled, and the target is the first waiter. */
static int setup(void **test) {
	static const struct lockd_person *const holders[] = {&holder}, *const waiters[] = {&waiter};

	(void)test;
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
	return switchover_progress_of(&lock, TOKEN, "target");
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
	assert_int_equal(switchover_progress_of(NULL, TOKEN, "target"), SWITCHOVER_FAILED);
}

static void test_switchover__fails_if_the_target_waits_behind_a_later_holder(void **test) {
	(void)test;
	lock.token++;
	assert_int_equal(progress(), SWITCHOVER_FAILED);
}

static void test_switchover__needs_a_renewal_after_the_grant(void **test) {
	(void)test;
	grant_to_target();
	lock.held_ms = 2000;
	holder.lease_ms = TTL_MS - 2100;
	assert_int_equal(progress(), SWITCHOVER_UNCONFIRMED);
	holder.lease_ms = TTL_MS - 100;
	assert_int_equal(progress(), SWITCHOVER_DONE);
	lock.held_ms = TTL_MS + 5000; /* the expiry is overdue */
	holder.lease_ms = 0;
	assert_int_equal(progress(), SWITCHOVER_UNCONFIRMED);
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
		cmocka_unit_test_setup(test_switchover__needs_a_renewal_after_the_grant, setup),
		cmocka_unit_test_setup(test_switchover__needs_the_claim_of_a_lease_by_name, setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
