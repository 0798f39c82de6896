/* SPDX-License-Identifier: Apache-2.0 */
#include "api/quorum.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Nodes 1 to n are healthy voters, and node 1 leads. */
static struct quorum voters(uint16_t n) {
	struct quorum quorum = {.leader = 1, .n = n};

	for (uint16_t i = 0; i < n; i++)
		quorum.members[i] =
			(struct quorum_member){.node = i + 1u, .roles = QUORUM_VOTER, .condition = QUORUM_OK};
	return quorum;
}

static void test_quorum__counts_voters_beyond_a_majority(void **state) {
	static const int expected[] = {0, 0, 1, 1, 2, 2, 3, 3, 4};

	(void)state;
	for (uint16_t n = 1; n <= 9; n++) {
		struct quorum quorum = voters(n);

		quorum.members[quorum.n++] = (struct quorum_member){.node = 20, .condition = QUORUM_OK}; /* a learner */
		assert_int_equal(quorum_tolerance(&quorum), expected[n - 1]);
		assert_int_equal(quorum_can_stop(&quorum, 1, 0), expected[n - 1] > 0);
		assert_true(quorum_can_stop(&quorum, 20, 0));
	}
}

static void test_quorum__counts_no_voter_with_a_problem(void **state) {
	(void)state;
	/* The last value stands for a condition of a later release. */
	for (int condition = QUORUM_UNREACHABLE; condition <= QUORUM_DATA_MISSING + 1; condition++) {
		struct quorum quorum = voters(3);

		quorum.members[2].condition = (uint8_t)condition;
		assert_int_equal(quorum_tolerance(&quorum), 0);
		assert_false(quorum_can_stop(&quorum, 2, 0));
		assert_true(quorum_can_stop(&quorum, 3, 0));
	}
}

static void test_quorum__is_lost_only_if_nothing_commits(void **state) {
	struct quorum quorum = voters(3);

	(void)state;
	quorum.members[1].condition = QUORUM_UNREACHABLE;
	quorum.members[2].condition = QUORUM_DISK_FULL;
	assert_int_equal(quorum_tolerance(&quorum), 0);
	quorum.members[2].condition = QUORUM_DISK_STALLED;
	assert_int_equal(quorum_tolerance(&quorum), -1);
}

static void test_quorum__needs_both_halves_of_a_joint_configuration(void **state) {
	struct quorum quorum = voters(5);

	(void)state;
	for (int i = 0; i < 3; i++)
		quorum.members[i].roles |= QUORUM_OUTGOING;
	assert_int_equal(quorum_tolerance(&quorum), 1);
	quorum.members[2].roles |= QUORUM_LOST;
	assert_int_equal(quorum_tolerance(&quorum), 0);
	assert_false(quorum_can_stop(&quorum, 2, 0));
	assert_true(quorum_can_stop(&quorum, 4, 0));
}

static void test_quorum__needs_the_leader_while_its_followers_are_not_connected(void **state) {
	struct quorum quorum = voters(3);
	uint32_t peer;

	(void)state;
	quorum.members[1].unheard = 1 << 2;
	assert_int_equal(quorum_tolerance(&quorum), 0);
	assert_false(quorum_can_stop(&quorum, 1, 0));
	assert_true(quorum_can_stop(&quorum, 2, 0));
	assert_true(quorum_can_stop(&quorum, 3, 0));
	assert_int_equal(quorum_get_condition(&quorum, 1, &peer), QUORUM_OK);
	assert_int_equal(quorum_get_condition(&quorum, 2, &peer), QUORUM_DISCONNECTED);
	assert_int_equal(peer, 2);
}

static void test_quorum__approves_a_stop_only_on_recent_evidence(void **state) {
	struct quorum quorum = voters(3);

	(void)state;
	quorum.members[2].confirmed_ms = 500;
	assert_false(quorum_can_stop(&quorum, 2, 499));
	assert_true(quorum_can_stop(&quorum, 2, 500));
	assert_true(quorum_can_stop(&quorum, 3, 0));
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_quorum__counts_voters_beyond_a_majority),
		cmocka_unit_test(test_quorum__counts_no_voter_with_a_problem),
		cmocka_unit_test(test_quorum__is_lost_only_if_nothing_commits),
		cmocka_unit_test(test_quorum__needs_both_halves_of_a_joint_configuration),
		cmocka_unit_test(test_quorum__needs_the_leader_while_its_followers_are_not_connected),
		cmocka_unit_test(test_quorum__approves_a_stop_only_on_recent_evidence),
	};

	return cmocka_run_group_tests_name("quorum", tests, NULL, NULL);
}
