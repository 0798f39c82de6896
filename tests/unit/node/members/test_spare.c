/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/spare_cluster.h"

#include <string.h>

static void test_spare__refuses_a_voter(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 3);
	assert_int_equal(mark(&f, 2), LOCKD_INVALID);
	assert_non_null(strstr(f.text, "node 2 is a voter"));
	assert_roles(&f, "vvv");
	cluster_deinit(&f.cluster);
}

static void test_spare__excludes_a_reduced_replication_factor(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 4);
	assert_int_equal(set_copies(&f, 3), LOCKD_OK);
	assert_int_equal(mark(&f, 4), LOCKD_INVALID);
	assert_non_null(strstr(f.text, "cluster copies all"));
	assert_int_equal(set_copies(&f, 0), LOCKD_OK);
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	assert_int_equal(set_copies(&f, 3), LOCKD_INVALID);
	assert_non_null(strstr(f.text, "cluster demote 4"));
	cluster_deinit(&f.cluster);
}

static void test_spare__takes_the_place_of_a_dead_voter_after_the_delay(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 5);
	assert_int_equal(mark(&f, 5), LOCKD_OK);
	cluster_stop(&f.cluster, 2);
	cluster_advance(&f.cluster, DELAY - SECOND);
	assert_roles(&f, "vvvls");
	cluster_advance(&f.cluster, 3 * SECOND);
	assert_roles(&f, "vrvlv");
	assert_non_null(strstr(cluster_node(&f.cluster, 1)->traces, "event=voter-replaced voter=2 spare=5"));
	assert_int_equal(count_on(&f, 1), 1);
	assert_int_equal(count_on(&f, 3), 1);

	/* The old voter returns as a spare, and a restart does not count the swap again. */
	cluster_restart(&f.cluster, 2);
	cluster_stop(&f.cluster, 3);
	cluster_restart(&f.cluster, 3);
	cluster_advance(&f.cluster, DELAY / 2);
	assert_roles(&f, "vrvlv");
	assert_int_equal(count_on(&f, 3), 0);
	cluster_stop(&f.cluster, 3);
	cluster_advance(&f.cluster, DELAY + 2 * SECOND);
	assert_roles(&f, "vvrlv");
	cluster_deinit(&f.cluster);
}

static void test_spare__leaves_plain_learners_alone(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 4);
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	assert_int_equal(change(&f, CLIENT__MEMBER_CHANGE__KIND__LEARNER, 4, -1), LOCKD_OK);
	cluster_stop(&f.cluster, 2);
	cluster_advance(&f.cluster, 2 * DELAY);
	assert_roles(&f, "vvvl");

	/* The voter has already been away for long enough. */
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	cluster_advance(&f.cluster, SECOND);
	assert_roles(&f, "vrvv");
	cluster_deinit(&f.cluster);
}

static void test_spare__keeps_a_voter_behind_one_broken_link(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 4);
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	break_link(&f, 1, 2);
	cluster_advance(&f.cluster, 3 * DELAY);
	assert_roles(&f, "vvvs");
	cluster_deinit(&f.cluster);
}

static void test_spare__restarts_the_delay_when_the_voter_returns(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 4);
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	for (int i = 0; i < 3; i++) {
		cluster_stop(&f.cluster, 2);
		cluster_advance(&f.cluster, DELAY - SECOND);
		cluster_restart(&f.cluster, 2);
		cluster_advance(&f.cluster, SECOND);
	}
	assert_roles(&f, "vvvs");
	cluster_deinit(&f.cluster);
}

static void test_spare__continues_the_delay_under_a_new_leader(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 4);
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	cluster_stop(&f.cluster, 2);
	cluster_advance(&f.cluster, DELAY - 2 * SECOND);
	transfer(&f, 3);
	cluster_advance(&f.cluster, 4 * SECOND);
	assert_roles(&f, "vrvv");
	cluster_deinit(&f.cluster);
}

