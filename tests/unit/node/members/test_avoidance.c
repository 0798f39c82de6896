/* SPDX-License-Identifier: Apache-2.0 */
/* Disks that are slow, or stall, only while their node leads. */
#include "tests/unit/node/harness/cluster.h"

#include <stdio.h>
#include <string.h>

enum { SECOND = 1000 * CLUSTER_MS, STEP = 50 * CLUSTER_MS, MINUTE_S = 60, ALL = 1 << 1 | 1 << 2 | 1 << 3 };

/* The steps between the moments at which a faulty disk completes its writes. */
enum fault { SLOW = 9, STALLING = 40, HUNG = 1000000 };

static struct cluster cluster;
static uint32_t leader, changes;
static uint64_t steps;

/* Returns the number of leader changes. The disk of a node in the mask is faulty while that node leads a group. */
static uint32_t run(enum fault fault, unsigned nodes, int seconds) {
	uint32_t before = changes;

	for (int i = 0; i < seconds * (SECOND / STEP); i++) {
		uint32_t now = cluster_leader(&cluster);
		unsigned leaders = 1U << now | (cluster.groups > 1 ? 1U << cluster_leader_of(&cluster, 2) : 0);
		char nonce[24];

		steps++;
		changes += now != 0 && now != leader;
		leader = now ? now : leader;
		for (uint32_t id = 1; id <= 3; id++)
			cluster_node(&cluster, id)->hold_saves = (nodes & leaders) >> id & 1 && steps % fault != 0;
		/* Only a save can stall. */
		if (fault != SLOW && steps % STALLING == 1) {
			snprintf(nonce, sizeof nonce, "%llu", (unsigned long long)steps);
			cluster_send_open(&cluster, leader, leader, steps, nonce, 3000);
		}
		cluster_advance(&cluster, STEP);
	}
	return changes - before;
}

static uint32_t run_healthy(int seconds) {
	return run(SLOW, 0, seconds);
}

/* Returns the seconds until the node leads, or no longer leads. */
static int await(bool leads, uint32_t node, enum fault fault, unsigned nodes) {
	int seconds = 0;

	for (; (leader == node) != leads; seconds++) {
		assert_in_range(seconds, 0, 70 * MINUTE_S);
		run(fault, nodes, 1);
	}
	return seconds;
}

/* Node 1 leads, unless there are two groups and no priorities. */
static void begin(uint32_t groups, unsigned preferred) {
	cluster_init_with(&cluster, 3, &(struct node_config){.health_reports = true});
	cluster.groups = groups;
	cluster_found(&cluster);
	for (uint32_t id = 1; id <= 3; id++)
		cluster_hello(&cluster, id, id);
	run_healthy(15);
	for (uint32_t id = 1; id <= 3; id++) {
		struct cluster_change change = {CLIENT__MEMBER_CHANGE__KIND__SAME, id, 9};

		if (preferred >> id & 1)
			cluster_send_change(&cluster, leader, leader, id, &change, 1);
		run_healthy(1);
	}
	cluster_send_transfer(&cluster, leader, leader, 4, 1);
	run_healthy(1);
	assert_int_equal(leader, 1);
}

static int end(void **unused) {
	(void)unused;
	cluster_deinit(&cluster);
	return 0;
}

static void test_avoidance__two_slow_preferred_nodes_leave_the_third_to_lead(void **unused) {
	struct quorum quorum;

	(void)unused;
	begin(1, 1 << 1 | 1 << 2);
	assert_int_equal(run(SLOW, 1 << 1 | 1 << 2, 70), 2);
	assert_int_equal(leader, 3);
	assert_true(node_get_quorum(cluster_node(&cluster, leader)->node, 1, &quorum));
	assert_int_equal(quorum.members[1].takeover, QUORUM_TAKEOVER_AVOIDED);
}

static void test_avoidance__doubles_up_to_a_limit_and_is_forgotten(void **unused) {
	static const int minutes[] = {1, 2, 4, 8, 16, 32, 64, 64};

	(void)unused;
	begin(1, 1 << 1);
	for (size_t i = 0; i < sizeof minutes / sizeof *minutes; i++) {
		assert_in_range(await(false, 1, SLOW, 1 << 1), 10, 25);
		assert_in_range(await(true, 1, SLOW, 1 << 1), minutes[i] * MINUTE_S, minutes[i] * MINUTE_S + 20);
	}
	assert_int_equal(run_healthy(31 * MINUTE_S), 0);
	await(false, 1, SLOW, 1 << 1);
	assert_in_range(await(true, 1, SLOW, 0), MINUTE_S, MINUTE_S + 20);
}

static void test_avoidance__does_not_grow_while_the_node_follows(void **unused) {
	(void)unused;
	begin(1, 1 << 1);
	await(false, 1, SLOW, 1 << 1);
	for (int round = 0; round < 4; round++) {
		for (int i = 1; i <= 25 * (SECOND / STEP); i++) {
			cluster_node(&cluster, 1)->hold_saves = i % SLOW != 0;
			cluster_advance(&cluster, STEP);
		}
		run_healthy(15);
	}
	assert_in_range(await(true, 1, SLOW, 0), 40, MINUTE_S + 5);
}

