/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/node/harness/cluster.h"

enum { SECOND = 1000 * CLUSTER_MS, STEP = 10 * CLUSTER_MS, SLOW_STEPS = 45, CONNECTION = 9 };

static uint32_t begin(struct cluster *cluster) {
	cluster_init_with(cluster, 3, &(struct node_config){.health_reports = true});
	cluster_found(cluster);
	cluster_advance(cluster, 15 * SECOND);
	return cluster_leader(cluster);
}

/* The writes of the nodes in the mask end at every SLOW_STEPS steps. Each idle probe then takes about half of that time. */
static void run(struct cluster *cluster, unsigned slow_nodes, int seconds) {
	for (int step = 1; step <= seconds * (SECOND / STEP); step++) {
		for (uint32_t id = 1; id <= 3; id++)
			cluster_node(cluster, id)->hold_saves = slow_nodes >> id & 1 && step % SLOW_STEPS != 0;
		cluster_advance(cluster, STEP);
	}
	for (uint32_t id = 1; id <= 3; id++)
		cluster_node(cluster, id)->hold_saves = false;
}

static uint32_t slow_write_ms(struct cluster *cluster, uint32_t id) {
	struct quorum quorum;

	assert_true(node_get_quorum(cluster_node(cluster, cluster_leader(cluster))->node, CLUSTER_GROUP, &quorum));
	assert_int_equal(quorum.members[id - 1].condition, QUORUM_OK);
	return quorum.members[id - 1].slow_write_ms;
}

static void test_disk_speed__moves_leadership_away_from_a_slow_disk(void **unused) {
	struct cluster cluster;
	uint32_t leader = begin(&cluster);

	(void)unused;
	run(&cluster, 1U << leader, 8);
	run(&cluster, 0, 15);
	assert_int_equal(cluster_leader(&cluster), leader); /* a short episode does not count */

	run(&cluster, 1U << leader, 24);
	assert_int_not_equal(cluster_leader(&cluster), leader);
	assert_in_range(slow_write_ms(&cluster, leader), 100, 450);

	run(&cluster, 0, 10);
	assert_int_equal(slow_write_ms(&cluster, leader), 0);
	cluster_deinit(&cluster);
}

static void test_disk_speed__keeps_the_leader_unless_a_quorum_is_faster(void **unused) {
	struct cluster cluster;
	uint32_t leader = begin(&cluster), follower = leader % 3 + 1;

	(void)unused;
	run(&cluster, 1U << leader | 1U << follower, 30);
	assert_int_equal(cluster_leader(&cluster), leader);
	assert_int_equal(slow_write_ms(&cluster, leader), 0);

	cluster_stop(&cluster, follower);
	run(&cluster, 1U << leader, 30);
	assert_int_equal(cluster_leader(&cluster), leader);
	assert_int_equal(slow_write_ms(&cluster, leader), 0);
	cluster_deinit(&cluster);
}

static void test_disk_speed__overrides_the_priority_until_a_minute_after_the_recovery(void **unused) {
	struct cluster cluster;
	uint32_t leader = begin(&cluster);

	(void)unused;
	cluster_hello(&cluster, leader, CONNECTION);
	cluster_send_change(&cluster, leader, CONNECTION, 1,
			    &(struct cluster_change){CLIENT__MEMBER_CHANGE__KIND__SAME, leader, 9}, 1);
	run(&cluster, 1U << leader, 24);
	for (int round = 0; round < 16; round++) {
		run(&cluster, round < 10 ? 1U << leader : 0, 9);
		assert_int_not_equal(cluster_leader(&cluster), leader);
	}
	run(&cluster, 0, 30);
	assert_int_equal(cluster_leader(&cluster), leader);
	cluster_deinit(&cluster);
}

static void report(struct cluster *cluster, uint32_t id, enum quorum_condition condition) {
	cluster_post(cluster, id, &(struct node_event){.kind = NODE_DISK_CONDITION, .condition = condition});
}

static void test_disk_speed__leaves_a_disk_with_a_fault_until_a_minute_after_it(void **unused) {
	static const enum quorum_condition faults[] = {QUORUM_DATA_MISSING, QUORUM_DISK_FULL, QUORUM_DISK_STALLED};

	(void)unused;
	for (size_t i = 0; i < sizeof faults / sizeof *faults; i++) {
		struct cluster cluster;
		uint32_t faulty = begin(&cluster), successor;
		struct quorum quorum;

		cluster_hello(&cluster, faulty, CONNECTION);
		cluster_send_change(&cluster, faulty, CONNECTION, 1,
				    &(struct cluster_change){CLIENT__MEMBER_CHANGE__KIND__SAME, faulty, 9}, 1);
		report(&cluster, faulty, faults[i]);
		cluster_advance(&cluster, SECOND);
		successor = cluster_leader(&cluster);
		assert_int_not_equal(successor, faulty);
		assert_true(node_get_quorum(cluster_node(&cluster, successor)->node, CLUSTER_GROUP, &quorum));
		assert_int_equal(quorum.members[faulty - 1].condition, faults[i]);
		assert_int_equal(quorum_tolerance(&quorum), 0);
		assert_false(quorum_can_stop(&quorum, successor, UINT32_MAX));

		report(&cluster, faulty, QUORUM_OK);
		cluster_advance(&cluster, 55 * SECOND);
		assert_int_equal(cluster_leader(&cluster), successor);
		assert_int_equal(node_get_verdict(cluster_node(&cluster, faulty)->node), QUORUM_OK);
		cluster_advance(&cluster, 30 * SECOND);
		assert_int_equal(cluster_leader(&cluster), faulty);
		cluster_deinit(&cluster);
	}
}

static void test_disk_speed__keeps_a_leader_when_all_data_is_missing(void **unused) {
	struct cluster cluster;
	uint32_t leader = begin(&cluster), last = leader % 3 + 1;

	(void)unused;
	for (uint32_t id = 1; id <= 3; id++)
		if (id != last)
			report(&cluster, id, QUORUM_DATA_MISSING);
	cluster_advance(&cluster, 10 * SECOND);
	assert_int_equal(cluster_leader(&cluster), last);

	report(&cluster, last, QUORUM_DATA_MISSING);
	for (int second = 0; second < 150; second++) {
		cluster_advance(&cluster, SECOND);
		assert_int_equal(cluster_leader(&cluster), last);
	}
	cluster_stop(&cluster, last);
	assert_int_not_equal(cluster_await_leader(&cluster, last), 0);
	cluster_deinit(&cluster);
}

int main(void) {
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_disk_speed__moves_leadership_away_from_a_slow_disk),
		cmocka_unit_test(test_disk_speed__keeps_the_leader_unless_a_quorum_is_faster),
		cmocka_unit_test(test_disk_speed__overrides_the_priority_until_a_minute_after_the_recovery),
		cmocka_unit_test(test_disk_speed__leaves_a_disk_with_a_fault_until_a_minute_after_it),
		cmocka_unit_test(test_disk_speed__keeps_a_leader_when_all_data_is_missing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
