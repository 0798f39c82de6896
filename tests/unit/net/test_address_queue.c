/* SPDX-License-Identifier: Apache-2.0 */
#include "common/discovery/address_queue.h"

#include <netdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const struct lookup_answer none, failure = {.error = EAI_AGAIN};
static const struct lookup_answer ab = {.n = 2, .addresses = {{.number = "a"}, {.number = "b"}}};
static const struct lookup_answer ac = {.n = 2, .addresses = {{.number = "a"}, {.number = "c"}}};

/* Takes all addresses that are available, and returns their one-letter numbers. */
static const char *take_all(struct address_queue *queue) {
	static char letters[ADDRESS_QUEUE_MAX + 1];
	size_t n = 0;

	while (address_queue_has_next(queue))
		letters[n++] = address_queue_take(queue)->number[0];
	letters[n] = '\0';
	assert_null(address_queue_take(queue));
	return letters;
}

static void test_address_queue__prefers_a_timely_result(void **state) {
	struct address_queue queue;

	(void)state;
	address_queue_init(&queue, &ab, 3, NULL);
	assert_string_equal(take_all(&queue), "");
	assert_false(address_queue_is_exhausted(&queue));
	address_queue_resolve(&queue, &ac);
	assert_string_equal(take_all(&queue), "ca");
	assert_true(address_queue_is_exhausted(&queue));
}

static void test_address_queue__falls_back_if_the_lookup_fails(void **state) {
	struct address_queue queue;

	(void)state;
	address_queue_init(&queue, &ab, 0, NULL);
	address_queue_resolve(&queue, &failure);
	assert_string_equal(take_all(&queue), "ab");
	assert_int_equal(queue.lookup_error, EAI_AGAIN);
}

static void test_address_queue__replaces_untried_addresses_with_a_late_result(void **state) {
	struct address_queue queue;

	(void)state;
	address_queue_init(&queue, &ab, 0, NULL);
	address_queue_stop_waiting(&queue);
	assert_string_equal(address_queue_take(&queue)->number, "a");
	address_queue_resolve(&queue, &ac);
	assert_string_equal(take_all(&queue), "c");
}

static void test_address_queue__waits_for_a_slow_lookup_only_if_it_has_no_address(void **state) {
	struct address_queue queue;

	(void)state;
	address_queue_init(&queue, &ab, 0, NULL);
	address_queue_stop_waiting(&queue);
	assert_string_equal(take_all(&queue), "ab");
	assert_true(address_queue_is_exhausted(&queue));

	address_queue_init(&queue, &none, 0, NULL);
	address_queue_stop_waiting(&queue);
	assert_false(address_queue_is_exhausted(&queue));
	address_queue_resolve(&queue, &failure);
	assert_true(address_queue_is_exhausted(&queue));
}

static void test_address_queue__tries_a_hint_last_or_first(void **state) {
	struct address_queue queue;

	(void)state;
	address_queue_init(&queue, &none, 0, &(struct address_hint){.address.number = "c"});
	assert_string_equal(take_all(&queue), "");
	address_queue_resolve(&queue, &ab);
	assert_string_equal(take_all(&queue), "abc");

	address_queue_init(&queue, &none, 0, &(struct address_hint){.address.number = "c", .first = true});
	assert_string_equal(take_all(&queue), "c");
	assert_false(address_queue_is_exhausted(&queue));
	address_queue_resolve(&queue, &ac);
	assert_string_equal(take_all(&queue), "a");
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_address_queue__prefers_a_timely_result),
		cmocka_unit_test(test_address_queue__falls_back_if_the_lookup_fails),
		cmocka_unit_test(test_address_queue__replaces_untried_addresses_with_a_late_result),
		cmocka_unit_test(test_address_queue__waits_for_a_slow_lookup_only_if_it_has_no_address),
		cmocka_unit_test(test_address_queue__tries_a_hint_last_or_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