static void test_avoidance__slows_the_handovers_if_every_leader_is_slow(void **unused) {
	(void)unused;
	begin(1, 1 << 1);
	assert_int_equal(run(SLOW, ALL, 70), 2);
	run(SLOW, ALL, 30 * MINUTE_S);
	assert_in_range(run(SLOW, ALL, 30 * MINUTE_S), 0, 3);
}

static void test_avoidance__does_not_keep_a_newly_slow_leader_for_long(void **unused) {
	(void)unused;
	begin(1, 1 << 1 | 1 << 2);
	run(SLOW, 1 << 1 | 1 << 2, 20 * MINUTE_S);
	assert_int_equal(run(SLOW, 1 << 1 | 1 << 2, 2 * MINUTE_S), 0);
	assert_int_equal(leader, 3);
	/* Both other nodes are avoided for ten more minutes. */
	assert_in_range(await(false, 3, SLOW, 1 << 3), MINUTE_S, MINUTE_S + 25);
}

static void test_avoidance__grows_if_groups_are_spread_to_a_slow_node(void **unused) {
	(void)unused;
	begin(2, 1 << 1 | 1 << 2);
	run(SLOW, 1 << 1, 20 * MINUTE_S);
	for (int seconds = 0; seconds < 5 * MINUTE_S; seconds++) {
		run(SLOW, 1 << 1, 1);
		assert_int_equal(cluster_leader_of(&cluster, 1), 2);
		assert_int_equal(cluster_leader_of(&cluster, 2), 2);
	}
}

static void test_avoidance__is_known_to_the_successor_before_it_spreads_the_groups(void **unused) {
	uint32_t slow, other;

	(void)unused;
	begin(2, 1 << 1 | 1 << 2);
	run_healthy(MINUTE_S);
	slow = leader;
	other = 3 - slow;
	assert_int_equal(cluster_leader_of(&cluster, 2), other);
	cluster_node(&cluster, other)->traces[0] = '\0';
	await(false, slow, SLOW, 1U << slow);
	assert_int_equal(leader, other);
	assert_null(strstr(cluster_node(&cluster, other)->traces, "reason=spread"));
}

static void test_avoidance__begins_with_the_second_stall(void **unused) {
	(void)unused;
	begin(1, 1 << 1);
	await(false, 1, STALLING, 1 << 1);
	assert_in_range(await(true, 1, STALLING, 1 << 1), 1, 15);
	await(false, 1, STALLING, 1 << 1);
	assert_in_range(await(true, 1, STALLING, 1 << 1), 2 * MINUTE_S, 2 * MINUTE_S + 20);
}

static void test_avoidance__two_stalling_preferred_nodes_leave_the_third_to_lead(void **unused) {
	(void)unused;
	begin(1, 1 << 1 | 1 << 2);
	assert_in_range(run(STALLING, 1 << 1 | 1 << 2, 90), 2, 4);
	assert_int_equal(leader, 3);
}

static void test_avoidance__keeps_a_stalling_leader_among_equals_until_its_disk_hangs(void **unused) {
	(void)unused;
	begin(1, 0);
	assert_in_range(run(STALLING, ALL, MINUTE_S), 2, 6);
	assert_in_range(await(false, leader, HUNG, 1U << leader), 3, 8);
}

static void test_avoidance__stays_short_after_a_short_series_of_stalls(void **unused) {
	(void)unused;
	begin(1, 1 << 1);
	assert_in_range(run(HUNG, ALL, 100), 15, 40);
	cluster_send_transfer(&cluster, leader, leader, 5, 2);
	run_healthy(10);
	assert_in_range(await(true, 1, SLOW, 0), MINUTE_S, 2 * MINUTE_S + 20);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_avoidance__two_slow_preferred_nodes_leave_the_third_to_lead, end),
		cmocka_unit_test_teardown(test_avoidance__doubles_up_to_a_limit_and_is_forgotten, end),
		cmocka_unit_test_teardown(test_avoidance__does_not_grow_while_the_node_follows, end),
		cmocka_unit_test_teardown(test_avoidance__slows_the_handovers_if_every_leader_is_slow, end),
		cmocka_unit_test_teardown(test_avoidance__does_not_keep_a_newly_slow_leader_for_long, end),
		cmocka_unit_test_teardown(test_avoidance__grows_if_groups_are_spread_to_a_slow_node, end),
		cmocka_unit_test_teardown(test_avoidance__is_known_to_the_successor_before_it_spreads_the_groups, end),
		cmocka_unit_test_teardown(test_avoidance__begins_with_the_second_stall, end),
		cmocka_unit_test_teardown(test_avoidance__two_stalling_preferred_nodes_leave_the_third_to_lead, end),
		cmocka_unit_test_teardown(test_avoidance__keeps_a_stalling_leader_among_equals_until_its_disk_hangs,
					  end),
		cmocka_unit_test_teardown(test_avoidance__stays_short_after_a_short_series_of_stalls, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
