/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/cluster.h"
#include "lockd/node/serve/sighting.h"

static void test_sighting__knows_nothing_of_what_was_not_seen(void **unused) {
	struct sightings sightings = {0};

	(void)unused;
	assert_int_equal(sightings_find(&sightings, 1, 77), 77);
	sightings_add(&sightings, 10, 50);
	assert_int_equal(sightings_find(&sightings, 11, 77), 77);
	assert_int_equal(sightings_find(&sightings, 10, 77), 50);
	assert_int_equal(sightings_find(&sightings, 3, 77), 50);
	sightings_add(&sightings, 13, 9000); /* a batch after an idle period */
	assert_int_equal(sightings_find(&sightings, 11, 9999), 9000);
	assert_int_equal(sightings_find(&sightings, 10, 9999), 50);
}

static void test_sighting__is_off_by_a_thirtieth_at_most(void **unused) {
	static struct sightings sightings;
	const raft_usec step = 3000, end = 1000000 * step;

	(void)unused;
	/* Fifty minutes, with an entry every 3 ms. */
	for (raft_index i = 1; i <= end / step; i++)
		sightings_add(&sightings, i, i * step);
	for (raft_index i = 1; i <= end / step; i += 997) {
		raft_usec age = end - i * step, found = end - sightings_find(&sightings, i, end);

		assert_in_range(found, age, age + age / 30 + SIGHTING_GRAIN_US);
	}
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_sighting__knows_nothing_of_what_was_not_seen),
		cmocka_unit_test(test_sighting__is_off_by_a_thirtieth_at_most),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
