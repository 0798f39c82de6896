/* SPDX-License-Identifier: Apache-2.0 */
#include "lockd/state/locks/token_floor.h"
#include "tests/unit/state/harness/replica.h"

enum { EPOCH = 1000, SECOND_US = 1000 * 1000, GRANTS_PER_SECOND = 1000 * 1000 };

static int64_t begin_of(int64_t epoch) {
	return epoch * TOKEN_EPOCH_US;
}

static uint64_t grants_in_second(uint32_t epoch, int64_t clock_us) {
	return (token_floor_at(epoch, clock_us + SECOND_US) - token_floor_at(epoch, clock_us)) / TOKEN_STEP;
}

static void test_token_floor__allows_the_stated_rate_from_two_intervals_before_its_own(void **unused) {
	(void)unused;
	for (int64_t us = begin_of(EPOCH - 2); us < begin_of(EPOCH + 3); us += SECOND_US)
		assert_int_equal(grants_in_second(EPOCH, us), GRANTS_PER_SECOND);
	for (int64_t us = begin_of(EPOCH - 16); us < begin_of(EPOCH - 2); us += SECOND_US)
		assert_in_range(grants_in_second(EPOCH, us), GRANTS_PER_SECOND / 16, GRANTS_PER_SECOND);
}

static void test_token_floor__is_greater_for_a_later_epoch(void **unused) {
	(void)unused;
	for (int64_t us = begin_of(EPOCH - 20); us < begin_of(EPOCH + 20); us += SECOND_US)
		assert_true(token_floor_at(EPOCH + 1, us) > token_floor_at(EPOCH, us));
}

/* A node ignores the floor of a bootstrap entry otherwise. */
static void test_token_floor__is_a_token_of_its_epoch(void **unused) {
	(void)unused;
	assert_int_equal(token_floor_at(EPOCH, begin_of(EPOCH + 1) - 1) >> 40, EPOCH);
	assert_int_equal(token_floor_at(EPOCH, 0), (uint64_t)EPOCH << 40);
	assert_int_equal(token_floor_at(1, -INT64_C(1735689600000000)), UINT64_C(1) << 40); /* in 1970 */
}

/* Those of `lockctl dev` and `lockd restore`. */
static void test_token_floor__is_not_below_those_of_0_9_0(void **unused) {
	const uint64_t base = (uint64_t)EPOCH << 40, quarter = UINT64_C(1) << 38;

	(void)unused;
	for (int64_t us = 0; us < TOKEN_EPOCH_US; us += SECOND_US) {
		assert_true(token_floor_at(EPOCH, begin_of(EPOCH) + us) >= base + (uint64_t)us * 4096);
		assert_true(token_floor_at(EPOCH, begin_of(EPOCH) + us) >= base + quarter + (uint64_t)us * 1024);
		assert_true(token_floor_at(EPOCH, begin_of(EPOCH) - 16 * us) >= base + quarter - (uint64_t)us * 1024);
	}
}

static void test_token_floor__leaves_tokens_below_2_to_the_63(void **unused) {
	const int64_t latest_us = INT64_MAX / 1000; /* of the kernel's clock */

	(void)unused;
	assert_true(token_floor_at(EPOCH, latest_us) <= INT64_MAX - (UINT64_C(1) << 37));
	assert_true(token_floor_at(STATE_EPOCH_MAX, latest_us) <= INT64_MAX - (UINT64_C(1) << 37));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_token_floor__allows_the_stated_rate_from_two_intervals_before_its_own),
		cmocka_unit_test(test_token_floor__is_greater_for_a_later_epoch),
		cmocka_unit_test(test_token_floor__is_a_token_of_its_epoch),
		cmocka_unit_test(test_token_floor__is_not_below_those_of_0_9_0),
		cmocka_unit_test(test_token_floor__leaves_tokens_below_2_to_the_63),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