static void test_spare__must_be_healthy_and_reached_by_a_majority(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 5, 6);
	assert_int_equal(mark(&f, 6), LOCKD_OK);
	cluster_stop(&f.cluster, 2);
	for (uint32_t voter = 3; voter <= 5; voter++)
		break_link(&f, voter, 6);
	cluster_advance(&f.cluster, 2 * DELAY);
	assert_roles(&f, "vvvvvs");

	cluster_node(&f.cluster, 6)->hold_saves = true;
	cluster_advance(&f.cluster, DELAY);
	for (uint32_t node = 3; node <= 6; node++)
		cluster_node(&f.cluster, node)->broken_links = 0;
	cluster_advance(&f.cluster, DELAY);
	assert_roles(&f, "vvvvvs");

	cluster_node(&f.cluster, 6)->hold_saves = false;
	cluster_advance(&f.cluster, 2 * SECOND);
	assert_roles(&f, "vrvvvv");
	cluster_deinit(&f.cluster);
}

static void test_spare__restarts_the_delay_after_a_pause(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 5, 6);
	assert_int_equal(mark(&f, 6), LOCKD_OK);
	cluster_stop(&f.cluster, 2);
	cluster_advance(&f.cluster, DELAY - 4 * SECOND);
	cluster_node(&f.cluster, 3)->paused = true;
	cluster_restart(&f.cluster, 2);
	cluster_advance(&f.cluster, SECOND);
	cluster_stop(&f.cluster, 2);
	cluster_advance(&f.cluster, 3 * SECOND);
	cluster_node(&f.cluster, 3)->paused = false;
	cluster_advance(&f.cluster, 100 * CLUSTER_MS);
	transfer(&f, 3);
	cluster_advance(&f.cluster, 2 * SECOND);
	assert_roles(&f, "vvvvvs");
	cluster_deinit(&f.cluster);
}

static void test_spare__waits_until_the_other_voters_can_commit(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 4);
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	cluster_node(&f.cluster, 3)->hold_saves = true;
	cluster_stop(&f.cluster, 2);
	cluster_advance(&f.cluster, 2 * DELAY);
	assert_roles(&f, "vvvs");
	cluster_node(&f.cluster, 3)->hold_saves = false;
	cluster_advance(&f.cluster, 2 * SECOND);
	assert_roles(&f, "vrvv");
	cluster_deinit(&f.cluster);
}

static void test_spare__is_chosen_by_priority(void **unused) {
	struct fixture f;

	(void)unused;
	begin(&f, 3, 6);
	assert_int_equal(mark(&f, 4), LOCKD_OK);
	for (uint32_t node = 5; node <= 6; node++)
		assert_int_equal(change(&f, CLIENT__MEMBER_CHANGE__KIND__SPARE, node, 7), LOCKD_OK);
	cluster_stop(&f.cluster, 2);
	cluster_advance(&f.cluster, DELAY + 2 * SECOND);
	assert_roles(&f, "vrvsvs");
	cluster_deinit(&f.cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_spare__refuses_a_voter),
		cmocka_unit_test(test_spare__excludes_a_reduced_replication_factor),
		cmocka_unit_test(test_spare__takes_the_place_of_a_dead_voter_after_the_delay),
		cmocka_unit_test(test_spare__leaves_plain_learners_alone),
		cmocka_unit_test(test_spare__keeps_a_voter_behind_one_broken_link),
		cmocka_unit_test(test_spare__restarts_the_delay_when_the_voter_returns),
		cmocka_unit_test(test_spare__continues_the_delay_under_a_new_leader),
		cmocka_unit_test(test_spare__must_be_healthy_and_reached_by_a_majority),
		cmocka_unit_test(test_spare__restarts_the_delay_after_a_pause),
		cmocka_unit_test(test_spare__waits_until_the_other_voters_can_commit),
		cmocka_unit_test(test_spare__is_chosen_by_priority),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
