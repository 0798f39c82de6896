/* SPDX-License-Identifier: Apache-2.0 */
#include "common/discovery/lookup.h"

#include "fake_resolver.h"

#include <netdb.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static void count_answer(void *arg, const struct lookup_answer *answer) {
	if (answer->error == 0 && answer->n == 1)
		atomic_fetch_add((_Atomic unsigned *)arg, 1);
}

static void test_lookup__knows_numbers_at_once(void **state) {
	struct lookup_answer answer;
	struct lookup lookup;

	(void)state;
	assert_int_equal(lookup_begin(&lookup, "127.0.0.1", NULL, NULL, &answer), 1);
	assert_int_equal(answer.n, 1);
	assert_string_equal(answer.addresses[0].number, "127.0.0.1");
	assert_int_equal(lookup_begin(&lookup, "::1", NULL, NULL, &answer), 1);
	assert_int_equal(answer.addresses[0].family, AF_INET6);
	assert_false(lookup_cancel(&lookup));
}

static void test_lookup__keeps_the_order_of_addresses(void **state) {
	struct lookup_answer answer;

	(void)state;
	lookup_wait("both", 10, &answer);
	assert_int_equal(answer.error, 0);
	assert_int_equal(answer.n, 2);
	assert_string_equal(answer.addresses[0].number, "::1");
	assert_string_equal(answer.addresses[1].number, "127.0.0.1");
	lookup_wait("nobody", 10, &answer);
	assert_int_equal(answer.error, EAI_NONAME);
}

/* A caller that cancels does not block. A later caller gets the result that arrived meanwhile, without a second
 * query. */
static void test_lookup__an_answer_that_came_late_is_kept_for_the_next(void **state) {
	_Atomic unsigned answers = 0;
	struct lookup_answer answer;
	struct lookup lookup;
	int r;

	(void)state;
	fake_resolver_hold();
	lookup_wait("stuck", 0, &answer);
	assert_int_equal(answer.error, EAI_AGAIN);
	assert_int_equal(lookup_begin(&lookup, "stuck", count_answer, &answers, &answer), 0);
	assert_true(lookup_cancel(&lookup));
	fake_resolver_release();
	do {
		r = lookup_begin(&lookup, "stuck", count_answer, &answers, &answer);
		sched_yield();
	} while (r == 0 && lookup_cancel(&lookup));
	assert_int_equal(fake_resolver_asked(), 1);
	while (r == 0 && answers == 0) /* the result arrived just before the cancellation */
		sched_yield();
}

static void test_lookup__has_a_bounded_number_of_threads(void **state) {
	struct lookup lookups[LOOKUP_THREADS_MAX + 3];
	const unsigned n = sizeof lookups / sizeof lookups[0];
	_Atomic unsigned answers = 0;
	struct lookup_answer answer;
	char host[16];

	(void)state;
	fake_resolver_hold();
	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(host, sizeof host, "stuck-%u", i);
		assert_int_equal(lookup_begin(&lookups[i], host, count_answer, &answers, &answer), 0);
	}
	while (fake_resolver_asked() < LOOKUP_THREADS_MAX)
		sched_yield();
	assert_int_equal(fake_resolver_asked(), LOOKUP_THREADS_MAX);
	fake_resolver_release();
	while (answers < n)
		sched_yield();
	assert_int_equal(fake_resolver_asked(), n);
}

static void test_lookup__remembers_the_newest_good_results(void **state) {
	struct lookup_answer answer;
	char host[32];

	(void)state;
	lookup_last_good("dynamic", &answer);
	assert_int_equal(answer.n, 0);
	fake_resolver_set("127.0.0.7");
	lookup_wait("dynamic", 10, &answer);
	fake_resolver_set(NULL);
	lookup_wait("dynamic", 10, &answer);
	assert_int_equal(answer.error, EAI_AGAIN);
	lookup_last_good("dynamic", &answer);
	assert_int_equal(answer.n, 1);
	assert_string_equal(answer.addresses[0].number, "127.0.0.7");

	fake_resolver_set("127.0.0.8");
	for (unsigned i = 0; i < LOOKUP_NAMES_MAX; i++) {
		(void)snprintf(host, sizeof host, "dynamic-%u", i);
		lookup_wait(host, 10, &answer);
	}
	lookup_last_good("dynamic", &answer);
	assert_int_equal(answer.n, 0);
	lookup_last_good("dynamic-0", &answer);
	assert_int_equal(answer.n, 1);
}

struct retry {
	struct lookup first, second;
	_Atomic int second_error; /* 1 until the second request has its result */
};

static void store_second_error(void *arg, const struct lookup_answer *answer) {
	((struct retry *)arg)->second_error = answer->error;
}

static void repair_and_retry(void *arg, const struct lookup_answer *answer) {
	struct retry *retry = arg;
	struct lookup_answer at_once;

	(void)answer;
	fake_resolver_set("127.0.0.9");
	(void)lookup_begin(&retry->second, "dynamic-retry", store_second_error, retry, &at_once);
}

static void test_lookup__a_retry_does_not_get_the_earlier_failure(void **state) {
	static struct retry retry = {.second_error = 1};
	struct lookup_answer answer;

	(void)state;
	fake_resolver_set(NULL);
	assert_int_equal(lookup_begin(&retry.first, "dynamic-retry", repair_and_retry, &retry, &answer), 0);
	while (retry.second_error == 1)
		sched_yield();
	assert_int_equal(retry.second_error, 0);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_lookup__knows_numbers_at_once),
		cmocka_unit_test(test_lookup__keeps_the_order_of_addresses),
		cmocka_unit_test(test_lookup__an_answer_that_came_late_is_kept_for_the_next),
		cmocka_unit_test(test_lookup__has_a_bounded_number_of_threads),
		cmocka_unit_test(test_lookup__remembers_the_newest_good_results),
		cmocka_unit_test(test_lookup__a_retry_does_not_get_the_earlier_failure),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
